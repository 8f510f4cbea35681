// The tabs of the Jobs page, which count the jobs of a search by state.

import { count } from "../lib/format.js";
import { href } from "../lib/links.js";
import { stateName, tabs } from "../lib/ui.js";
import { FAILED_STATES, JOB_STATES, UNFINISHED_STATES } from "./job_parts.js";

/** @typedef {{states: Record<string, number>, away: object[]}} Counts From /api/jobs/states. */

// The labels, with the values of the parameter `state`.
export const TABS = {
  All: "", Unfinished: UNFINISHED_STATES.join().toLowerCase(), Queued: "queued",
  Delayed: "delayed", Active: "active", Succeeded: "succeeded", Failed: "failed",
  Stopped: "stopped,dropped",
};
// The tabs that stand for several final states, each of which gets a tab in a second row.
const DIVIDED = [TABS.Failed, TABS.Stopped];

/**
 * Returns the states that a value of the parameter `state` selects.
 * @param {string} state
 */
export function statesOf(state) {
  const names = state.toUpperCase().replaceAll("-", "_").split(",");
  return JOB_STATES.filter((one) =>
    !state || names.includes(one) || (names.includes("FAILED") && FAILED_STATES.includes(one)));
}

/** @param {Counts} counts @param {string[]} states */
export function jobsInStates(counts, states) {
  return states.reduce((total, state) => total + counts.states[state], 0);
}

/**
 * @param {Record<string, string>} search The parameters that each tab keeps, and the present state.
 * @param {Counts | undefined} counts
 */
export function stateTabs(search, counts) {
  const shown = statesOf(search.state);
  const isShown = (/** @type {string} */ state) => statesOf(state).join() === shown.join();
  const divided = shown.length > 0 &&
    DIVIDED.find((state) => shown.every((one) => statesOf(state).includes(one)));
  /** @param {string} label @param {string} state */
  const tab = (label, state, current = isShown(state)) => ({
    label, current, href: href("/jobs", { ...search, state }),
    count: counts && count(jobsInStates(counts, statesOf(state))) + (counts.away.length ? "?" : ""),
  });
  const main = Object.entries(TABS).map(([label, state]) =>
    tab(label, state, state === divided || isShown(state)));
  // A link can hold any list of states.
  if (!main.some(({ current }) => current)) {
    main.push(tab(shown.map(stateName).join(" or ") || search.state, search.state));
  }
  return [
    tabs("State", main),
    divided && tabs("Final state", [
      tab("Any", divided),
      ...statesOf(divided).map((one) => tab(stateName(one), one.toLowerCase())),
    ]),
  ];
}
