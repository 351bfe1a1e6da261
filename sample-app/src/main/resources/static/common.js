/*
 * What all cards share.
 *
 * Keys, names of applications and hosts are what users made them: they reach the page as text (textContent), never as HTML.
 */

export const SKU = 'ticket';

export const byId = (id) => document.getElementById(id);
export const number = new Intl.NumberFormat('en');

export function element(name, text, attributes = {}) {
  const created = document.createElement(name);
  created.textContent = text;
  Object.entries(attributes).forEach(([attribute, value]) => created.setAttribute(attribute, value));
  return created;
}

export function quantity(count, noun) {
  return `${number.format(count)} ${noun}${(count === 1) ? '' : 's'}`;
}

export function duration(millis) {
  if (millis < 100) {
    return `${Math.max(0, millis)} ms`;
  }
  const seconds = millis / 1000;
  if (seconds < 10) {
    return `${seconds.toFixed(1)} s`;
  }
  if (seconds < 60) {
    return `${Math.round(seconds)} s`;
  }
  if (seconds < 3600) {
    return `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s`;
  }
  return `${number.format(Math.floor(seconds / 3600))} h ${Math.floor(seconds / 60) % 60} min`;
}

export async function send(method, path) {
  const response = await fetch(path, { method });
  const body = await response.json().catch(() => ({}));
  if (!response.ok) {
    throw Object.assign(new Error(body.detail ?? body.error ?? `The answer was ${response.status}.`),
      { status: response.status, title: body.title });
  }
  return body;
}

export function reason(error) {
  return (error instanceof TypeError) ? 'The application does not answer.' : error.message;
}

/** Whether a request was turned away. After any other failure, it may have taken effect. */
export function wasTurnedAway(error) {
  return [400, 423, 503].includes(error.status);
}

/**
 * Runs the action of a button, and brings the place of its result into view. Meanwhile, the button stays focusable, but
 * does nothing when it is pressed again.
 */
export async function whileBusy(buttons, result, work) {
  if (buttons.some((button) => button.ariaDisabled === 'true')) {
    return;
  }
  clearNotices();
  result.scrollIntoView({ block: 'nearest' });
  buttons.forEach((button) => button.ariaDisabled = 'true');
  try {
    await work();
  }
  finally {
    buttons.forEach((button) => button.ariaDisabled = 'false');
  }
}

/** The notice of an action that has ended would be mistaken for the outcome of the next. */
export function clearNotices() {
  document.querySelectorAll('.card:not(:has([aria-disabled=true])) .message:not(.lasting)')
    .forEach((notice) => setText(notice, ''));
}

export function setText(status, text, bad = false) {
  if (status.textContent !== text) {
    status.textContent = text;
  }
  status.classList.toggle('bad', bad);
}

export function showResult(result, outcome, verdict, facts, tickets = []) {
  result.classList.toggle('good', outcome === 'good');
  result.classList.toggle('bad', outcome === 'bad');
  result.querySelector('.verdict').textContent = verdict;
  // A line breaks between two facts rather than inside one
  result.querySelector('.facts').replaceChildren(...facts.split(/(?<= ·) /).flatMap((fact) => [element('span', fact), ' ']));
  result.querySelector('.tickets')?.replaceChildren(...tickets.map((ticket) => element('span', '', { class: ticket })));
}
