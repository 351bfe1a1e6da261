/*
 * The scheduled job: its status, and a run by hand.
 */

import { byId, duration, element, reason, send, setText, whileBusy } from './common.js';

const JOB = 'stock-check';
const POLL_MILLIS = 250;

// The endpoint says "died" of every run that lost its lock, also if its instance lives on
const OUTCOMES = { none: 'not run yet', died: 'lost its lock' };

const NOTICES = {
  succeeded: 'Your click started the job, and that run succeeded.',
  failed: 'Your click started the job, and that run failed.',
  died: 'Your click started the job, and that run lost its lock.',
};

// The status 423 does not tell these apart
const REFUSED = 'Your click did not start the job, because it is about to run, is running, or has just run.';

const dateAndTime = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit',
  second: '2-digit', hourCycle: 'h23' });
let readingJobs = false;

/** Resolves to nothing if the status is unknown. */
async function readJobs() {
  return (await send('GET', 'actuator/locks?scope=jobs').catch(() => ({}))).jobs;
}

export async function showJobs() {
  if (readingJobs) {
    return;
  }
  readingJobs = true;
  const jobs = await readJobs();
  readingJobs = false;
  byId('jobs').classList.toggle('stale', !jobs);
  const shown = byId('jobs').tBodies[0];
  const fresh = jobs?.map(jobRow);
  // Unchanged rows stay, and with them the selection and the place of a screen reader
  if (fresh && fresh.map((row) => row.textContent).join('') !== shown.textContent) {
    shown.replaceChildren(...fresh);
  }
}

function jobRow(job) {
  const time = (instant) => instant && dateAndTime.format(new Date(instant));
  const outcome = OUTCOMES[job.outcome] ?? job.outcome;
  const cells = {
    'Instance': job.instance,
    'Outcome': job.exception ? `${outcome}: ${job.exception.split('.').pop()}` : outcome,
    'Last start': time(job.lastStart),
    'Duration': Number.isFinite(job.durationMillis) ? duration(job.durationMillis) : null,
    'Last success': time(job.lastSuccess),
    'Next due': time(job.nextDue),
  };
  const row = element('tr', '', { role: 'row' });
  row.append(element('th', job.name, { role: 'rowheader', scope: 'row' }),
    ...Object.entries(cells).map(([label, text]) => element('td', text ?? '–', { role: 'cell', 'data-label': label })));
  return row;
}

/** Resolves to the outcome of the run, or to nothing if its status is unknown. */
async function endOfRun() {
  let outcome;
  do {
    await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
    outcome = (await readJobs())?.find((job) => job.name === JOB)?.outcome;
  }
  while (outcome === 'running');
  return outcome;
}

// The button is busy for the whole run, or the second half of a double click would report the first as an obstacle
byId('check').addEventListener('click', () => whileBusy([byId('check')], byId('checked'), async () => {
  const notice = byId('checked');
  try {
    await send('POST', `jobs/${JOB}?wait=false`);
    setText(notice, 'Your click started the job, and that run is going on.');
    const outcome = await endOfRun();
    setText(notice, NOTICES[outcome] ?? 'Your click started the job, but its outcome is unknown.', outcome !== 'succeeded');
  }
  catch (error) {
    setText(notice, (error.status === 423) ? REFUSED : reason(error), true);
  }
}));
