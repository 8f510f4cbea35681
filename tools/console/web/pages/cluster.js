// The page Cluster: a picture of the nodes, the hosts, and the flows between the nodes.

import { h } from "../lib/dom.js";
import { NONE, count, plural, size } from "../lib/format.js";
import {
  countOfLeaves, flowTable, hasOnlyLeaves, hostButtons, missingNodes, presentNodes, slotKinds,
  tagChips,
} from "../lib/nodes.js";
import { Pager } from "../lib/pager.js";
import { replicaSets } from "../lib/replicas.js";
import { link, muted, text } from "../lib/text.js";
import { card, loaded, pageHeader, row, stateBadge } from "../lib/ui.js";
import { Picture } from "./cluster_picture.js";

/** @typedef {import("../lib/nodes.js").Cluster} Cluster */

/**
 * @param {import("../lib/session.js").Status} status
 * @param {Cluster} cluster
 * @param {Pager} pager
 */
function hostTable(status, cluster, pager) {
  /** @param {import("../lib/session.js").HostStatus} host */
  const tags = ({ id, name }) => {
    const node = cluster.nodes.find((one) => (id ? one.id === id : one.host === name));
    return node && tagChips(node);
  };
  return pager.table(({ name, state, draining }) => `${name} ${draining ? "drained" : state}`, {
    label: "Hosts",
    // The daemons stay on the first page, however many hosts have only leaves.
    rows: [...status.hosts].sort((a, b) => Number(hasOnlyLeaves(a)) - Number(hasOnlyLeaves(b))),
    key: ({ id, name }) => id ?? name,
    columns: [
      { title: "Host", cell: ({ name }) => link(name, "/host", { name }) },
      {
        title: "State",
        cell: (host) => row(stateBadge(host.state), host.draining && stateBadge("drained"),
          Boolean(host.paused_workers) && stateBadge("paused")),
      },
      { title: "Version", optional: true, cell: ({ version }) => text(version ?? "?") },
      status.hosts.some(({ leaves }) => leaves > 0) && {
        title: "Leaves",
        kind: "number",
        cell: ({ leaves }) => (leaves > 0 ? count(leaves) : muted(NONE)),
      },
      {
        title: "Busy slots",
        kind: "number",
        cell: (host) => {
          if (!host.slots) return host.slots === 0 ? muted(NONE) : count(host.running);
          return slotKinds([host]).map(({ running, total }) =>
            h("div", null, count(running), muted(` ${total}`)));
        },
      },
      {
        title: "Disk free",
        kind: "number",
        cell: (host) => (host.has_store ? size(host.disk_free) : muted(NONE)),
      },
      { title: "Tags", kind: "text", cell: tags },
      { title: "Actions", kind: "actions", cell: ({ name }) => hostButtons(name, status, cluster) },
    ],
  });
}

/** @param {import("../lib/page.js").Page} page */
export default function cluster(page) {
  /** @type {import("../lib/poll.js").Poll<Cluster>} */
  const poll = page.poll("/api/cluster");
  const picture = new Picture(page);
  const pager = new Pager();
  return () => [
    pageHeader({ title: "Cluster" }),
    loaded(poll, (data) => {
      const nodes = presentNodes(data);
      return [
        missingNodes(data.missing),
        card({
          title: plural(nodes.length, "node") +
            (data.unlisted_leaves > 0 ? ` and ${countOfLeaves(data.unlisted_leaves)}` : ""),
          note: data.unlisted_leaves > 0
            ? "The page of each host shows its leaves and their flows."
            : nodes.length > 1
            ? "Rates are averages over the last 10 to 20 seconds."
            : 'To add a node, start it with "--join" and the address of this node.',
        }, picture.view(data, page.status.data)),
        card({ title: "Hosts" }, loaded(page.status, (status) => hostTable(status, data, pager))),
        replicaSets(page.status.data?.replica_sets),
        card({ title: "Flows" }, flowTable(data.links, data.nodes,
          data.missing.length === 0 && data.unlisted_leaves === 0)),
      ];
    }),
  ];
}
