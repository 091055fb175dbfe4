// Topics that are copied from another cluster: how far they are behind, and what keeps them closed.

import { shown, watch } from "./api.js";
import { badge, empty, h, link, notice, section, stats } from "./dom.js";
import * as format from "./format.js";
import { remember, samples } from "./history.js";
import { plot } from "./plot.js";
import { table } from "./table.js";

const stateBadge = (state) => badge(state, { copying: "good", halted: "bad", "written late": "bad", stalled: "warn", unknown: "warn" }[state]);
const sentences = (texts) => h("ul", null, texts.map((text) => h("li", null, format.visible(format.sentence(text)))));
const rememberLag = (mirror) => remember(`mirror ${mirror.name}`, mirror.state === "unknown" ? null : mirror.lag);

export function mirrorsView({ signal }) {
  const mirrors = watch("mirrors", { signal, onValue: (all) => all.forEach(rememberLag) });
  const list = table("Mirrors", [
    { title: "Name", value: (mirror) => mirror.name, cell: (name) => link(["mirrors", name], name) },
    { title: "State", value: (mirror) => mirror.state, cell: stateBadge },
    { title: "Source", isMinor: true, value: (mirror) => format.visible(mirror.source) },
    { title: "Topics", isNumber: true, value: (mirror) => mirror.topics.length },
    { title: "Last known lag", isNumber: true, value: (mirror) => mirror.lag },
  ], (mirror) => mirror.name);
  const none = () => empty("No mirrors", "No topic that you may see is being copied. ", h("code", null, "logctl mirror run"), " copies topics from a Kafka cluster.");
  return { title: "Mirrors", render: () => shown(mirrors, (all) => (all.length > 0 ? list(all) : none())) };
}

export function mirrorView({ path: [, name], signal }) {
  const detail = watch("mirror", { question: { name }, signal, onValue: rememberLag });
  const topics = table("Topics", [
    { title: "Name", value: (topic) => topic.name, cell: (topic) => link(["topics", topic], topic) },
    { title: "State", value: (topic) => topic.state, cell: stateBadge },
    { title: "Partitions", isNumber: true, isMinor: true, value: (topic) => topic.partitions },
    { title: "Records copied", isNumber: true, value: (topic) => topic.records },
  ], (topic) => topic.name);
  const content = (mirror) => [
    mirror.problems.length > 0 && notice("bad", sentences(mirror.problems)),
    stats(
      ["State", stateBadge(mirror.state)],
      ["Lag", format.count(mirror.lag), mirror.lag != null && `offsets, ${format.duration(mirror.lagAgeSeconds * 1000)} ago`],
      ["Source", format.visible(mirror.source)]),
    mirror.topics.some((topic) => topic.state !== "promoted") && [
      section("What stops promote",
        mirror.obstacles.length > 0 ? notice("warn", sentences(mirror.obstacles)) : h("p", null, "Nothing that this cluster knows of."),
        h("p", { class: "faint" }, "Running producers, open transactions, and groups or rights that differ stop it too, and only the source can tell of those. ",
          h("code", null, `logctl mirror status ${name}`), " asks it about each topic and group.")),
      plot("Lag", "in offsets", [[name, samples(`mirror ${name}`)]]),
    ],
    section("Topics", topics(mirror.topics)),
  ];
  return { title: name, render: () => shown(detail, content) };
}
