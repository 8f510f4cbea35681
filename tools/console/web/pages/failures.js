// The jobs that failed permanently and have not been retried, in groups.

import { actionButton, answerAge, toast } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count, plural, sentence } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { block, clipped, link, muted, relativeTime, text } from "../lib/text.js";
import { card, empty, facts, loaded, notice, pageHeader, row, tabs } from "../lib/ui.js";
import { jobCell, missingOwners, removeButton, retryButton } from "./job_parts.js";

/** @typedef {import("../lib/page.js").Page} Page */
/** @typedef {import("./job_parts.js").Job} Job */
/** @typedef {Record<string, string>} Filter */
/** @typedef {{name: string, count: number}[]} Shares */
/**
 * @typedef {{
 *   group: string, key: string, count: number, error: string, same_error: number, first: string,
 *   last: string, queues: Shares, workers: Shares,
 * }} Group
 */

const FILTERS = ["queue", "worker", "topic", "tag", "since", "search"];
const PERIODS = Object.entries({
  "": "At any time", "1h": "In the last hour", "24h": "In the last 24 h", "7d": "In the last week",
}).map(([value, label]) => ({ value, label }));
const NO_WORKER = "(never ran)";

/** @param {Group} group */
function isByWorker(group) {
  return group.group.startsWith("w");
}

/** @param {Shares} shares @param {number} [most] */
function sharesOf(shares, most = shares.length) {
  return [
    shares.slice(0, most).map((share) => h("div", null,
      text(share.name || NO_WORKER), shares.length > 1 && muted(` ${count(share.count)}`))),
    shares.length > most && h("div.muted", null, "and others"),
  ];
}

/** @param {Group} group */
function variety(group) {
  const others = group.count - group.same_error;
  const kind = isByWorker(group) ? "another error" : "other numbers or IDs";
  return others > 0 && h("div.muted.small", null, `and ${plural(others, "job")} with ${kind}`);
}

/**
 * The request repeats the count and the times that the question was based on.
 * @param {Group} group
 * @param {Filter} filter
 */
function groupButtons(group, filter) {
  const jobs = plural(group.count, "job");
  const which = isByWorker(group)
    ? h("p", null, "Worker: ", text(group.key || NO_WORKER))
    : [block(group.error), variety(group)];
  /** @param {string} verb @param {string} done @param {string} effect */
  const change = (verb, done, effect) => actionButton({
    label: verb, subject: group.group, kind: verb === "Remove" ? "danger" : undefined,
    confirm: {
      title: `${verb} ${jobs}?`, label: `${verb} ${jobs}`, danger: verb === "Remove",
      body: [h("p", null, effect, " Jobs that fail from now on are not affected."), which],
    },
    run: async () => {
      const given = Object.fromEntries(Object.entries(filter).filter(([, value]) => value));
      const { first, last } = group;
      const tally = await post(`/api/failures/${verb.toLowerCase()}`,
        { ...given, group: group.group, count: group.count, first, last });
      if (tally.count === group.count) return `${done} ${jobs}.`;
      const why = tally.refused > 0
        ? sentence(tally.why)
        : "The others were already handled, or their owner node is offline.";
      toast("critical", `${done} ${count(tally.count)} of ${jobs}. ${why}`);
      return undefined;
    },
  });
  return row(
    change("Retry", "Retried", "Each job is added again as a new job."),
    change("Remove", "Removed", "The jobs are deleted permanently, with their logs."));
}

/** @param {{away: import("./job_parts.js").Owner[], unread: number}} answer */
function omissions({ away, unread }) {
  return [
    missingOwners(away),
    unread > 0 && notice("warning", `This page leaves out ${plural(unread, "older failed job")}. `,
      "Narrow the list by queue, worker or tag, or handle the jobs below first."),
  ];
}

/** @param {Group[]} groups @param {Filter} filter @param {boolean} byWorker */
function groupTable(groups, filter, byWorker) {
  /** @param {import("../lib/dom.js").Child} label @param {Group} group */
  const open = (label, { group }) => link(label, "/failures", { ...filter, group });
  const none = Object.values(filter).some(Boolean)
    ? empty("No failed job matches", "Clear the search to see all failures.")
    : empty("No failed jobs", "A job appears here when it has failed permanently.");
  return table({
    label: "Groups of failed jobs", rows: groups, key: ({ group }) => group, empty: none,
    columns: [
      { title: "Jobs", cell: (group) => open(plural(group.count, "job"), group) },
      byWorker && { title: "Worker", cell: (group) => open(group.key || NO_WORKER, group) },
      {
        title: byWorker ? "Latest error" : "Error", kind: "text",
        cell: (group) => [clipped(group.error || "(no message)"), variety(group)],
      },
      { title: "Queue", cell: (group) => sharesOf(group.queues, 2) },
      !byWorker && { title: "Worker", cell: (group) => sharesOf(group.workers, 2) },
      { title: "Last failure", cell: (group) => relativeTime(group.last) },
      { title: "Actions", kind: "actions", cell: (group) => groupButtons(group, filter) },
    ],
  });
}

/** @param {Page} page @param {Filter} filter */
function allGroups(page, filter) {
  const found = page.poll("/api/failures", filter);
  const byWorker = page.param("by") === "worker";
  const workers = href("/failures", { ...filter, by: "worker" });

  /** @param {any} answer */
  const results = (answer) => {
    /** @type {Group[]} */
    const groups = byWorker ? answer.by_worker : answer.by_error;
    const unlisted = groups.reduce((rest, group) => rest - group.count, answer.count);
    return [
      omissions(answer),
      card({
        title: plural(answer.count, "failed job"), actions: answerAge(found),
        note: unlisted > 0 && `${count(unlisted)} of them are in smaller, unlisted groups`,
      }, groupTable(groups, filter, byWorker)),
    ];
  };

  return () => [
    pageHeader({
      title: "Failures", subtitle: "Jobs that failed permanently and have not been retried.",
    }),
    searchForm({
      path: "/failures", params: page.params,
      fields: [
        { name: "search", label: "Error contains", wide: true },
        {
          name: "queue", label: "Queue",
          suggestions: page.status.data?.queues.map(({ name }) => name),
        },
        { name: "worker", label: "Worker or host" },
        { name: "tag", label: "Tag" },
        ...(filter.topic ? [{ name: "topic", label: "Topic" }] : []),
        { name: "since", label: "Failed", options: PERIODS },
      ],
    }),
    tabs("Grouping", [
      { label: "By error", href: href("/failures", filter), current: !byWorker },
      { label: "By worker", href: workers, current: byWorker },
    ]),
    loaded(found, results),
  ];
}

/** @param {Job[]} jobs */
function memberTable(jobs) {
  return table({
    label: "Failed jobs", rows: jobs, key: (job) => job.id,
    columns: [
      { title: "Job", cell: jobCell },
      { title: "Error", kind: "text", cell: (job) => clipped(job.error ?? "") },
      { title: "Worker", cell: (job) => text(job.worker ?? NO_WORKER) },
      { title: "Failed", cell: (job) => relativeTime(job.finished) },
      {
        title: "Actions", kind: "actions",
        cell: (job) => row(retryButton(job), removeButton(job)),
      },
    ],
  });
}

/** @param {Page} page @param {Filter} filter */
function oneGroup(page, filter) {
  const found = page.poll("/api/failures/group", { ...filter, group: page.param("group") });
  const by = page.param("group").startsWith("w") && "worker";

  /** @param {Group} group @param {Job[]} jobs */
  const members = (group, jobs) => [
    card({ title: "Latest error" }, block(group.error, { label: "Latest error" }), variety(group),
      facts([
        ["Queues", sharesOf(group.queues)],
        ["Workers", sharesOf(group.workers)],
        ["First failure", relativeTime(group.first)],
      ])),
    card({
      title: "Jobs", actions: answerAge(found),
      note: jobs.length < group.count && `the latest ${count(jobs.length)}`,
    }, memberTable(jobs)),
  ];

  return () => [
    pageHeader({
      title: found.data?.group ? plural(found.data.group.count, "failed job") : "Failed jobs",
      parent: { label: "Failures", href: href("/failures", { ...filter, by }) },
      actions: found.data?.group && groupButtons(found.data.group, filter),
    }),
    loaded(found, (answer) => [
      omissions(answer),
      answer.group ? members(answer.group, answer.jobs) : card({},
        empty("No jobs are left in this group", "The jobs have been retried or removed.")),
    ]),
  ];
}

/** @param {Page} page */
export default function failures(page) {
  const filter = Object.fromEntries(FILTERS.map((name) => [name, page.param(name)]));
  return page.param("group") ? oneGroup(page, filter) : allGroups(page, filter);
}
