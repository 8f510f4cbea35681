// Buttons, the confirmation dialog, and the messages that report what a button did.

import { ApiError } from "./api.js";
import { h, redraw } from "./dom.js";
import { age, printable, sentence } from "./format.js";
import { labelledField } from "./forms.js";
import { icon } from "./icons.js";
import { refreshAll } from "./poll.js";
import { whyReadOnly } from "./session.js";
import { code, muted } from "./text.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {"primary" | "danger"} Kind */
/**
 * @typedef {object} Question
 * @property {string} title A question that says how many, for example "Remove 58 jobs?".
 * @property {Child} [body] The consequences. Say first what is lost.
 * @property {string} label The confirming button, for example "Remove 58 jobs".
 * @property {boolean} [danger] Whether the action loses data or work.
 * @property {import("./forms.js").Field[]} [fields] What the user must enter for the action.
 * @property {Values} [values] The first values of the fields.
 */
/** @typedef {Record<string, string>} Values */
/** @typedef {Parameters<typeof actionButton>[0]} Action */

const MOST_TOASTS = 3;
const TOAST_MS = 8000;

/** @type {(Question & {answer: (values: Values | null) => void}) | null} */
let question = null;
/** @type {{id: number, tone: "ok" | "warning" | "critical", content: Child}[]} */
let toasts = [];
let toastCount = 0;
/**
 * What to show for the long actions that are in progress.
 * @type {Set<() => Child>}
 */
const reports = new Set();
/**
 * The actions that are in progress.
 * @type {Set<string>}
 */
const busy = new Set();

/**
 * Reports an outcome in a corner of the window. A critical message stays until it is dismissed.
 * @param {"ok" | "warning" | "critical"} tone
 * @param {Child} content
 */
export function toast(tone, content) {
  const id = ++toastCount;
  const shown = typeof content === "string" ? printable(content) : content;
  toasts = [...toasts, { id, tone, content: shown }].slice(-MOST_TOASTS);
  if (tone !== "critical") setTimeout(() => dismiss(id), TOAST_MS);
  redraw();
}

/** @param {number} id */
function dismiss(id) {
  toasts = toasts.filter((one) => one.id !== id);
  redraw();
}

/**
 * Shows `report` among the messages while `work` runs, also on other pages. The work ends with the
 * browser's tab, so the browser asks before it closes the tab.
 * @template T
 * @param {() => Child} report
 * @param {() => Promise<T>} work
 */
export async function withProgress(report, work) {
  const warn = (/** @type {Event} */ event) => event.preventDefault();
  addEventListener("beforeunload", warn);
  reports.add(report);
  redraw();
  try {
    return await work();
  } finally {
    removeEventListener("beforeunload", warn);
    reports.delete(report);
    redraw();
  }
}

/**
 * Asks in a dialog. The dialog keeps its text while the page updates behind it.
 * @param {Question} asked
 * @returns {Promise<Values | null>} The values of the fields, or null if the user cancels.
 */
export function confirm(asked) {
  cancelQuestion();
  redraw();
  return new Promise((answer) => (question = { ...asked, answer }));
}

export function cancelQuestion() {
  question?.answer(null);
  question = null;
}

/**
 * A button that changes only the view.
 * @param {Child} label
 * @param {(event: Event) => unknown} onclick
 * @param {{kind?: Kind, disabled?: string, name?: string, expanded?: boolean}} options
 *   `disabled` is the reason. `name` replaces the label for screen readers.
 */
export function button(label, onclick, { kind, disabled, name, expanded } = {}) {
  // A button with aria-disabled can still be focused or tapped, which reveals the reason.
  return h("button.button", {
    type: "button", class: kind, title: disabled || null, "aria-label": name,
    "aria-disabled": disabled ? true : null, "aria-expanded": expanded,
    onclick: disabled ? () => toast("warning", disabled) : onclick,
  }, label);
}

/**
 * A button that changes the cluster. It is disabled for a viewer, and while its action runs. It
 * reports the outcome, and then refreshes the page's polls.
 * @param {object} options
 * @param {string} options.label
 * @param {string} [options.subject] Identifies what the button acts on, if its label repeats.
 * @param {(values: Values) => Promise<Child | void>} options.run Calls `post()`, and returns a
 *   sentence that says what happened. It receives the values from the dialog. It may call
 *   `confirm()` itself, for example after it has counted.
 * @param {Question} [options.confirm] Asked before `run`. The `run` of that moment is used, so it
 *   sees the same data as the question.
 * @param {Kind} [options.kind]
 * @param {string} [options.disabled] The reason why the action is not possible now.
 */
export function actionButton({ label, subject = "", run, confirm: asked, kind, disabled }) {
  const id = `${label} ${subject}`;
  const act = async () => {
    const values = asked ? await confirm(asked) : {};
    if (!values) return;
    busy.add(id);
    redraw();
    try {
      const outcome = await run(values);
      if (outcome) toast("ok", outcome);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const doubt = error.status === 0 ? " The change may have been made." : "";
      toast("critical", sentence(error.message) + doubt);
    } finally {
      busy.delete(id);
      refreshAll();
    }
  };
  const reason = whyReadOnly() || disabled || (busy.has(id) ? "This action is in progress." : "");
  return button(label, act, { kind, disabled: reason });
}

/**
 * Says how old an answer is that took long to count, with a button that counts again. It shows
 * nothing while the answer is recent. Put it into the `actions` of a card.
 * @param {import("./poll.js").Poll<any>[]} polls With several polls, the oldest answer counts.
 */
export function answerAge(...polls) {
  const old = polls.filter((poll) => poll.data?.answer_age >= 5);
  const ages = old.map((poll) => poll.data.answer_age + (Date.now() - poll.receivedAt) / 1000);
  return old.length > 0 && [
    muted(`As of ${age(Math.max(...ages))} ago`),
    button("Refresh", () => polls.forEach((poll) => poll.recount())),
  ];
}

/**
 * @param {string} value
 * @param {string} what For example "the job ID".
 */
export function copyButton(value, what) {
  const onclick = async () => {
    try {
      await navigator.clipboard.writeText(value);
      toast("ok", `Copied ${what}.`);
    } catch {
      toast("warning", "The browser does not allow copying here. Select the text and copy it.");
    }
  };
  const name = `Copy ${what}`;
  return h("button.icon-button", { type: "button", onclick, title: name, "aria-label": name },
    icon("copy"));
}

/**
 * A shell command with a button that copies it.
 * @param {string} line
 */
export function command(line) {
  return h("span.command", null, code(line), copyButton(line, "the command"));
}

/** @param {NonNullable<typeof question>} asked */
function dialog(asked) {
  const onclose = (/** @type {{target: any}} */ { target }) => {
    const typed = [...new FormData(target.querySelector("form"))];
    const values = Object.fromEntries(typed.map(([name, value]) => [name, String(value).trim()]));
    asked.answer(target.returnValue === "yes" ? values : null);
    if (question === asked) question = null;
  };
  const close = (/** @type {string} */ answer) => (/** @type {any} */ event) => {
    event.preventDefault();
    event.target.closest("dialog").close(answer);
  };
  const updated = (/** @type {any} */ element) => {
    if (element.hasAttribute("data-shown")) return;
    element.toggleAttribute("data-shown", true);
    element.showModal();
  };
  return h("dialog", { key: asked.title, "aria-labelledby": "question", onclose, updated },
    h("h2", { id: "question" }, printable(asked.title)),
    asked.body && h("div.dialog-body", null, asked.body),
    h("form", { onsubmit: close("yes") },
      asked.fields && h("div.dialog-fields", null, asked.fields.map((field) =>
        labelledField("asked", field, asked.values?.[field.name] ?? ""))),
      h("div.row.dialog-buttons", null,
        h("button.button",
          { type: "button", autofocus: asked.danger || !asked.fields, onclick: close("no") },
          "Cancel"),
        h("button.button.primary", { type: "submit", class: asked.danger && "danger" },
          printable(asked.label)))));
}

/** The dialog and the messages. The shell draws them above every page. */
export function overlays() {
  return [
    question && dialog(question),
    h("div.toasts", { "aria-live": "polite" },
      [...reports].map((report) =>
        h("div.toast.active", null, icon("active"), h("div", null, report()))),
      toasts.map(({ id, tone, content }) =>
        h("div.toast", { key: id, class: tone },
          icon(tone),
          h("div", null, content),
          h("button.icon-button",
            { type: "button", "aria-label": "Dismiss the message", onclick: () => dismiss(id) },
            icon("close"))))),
  ];
}
