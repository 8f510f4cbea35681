// Durable events: every durable registration with its backlog, or the registrations of one name.

import { actionButton, command } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { NONE, age, plural, size } from "../lib/format.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { clipped, code, figure, link, muted, text } from "../lib/text.js";
import { badge, card, empty, loaded, notice, pageHeader, stateBadge, stats } from "../lib/ui.js";
import { StoredEvents, addressOf, atLeast, placeOf } from "./durable-rows.js";

/** @typedef {import("./durable-rows.js").Destination} Destination */
/** @typedef {{node: string, name: string, outbox: any, error: string | null}} NodeOutbox */

/** Returns the delivery streams and inboxes of all nodes that answered. */
export function destinationsOf(/** @type {NodeOutbox[]} */ nodes) {
  return nodes.flatMap((holder) => /** @type {Destination[]} */ (
    (holder.outbox?.destinations ?? []).map((/** @type {Destination} */ one) => ({
      ...one,
      holder: holder.node,
      holder_name: holder.name,
      why: one.why || (!holder.outbox.running && !one.inbox ? "sending is stopped" : ""),
    }))));
}

/** @param {Destination[]} all @param {"pending" | "pending_bytes" | "dead" | "dropped"} field */
function total(all, field) {
  return all.reduce((sum, one) => sum + one[field], 0);
}

/** @param {Destination[]} all */
function oldest(all) {
  const ages = all.flatMap((one) => one.oldest ?? []);
  return ages.length > 0 ? age(ages.reduce((a, b) => Math.max(a, b))) : muted(NONE);
}

/** @param {Destination[]} all */
function deliveryBadge(all) {
  if (all.every((one) => !one.topic)) return badge("Removed");
  if (all.some((one) => one.paused)) return stateBadge("paused");
  if (all.some((one) => one.why && one.pending > 0)) return badge("Stalled", "warning");
  if (total(all, "dead") > 0) return badge("Dead letters", "critical");
  return total(all, "pending") > 0 ? badge("Delivering", "active") : badge("Up to date", "ok");
}

/** @param {Destination[]} all */
function reasons(all) {
  return [...new Set(all.map((one) => one.why).filter(Boolean))].join("; ");
}

/** @param {{node: string, name: string}} holder */
export function startSending({ node, name }) {
  const run = async () => {
    await post("/api/durable/start", { node });
    return `${name} is sending durable events again.`;
  };
  return { label: "Start sending", subject: node, run };
}

/** @param {NodeOutbox} node */
function nodeNotices({ node, name, outbox, error }) {
  if (!outbox) {
    return notice("warning", "The durable events stored at ", text(name), " are missing below: ",
      text(error ?? ""), ".");
  }
  return [
    outbox.held && notice("warning", text(name),
      " delivers nothing for now, because its data directory may be a copy."),
    !outbox.running && notice("warning", h("div.row", null,
      h("span", null, "Sending is stopped at ", text(name), "."),
      actionButton(startSending({ node, name })))),
    outbox.unrouted > 0 && notice("info", text(name), ` holds ${plural(outbox.unrouted, "event")}`,
      " until it knows the cluster's durable registrations."),
    outbox.unmatched > 0 && notice("warning", text(name),
      ` keeps ${plural(outbox.unmatched, "event")} until a durable registration matches: `,
      text(Object.keys(outbox.unmatched_topics).slice(0, 5).join(", ")), "."),
  ];
}

/** @param {Destination[]} all @param {boolean} complete */
function headline(all, complete) {
  const [dead, dropped] = [total(all, "dead"), total(all, "dropped")];
  return stats([
    { label: "Waiting", value: atLeast(total(all, "pending"), complete),
      note: total(all, "pending") > 0 && size(total(all, "pending_bytes")) },
    { label: "Oldest waiting", value: oldest(all) },
    { label: "Dead letters", value: atLeast(dead, complete), tone: dead ? "critical" : undefined },
    { label: "Dropped", value: atLeast(dropped, complete),
      note: dropped > 0 && "expired or deleted" },
  ]);
}

/** Groups the destinations by registration, which is a name at a node. */
function registrationsOf(/** @type {Destination[]} */ all) {
  /** @type {Map<string, Destination[]>} */
  const groups = new Map();
  for (const one of all) {
    const key = `${one.name}@${one.node}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups.values()].sort(([a], [b]) => a.name.localeCompare(b.name));
}

/** @param {NodeOutbox[]} nodes */
function registrationList(nodes) {
  const all = destinationsOf(nodes);
  const complete = nodes.every((node) => node.outbox);
  const inbox = (/** @type {Destination[]} */ group) => group.find((one) => one.inbox);
  const unwanted = nodes.reduce((sum, node) => sum + (node.outbox?.no_destination ?? 0), 0);
  return [
    all.length > 0 && headline(all, complete),
    card({ title: "Durable registrations" }, table({
      label: "Durable registrations",
      rows: registrationsOf(all),
      key: ([one]) => `${one.name}@${one.node}`,
      columns: [
        { title: "Name", cell: ([one]) => link(one.name, "/durable", { name: one.name }) },
        { title: "State", cell: (group) => inbox(group) || !group[0].topic
          ? deliveryBadge(group) : badge("Receiver unreachable", "critical") },
        { title: "Receiver", cell: ([one]) => text(one.node_name) },
        { title: "Topic", cell: ([one]) => one.topic ? code(one.topic) : muted(NONE) },
        { title: "Waiting", kind: "number",
          cell: (group) => atLeast(total(group, "pending"), complete) },
        { title: "Oldest", kind: "number", cell: oldest },
        { title: "Dead", kind: "number",
          cell: (group) => atLeast(total(group, "dead"), complete || Boolean(inbox(group))) },
        { title: "Handled", kind: "number", optional: true,
          cell: (group) => figure(inbox(group)?.sent) },
        all.some((one) => one.why) && { title: "Note", kind: "text",
          cell: (group) => reasons(group) && clipped(reasons(group)) },
      ],
      empty: empty(complete ? "No durable registrations" : "No durable registrations are known",
        "A durable registration keeps events until its receiver has handled them. ",
        "To make one, run ", code("headrace sub TOPIC --durable NAME"), "."),
    })),
    unwanted > 0 && h("p.muted", null, `${plural(unwanted, "durable event")} matched no durable `,
      `registration, and needed none.`),
  ];
}

/** @param {Destination} one @param {"pause" | "resume"} verb */
export function switchDelivery(one, verb) {
  return {
    label: verb === "resume" ? "Resume" : "Pause",
    subject: `${one.holder} ${one.label}`,
    run: async () => {
      await post(`/api/durable/${verb}`, addressOf(one));
      return `Delivery to ${one.label} at ${one.holder_name} is ${verb}d.`;
    },
  };
}

/** @param {Destination} one */
function pauseButton(one) {
  return actionButton(switchDelivery(one, one.paused ? "resume" : "pause"));
}

/** @param {Destination[]} all */
function deliveryTable(all) {
  const lost = all.some((one) => one.lost > 0);
  return card({ title: "Delivery", note: "Events go from each publisher to the receiver's inbox." },
    table({
      label: "Delivery streams and inboxes",
      rows: all,
      key: (one) => JSON.stringify(addressOf(one)),
      columns: [
        { title: "Stage", cell: (one) => text(placeOf(one)) },
        { title: "State", cell: (one) => deliveryBadge([one]) },
        { title: "Waiting", kind: "number", cell: (one) => figure(one.pending) },
        { title: "Oldest", kind: "number", cell: (one) => oldest([one]) },
        { title: "Dead", kind: "number", cell: (one) => figure(one.dead) },
        { title: "Delivered", kind: "number", cell: (one) => figure(one.sent) },
        { title: "Dropped", kind: "number", cell: (one) => figure(one.dropped) },
        lost && { title: "Lost", kind: "number", cell: (one) => figure(one.lost) },
        all.some((one) => one.why) &&
          { title: "Note", kind: "text", cell: (one) => one.why && clipped(one.why) },
        { title: "Actions", kind: "actions", cell: pauseButton },
      ],
    }));
}

/** @param {import("../lib/page.js").Page} page */
export default function durable(page) {
  // A trouble names a destination, as NAME@NODE or NAME/inbox.
  const name = page.param("name").split(/[@/]/)[0];
  const named = (/** @type {NodeOutbox[]} */ nodes) => destinationsOf(nodes)
    .filter((one) => one.name === name)
    .sort((a, b) => Number(b.inbox) - Number(a.inbox));
  const events = new StoredEvents(page, name);
  const outboxes = page.poll("/api/durable", {},
    { onData: ({ nodes }) => events.follow(named(nodes)) });

  /** @param {NodeOutbox[]} nodes */
  const registration = (nodes) => {
    const all = named(nodes);
    const complete = nodes.every((node) => node.outbox);
    const why = reasons(all.filter((one) => one.pending > 0));
    if (all.length > 0) {
      return [
        why && notice("warning", "Delivery is stalled: ", text(why), "."),
        headline(all, complete),
        events.view(complete),
        deliveryTable(all),
      ];
    }
    return card({}, empty("No such durable registration",
      "No node that answered knows this name. To list the names in a shell, run ",
      command("headrace outbox list --everywhere")));
  };

  return () => {
    const all = named(outboxes.data?.nodes ?? []);
    const topics = [...new Set(all.map((one) => one.topic).filter(Boolean))];
    return [
      pageHeader(name ? {
        title: name,
        parent: { label: "Durable events", href: href("/durable") },
        subtitle: topics.length > 0 &&
          ["Receives ", topics.map((topic, index) => [index > 0 && ", ", code(topic)])],
      } : {
        title: "Durable events",
        subtitle: "Events that stay on disk until their receivers have handled them.",
      }),
      loaded(outboxes, ({ nodes }) =>
        [nodes.map(nodeNotices), name ? registration(nodes) : registrationList(nodes)]),
    ];
  };
}
