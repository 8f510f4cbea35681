// The list of queues, and the tags that are in progress.

import { answerAge } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { table } from "../lib/table.js";
import { clipped, code, figure, link, muted } from "../lib/text.js";
import { card, empty, loaded, pageHeader, row } from "../lib/ui.js";
import { missingOwners } from "./job_parts.js";
import { FIGURE_COLUMNS, queueBadges, suspendButton } from "./queue_parts.js";

/**
 * @param {{queues: import("./queue_parts.js").Figures[], away: object[]}} answer
 */
function queueTable({ queues, away }) {
  const complete = away.length === 0;
  return table({
    label: "Queues", rows: queues, key: (queue) => queue.name,
    columns: [
      {
        title: "Queue",
        cell: (queue) => [
          row(link(queue.name, "/queue", { name: queue.name }), queueBadges(queue)),
          queue.why && h("div.muted.small", null, clipped(sentence(queue.why))),
        ],
      },
      ...FIGURE_COLUMNS,
      {
        title: "Failed", kind: "number",
        cell: ({ name, unhandled }) => (unhandled > 0 || !complete
          ? link(count(unhandled) + (complete ? "" : "?"), "/failures", { queue: name })
          : figure(0)),
      },
      { title: "Actions", kind: "actions", cell: suspendButton },
    ],
  });
}

/** @param {{tags: {tag: string, active: number}[], more: boolean}} answer */
function tagTable({ tags, more }) {
  return [
    table({
      label: "Tags in progress", rows: tags, key: ({ tag }) => tag,
      empty: empty("No active job has a tag",
        "To follow the progress of related jobs, add them with ", code("--tag NAME"), "."),
      columns: [
        { title: "Tag", cell: ({ tag }) => link(tag, "/tag", { name: tag }) },
        { title: "Active jobs", kind: "number", cell: ({ active }) => count(active) },
      ],
    }),
    more && muted("This list covers only the oldest active jobs."),
  ];
}

/** @param {import("../lib/page.js").Page} page */
export default function queues(page) {
  const listed = page.poll("/api/queues");
  const tags = page.poll("/api/tags");
  const note = "Succeeded jobs are counted since each owner node started.";
  return () => [
    pageHeader({ title: "Queues" }),
    loaded(listed, (answer) => [
      missingOwners(answer.away),
      card({ title: "All queues", note }, queueTable(answer)),
    ]),
    card({ title: "Tags in progress", actions: answerAge(tags) }, loaded(tags, tagTable)),
  ];
}
