// Deleted topics that can still come back.

import { shown, watch } from "./api.js";
import { undeleteTopic } from "./changes.js";
import { button, empty, h } from "./dom.js";
import * as format from "./format.js";
import { table } from "./table.js";

export function deletedView({ known, signal }) {
  const deleted = watch("deleted-topics", { signal });
  const mayChange = () => known.state.value?.allowsChanges;
  const restore = (topic) => mayChange() && button("Restore", () => undeleteTopic(topic), { class: "action", "aria-label": `Restore ${topic.name}` });
  const list = table("Deleted", [
    { title: "Name", value: (topic) => topic.name, cell: (name, topic) => h("div", { class: "row" }, h("span", { class: "grow" }, name), restore(topic)) },
    { title: "Time left", isNumber: true, value: (topic) => topic.remainingMilliseconds, cell: (left) => (left > 0 ? format.duration(left) : "while on hold") },
    { title: "Partitions", isNumber: true, isMinor: true, value: (topic) => topic.partitions },
    { title: `Deleted (${format.zone})`, isNumber: true, isMinor: true, value: (topic) => topic.deletedMilliseconds, cell: format.time },
    { title: "ID", isMinor: true, value: (topic) => topic.id, cell: (id) => h("code", { class: "faint" }, id) },
  ], (topic) => topic.id);
  const content = (topics) => (topics.length === 0 ? empty("No deleted topics", "There are none that you may see and that can still be restored.") : [
    list(topics),
    h("p", { class: "faint" }, "A full disk or a merge can end the time early. ", !mayChange() && [h("code", null, "logctl topics undelete NAME"), " restores a topic."]),
  ]);
  return { title: "Deleted topics", render: () => shown(deleted, content) };
}
