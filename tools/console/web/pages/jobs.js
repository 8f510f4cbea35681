// The search for jobs.

import { answerAge } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { plural, sentence } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { href } from "../lib/links.js";
import { code } from "../lib/text.js";
import { card, empty, loaded, notice, pageHeader, row } from "../lib/ui.js";
import { missingOwners } from "./job_parts.js";
import { jobTable } from "./job_table.js";

const FILTERS = ["state", "topic", "tag", "where", "queue", "worker", "key", "id"];
const STATES = Object.entries({
  "": "Any", "queued,delayed,active": "Unfinished", queued: "Queued", delayed: "Delayed",
  active: "Active", succeeded: "Succeeded", failed: "Failed", given_up: "Given up", error: "Error",
  expired: "Expired", stopped: "Stopped", dropped: "Dropped",
}).map(([value, label]) => ({ value, label }));

/** @param {import("../lib/page.js").Page} page */
export default function jobs(page) {
  const filter = Object.fromEntries(FILTERS.map((name) => [name, page.param(name)]));
  const [oldest, after] = [page.param("oldest"), page.param("after")];
  const found = page.poll("/api/jobs", { ...filter, oldest, after });
  /** @type {import("../lib/poll.js").Poll<any> | undefined} */
  let counted;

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
    // A count makes the nodes read every job, so a list that fits on one page counts itself.
    const paged = answer.cursor || after;
    if (paged) counted ??= page.poll("/api/jobs/count", filter);
    const total = paged ? counted?.data?.count : answer.jobs.length;
    return [
      missingOwners(answer.away),
      answer.hints.map((/** @type {string} */ hint) => notice("info", sentence(hint))),
      card({
        title: total === undefined ? "Jobs" : plural(total, "job"),
        note: oldest ? "oldest first" : "newest first",
        actions: [
          answerAge(found) || (counted && answerAge(counted)),
          filter.tag && h("a.button", { href: href("/tag", { name: filter.tag }) }, "Tag progress"),
          turn(oldest ? "Show newest first" : "Show oldest first", { oldest: !oldest }),
        ],
      }, jobTable(answer, nothing())),
      paged && row(after && turn("First page", {}),
        answer.cursor && turn("Next page", { after: answer.cursor })),
    ];
  };

  return () => [
    pageHeader({ title: "Jobs" }),
    searchForm({
      path: "/jobs", params: page.params, drop: ["after"],
      fields: [
        { name: "state", label: "State", options: STATES },
        { name: "topic", label: "Topic", placeholder: "render.>" },
        { name: "tag", label: "Tag" },
        { name: "where", label: "Selector", placeholder: "frame > 100", wide: true },
        {
          name: "queue", label: "Queue",
          suggestions: page.status.data?.queues.map(({ name }) => name),
        },
        { name: "worker", label: "Worker or host" },
        { name: "id", label: "ID or its end" },
        ...(filter.key ? [{ name: "key", label: "Ordering key" }] : []),
      ],
    }),
    loaded(found, results),
  ];
}
