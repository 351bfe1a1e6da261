/*
 * Loads the cards, and keeps the locks and jobs up to date. A hidden page has no feed.
 */

import './demos.js';
import { showJobs } from './jobs.js';
import { showLocks, showStale } from './locks.js';
import './sale.js';

const RETRY_MILLIS = 5000;
const SILENCE_MILLIS = 5000;

let source;
let retry;
let silence;

function show(state) {
  showLocks(state);
  if (!state.problem) {
    showJobs();
  }
}

/** An application that hangs keeps its stream open, so only its silence gives it away. */
function expectEvent() {
  clearTimeout(silence);
  silence = setTimeout(() => show({ problem: 'The application does not answer.' }), SILENCE_MILLIS);
}

function connect() {
  disconnect();
  expectEvent();
  let worked = false;
  source = new EventSource('locks');
  source.addEventListener('locks', (event) => {
    worked = true;
    expectEvent();
    show(JSON.parse(event.data));
  });
  source.addEventListener('error', () => {
    // The server ends each stream after some minutes, which is no fault unless the next one fails
    if (worked) {
      connect();
      return;
    }
    clearTimeout(silence);
    showStale('Reconnecting');
    if (source.readyState === EventSource.CLOSED) {
      retry = setTimeout(connect, RETRY_MILLIS);
    }
  });
}

function disconnect() {
  clearTimeout(retry);
  clearTimeout(silence);
  source?.close();
}

document.addEventListener('visibilitychange', () => document.hidden ? disconnect() : connect());
addEventListener('pagehide', disconnect);
connect();
