// The dead letters or the waiting events of a durable registration, with retry and discard.

import { actionButton, button } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { NONE, count, json, plural, size } from "../lib/format.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { block, clipped, code, figure, jsonBlock, muted, relativeTime, text }
  from "../lib/text.js";
import { card, empty, facts, loaded, row, tabs } from "../lib/ui.js";

/**
 * A delivery stream or an inbox, as in `headrace outbox list --json`. `node` is the receiver, and
 * `holder` is the node that stores the events.
 * @typedef {{
 *   label: string, name: string, node: string, node_name: string, inbox: boolean, topic: string,
 *   paused: boolean, why: string, pending: number, pending_bytes: number, oldest: number | null,
 *   dead: number, sent: number, dropped: number, lost: number, holder: string, holder_name: string,
 * }} Destination
 * @typedef {{
 *   number: number, id: string, topic: string, time: string, params: object, headers: object,
 *   attempts: number, error: string, payload_bytes: number,
 * }} Row
 * @typedef {import("../lib/poll.js").Poll<any>} Poll
 */

const LARGEST_SHOWN_PAYLOAD = 256_000;

/** The parameters that name a destination. IDs are used, because names can repeat. */
export function addressOf(/** @type {Destination} */ one) {
  return { node: one.holder, destination: one.inbox ? one.label : `${one.name}@${one.node}` };
}

/**
 * A figure that may lack the share of a node.
 * @param {number} value
 * @param {boolean} complete
 */
export function atLeast(value, complete) {
  if (complete) return figure(value);
  return value > 0 ? `${count(value)}+` : "?";
}

/** @param {Destination} one */
function keyOf(one) {
  return one.inbox ? one.holder : `${one.holder}-${one.node}`;
}

/** @param {Destination} one */
export function placeOf(one) {
  if (one.inbox) return `Inbox at ${one.holder_name}`;
  return `Stream from ${one.holder_name} to ${one.node_name}`;
}

/** Shows a payload as text if it is UTF-8, and otherwise as Base64. */
function payloadBlock(/** @type {string} */ base64) {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    return block(new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes));
  } catch {
    return [muted("Binary data, in Base64:"), block(base64)];
  }
}

/**
 * @param {Destination} from
 * @param {{id: string} | {count: number}} which
 * @returns {Record<"retry" | "discard", import("../lib/actions.js").Action>}
 */
export function deadLetterActions(from, which) {
  const many = "count" in which;
  const what = many ? plural(which.count, "dead letter") : "this dead letter";
  const subject = `${keyOf(from)} ${many ? "" : which.id}`;
  /** @param {"retry" | "discard"} verb @param {string} done */
  const run = (verb, done) => async () => {
    const answer = await post(`/api/durable/${verb}`, { ...addressOf(from), ...which });
    const changed = answer[done.toLowerCase()];
    return changed ? `${done} ${plural(changed, "dead letter")}.` : "Nothing was left to change.";
  };
  const place = [text(from.name), " at ", text(from.node_name)];
  return {
    retry: {
      label: many ? "Retry all" : "Retry",
      subject,
      run: run("retry", "Retried"),
      confirm: many ? {
        title: `Retry ${what}?`,
        body: h("p", null, place, " receives them again, after the events that are waiting now."),
        label: `Retry ${what}`,
      } : undefined,
    },
    discard: {
      label: many ? "Discard all" : "Discard",
      subject,
      kind: "danger",
      run: run("discard", "Discarded"),
      confirm: {
        title: `Discard ${what}?`,
        body: h("p", null, "This cannot be undone. ", place,
          ` will never handle ${many ? "these events" : "this event"}.`),
        label: `Discard ${many ? what : "1 dead letter"}`,
        danger: true,
      },
    },
  };
}

/** @param {Parameters<typeof deadLetterActions>} what */
function deadLetterButtons(...what) {
  return Object.values(deadLetterActions(...what)).map(actionButton);
}

/** Lists the events of one destination at a time. The address chooses the state and the page. */
export class StoredEvents {
  #page;
  #name;
  /** @type {Destination[]} */
  #all = [];
  /** @type {"dead" | "pending" | undefined} */
  #state;
  /** @type {{from: Destination, poll: Poll} | undefined} */
  #listed;
  /** The rows whose details are open, with the polls of their payloads. */
  #opened = /** @type {Map<number, Poll | null>} */ (new Map());

  /** @param {import("../lib/page.js").Page} page @param {string} name */
  constructor(page, name) {
    this.#page = page;
    this.#name = name;
    const state = page.param("state");
    if (state === "dead" || state === "pending") this.#state = state;
  }

  /** Takes the latest figures, and chooses the destination to list. */
  follow(/** @type {Destination[]} */ all) {
    this.#all = all;
    const stalled = all.some((one) => one.pending > 0 && one.why);
    const state = this.#state ??= stalled && !all.some((one) => one.dead) ? "pending" : "dead";
    const before = this.#listed && keyOf(this.#listed.from);
    const holding = all.filter((one) => one[state] > 0);
    const wanted = this.#page.param("at") || before;
    const from = holding.find((one) => keyOf(one) === wanted) ?? holding[0];
    if (this.#listed && from && keyOf(from) === before) {
      this.#listed.from = from;
      return;
    }
    this.#listed?.poll.stop();
    for (const poll of this.#opened.values()) poll?.stop();
    this.#opened.clear();
    this.#listed = from && {
      from,
      poll: this.#page.poll("/api/durable/rows",
        { ...addressOf(from), state, after: this.#after(from) }),
    };
  }

  /** @param {boolean} complete Whether all nodes answered. */
  view(complete) {
    const [name, state, listed] = [this.#name, this.#state ?? "dead", this.#listed];
    const holding = this.#all.filter((one) => one[state] > 0);
    /** @param {"dead" | "pending"} of @param {string} label */
    const tab = (of, label) => ({
      label,
      href: href("/durable", { name, state: of }),
      current: of === state,
      count: atLeast(this.#all.reduce((sum, one) => sum + one[of], 0), complete),
    });
    const where = complete ? "" : " at the nodes that answered";
    return [
      tabs("State", [tab("dead", "Dead letters"), tab("pending", "Waiting")]),
      holding.length > 1 && tabs("Stored at", holding.map((one) => ({
        label: text(placeOf(one)),
        href: href("/durable", { name, state, at: keyOf(one) }),
        current: one === listed?.from,
        count: count(one[state]),
      }))),
      listed ? this.#list(listed.from, listed.poll) : card({}, state === "dead"
        ? empty(`No dead letters${where}`, "An event appears here when it has no attempts left.")
        : empty(`No events are waiting${where}`, "An event waits here until it is handled.")),
    ];
  }

  /** Row numbers belong to one destination. */
  #after(/** @type {Destination} */ from) {
    return this.#page.param("at") === keyOf(from) ? this.#page.param("after") : "";
  }

  /** @param {Destination} from @param {Poll} poll */
  #list(from, poll) {
    const dead = this.#state === "dead";
    /** @param {string} label @param {number} [after] */
    const pageLink = (label, after) => h("a.button",
      { href: href("/durable", { name: this.#name, state: this.#state, at: keyOf(from), after }) },
      label);
    return card({
      title: text(placeOf(from)),
      note: "oldest first",
      actions: dead && deadLetterButtons(from, { count: from.dead }),
    }, loaded(poll, ({ rows, next }) => [
      table({
        label: dead ? "Dead letters" : "Waiting events",
        rows: /** @type {Row[]} */ (rows),
        key: (one) => String(one.number),
        columns: [
          { title: "Topic", cell: (one) => text(one.topic) },
          { title: "Parameters", kind: "text", cell: (one) => clipped(json(one.params)) },
          rows.some((/** @type {Row} */ one) => one.error) && { title: "Last error", kind: "text",
            cell: (one) => one.error ? clipped(one.error) : muted(NONE) },
          { title: "Attempts", kind: "number", cell: (one) => figure(one.attempts) },
          { title: "Published", cell: (one) => relativeTime(one.time) },
          { title: "Actions", kind: "actions", cell: (one) => row(
            button("Details", () => this.#toggle(from, one),
              { expanded: this.#opened.has(one.number) }),
            dead && deadLetterButtons(from, { id: one.id })) },
        ],
        detail: (one) => this.#opened.has(one.number) && this.#details(one),
        empty: empty("No events on this page", "They have been handled or discarded."),
      }),
      (next || this.#after(from)) &&
        row(this.#after(from) && pageLink("First page"), next && pageLink("Next page", next)),
    ]));
  }

  /** @param {Destination} from @param {Row} one */
  #toggle(from, { number, payload_bytes: bytes }) {
    this.#opened.get(number)?.stop();
    if (this.#opened.delete(number)) return;
    const parameters = { ...addressOf(from), state: this.#state, number };
    /** @type {Poll | null} */
    const poll = bytes > 0 && bytes <= LARGEST_SHOWN_PAYLOAD
      ? this.#page.poll("/api/durable/row", parameters, { onData: () => poll?.stop() })
      : null;
    this.#opened.set(number, poll);
  }

  /** @param {Row} one */
  #details(one) {
    const payload = this.#opened.get(one.number);
    return facts([
      ["Event ID", code(one.id)],
      ["Last error", one.error && block(one.error)],
      ["Parameters", Object.keys(one.params).length > 0 && jsonBlock(one.params)],
      ["Headers", Object.keys(one.headers).length > 0 && jsonBlock(one.headers)],
      one.payload_bytes > 0 && [`Payload, ${size(one.payload_bytes)}`, payload
        ? loaded(payload, (whole) => payloadBlock(whole.payload.$bytes))
        : ["The payload is too large to show. To read it, run ",
          code(`headrace outbox show ${one.id} --json`), " at the node that stores it."]],
    ]);
  }
}
