/*
 * The cards whose button only sends requests and shows how they ended.
 */

import { SKU, byId, duration, element, quantity, reason, send, setText, showResult, whileBusy } from './common.js';

// A slow holder

byId('count').addEventListener('click', () => whileBusy([byId('count')], async () => {
  setText(byId('counted'), 'Counting the tickets.');
  try {
    const counted = await send('POST', `stock/${SKU}/count`);
    setText(byId('counted'), `Counted: ${quantity(counted.quantity, 'ticket')}.`);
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

byId('double-click').addEventListener('click', () => whileBusy([byId('double-click')], async () => {
  showResult(byId('once'), '', 'Comes next', '');
  for (const once of [false, true]) {
    const result = byId(once ? 'once' : 'twice');
    const orderId = crypto.randomUUID().slice(0, 8);
    showResult(result, '', 'Paying', `order ${orderId}`);
    try {
      const clicks = await Promise.all([clickPay(orderId, once), clickPay(orderId, once)]);
      const charges = Math.max(...clicks);
      const refused = clicks.filter((click) => click === 0).length;
      showResult(result, (charges === 1) ? 'good' : 'bad', ['Not charged', 'Charged once', 'Charged twice'][charges],
        `order ${orderId} · ${clicks.length} requests · ${refused} refused`);
    }
    catch (error) {
      showResult(result, 'bad', 'A request failed', reason(error));
    }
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

byId('provoke').addEventListener('click', () => whileBusy([byId('provoke')], async () => {
  byId('cycle').replaceChildren();
  try {
    const { cycle, millis } = await send('POST', 'transfers/deadlock');
    byId('cycle').replaceChildren(...cycle.map(cycleMember));
    setText(byId('provoked'),
      (cycle.length > 0) ? `${cycle[0].thread} gave way. Both ended within ${duration(millis)}.` : 'There was no deadlock.');
  }
  catch (error) {
    setText(byId('provoked'), reason(error), true);
  }
}));

// A lost lock

byId('fail-over').addEventListener('click', () => whileBusy([byId('fail-over')], async () => {
  showResult(byId('fenced'), '', 'Comes next', '');
  for (const fenced of [false, true]) {
    const result = byId(fenced ? 'fenced' : 'unfenced');
    showResult(result, '', 'Depositing', '');
    try {
      const { confirmed, balance } = await send('POST', `wallet/failover?fenced=${fenced}`);
      const exact = confirmed === balance;
      showResult(result, exact ? 'good' : 'bad', exact ? 'Nothing lost' : `${confirmed - balance} lost`,
        `${exact ? 'first deposit refused · ' : ''}${confirmed} confirmed · balance ${balance}`);
    }
    catch (error) {
      showResult(result, 'bad', 'No deposits', reason(error));
    }
  }
}));
