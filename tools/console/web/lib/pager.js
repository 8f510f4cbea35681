// A table that may have thousands of rows. Beyond one page, the table gets a filter and page buttons.

import { button } from "./actions.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { table } from "./table.js";
import { muted } from "./text.js";

const PAGE_ROWS = 50;

/** Keeps the page and the filter of one table across updates. */
export class Pager {
  #page = 0;
  #filter = "";

  /**
   * @template Row
   * @param {(row: Row) => string} textOf The text in which the filter searches.
   * @param {Parameters<typeof table<Row>>[0]} options As for `table()`.
   */
  table(textOf, options) {
    if (options.rows.length <= PAGE_ROWS && !this.#filter) return table(options);
    const wanted = this.#filter.trim().toLowerCase();
    const found = options.rows.filter((row) => textOf(row).toLowerCase().includes(wanted));
    const last = Math.max(Math.ceil(found.length / PAGE_ROWS) - 1, 0);
    const page = Math.min(this.#page, last);
    const first = page * PAGE_ROWS;
    const rows = found.slice(first, first + PAGE_ROWS);
    const oninput = (/** @type {{target: HTMLInputElement}} */ event) => {
      this.#filter = event.target.value;
      this.#page = 0;
    };
    /** @param {string} label @param {number} to */
    const turn = (label, to) => button(label, () => (this.#page = to), {
      name: `${label} page of ${options.label}`,
      disabled: to < 0 || to > last ? "There is no such page." : undefined,
    });
    return [
      h("div.row.pager", null,
        h("input", {
          type: "text", placeholder: "Filter", "aria-label": `Filter ${options.label}`,
          value: this.#filter, autocomplete: "off", spellcheck: "false", oninput,
        }),
        muted(rows.length === 0
          ? "No row matches"
          : `${count(first + 1)} to ${count(first + rows.length)} of ${count(found.length)}`),
        turn("Previous", page - 1), turn("Next", page + 1)),
      rows.length > 0 && table({ ...options, rows }),
    ];
  }
}
