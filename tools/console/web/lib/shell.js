// What surrounds every page: the navigation, the state of the connection, and the token form.

import { access } from "./api.js";
import { h } from "./dom.js";
import { clock, count, sentence } from "./format.js";
import { icon } from "./icons.js";
import { href } from "./links.js";
import { lost, shared, whyReadOnly } from "./session.js";
import { code, text } from "./text.js";
import { notice } from "./ui.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./session.js").Status} Status */
/**
 * @typedef {object} Section
 * @property {string} label
 * @property {import("./icons.js").IconName} shape
 * @property {string[]} paths The section's own page, then its detail pages.
 * @property {(status: Status) => number} [alerts] Counts what needs attention there.
 */

/**
 * The page at "/NAME" is the module pages/NAME.js.
 * @type {Section[]}
 */
export const SECTIONS = [
  { label: "Overview", shape: "overview", paths: ["/"], alerts: (all) => all.troubles.length },
  { label: "Cluster", shape: "cluster", paths: ["/cluster", "/host"] },
  { label: "Topics", shape: "topics", paths: ["/topics"] },
  { label: "Queues", shape: "queues", paths: ["/queues", "/queue"] },
  { label: "Jobs", shape: "jobs", paths: ["/jobs", "/job", "/tag"] },
  { label: "Workflows", shape: "workflows", paths: ["/workflows"] },
  {
    label: "Failures", shape: "failures", paths: ["/failures"],
    alerts: (all) => all.queues.reduce((sum, queue) => sum + queue.unhandled, 0),
  },
  {
    label: "Durable events", shape: "durable", paths: ["/durable"],
    alerts: (all) => all.durable_events.dead,
  },
  {
    label: "Schedules", shape: "schedules", paths: ["/schedules"],
    alerts: (all) => all.schedules?.troubled ?? 0,
  },
];

let menuOpen = false;

function brand() {
  const cluster = shared.session?.data?.cluster;
  return h("a.brand", { href: href("/") },
    h("img", { src: "icon.svg", alt: "", width: 28, height: 28 }),
    h("span", null, h("strong", null, "Headrace"), cluster && h("small", null, text(cluster))));
}

/** @param {string} path */
function navigation(path) {
  const status = shared.status.data;
  return h("nav.sections", { "aria-label": "Pages", onclick: () => (menuOpen = false) },
    SECTIONS.map(({ label, shape, paths, alerts }) => {
      const number = status && alerts ? alerts(status) : 0;
      const tone = paths[0] === "/" && status?.status.toLowerCase() === "critical";
      return h("a", { href: href(paths[0]), "aria-current": paths.includes(path) ? "page" : null },
        icon(shape), label,
        number > 0 && h("span.alerts", { class: tone ? "critical" : "warning" },
          number > 999 ? "999+" : count(number), h("span.unseen", null, " to check")));
    }));
}

function connection() {
  const session = shared.session.data;
  const node = shared.status.data?.node ?? session?.node;
  const tone = lost() ? "critical" : shared.status.data ? "ok" : "neutral";
  const label = { critical: "Disconnected", ok: "Live", neutral: "Waiting for data" }[tone];
  return h("div.connection", null,
    h("p", null, h("span.toned", { class: tone }, icon(tone)),
      h("span", null, label, node && [" from ", text(node)])),
    session?.why_read_only &&
      h("p", { title: whyReadOnly() }, icon("lock"), "Read-only"),
    h("p", null, icon("waiting"), `Times in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`));
}

function banner() {
  const { data, error, receivedAt } = shared.status;
  const node = data?.node ?? shared.session.data?.node;
  const cause = lost() === "console"
    ? [h("strong", null, "This page has lost the console."), " Check that ",
      code("headrace console"), " is still running, and any tunnel to it."]
    : [h("strong", null, "The console has lost its node", node && [" ", text(node)], "."), " ",
      error && sentence(error.message)];
  return h("div.banner", { role: "alert" }, lost() && notice("critical", cause,
    data && ` The figures are from ${clock(receivedAt)}.`, " The page reconnects by itself."));
}

/**
 * @param {string} path
 * @param {Child} content
 */
export function shell(path, content) {
  const skip = () => document.querySelector("main")?.focus();
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "Escape") menuOpen = false;
  };
  return h("div.shell", null,
    h("button.button.skip", { type: "button", onclick: skip }, "Skip to the content"),
    h("header.sidebar", { class: menuOpen && "open", onkeydown },
      brand(),
      h("button.button.menu",
        { type: "button", "aria-expanded": menuOpen, onclick: () => (menuOpen = !menuOpen) },
        icon(menuOpen ? "close" : "menu"), "Menu"),
      navigation(path),
      connection()),
    h("div.content", null, banner(), h("main", { key: path, tabindex: -1 }, content)));
}

/** @param {(token: string) => void} submit */
export function tokenForm(submit) {
  const onsubmit = (/** @type {any} */ event) => {
    event.preventDefault();
    submit(event.target.elements.token.value.trim().replace(/^.*[#?&]token=/, ""));
  };
  return h("main.gate", null, h("form.card", { onsubmit },
    brand(),
    h("h1", null, "Enter the console's token"),
    h("p.muted", null, code("headrace console"), " prints an address that ends with the token. ",
      "Paste that address, or only the token."),
    access.problem !== "" && h("div", { role: "alert" }, notice("critical", access.problem)),
    h("div.field", null,
      h("label", { for: "token" }, "Token"),
      h("input.mono",
        { id: "token", type: "password", required: true, autofocus: true, autocomplete: "off" })),
    h("button.button.primary", { type: "submit" }, "Open the console")));
}
