// The list of topics, and one topic.

import { shown, watch } from "./api.js";
import { createTopic, produceRecord } from "./changes.js";
import { address, badge, button, currentRoute, empty, facts, h, link, section, stats } from "./dom.js";
import * as format from "./format.js";
import { groupTable } from "./groups.js";
import { mostFollowed, rate, rates, remember, samples } from "./history.js";
import { plot, units } from "./plot.js";
import { recordBrowser } from "./records.js";
import { filterBox, filtered, table } from "./table.js";

const noLimit = 2 ** 63; // Kafka's clients ask for no limit with the largest number

export function rememberTopics(topics) {
  const lookedAt = currentRoute().path[1];
  for (const topic of topics) {
    for (const figure of ["writtenRecords", "writtenBytes", "keptBytes"]) {
      remember(`${figure} ${topic.id}`, topic[figure], topics.length <= mostFollowed || topic.name === lookedAt);
    }
  }
}

const recordRate = (topic) => rate(`writtenRecords ${topic.id}`);
const byteRate = (topic) => rate(`writtenBytes ${topic.id}`);
const limit = (value, write) => (value >= noLimit ? "no limit" : write(value));
/** Unknown if any is. */
const total = (values) => (values.some((value) => value == null) ? null : format.sum(values));

function retention({ cleanup, retentionMilliseconds: age, retentionBytes: bytes }) {
  if (cleanup === "compact") return "newest of each key";
  const limits = [age < noLimit && format.duration(age), bytes < noLimit && `${format.size(bytes)} per partition`].filter(Boolean);
  return limits.join(", ") || (age == null && bytes == null ? "as the cluster" : age == null ? "any size" : "for ever");
}

export function topicsView({ known }) {
  const list = table("Topics", [
    {
      title: "Name", value: (topic) => topic.name,
      cell: (name, topic) => [link(["topics", name], name), topic.cleanup !== "delete" && [" ", badge("compacted")]],
    },
    { title: "Partitions", isNumber: true, isMinor: true, value: (topic) => topic.partitions },
    { title: "Records", isNumber: true, value: (topic) => topic.records },
    { title: "Size", isNumber: true, value: (topic) => topic.keptBytes, cell: format.size },
    { title: "Records/s", isNumber: true, isMinor: true, value: recordRate, cell: format.rounded },
    { title: "Bytes/s", isNumber: true, isMinor: true, value: byteRate, cell: format.sizeRate },
    { title: "Retention", isMinor: true, value: retention },
  ], (topic) => topic.name);
  const content = (topics) => {
    if (topics.length === 0) return empty("No topics", "There are none that you may see. ", h("code", null, "logctl topics create NAME"), " creates one.");
    const matching = filtered(topics);
    return [
      stats(
        ["Topics", format.count(topics.length), `with ${format.plural(format.sum(topics.map((topic) => topic.partitions)), "partition")}`],
        ["Records", format.count(format.sum(topics.map((topic) => topic.records)))],
        ["Size", format.size(total(topics.map((topic) => topic.keptBytes))), "per server"],
        ["Produced", format.rounded(total(topics.map(recordRate))), "records/s"]),
      filterBox("Filter topics"),
      matching.length > 0 ? list(matching) : empty("No topic matches the filter"),
    ];
  };
  return {
    title: "Topics",
    changes: () => button("Create topic", createTopic, { class: "primary" }),
    render: () => shown(known.topics, content),
  };
}

function settings(topic) {
  const own = (value, write, otherwise) => (value == null ? h("span", { class: "faint" }, otherwise) : limit(value, write));
  return h("div", { class: "card padded" }, facts([
    ["Cleanup", topic.cleanup],
    topic.cleanup !== "compact" && ["Retention by age", own(topic.retentionMilliseconds, format.duration, "as the cluster")],
    topic.cleanup !== "compact" && ["Retention by size", own(topic.retentionBytes, (bytes) => `${format.size(bytes)} per partition`, "as the cluster")],
    topic.cleanup !== "delete" && ["Minimum compaction lag", own(topic.minimumLagMilliseconds, format.duration, "default")],
    topic.cleanup !== "delete" && ["Maximum compaction lag", own(topic.maximumLagMilliseconds, format.duration, "default")],
    topic.cleanup !== "delete" && ["Tombstone age", own(topic.tombstoneMilliseconds, format.duration, "default")],
    topic.owner && ["Owner", format.visible(topic.owner)],
    ["ID", h("code", null, topic.id)],
  ]));
}

function details(name, known, signal) {
  const sent = { records: 0, bytes: 0 };
  let before = null;
  // Each server counts from its own start, so the page adds up what each has sent since it last answered.
  const onValue = ({ summary, sent: now }) => {
    for (const figure of ["records", "bytes"]) {
      for (const [server, counts] of Object.entries(now ?? {})) sent[figure] += Math.max(0, counts[figure] - (before?.[server] ?? counts)[figure]);
      remember(`sent ${figure} ${summary.id}`, now && before ? sent[figure] : null);
    }
    before = now;
  };
  const detail = watch("topic", { question: { name }, signal, onValue });
  const groups = groupTable(name);
  const partitions = table("Partitions", [
    { title: "Partition", value: (row) => row.partition, cell: (partition) => link(["topics", name], String(partition), { partition }) },
    { title: "Start offset", isNumber: true, isMinor: true, value: (row) => row.earliest },
    { title: "End offset", isNumber: true, value: (row) => row.latest },
    { title: "Records", isNumber: true, value: (row) => row.latest - row.earliest },
    { title: "Size", isNumber: true, value: (row) => row.keptBytes, cell: format.size },
  ], (row) => row.partition);
  const readers = (all) => {
    const reading = all.filter((group) => Object.hasOwn(group.lagByTopic, name));
    return reading.length > 0 ? groups(reading) : h("p", { class: "faint" }, "No group that you may see has an offset in this topic.");
  };
  return () => shown(detail, ({ summary, partitions: all }) => [
    h("div", { class: "plots" },
      plot("Records", "per second", [["produced", rates(`writtenRecords ${summary.id}`)], ["consumed", rates(`sent records ${summary.id}`)]]),
      plot("Bytes", "per second", [["produced", rates(`writtenBytes ${summary.id}`)], ["consumed", rates(`sent bytes ${summary.id}`)]], { kind: units.bytes }),
      plot("Size", "per server", [["kept", samples(`keptBytes ${summary.id}`)]], { kind: units.bytes })),
    section("Groups", shown(known.groups, readers)),
    h("div", { class: "columns" },
      section("Partitions", partitions(all.map((row, partition) => ({ ...row, partition })))),
      section("Settings", settings(summary))),
  ]);
}

export function topicView({ known, path: [, name, tab], query, signal }) {
  const isDetails = tab === "details";
  const content = isDetails ? details(name, known, signal) : recordBrowser(name, query, signal);
  const summary = () => known.topics.value?.find((topic) => topic.name === name);
  const tabLink = (text, path, isCurrent) => h("a", { href: address(path), id: `tab-${text}`, "aria-current": isCurrent && "page" }, text);
  const figures = (topic) => h("div", { class: known.topics.error ? "stale" : null, "data-key": "figures" }, stats(
    ["Records", format.count(topic?.records), topic && `in ${format.plural(topic.partitions, "partition")}`],
    ["Size", format.size(topic?.keptBytes), "per server"],
    ["Produced", format.rounded(topic && recordRate(topic)), "records/s"],
    ["Retention", topic ? retention(topic) : format.unknown]));
  return {
    title: name,
    changes: () => button("Produce record", () => produceRecord(name, summary()?.partitions), { class: "primary" }),
    render: () => [
      figures(summary()),
      h("nav", { class: "tabs", "aria-label": "Topic" }, tabLink("Records", ["topics", name], !isDetails), tabLink("Details", ["topics", name, "details"], isDetails)),
      content(summary()?.partitions),
    ],
  };
}
