/*
 * The forced release of a lock in the table.
 */

import { byId, clearNotices, reason, send, setText } from './common.js';

const dialog = byId('confirm');

const pathOf = (key) => `actuator/locks?key=${encodeURIComponent(key)}`;

/** Asks whether to release a lock, given as the table shows it. */
export function confirmRelease(shown) {
  clearNotices();
  // The table knows only the instance, which passes a lock from call to call under the same first fencing token
  const chosen = send('GET', pathOf(shown.key)).then(({ heldBy }) => ({ ...shown, heldBy }));
  // A failure matters only if the user confirms
  chosen.catch(() => {});
  byId('confirm-key').textContent = shown.key;
  dialog.returnValue = '';
  dialog.onclose = () => dialog.returnValue === 'release' && release(shown.key, chosen);
  dialog.showModal();
}

/** The endpoint releases whoever holds the lock, so this looks once more just before it asks for that. */
async function release(key, chosen) {
  const done = `The holder that you chose is done with ${key}. Nothing was released.`;
  try {
    if (!hasSameHolder(await chosen, await send('GET', pathOf(key)))) {
      report(done);
      return;
    }
    await send('DELETE', pathOf(key));
    report(`Released ${key} by force.`);
  }
  catch (error) {
    const free = error.status === 404;
    report(free ? done : `${key} is not released. ${reason(error)}`, !free);
  }
}

function report(text, bad = false) {
  const message = byId('message');
  setText(message, text, bad);
  // Only the card scrolls to its message: scrollIntoView would move the page, too
  message.closest('.card').scrollTop = 0;
}

function hasSameHolder(before, now) {
  const stillHolds = (call) => now.heldBy?.some(({ since, thread }) => since === call.since && thread === call.thread);
  // A call on another instance has no details during its first second
  const knownCalls = before.heldBy?.filter((call) => call.since) ?? [];
  return now.held && (now.fencingToken ?? 0) === (before.fencingToken ?? 0) && knownCalls.every(stillHolds);
}
