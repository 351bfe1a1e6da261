/*
 * Loads the cards, and keeps the locks and jobs up to date. A hidden page has no feed.
 */

import './demos.js';
import { showJobs } from './jobs.js';
import { showLocks, showStale } from './locks.js';
import './sale.js';

const RETRY_MILLIS = 5000;

let source;
let retry;

function show(state) {
  showLocks(state);
  if (!state.problem) {
    showJobs();
  }
}

function connect() {
  disconnect();
  let worked = false;
  source = new EventSource('locks');
  source.addEventListener('locks', (event) => {
    worked = true;
    show(JSON.parse(event.data));
  });
  source.addEventListener('error', () => {
    // The server ends each stream after some minutes, which is no fault unless the next one fails
    if (worked) {
      connect();
      return;
    }
    showStale('Reconnecting');
    if (source.readyState === EventSource.CLOSED) {
      retry = setTimeout(connect, RETRY_MILLIS);
    }
  });
}

function disconnect() {
  clearTimeout(retry);
  source?.close();
}

document.addEventListener('visibilitychange', () => document.hidden ? disconnect() : connect());
addEventListener('pagehide', disconnect);
connect();
