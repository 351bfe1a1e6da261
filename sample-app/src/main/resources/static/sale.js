/*
 * The sale of tickets, with and without the lock.
 */

import { SKU, byId, duration, number, quantity, reason, send, showResult, wasTurnedAway, whileBusy } from './common.js';

const form = byId('sale');

// Only the main button submits the form, because Enter in a field presses the first button that does
form.addEventListener('submit', (event) => {
  event.preventDefault();
  sell(true);
});
form.querySelector('button[type=button]').addEventListener('click', () => form.reportValidity() && sell(false));

function sell(locked) {
  // A number field also accepts 1e2 and 5.0, which the server would not take for integers
  const units = form.units.valueAsNumber;
  const buyers = form.buyers.valueAsNumber;
  const result = byId(locked ? 'with' : 'without');
  whileBusy([...form.querySelectorAll('button')], result, async () => {
    showResult(result, '', 'Selling', `${quantity(buyers, 'buyer')} for ${quantity(units, 'ticket')}`);
    try {
      showSale(result, await send('POST', `stock/${SKU}/sale?${new URLSearchParams({ units, buyers, locked })}`));
    }
    catch (error) {
      showFailure(result, error);
    }
  });
}

function showFailure(result, error) {
  if (wasTurnedAway(error)) {
    showResult(result, 'bad', 'No sale', reason(error));
  }
  else {
    showResult(result, 'bad', 'Sale interrupted', `Tickets may have been sold. ${reason(error)}`);
  }
}

function showSale(result, sale) {
  const oversold = Math.max(0, sale.sold - sale.units);
  const expected = sale.units - sale.sold;
  const wrongLevel = oversold === 0 && sale.left !== expected;
  const level = number.format(sale.left) + (wrongLevel ? ` instead of ${number.format(expected)}` : '');
  const facts = [`${number.format(sale.sold)} sold`, `${number.format(sale.soldOut)} turned away`,
    `stock level ${level}`, duration(sale.millis)];
  if (sale.gaveUp > 0) {
    facts.splice(2, 0, `${number.format(sale.gaveUp)} gave up waiting`);
  }
  if (sale.paying > 0) {
    facts.splice(-1, 0, `at most ${number.format(sale.paying)} at the cashiers`);
  }
  const tickets = [...Array(Math.min(sale.sold, sale.units)).fill('sold'),
    ...Array(Math.max(0, expected)).fill('left'), ...Array(oversold).fill('oversold')];
  let verdict = 'Exact';
  if (oversold > 0) {
    verdict = `Oversold by ${number.format(oversold)}`;
  }
  else if (wrongLevel) {
    verdict = `Stock level wrong by ${number.format(Math.abs(sale.left - expected))}`;
  }
  showResult(result, (verdict === 'Exact') ? 'good' : 'bad', verdict, facts.join(' · '), tickets);
}
