// Schedules: all of them with their next times, or one with its definition and its last run.

import { actionButton, toast } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { NONE, count, duration, plural, sentence } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { clipped, code, exactTime, figure, jsonBlock, link, muted, relativeTime, text }
  from "../lib/text.js";
import { badge, card, columns, empty, facts, loaded, notice, pageHeader, row, stateBadge, stats }
  from "../lib/ui.js";

/** @typedef {import("../lib/page.js").Page} Page */
/** @typedef {any} Schedule As in `headrace schedule show --json`. */

const SEARCHABLE_FROM = 12;
const MOST_LISTED = 200;

/** @type {Record<string, string>} */
const OVERLAP = {
  skip: "No job is added while the previous job is unfinished.",
  queue: "A new job waits for the previous job.",
  allow: "Several jobs may run at once.",
  cancel: "A new job stops the previous job.",
};
/** @type {Record<string, string>} */
const CATCH_UP = {
  none: "No missed time fires.",
  one: "The latest missed time fires.",
  all: "The latest 1,000 missed times fire.",
};

/** @param {Schedule} schedule */
function scheduleBadges({ state, orphan }) {
  /** @type {Record<string, import("../lib/dom.js").Child>} */
  const special = { active: badge("Active", "ok"), waiting: badge("Cannot run", "warning") };
  return [special[state] ?? stateBadge(state), orphan && [" ", badge("Orphaned", "warning")]];
}

/** @param {Schedule} schedule @returns {string[]} */
function nextTimes({ state, next }) {
  return state === "suspended" ? [] : next;
}

/** `outcome` is of the newest finished job, which may be older than the last firing. */
function lastOutcome(/** @type {Schedule} */ { last_firing: last, outcome, job }) {
  if (!last) return muted(NONE);
  if (!job) return badge("Published", "ok");
  const shown = outcome?.job === last.id
    ? stateBadge(outcome.state)
    : badge("Unfinished", "neutral", "waiting");
  return link(shown, "/job", { id: last.id });
}

/** @param {Schedule} schedule */
function expressions({ when }) {
  return when.map((/** @type {string} */ one) => h("div", null, code(one)));
}

/** @param {Schedule} schedule */
function scheduleButtons({ name, state, job, event, overlap }) {
  const run = async () => {
    const { id, skipped } = await post("/api/schedule/run", { name });
    if (skipped) {
      const previous = link("the previous job", "/job", { id });
      return toast("warning", ["Nothing was added, because ", previous, " is unfinished."]);
    }
    return job ? ["Added ", link("a job", "/job", { id }), "."] : `Published ${event.topic}.`;
  };
  const suspended = state === "suspended";
  const toggle = async () => {
    await post(`/api/schedule/${suspended ? "resume" : "suspend"}`, { name });
    return suspended
      ? `Resumed ${name}.`
      : `Suspended ${name}. The times that pass meanwhile are not caught up.`;
  };
  const stops = Boolean(job) && overlap === "cancel";
  return row(
    actionButton({ label: "Run now", subject: name, run, confirm: {
      title: `Run ${name} now?`,
      body: h("p", null, stops && "The previous job is stopped if it is unfinished. ",
        job ? "This adds one job at " : "This publishes one durable event at ",
        code((job ?? event).topic), ". The scheduled times do not change."),
      label: "Run now",
      danger: stops,
    } }),
    actionButton({ label: suspended ? "Resume" : "Suspend", subject: name, run: toggle }));
}

/** @param {Page} page @param {Schedule[]} all */
function scheduleList(page, all) {
  const search = page.param("search");
  const found = all.filter(({ name, job, event }) =>
    `${name} ${(job ?? event).topic}`.toLowerCase().includes(search.toLowerCase()));
  const rows = found.slice(0, MOST_LISTED);
  return [
    (search || all.length >= SEARCHABLE_FROM) && searchForm({
      path: "/schedules", params: page.params, fields: [{ name: "search", label: "Name or topic" }],
    }),
    found.length > rows.length && notice("info",
      `These are the first ${rows.length} of ${plural(found.length, "schedule")}. `,
      "Search to see the others."),
    card({}, table({
      label: "Schedules",
      rows,
      key: ({ name }) => name,
      columns: [
        { title: "Name", cell: ({ name }) => link(name, "/schedules", { name }) },
        { title: "State", cell: scheduleBadges },
        { title: "When",
          cell: (one) => [expressions(one), one.tz !== "UTC" && muted(text(one.tz))] },
        { title: "Next run", cell: (one) => relativeTime(nextTimes(one)[0]) },
        { title: "Last run", cell: (one) => relativeTime(one.last_firing?.at) },
        { title: "Outcome", cell: lastOutcome },
        rows.some(({ remark }) => remark) &&
          { title: "Note", kind: "text", cell: ({ remark }) => remark && clipped(remark) },
        { title: "Actions", kind: "actions", cell: scheduleButtons },
      ],
      empty: search ? empty("No schedule matches", "Search for a part of a name or topic.")
        : empty("No schedules", "To add a job every night, run ",
          code("headrace schedule set nightly 'daily 03:00' --job TOPIC"), "."),
    })),
  ];
}

/** Returns a function that writes a time in a zone, or null if the browser lacks the zone. */
function zoneFormat(/** @type {string} */ timeZone) {
  try {
    // Swedish dates have the order of ISO 8601, like the other dates of the console.
    const date = new Intl.DateTimeFormat("sv",
      { timeZone, dateStyle: "short", timeStyle: "medium" });
    const day = new Intl.DateTimeFormat("en", { timeZone, weekday: "short" });
    return (/** @type {string} */ time) =>
      `${date.format(new Date(time))} ${day.format(new Date(time))}`;
  } catch {
    return null;
  }
}

/** @param {Schedule} schedule */
function nextTimesCard(schedule) {
  const inZone = zoneFormat(schedule.tz);
  const times = nextTimes(schedule);
  return card({ title: "Next times", note: text(inZone ? schedule.tz : "your time zone") },
    times.length > 0
      ? h("dl.facts", null, times.map((time) =>
        [h("dt", null, relativeTime(time)), h("dd", null, inZone?.(time) ?? exactTime(time))]))
      : empty("No next time", schedule.state === "suspended"
        ? "The schedule does not fire until you resume it."
        : "The schedule has no times in the future."));
}

/** @param {Schedule} schedule */
function definitionCard(schedule) {
  const { job, declarer, fires_at: firesAt } = schedule;
  const { topic, params, ...options } = job ?? schedule.event;
  return card({ title: "Definition" }, facts([
    ["When", expressions(schedule)],
    ["Time zone", text(schedule.tz)],
    schedule.first && ["Not before", exactTime(schedule.first)],
    schedule.last && ["Not after", exactTime(schedule.last)],
    schedule.jitter > 0 && ["Jitter", `up to ${duration(schedule.jitter)}`],
    [job ? "Adds a job at" : "Publishes at", code(topic)],
    ["Parameters", Object.keys(params).length > 0 && jsonBlock(params)],
    ["Options", Object.keys(options).length > 0 && jsonBlock(options)],
    job && ["Overlap", OVERLAP[schedule.overlap]],
    ["Missed times", CATCH_UP[schedule.catch_up]],
    ["Home node", [text(schedule.home_name || schedule.home),
      !schedule.failover && muted(", without failover")]],
    firesAt && firesAt !== schedule.home && ["Failover node", text(schedule.fires_at_name)],
    ["Defined by", [text(declarer.source), muted(` (${declarer.kind}) at `),
      text(declarer.node_name || declarer.node)]],
  ]));
}

/** @param {Schedule} schedule */
function scheduleDetails(schedule) {
  const { counts, last_firing: last } = schedule;
  const lost = counts.missed + counts.refused;
  return [
    schedule.remark && notice(schedule.state === "waiting" || counts.refused ? "warning" : "info",
      text(sentence(schedule.remark))),
    schedule.orphan && schedule.state !== "finished" && notice("warning", "No program or daemon file defines this schedule any ",
      "more, but it still fires. To end it, run ", code("headrace schedule remove NAME"), "."),
    stats([
      { label: "Next run", value: relativeTime(nextTimes(schedule)[0]) },
      { label: "Last run", value: relativeTime(last?.at), note: last && lastOutcome(schedule) },
      { label: "Fired", value: figure(counts.fired),
        note: counts.caught_up > 0 && `${count(counts.caught_up)} caught up` },
      { label: "Skipped", value: figure(counts.skipped),
        note: counts.skipped > 0 && "the previous job was unfinished" },
      { label: "Missed or refused", value: figure(lost), tone: lost > 0 ? "warning" : undefined,
        note: lost > 0 && `${count(counts.missed)} missed, ${count(counts.refused)} refused` },
    ]),
    columns(definitionCard(schedule), nextTimesCard(schedule)),
  ];
}

/** @param {Page} page */
export default function schedules(page) {
  const name = page.param("name");
  if (!name) {
    const all = page.poll("/api/schedules");
    return () => [
      pageHeader({
        title: "Schedules",
        subtitle: "A schedule adds a job or publishes a durable event at set times.",
      }),
      loaded(all, (answer) => scheduleList(page, answer.schedules)),
    ];
  }
  const one = page.poll("/api/schedule", { name });
  return () => {
    // The last answer of a removed schedule must not offer Resume, which would restore it.
    const schedule = one.error?.status === 404 ? undefined : one.data;
    const jobs = href("/jobs", { tag: `schedule:${name}` });
    return [
      pageHeader({
        title: name,
        parent: { label: "Schedules", href: href("/schedules") },
        badges: schedule && scheduleBadges(schedule),
        actions: schedule && [
          schedule.job && h("a.button", { href: jobs }, "Show its jobs"),
          scheduleButtons(schedule),
        ],
      }),
      one.error?.status === 404
        ? card({}, empty("No such schedule", "It may have been removed. See ",
          link("all schedules", "/schedules"), "."))
        : loaded(one, scheduleDetails),
    ];
  };
}
