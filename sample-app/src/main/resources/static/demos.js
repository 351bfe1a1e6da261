/*
 * The cards whose button only sends requests and shows how they ended.
 */

import { SKU, byId, duration, element, quantity, reason, send, setText, showResult, wasTurnedAway, whileBusy } from './common.js';

const lostItsLock = (error) => error.title === 'Lock lost';
const disturbance = (holder) => `The demonstration was disturbed: ${holder} lost its lock, as after a release by force. Try again.`;

// A slow holder

byId('count').addEventListener('click', () => whileBusy([byId('count')], byId('counted'), async () => {
  setText(byId('counted'), 'Counting the tickets.');
  try {
    const counted = await send('POST', `stock/${SKU}/count`);
    const hint = (counted.quantity === 0) ? ' The next sale puts tickets in stock.' : '';
    setText(byId('counted'), `Counted: ${quantity(counted.quantity, 'ticket')}.${hint}`);
  }
  catch (error) {
    setText(byId('counted'), reason(error), true);
  }
}));

// A double click

/** Resolves to how often the order has been charged, or to 0 if this click was refused as a duplicate. */
async function clickPay(orderId, once) {
  try {
    return (await send('POST', `orders/${orderId}/checkout?once=${once}`)).charges;
  }
  catch (error) {
    if (error.title === 'Duplicate') {
      return 0;
    }
    throw error;
  }
}

function showPayment(result, orderId, clicks) {
  const errors = clicks.filter((click) => click.status === 'rejected').map((click) => click.reason);
  const unknown = errors.find((error) => !wasTurnedAway(error) && !lostItsLock(error));
  if (unknown) {
    showResult(result, 'bad', 'Outcome unknown', `Order ${orderId} may have been charged. ${reason(unknown)}`);
    return;
  }
  if (errors.some(lostItsLock)) {
    showResult(result, '', 'Disturbed', disturbance('a payment'));
    return;
  }
  const charges = Math.max(...clicks.map((click) => click.value ?? 0));
  const verdict = ['Not charged', 'Charged once', 'Charged twice'][charges];
  const requests = `order ${orderId} · ${clicks.length} requests`;
  if (errors.length === clicks.length) {
    showResult(result, 'bad', verdict, reason(errors[0]));
  }
  else if (errors.length > 0) {
    showResult(result, '', verdict, `${requests} · ${errors.length} failed`);
  }
  else {
    const refused = clicks.filter((click) => click.value === 0).length;
    showResult(result, (charges === 1) ? 'good' : 'bad', verdict, `${requests} · ${refused} refused`);
  }
}

byId('double-click').addEventListener('click', () => whileBusy([byId('double-click')], byId('payments'), async () => {
  showResult(byId('once'), '', 'Comes next', '');
  for (const once of [false, true]) {
    const result = byId(once ? 'once' : 'twice');
    const orderId = crypto.randomUUID().slice(0, 8);
    showResult(result, '', 'Paying', `order ${orderId}`);
    showPayment(result, orderId, await Promise.allSettled([clickPay(orderId, once), clickPay(orderId, once)]));
  }
}));

// Deadlock

function cycleMember(link, index) {
  const gaveWay = index === 0;
  const short = (method) => method.split('.').slice(-2).join('.');
  const member = element('div', '', { class: `result ${gaveWay ? 'bad' : 'good'}` });
  member.append(element('h3', link.thread),
    element('p', gaveWay ? 'Gave way' : 'Completed', { class: 'verdict' }),
    ...[`held ${link.holds} in ${short(link.heldIn)}`, `wanted ${link.wants} in ${short(link.method)}`, `on ${link.instance}`]
      .map((fact) => element('p', fact, { class: 'facts' })));
  return member;
}

byId('provoke').addEventListener('click', () => whileBusy([byId('provoke')], byId('provoked'), async () => {
  byId('cycle').replaceChildren();
  setText(byId('provoked'), 'Both transfers are running.');
  try {
    const { cycle, millis } = await send('POST', 'transfers/deadlock');
    byId('cycle').replaceChildren(...cycle.map(cycleMember));
    setText(byId('provoked'),
      (cycle.length > 0) ? `${cycle[0].thread} gave way. Both ended within ${duration(millis)}.` : 'There was no deadlock.');
  }
  catch (error) {
    setText(byId('provoked'), lostItsLock(error) ? disturbance('a transfer') : reason(error), true);
  }
}));

// A lost lock

function showDeposits(result, { confirmed, balance, disturbed }) {
  if (disturbed) {
    showResult(result, '', 'Disturbed',
      'A release by force disturbed the demonstration: the first deposit was told, and rolled back. Try again.');
    return;
  }
  const exact = confirmed === balance;
  showResult(result, exact ? 'good' : 'bad', exact ? 'Nothing lost' : `${confirmed - balance} lost`,
    `${exact ? 'first deposit refused · ' : ''}${confirmed} confirmed · balance ${balance}`);
}

byId('fail-over').addEventListener('click', () => whileBusy([byId('fail-over')], byId('deposits'), async () => {
  showResult(byId('fenced'), '', 'Comes next', '');
  for (const fenced of [false, true]) {
    const result = byId(fenced ? 'fenced' : 'unfenced');
    showResult(result, '', 'Depositing', '');
    try {
      showDeposits(result, await send('POST', `wallet/failover?fenced=${fenced}`));
    }
    catch (error) {
      if (wasTurnedAway(error)) {
        // The wallet is not in Redis, so even an outage can stop the request only while it asks for its locks
        showResult(result, 'bad', 'No deposits', `The request was refused before the first deposit. ${reason(error)}`);
      }
      else {
        showResult(result, 'bad', 'Outcome unknown', `Deposits may have been made. ${reason(error)}`);
      }
    }
  }
}));
