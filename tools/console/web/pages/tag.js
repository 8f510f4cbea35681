// The progress of the jobs that share a tag.

import { answerAge } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { age, count, plural, sentence } from "../lib/format.js";
import { href } from "../lib/links.js";
import { code, link } from "../lib/text.js";
import { card, empty, loaded, meter, notice, pageHeader, stats } from "../lib/ui.js";
import { jobTable } from "./job_table.js";

/** @param {any} tag */
function outlook({ unfinished, succeeded, remaining, offline }) {
  if (offline) return "the remaining time is unknown";
  if (unfinished === 0) return "all jobs have finished";
  if (remaining !== null) return `about ${age(Math.ceil(remaining))} left`;
  return succeeded === 0 ? "an estimate follows the first success" : "no progress at the moment";
}

/** @param {import("../lib/page.js").Page} page */
export default function tag(page) {
  const name = page.param("name");
  const progress = page.poll("/api/tag", { name });
  const active = page.poll("/api/jobs", { tag: name, state: "active", oldest: true });
  const jobsIn = (/** @type {string} */ state) => href("/jobs", { tag: name, state });

  /** @param {any} counts */
  const summary = (counts) => {
    const { total, waiting, succeeded, failed, stopped, unfinished, why, offline } = counts;
    const label = `${count(total - unfinished)} of ${plural(total, "job")} finished`;
    return [
      offline && notice("warning", "The counts leave out the jobs of ",
        link(offline, "/host", { name: offline }), ", which is offline or does not answer."),
      !offline && why && notice("warning", "None of these jobs is running: ", sentence(why)),
      total === 0 && card({}, empty("No job was found with this tag",
        "Tag jobs with ", code("headrace job add TOPIC --tag NAME"), ".")),
      total > 0 && [
        card({ title: label, note: outlook(counts), actions: answerAge(progress) }, meter({
          label, max: total, large: true,
          parts: [
            { value: succeeded, tone: "ok" }, { value: failed, tone: "critical" },
            { value: stopped, tone: "neutral" }, { value: counts.active, tone: "active" },
          ],
        })),
        stats([
          { label: "Queued or delayed", value: count(waiting), href: jobsIn("queued,delayed") },
          { label: "Active", value: count(counts.active), href: jobsIn("active") },
          { label: "Succeeded", value: count(succeeded), href: jobsIn("succeeded") },
          {
            label: "Failed", value: count(failed), href: href("/failures", { tag: name }),
            tone: failed > 0 ? "critical" : undefined,
          },
          { label: "Stopped", value: count(stopped), href: jobsIn("stopped,dropped") },
        ]),
      ],
      unfinished > 0 && card({
        title: "Active jobs", actions: answerAge(active),
        note: [
          "started, or prefetched by a worker",
          active.data?.cursor && ` (the oldest ${active.data.jobs.length})`,
        ],
      }, loaded(active, (answer) =>
        jobTable(answer, empty("No active jobs", "No worker holds a job with this tag.")))),
    ];
  };

  return () => [
    pageHeader({
      title: name || "Tag", parent: { label: "Jobs", href: href("/jobs") },
      actions: h("a.button", { href: jobsIn("") }, "All jobs with this tag"),
    }),
    loaded(progress, summary),
  ];
}
