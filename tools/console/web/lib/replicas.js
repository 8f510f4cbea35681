// The replica sets of /api/status. The pages Overview, Cluster and Host share this card.

import { h } from "./dom.js";
import { NONE, count, plural, sentence } from "./format.js";
import { table } from "./table.js";
import { link, muted, text } from "./text.js";
import { card, notice, row, stateBadge } from "./ui.js";

/** @typedef {import("./session.js").ReplicaSet} ReplicaSet */

/** @param {ReplicaSet} set */
function margin({ primary, survives }) {
  if (primary === null) return muted(NONE);
  return survives > 0 ? plural(survives, "failure") : "No failure";
}

/** @param {ReplicaSet} set */
function hostStates({ hosts }) {
  return hosts.length === 0 ? muted("No host answers") : row(hosts.map(({ id, name, state }) =>
    h("span", { key: id }, link(name, "/host", { name }), " ", stateBadge(state))));
}

/**
 * Shows nothing in a cluster without sets.
 * @param {ReplicaSet[]} [sets]
 */
export function replicaSets(sets = []) {
  return sets.length > 0 && card({ title: "Replica sets" },
    sets.map(({ name, warnings }) =>
      warnings.map((warning) => notice("warning", text(name), ": ", text(sentence(warning))))),
    table({
      label: "Replica sets",
      rows: sets,
      key: ({ id }) => id,
      columns: [
        { title: "Set", cell: ({ name }) => link(name, "/host", { name }) },
        { title: "State", cell: ({ state }) => stateBadge(state) },
        { title: "Survives", cell: margin },
        {
          title: "Unfinished jobs",
          kind: "number",
          cell: ({ owns, last_known: old }) => [count(owns), old && owns !== null && "?"],
        },
        { title: "Hosts", kind: "text", cell: hostStates },
      ],
    }));
}
