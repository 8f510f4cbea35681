// A trouble of the cluster, as the overview and the page of a host list it.

import { command } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { icon } from "../lib/icons.js";
import { href } from "../lib/links.js";
import { text } from "../lib/text.js";
import { badge, disclosure, stateBadge } from "../lib/ui.js";
import { remedyButton } from "./remedies.js";

/** @typedef {import("../lib/session.js").Trouble} Trouble */

/**
 * The page that shows the cause of a trouble.
 * @param {Trouble} trouble
 * @returns {[label: string, address: string]}
 */
function cause({ code, subject }) {
  const [kind] = code.split(".");
  // The subject of a worker's trouble is HOST/NAME.
  const [host] = subject.split("/");
  if (code === "jobs.failed") return ["Failures", href("/failures", { queue: subject })];
  if (code === "worker.failing") return ["Failures", href("/failures", { worker: host })];
  if (kind === "jobs" || kind === "queue") return ["Queue", href("/queue", { name: subject })];
  if (kind === "schedule") return ["Schedule", href("/schedules", { name: subject })];
  if (code === "relay.dead" || code === "relay.missing") return ["Cluster", href("/cluster")];
  if (kind === "durable") return ["Events", href("/durable", { name: subject })];
  if (kind === "replicas" && code !== "replicas.damaged" && code !== "replicas.set_aside") {
    return ["Replica set", href("/host", { name: subject })];
  }
  return ["Host", href("/host", { name: host })];
}

/** @param {Trouble} trouble */
export function troubleItem(trouble) {
  const [label, address] = cause(trouble);
  const { severity, message, remedies } = trouble;
  return h("li.trouble", { key: `${trouble.code} ${trouble.subject}` },
    severity === "ok" ? badge("Note", "neutral") : stateBadge(severity),
    h("a.trouble-link", { href: address },
      text(message), h("span.trouble-cause", null, label, icon("right"))),
    remedies.length > 0 && disclosure("What to do",
      h("dl.remedies", null, remedies.map((remedy) => [
        h("dt", null, remedy.purpose),
        h("dd.row", null, remedyButton(remedy.command), command(remedy.command)),
      ]))));
}
