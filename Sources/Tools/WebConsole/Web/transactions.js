// Open transactions.

import { shown, watch } from "./api.js";
import { empty, h, link } from "./dom.js";
import * as format from "./format.js";
import { table } from "./table.js";

const mostPartitions = 12; // that a row lists

function firstOffsets(_, { partitions }) {
  return [
    partitions.slice(0, mostPartitions).map(({ topic, partition, firstOffset }) =>
      h("div", null, link(["topics", topic], `${topic} ${partition}`, { partition }),
        h("span", { class: "faint" }, firstOffset == null ? " no records yet" : ` from offset ${format.count(firstOffset)}`))),
    partitions.length > mostPartitions && h("div", { class: "faint" }, `and ${format.count(partitions.length - mostPartitions)} more`),
  ];
}

export function transactionsView({ signal }) {
  const transactions = watch("transactions", { signal });
  const list = table("Transactions", [
    { title: "Transactional ID", value: (open) => format.visible(open.id) },
    { title: "Open for", isNumber: true, value: (open) => Date.now() - open.startMilliseconds, cell: (_, open) => format.age(open.startMilliseconds) },
    { title: "Timeout", isNumber: true, isMinor: true, value: (open) => open.timeoutMilliseconds, cell: format.duration },
    { title: "Partitions", value: (open) => open.partitions.length, cell: firstOffsets },
    { title: "Producer", isMinor: true, value: (open) => `${open.producer}, epoch ${open.epoch}` },
  ], (open) => open.id);
  const effect = "Readers of committed records, this console among them, wait at a transaction's first record until it ends or times out.";
  const content = (all) => (all.length > 0
    ? [h("p", { class: "faint" }, effect), list(all)]
    : empty("No open transactions", "There are none that you may see. ", effect));
  return { title: "Open transactions", render: () => shown(transactions, content) };
}
