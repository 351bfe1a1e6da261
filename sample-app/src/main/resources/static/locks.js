/*
 * The table of the locks that are held.
 */

import { byId, duration, element, number, setText } from './common.js';
import { confirmRelease } from './release.js';

const GONE_MILLIS = 2000;
const SUMMARY_MILLIS = 5000;

const table = byId('locks');
const rows = new Map();

class Row {

  constructor(key) {
    this.key = key;
    this.longest = 1;
    this.element = element('tr', '', { role: 'row' });
    const header = element('th', '', { role: 'rowheader', scope: 'row' });
    header.append(element('bdi', key));
    this.holder = this.cell('Holder');
    this.held = this.cell('Held for');
    this.left = this.cell('Time to live');
    this.token = this.cell('Fencing token');
    this.waiting = this.cell('Waiting');
    this.leftText = element('span', '');
    this.bar = element('span', '');
    const bar = element('span', '', { class: 'bar', 'aria-hidden': 'true' });
    bar.append(this.bar);
    this.left.append(this.leftText, bar);
    this.button = element('button', 'Release', { 'aria-label': `Release ${key} by force` });
    this.button.addEventListener('click', () => confirmRelease(this.lock));
    const action = element('td', '', { role: 'cell' });
    action.append(this.button);
    this.element.append(header, this.holder, this.held, this.left, this.token, this.waiting, action);
  }

  cell(label) {
    return element('td', '', { role: 'cell', 'data-label': label });
  }

  show({ lock, here, waitingHere }, now) {
    this.lock = lock;
    clearTimeout(this.removal);
    this.removal = undefined;
    this.element.classList.remove('gone');
    this.longest = Math.max(this.longest, lock.remainingMillis);
    this.showHolder(lock.holder, here, lock.others.length);
    this.held.textContent = (lock.since) ? duration(now - Date.parse(lock.since)) : '–';
    this.leftText.textContent = duration(lock.remainingMillis);
    this.bar.style.width = `${100 * lock.remainingMillis / this.longest}%`;
    this.token.textContent = lock.fencingToken ?? '–';
    this.showWaiting(waitingHere, lock.waiting);
  }

  showWaiting(here, queued) {
    const inTheQueue = `${number.format(queued)} in the queue`;
    if (here === 0) {
      // Callers on the holder's own instance wait there, and not in the queue of the store
      this.waiting.textContent = (queued > 0) ? inTheQueue : 'none here';
      return;
    }
    this.waiting.textContent = `${number.format(here)} here`;
    if (queued > 0) {
      this.waiting.append(element('small', inTheQueue));
    }
  }

  showHolder(holder, here, others) {
    const text = JSON.stringify([holder, here, others]);
    if (text !== this.holderText) {
      this.holderText = text;
      this.holder.replaceChildren(element('bdi', holder?.application ?? 'another program'));
      if (holder) {
        this.holder.append(element('small', `${here ? 'this instance' : holder.host}, pid ${holder.pid}`));
      }
      if (others > 0) {
        this.holder.append(element('small', `and ${number.format(others)} more`));
      }
    }
  }

  /** Let it stay for a moment, so that nothing flickers. */
  leave() {
    if (this.removal === undefined) {
      this.element.classList.add('gone');
      this.leftText.textContent = 'free';
      this.bar.style.width = '0';
      this.waiting.textContent = '–';
      if (this.element.contains(document.activeElement)) {
        byId('locks-title').focus({ preventScroll: true });
      }
      this.removal = setTimeout(() => {
        rows.delete(this.key);
        this.element.remove();
        showWhetherEmpty();
      }, GONE_MILLIS);
    }
  }

}

export function showLocks(state) {
  setText(byId('problem'), state.problem ?? '', true);
  if (state.problem) {
    showStale('Waiting');
    return;
  }
  table.classList.remove('stale');
  setFeed('Live', true);
  const now = Date.parse(state.time);
  showLeader(state.leader);
  const held = new Set(state.locks.map((row) => row.lock.key));
  rows.forEach((row, key) => held.has(key) || row.leave());
  state.locks.forEach((locked) => rowOf(locked.lock.key).show(locked, now));
  byId('more').hidden = !state.more;
  // The leader's lock has no row, so neither its holder nor its waiter is counted below the table
  showTotals({ ...state.totals, held: state.locks.filter((row) => row.here).length,
    waiting: state.locks.reduce((sum, row) => sum + row.waitingHere, 0) });
  showWhetherEmpty();
  summarize(state);
}

export function showStale(feed) {
  table.classList.add('stale');
  byId('leader').textContent = 'not known';
  byId('totals').replaceChildren();
  byId('more').hidden = true;
  byId('summary').textContent = '';
  summarized = { at: 0, locks: 0 };
  showWhetherEmpty();
  setFeed(feed, false);
}

function rowOf(key) {
  let row = rows.get(key);
  if (!row) {
    row = new Row(key);
    rows.set(key, row);
    // In the order of the keys, and without moving other rows, one of which may have the focus
    const next = [...rows.values()].filter((other) => other.key > key)
      .reduce((first, other) => (!first || other.key < first.key) ? other : first, undefined);
    table.tBodies[0].insertBefore(row.element, next?.element ?? null);
  }
  return row;
}

function showLeader(leader) {
  const holder = leader?.lock.holder;
  byId('leader').textContent = holder
    ? `${holder.application}, ${leader.here ? 'this instance' : holder.host}, pid ${holder.pid}`
    : 'none, one is elected soon';
}

function showWhetherEmpty() {
  byId('none').hidden = rows.size > 0 || table.classList.contains('stale');
  table.hidden = rows.size === 0;
}

function showTotals(totals) {
  const facts = { held: 'held here', waiting: 'waiting here', acquired: 'acquired', localHandOvers: 'passed on in this instance',
    remoteHandOvers: 'handed over by the store', lost: 'lost' };
  byId('totals').replaceChildren(...Object.entries(facts).map(([fact, label]) => {
    const group = element('div', '');
    group.append(element('dt', label), element('dd', number.format(totals[fact])));
    return group;
  }));
}

/** What a screen reader says: not each change, but now and then how many there are. */
let summarized = { at: 0, locks: 0 };

function summarize({ locks }) {
  const now = performance.now();
  if (locks.length !== summarized.locks && now - summarized.at > SUMMARY_MILLIS) {
    summarized = { at: now, locks: locks.length };
    byId('summary').textContent = (locks.length === 1) ? '1 lock is held.' : `${number.format(locks.length)} locks are held.`;
  }
}

function setFeed(text, live) {
  const feed = byId('feed');
  if (feed.textContent !== text) {
    feed.textContent = text;
    feed.classList.toggle('live', live);
  }
}

showStale('Connecting');
