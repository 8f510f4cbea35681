// The list of workflows, with the progress of each whole tree.

import { answerAge } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { clipped, code, muted, relativeTime } from "../lib/text.js";
import { badge, card, empty, loaded, meter, pageHeader, row, stateBadge, tabs } from "../lib/ui.js";
import {
  FAILED_STATES, JOB_STATES, UNFINISHED_STATES, isFinished, jobCell, missingOwners, retryButton,
  stopButton, waitsForParts,
} from "./job_parts.js";
import { TABS } from "./job_tabs.js";

/** @typedef {{root: import("./job_parts.js").Job, states: Record<string, number> | null}} Row */

const SHOWN_TABS = /** @type {const} */ (["All", "Unfinished", "Succeeded", "Failed", "Stopped"]);

/** @param {Row} workflow @param {string[]} wanted */
function jobsIn({ states }, wanted) {
  return wanted.reduce((sum, state) => sum + (states?.[state] ?? 0), 0);
}

/** @param {Row} workflow */
function progress(workflow) {
  const { root, states } = workflow;
  if (!states) return muted("Not counted");
  const [max, failed] = [jobsIn(workflow, JOB_STATES), jobsIn(workflow, FAILED_STATES)];
  const stopped = states.STOPPED + states.DROPPED;
  const label = `${count(states.SUCCEEDED)} of ${plural(max, "job")} succeeded`;
  const others = Object.entries({ active: states.ACTIVE, failed, stopped })
    .map(([word, jobs]) => jobs > 0 && `, ${count(jobs)} ${word}`);
  return [
    meter({
      label, max,
      parts: [
        { value: states.SUCCEEDED, tone: "ok" }, { value: failed, tone: "critical" },
        { value: stopped, tone: "neutral" }, { value: states.ACTIVE, tone: "active" },
      ],
    }),
    h("div.small", null, label, others),
    h("div.muted.small", null, isFinished(root)
      ? root.state !== "SUCCEEDED" && root.error && clipped(root.error)
      : root.deadline && ["Deadline ", relativeTime(root.deadline)]),
  ];
}

/** @type {import("../lib/table.js").Column<Row>[]} */
const COLUMNS = [
  { title: "Workflow", cell: ({ root }) => jobCell(root) },
  {
    title: "State",
    cell: ({ root }) => (waitsForParts(root) ? badge("Unfinished", "active") : stateBadge(root.state)),
  },
  { title: "Added", cell: ({ root }) => relativeTime(root.added) },
  { title: "Progress", kind: "text", cell: progress },
  {
    title: "Actions", kind: "actions",
    // The parts of a root that has expired keep running.
    cell: (one) => [
      (!isFinished(one.root) || jobsIn(one, UNFINISHED_STATES) > 0) && stopButton(one.root),
      isFinished(one.root) && one.root.state !== "SUCCEEDED" && retryButton(one.root),
    ],
  },
];

/** @param {import("../lib/page.js").Page} page */
export default function workflows(page) {
  const filter = { state: page.param("state"), topic: page.param("topic"), tag: page.param("tag") };
  const after = page.param("after");
  const found = page.poll("/api/workflows", { ...filter, after });
  const address = (/** @type {object} */ changes) => href("/workflows", { ...filter, ...changes });
  return () => [
    pageHeader({ title: "Workflows" }),
    searchForm({
      path: "/workflows", params: page.params, drop: ["after"],
      fields: [{ name: "topic", label: "Topic of the root" }, { name: "tag", label: "Tag" }],
    }),
    tabs("State", SHOWN_TABS.map((label) =>
      ({ label, href: address({ state: TABS[label] }), current: TABS[label] === filter.state }))),
    loaded(found, ({ workflows: rows, cursor, away }) => [
      missingOwners(away),
      card({ title: "Newest first", actions: answerAge(found) }, table({
        label: "Workflows", rows, key: ({ root }) => root.id, columns: COLUMNS,
        empty: cursor
          ? empty("No workflows on this page", "The next page may have some.")
          : empty("No workflows", "Add one with ", code("headrace job add A --then B"), "."),
      })),
      row(after && h("a.button", { href: address({}) }, "First page"),
        cursor && h("a.button", { href: address({ after: cursor }) }, "Next page")),
    ]),
  ];
}
