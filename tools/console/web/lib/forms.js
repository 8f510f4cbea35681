// The fields of forms, and a form that puts its fields into the address, so that every search is a
// link.

import { h } from "./dom.js";
import { href } from "./links.js";
import { refreshAll } from "./poll.js";

/**
 * @typedef {object} Field
 * @property {string} name The parameter in the address.
 * @property {string} label
 * @property {string} [placeholder] An example of a value.
 * @property {{value: string, label: string}[]} [options] Makes the field a list to choose from.
 * @property {string[]} [suggestions] Values to offer while the user types.
 * @property {string} [hint] What the value means. It stands below the field.
 * @property {boolean} [wide] For a selector: twice as wide, in a fixed-width font.
 */

/**
 * @param {Field} field
 * @param {string} value
 * @param {Record<string, unknown>} attributes
 * @param {(event: any) => void} [onchange] Runs when the user chooses from a list of options.
 */
function control({ name, placeholder, options, suggestions, wide }, value, attributes, onchange) {
  if (options) {
    // A link can hold a value that the list lacks.
    const known = value === "" || options.some((option) => option.value === value);
    return h("select", { ...attributes, name, value, onchange },
      [...options, ...(known ? [] : [{ value, label: value }])].map((option) =>
        h("option", { key: option.value, value: option.value }, option.label)));
  }
  const list = suggestions && `suggestions-${name}`;
  return [
    h("input", {
      ...attributes, name, value, placeholder, list, type: "text", class: wide && "mono",
      autocomplete: "off", autocapitalize: "off", spellcheck: "false",
    }),
    suggestions &&
      h("datalist", { id: list }, suggestions.map((one) => h("option", { value: one }))),
  ];
}

/**
 * @param {string} form Tells the fields of a dialog from those of the page behind it.
 * @param {Field} field
 * @param {string} value
 * @param {(event: any) => void} [onchange] Runs when the user chooses from a list of options.
 */
export function labelledField(form, field, value, onchange) {
  const id = `${form}-${field.name}`;
  const hint = field.hint && `${id}-hint`;
  return h("div.field", { key: field.name, class: field.wide && "wide" },
    h("label", { for: id }, field.label),
    control(field, value, { id, "aria-describedby": hint }, onchange),
    hint && h("span.muted.small", { id: hint }, field.hint));
}

/**
 * Parameters of the address that are not fields of the form stay as they are.
 * @param {object} options
 * @param {string} options.path The page that the form opens.
 * @param {URLSearchParams} options.params The current values, usually `page.params`.
 * @param {Field[]} options.fields
 * @param {string} [options.submit] The label of the button.
 * @param {string[]} [options.drop] Parameters that a new search removes, for example a cursor.
 * @param {import("./dom.js").Child} [options.actions] More buttons.
 */
export function searchForm({ path, params, fields, submit = "Search", drop = [], actions }) {
  /** @param {(name: string) => string} valueOf */
  const address = (valueOf) => href(path, Object.fromEntries([
    ...[...params.keys()].map((name) => [name, drop.includes(name) ? "" : params.getAll(name)]),
    ...fields.map(({ name }) => [name, valueOf(name)]),
  ]));
  const onsubmit = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const typed = new FormData(/** @type {HTMLFormElement} */ (event.target));
    const next = address((name) => String(typed.get(name) ?? "").trim());
    if (next === location.hash) refreshAll();
    location.hash = next;
  };
  const clear = (/** @type {{currentTarget: Element}} */ event) =>
    event.currentTarget.closest("form")?.reset();
  const onchange = (/** @type {{target: HTMLSelectElement}} */ event) =>
    event.target.form?.requestSubmit();
  return h("form.search", { role: "search", onsubmit },
    fields.map((field) => labelledField("field", field, params.get(field.name) ?? "", onchange)),
    h("div.row", null,
      h("button.button.primary", { type: "submit" }, submit),
      fields.some(({ name }) => params.get(name)) &&
        h("a.button", { href: address(() => ""), onclick: clear }, "Clear"),
      actions));
}
