// The list of topics, and one topic.

import { call, shown, slowPeriod, watch } from "./api.js";
import { createTopic } from "./changes.js";
import { badge, button, currentRoute, empty, facts, h, link, redraw, section, stats, tabs } from "./dom.js";
import * as format from "./format.js";
import { groupTable } from "./groups.js";
import { mostFollowed, rate, rates, remember, samples } from "./history.js";
import { plot, units } from "./plot.js";
import { produceRecord } from "./produce.js";
import { recordBrowser } from "./records.js";
import { inWords, previewSettings, settingsTable } from "./settings.js";
import { filterBox, filtered, table } from "./table.js";

const noLimit = 2 ** 63; // Kafka's clients ask for no limit with the largest number

const inheritedLifetime = 300e3; // ms: the cluster's retention changes only with a restart

/** The cluster's retention in `words`. A team may not read the cluster's settings, but those of a topic that inherits them. */
const inherited = { words: null, askedAt: -Infinity };

async function askForInherited(topics) {
  const heir = topics.findLast((topic) => topic.cleanup !== "compact" && !topic.followsQueues && topic.retentionMilliseconds == null && topic.retentionBytes == null);
  if (!heir || Date.now() - inherited.askedAt < inheritedLifetime) return;
  inherited.askedAt = Date.now();
  const settings = await call("settings", { name: heir.name }).catch(() => []);
  const limits = settings.filter(({ name, source }) => name.startsWith("retention.") && source === "cluster")
    .map((setting) => `${inWords(setting)}${setting.name === "retention.bytes" ? " shared" : ""}`);
  inherited.words = settings.length > 0 ? limits.join(", ") || "for ever" : null;
  redraw();
}

export function rememberTopics(topics) {
  askForInherited(topics);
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

/** @returns the limits, and maybe where they come from. */
function retention({ cleanup, mirror, followsQueues, retentionMilliseconds: age, retentionBytes: bytes }) {
  if (cleanup === "compact") return ["newest of each key"];
  if (mirror) return ["as the mirror's source"];
  if (followsQueues) return ["follows its queues"];
  const limits = [age < noLimit && format.duration(age), bytes < noLimit && `${format.size(bytes)} per partition`].filter(Boolean);
  if (age == null && bytes == null) return [inherited.words, "as the cluster"].filter(Boolean);
  return [limits.join(", ") || (age == null ? "any size" : "for ever")];
}

/** A cluster tiers all topics but the compacted ones. */
const marks = (topic, state) => [
  topic.cleanup !== "delete" && badge("compacted"),
  topic.mirror && link(["mirrors", topic.mirror], badge("mirrored")),
  topic.cleanup === "delete" && state?.remoteBytes > 0 && h("span", { title: "Its old records move to object storage" }, badge("tiered")),
].filter(Boolean).map((mark) => [" ", mark]);

export function topicsView({ known }) {
  const list = table("Topics", [
    {
      title: "Name", value: (topic) => topic.name,
      cell: (name, topic) => [link(["topics", name], name), marks(topic, known.state.value)],
    },
    { title: "Partitions", isNumber: true, isMinor: true, value: (topic) => topic.partitions },
    { title: "Records", isNumber: true, value: (topic) => topic.records },
    { title: "Size", isNumber: true, value: (topic) => topic.keptBytes, cell: format.size },
    { title: "Records/s", isNumber: true, isMinor: true, value: recordRate, cell: format.rounded },
    { title: "Bytes/s", isNumber: true, isMinor: true, value: byteRate, cell: format.sizeRate },
    { title: "Retention", isMinor: true, value: (topic) => retention(topic)[0], cell: (words, topic) => [words, " ", h("small", null, retention(topic)[1])] },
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

/** For callers who may not see all settings. */
function basicSettings(topic) {
  const own = (value, write, otherwise) => (value == null ? h("span", { class: "faint" }, otherwise) : limit(value, write));
  return h("div", { class: "card padded" }, facts([
    ["Cleanup", topic.cleanup],
    topic.cleanup !== "compact" && ["Retention by age", own(topic.retentionMilliseconds, format.duration, "as the cluster")],
    topic.cleanup !== "compact" && ["Retention by size", own(topic.retentionBytes, (bytes) => `${format.size(bytes)} per partition`, "as the cluster")],
    topic.cleanup !== "delete" && ["Minimum compaction lag", own(topic.minimumLagMilliseconds, format.duration, "default")],
    topic.cleanup !== "delete" && ["Maximum compaction lag", own(topic.maximumLagMilliseconds, format.duration, "default")],
    topic.cleanup !== "delete" && ["Tombstone age", own(topic.tombstoneMilliseconds, format.duration, "default")],
  ]));
}

const explanation = ({ sentence, oldest }) => h("p", null, `${format.sentence(sentence)}.`,
  oldest && ` The oldest record${oldest.is_partial ? " found" : ""}, at offset ${oldest.offset} of partition ${oldest.partition}, is kept because ${oldest.reason}.`);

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
  const settings = watch("settings", { question: { name }, signal, period: slowPeriod });
  const removal = watch("removal", { question: { name }, signal, period: slowPeriod });
  const allSettings = settingsTable();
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
    section("Settings",
      removal.value && explanation(removal.value),
      shown(settings, allSettings),
      settings.error?.isDenial && basicSettings(summary),
      name !== "log" && h("div", null, button("Preview a change", () => previewSettings(name))),
      h("small", null, "ID ", h("code", null, summary.id), summary.owner && ` · owned by ${format.visible(summary.owner)}`)),
    section("Partitions", partitions(all.map((row, partition) => ({ ...row, partition })))),
  ]);
}

export function topicView({ known, path: [, name, tab], query, signal }) {
  const isDetails = tab === "details";
  const content = isDetails ? details(name, known, signal) : recordBrowser(name, query, known, signal);
  const summary = () => known.topics.value?.find((topic) => topic.name === name);
  const figures = (topic) => h("div", { class: known.topics.error ? "stale" : null, "data-key": "figures" }, stats(
    ["Records", format.count(topic?.records), topic && `in ${format.plural(topic.partitions, "partition")}`],
    ["Size", format.size(topic?.keptBytes), "per server"],
    ["Produced", format.rounded(topic && recordRate(topic)), "records/s"],
    ["Retention", ...(topic ? retention(topic) : [format.unknown])]));
  return {
    title: name,
    marks: () => summary() && marks(summary(), known.state.value),
    changes: () => !summary()?.mirror && button("Produce record", () => produceRecord(name, known), { class: "primary" }),
    render: () => [
      figures(summary()),
      tabs("Topic", [["Records", ["topics", name], !isDetails], ["Details", ["topics", name, "details"], isDetails]]),
      content(summary()?.partitions),
    ],
  };
}
