// What the shell and every page know: who the console is, and the status of the cluster.

import { sentence } from "./format.js";
import { Poll } from "./poll.js";

/**
 * @typedef {{
 *   cluster: string, node: string, why_read_only: string | null, trace_url: string | null,
 * }} Session
 */
/**
 * @typedef {object} Trouble
 * @property {string} code
 * @property {string} severity
 * @property {string} subject
 * @property {string} message
 * @property {{purpose: string, command: string}[]} remedies
 */
/**
 * @typedef {object} HostStatus
 * @property {string} name
 * @property {string | null} id
 * @property {string} state
 * @property {number | null} state_age
 * @property {string | null} version
 * @property {boolean} has_store
 * @property {boolean} draining
 * @property {number | null} disk_free
 * @property {number | null} disk_size
 * @property {number | null} backup_age
 * @property {number | null} workers
 * @property {number | null} paused_workers
 * @property {number | null} running
 * @property {number | null} slots
 * @property {number | null} async_running
 * @property {number | null} async_slots
 * @property {number | null} owns
 * @property {boolean} last_known
 * @property {number | null} clock_skew
 * @property {number} leaves
 */
/**
 * @typedef {object} QueueStatus
 * @property {string} name
 * @property {number} queued
 * @property {number} delayed
 * @property {number} active
 * @property {number} unconsumed
 * @property {number} unreachable
 * @property {number | null} oldest
 * @property {number} succeeded_last_hour
 * @property {number} unhandled
 * @property {string | null} home
 * @property {boolean} home_offline
 * @property {boolean} suspended
 * @property {boolean} draining
 */
/**
 * @typedef {object} ReplicaSet
 * @property {string} id
 * @property {string} name
 * @property {string} state
 * @property {string | null} primary
 * @property {number} survives
 * @property {{id: string, name: string, state: string}[]} hosts
 * @property {string[]} warnings
 * @property {number | null} owns
 * @property {boolean} last_known
 */
/**
 * @typedef {object} Status
 * @property {string} status
 * @property {string} cluster
 * @property {string} node
 * @property {string} time
 * @property {Trouble[]} troubles
 * @property {Trouble[]} [notes]
 * @property {HostStatus[]} hosts
 * @property {ReplicaSet[]} [replica_sets]
 * @property {QueueStatus[]} queues
 * @property {{total: number, troubled: number, suspended: number} | null} schedules
 * @property {{pending: number, dead: number, complete: boolean}} durable_events
 */

// A status that takes longer than this counts as a lost connection.
const SILENCE_SECONDS = 20;

/** The shell starts these polls before it opens a page. */
export const shared = /** @type {{session: Poll<Session>, status: Poll<Status>}} */ ({});

export function stopSession() {
  shared.session?.stop();
  shared.status?.stop();
}

export function startSession() {
  shared.session = new Poll("/api/session", {}, { every: 10 });
  shared.status = new Poll("/api/status");
}

/** Returns what the page has lost contact with, or null if its figures are live. */
export function lost() {
  const { error, waiting } = shared.status;
  if (error?.status === 0 || waiting > SILENCE_SECONDS) return "console";
  return error?.lostNode ? "node" : null;
}

/** Returns why nothing can be changed at the moment, or "" if changes are possible. */
export function whyReadOnly() {
  const session = shared.session.data;
  if (lost()) return "The console is not connected to the cluster.";
  if (!session) return "The console is still connecting.";
  return session.why_read_only ? sentence(session.why_read_only) : "";
}

/** Returns the cluster's time in milliseconds, even if the browser's clock is wrong. */
export function now() {
  const { data, receivedAt } = shared.status;
  const skew = data ? Date.parse(data.time) - receivedAt : 0;
  // A small difference is only the age of the answer.
  return Date.now() + (Math.abs(skew) > 30_000 ? skew : 0);
}
