// A table. On a narrow screen, each row becomes a small block of labelled values.

import { h } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => Child} cell
 * @property {"number" | "text" | "actions"} [kind] A number is aligned to the right. A text is
 *   long, so it gets more width and wraps. Actions are buttons, under a hidden title. The first
 *   column names the row, and wraps if it must. Other columns stay on one line.
 * @property {boolean} [optional] Whether to leave the column out on a narrow screen.
 */

/**
 * @param {Set<string>} ticked
 * @param {string[]} keys The rows that the checkbox stands for.
 * @param {string} name
 * @param {Child} content
 */
function withCheckbox(ticked, keys, name, content) {
  const checked = keys.every((key) => ticked.has(key));
  const onchange = () => keys.forEach((key) => (checked ? ticked.delete(key) : ticked.add(key)));
  const updated = (/** @type {HTMLInputElement} */ box) =>
    (box.indeterminate = !checked && keys.some((key) => ticked.has(key)));
  return h("div.tickable", null,
    h("label", null,
      h("input", { type: "checkbox", "aria-label": `Tick ${name}`, checked, onchange, updated })),
    h("div", null, content));
}

/**
 * @template Row
 * @param {object} options
 * @param {string} options.label What the table lists, for screen readers.
 * @param {Row[]} options.rows
 * @param {(row: Row) => string} options.key Identifies a row across updates.
 * @param {(Column<Row> | false)[]} options.columns
 * @param {Child} [options.empty] Replaces a table without rows. Use `empty()`.
 * @param {(row: Row) => Child} [options.detail] Content below a row, if the function returns any.
 * @param {{keys: Set<string>, name: (row: Row) => string}} [options.ticks] Gives each row a
 *   checkbox. The table keeps the keys of the ticked rows in `keys`.
 * @returns {Child}
 */
export function table({ label, rows, key, columns, empty, detail, ticks }) {
  if (rows.length === 0 && empty) return empty;
  /** @param {number} index @param {Row[]} those @param {Child} content @param {string} [name] */
  const ticked = (index, those, content, name) => (ticks && index === 0
    ? withCheckbox(ticks.keys, those.map(key), name ?? ticks.name(those[0]), content)
    : content);
  const shown = columns.flatMap((column) => (column ? [column] : []));
  const roomy = shown.length <= 6 && shown.filter(({ kind }) => kind === "text").length === 1;
  const classes = shown.map(({ kind, optional }) =>
    [kind, kind === "text" && roomy && "roomy", optional && "optional"]
      .filter(Boolean).join(" "));
  const heading = shown.map(({ title, kind }, index) =>
    h("th", { scope: "col", class: classes[index] },
      kind === "actions"
        ? h("span.unseen", null, title)
        : ticked(index, rows, title, "all rows")));
  const body = rows.flatMap((row) => {
    const below = detail?.(row);
    return [
      h("tr", { key: `row ${key(row)}` }, shown.map(({ title, cell }, index) =>
        h("td", { class: classes[index], "data-label": title },
          ticked(index, [row], cell(row))))),
      below && h("tr.detail", { key: `detail ${key(row)}` },
        h("td", { colspan: shown.length }, below)),
    ];
  });
  return h("div.table", null,
    h("table", { "aria-label": label },
      h("thead", null, h("tr", null, heading)),
      h("tbody", null, body.filter(Boolean))));
}
