// The search for jobs, and the actions on the jobs that it finds.

import { actionButton, answerAge, button } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { count, plural, sentence } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { href } from "../lib/links.js";
import { code, muted } from "../lib/text.js";
import { card, empty, loaded, notice, pageHeader, row } from "../lib/ui.js";
import { CHANGES, FILTER_LABELS, changeJobs, naming } from "./job_changes.js";
import { missingOwners } from "./job_parts.js";
import { jobTable } from "./job_table.js";
import { jobsInStates, stateTabs, statesOf } from "./job_tabs.js";

/** @typedef {import("./job_parts.js").Job} Job */
/** @typedef {import("../lib/page.js").Page} Page */

const SUGGESTION_SECONDS = 30;
const MOST_SUGGESTIONS = 100;
/** @type {Record<string, string>} */
const PLACEHOLDERS = { topic: "render.>", where: "frame > 100" };

/**
 * A selector for each parameter of the job whose value a selector can state.
 * @param {Job} job
 */
function selectorsOf({ params }) {
  return Object.entries(params ?? {}).flatMap(([name, value]) => {
    if (!/^[a-z_]\w*$/i.test(name)) return [];
    if (typeof value === "number") return `${name} = ${value}`;
    const isPlain = typeof value === "string" && /^[^'\\\n]{1,40}$/.test(value);
    return isPlain ? `${name} = '${value}'` : [];
  });
}

/**
 * Returns a function that gives the values to suggest in a field, from the cluster and the list.
 * @param {Page} page
 */
function suggester(page) {
  /** @type {import("../lib/poll.js").Poll<import("../lib/nodes.js").Cluster>} */
  const cluster = page.poll("/api/cluster", {}, { every: SUGGESTION_SECONDS });
  /** @type {import("../lib/poll.js").Poll<{tags: {tag: string}[]}>} */
  const active = page.poll("/api/tags", {}, { every: SUGGESTION_SECONDS });
  return (/** @type {string} */ field, /** @type {Job[]} */ listed) => {
    const workers = cluster.data?.nodes.filter(({ consumers }) => consumers?.length) ?? [];
    /** @type {Record<string, unknown[] | undefined>} */
    const values = {
      topic: [listed.map(({ topic }) => topic),
        workers.map(({ consumers }) => consumers?.map(({ topics }) => topics))],
      tag: [listed.map(({ tags }) => tags), active.data?.tags.map(({ tag }) => tag)],
      where: listed.map(selectorsOf),
      queue: page.status.data?.queues.map(({ name }) => name),
      worker: [listed.map(({ worker }) => worker),
        workers.map(({ host, display_name: name }) => [host, name])],
    };
    const known = values[field]?.flat(3).filter(Boolean).map(String);
    return known && [...new Set(known)].sort().slice(0, MOST_SUGGESTIONS);
  };
}

/**
 * The actions on the ticked jobs, or on all jobs of the search while none is ticked.
 * @param {Record<string, string>} filter
 * @param {string[]} present The states in which the search has found jobs.
 * @param {Job[]} listed
 * @param {Set<string>} ticked
 */
function toolbar(filter, present, listed, ticked) {
  const rows = listed.filter(({ id }) => ticked.has(id));
  const unlisted = ticked.size - rows.length;
  const states = rows.length > 0 && unlisted === 0 ? rows.map(({ state }) => state) : present;
  const buttons = Object.entries(CHANGES).map(([action, change]) => {
    const ofAllStates = ticked.size === 0 && !filter.state;
    const covered = (ofAllStates && change.usualStates) || change.states;
    const all = ofAllStates && change.only ? `all ${change.only}` : "all";
    const run = () => (ticked.size > 0
      ? changeJobs(action, { ids: [...ticked] }, () => ticked.clear())
      : changeJobs(action, { filter }));
    return covered.some((state) => states.includes(state)) && actionButton({
      label: naming(change.ask, ticked.size > 0 ? "ticked" : all),
      kind: change.danger ? "danger" : undefined, run,
    });
  });
  return h("div.row.toolbar.flush",
    { role: "group", "aria-label": "Actions on many jobs", class: ticked.size > 0 && "pinned" },
    ticked.size === 0 ? muted("Whole search:") : h("strong", null, `${count(ticked.size)} ticked`),
    unlisted > 0 && muted(`(${count(unlisted)} no longer in the list)`),
    buttons, ticked.size > 0 && button("Untick all", () => ticked.clear()));
}

/** @param {Page} page */
export default function jobs(page) {
  const fields = Object.keys(FILTER_LABELS);
  const conditions = Object.fromEntries(fields.map((name) => [name, page.param(name)]));
  const filter = { state: page.param("state"), ...conditions };
  const [oldest, after] = [page.param("oldest"), page.param("after")];
  const found = page.poll("/api/jobs", { ...filter, oldest, after });
  const counted = page.poll("/api/jobs/states", conditions);
  const suggest = suggester(page);
  /** @type {Set<string>} */
  const ticked = new Set();

  /** @param {string} label @param {import("../lib/links.js").Parameters} changes */
  const turn = (label, changes) =>
    h("a.button", { href: href("/jobs", { ...filter, oldest, ...changes }) }, label);

  const nothing = () => {
    if (after) return empty("No more jobs", "The previous page was the last one.");
    if (Object.values(filter).some(Boolean)) {
      return empty("No job matches", "Finished jobs are kept for a limited time.");
    }
    return empty("No jobs yet", "Add a job with ", code("headrace job add TOPIC"), ".");
  };

  /** @param {any} answer */
  const results = (answer) => {
    const paged = answer.cursor || after;
    const states = statesOf(filter.state);
    const total = paged ? counted.data && jobsInStates(counted.data, states) : answer.jobs.length;
    const present = states.filter((state) => (paged && (counted.data?.states[state] ?? 1) > 0) ||
      answer.jobs.some((/** @type {Job} */ job) => job.state === state));
    const { tag } = conditions;
    return [
      missingOwners(answer.away),
      answer.hints.map((/** @type {string} */ hint) => notice("info", sentence(hint))),
      card({
        title: total === undefined ? "Jobs" : plural(total, "job"),
        note: oldest ? "oldest first" : "newest first",
        actions: [
          answerAge(found, counted),
          tag && h("a.button", { href: href("/tag", { name: tag }) }, "Tag progress"),
          turn(oldest ? "Show newest first" : "Show oldest first", { oldest: !oldest }),
        ],
      },
      answer.jobs.length + ticked.size > 0 && toolbar(filter, present, answer.jobs, ticked),
      jobTable(answer, nothing(), ticked)),
      paged && row(after && turn("First page", {}),
        answer.cursor && turn("Next page", { after: answer.cursor })),
    ];
  };

  return () => [
    pageHeader({ title: "Jobs" }),
    searchForm({
      path: "/jobs", params: page.params, drop: ["after"],
      fields: fields.filter((name) => name !== "key" || conditions.key).map((name) => ({
        name, label: FILTER_LABELS[name], placeholder: PLACEHOLDERS[name], wide: name === "where",
        suggestions: suggest(name, found.data?.jobs ?? []),
      })),
    }),
    stateTabs({ ...filter, oldest }, counted.data),
    loaded(found, results),
  ];
}
