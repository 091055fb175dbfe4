// The list of queues, and one queue.

import { shown, slowPeriod, watch } from "./api.js";
import { badge, empty, h, link, notice, section, stats } from "./dom.js";
import * as format from "./format.js";
import { remember, samples } from "./history.js";
import { plot } from "./plot.js";
import { valueCell } from "./settings.js";
import { filterBox, filtered, table } from "./table.js";

const states = [["waiting", "Waiting"], ["locked", "Locked"], ["inBackoff", "In backoff"]];

const blockedBadge = ({ figures }) => Boolean(figures.problem) && badge("blocked", "bad");
/** The age is an estimate, so milliseconds would mislead. */
const age = ({ ageMilliseconds }) => (ageMilliseconds == null ? null : Math.round(ageMilliseconds / 1000) * 1000);

const figureColumns = [
  ...states.map(([key, title], index) => ({ title, isNumber: true, isMinor: index > 0, value: (row) => row.figures.counts[key] })),
  { title: "Dead letters", isNumber: true, isMinor: true, value: (row) => row.figures.counts.deadLetters },
  { title: "Oldest", isNumber: true, value: (row) => age(row.figures), cell: format.duration },
];

export function queuesView({ signal }) {
  const queues = watch("queues", { signal });
  const topicLinks = (_, queue) => queue.topics.map((name, index) => [index > 0 && ", ", link(["topics", name], name)]);
  const list = table("Queues", [
    { title: "Name", value: (queue) => queue.name, cell: (name, queue) => [link(["queues", name], format.visible(name)), " ", blockedBadge(queue)] },
    { title: "Topics", isMinor: true, value: (queue) => queue.topics.join(), cell: topicLinks },
    ...figureColumns,
  ], (queue) => queue.name);
  const content = (all) => {
    if (all.length === 0) return empty("No queues", "There are none that you may see. From cluster version 4 on, ", h("code", null, "logctl queues create"), " makes one.");
    const matching = filtered(all);
    return [filterBox("Filter queues"), matching.length > 0 ? list(matching) : empty("No queue matches the filter")];
  };
  return { title: "Queues", render: () => shown(queues, content) };
}

export function queueView({ path: [, name], signal }) {
  const seriesName = (key) => `queue ${key} ${name}`;
  const onValue = ({ figures }) => states.forEach(([key]) => remember(seriesName(key), figures.counts[key]));
  const detail = watch("queue", { question: { name }, signal, onValue });
  const settings = watch("queue-settings", { question: { name }, signal, period: slowPeriod });
  const firstUnfinished = (offset, { topic, partition }) => link(["topics", topic], format.count(offset), { partition, from: "offset", offset });
  const partitions = table("Partitions", [
    { title: "Topic", value: (row) => row.topic, cell: (topic, row) => [link(["topics", topic], topic), " ", blockedBadge(row)] },
    { title: "Partition", isNumber: true, value: (row) => row.partition },
    { title: "First unfinished", isNumber: true, isMinor: true, value: (row) => row.start, cell: firstUnfinished },
    { title: "End offset", isNumber: true, isMinor: true, value: (row) => row.end },
    ...figureColumns,
  ], (row) => `${row.topic} ${row.partition}`);
  const settingsList = table("Settings", [
    { title: "Name", value: (setting) => setting.name, cell: (text) => h("code", null, text) },
    { title: "Value", value: (setting) => setting.value, cell: valueCell },
    { title: "Set by", value: (setting) => (setting.isSet ? "queue" : "default"), cell: (source, setting) => h(setting.isSet ? "b" : "small", null, source) },
  ], (setting) => setting.name);

  const content = (queue) => {
    const { counts, problem } = queue.figures;
    const deadLetterTopic = settings.value?.find((setting) => setting.name === "errors.deadletterqueue.topic.name")?.value;
    return [
      problem && notice("bad", `The queue is blocked: ${format.visible(problem)}`,
        counts.retired > 0 && `. Failed records that wait for their dead letters: ${format.count(counts.retired)}`),
      counts.dropped > 0 && notice("warn", `The queue has dropped ${format.plural(counts.dropped, "failed record")}, because it had no dead-letter topic.`),
      counts.expired > 0 && notice("warn", `Retention or a trim has removed ${format.plural(counts.expired, "record")} that this queue had not finished.`),
      stats(
        ...states.map(([key, title]) => [title, format.count(counts[key])]),
        ["Oldest unfinished record", format.duration(age(queue.figures))]),
      stats(
        ["Accepted", format.count(counts.accepted)],
        ["Dead letters", format.count(counts.deadLetters), deadLetterTopic && ["in ", link(["topics", deadLetterTopic], deadLetterTopic)]],
        ["Members", format.count(queue.members), "only Kafka's consumers count"]),
      plot("Unfinished", "in records", states.map(([key, title]) => [title, samples(seriesName(key))])),
      section("Partitions", queue.partitions.length > 0 ? partitions(queue.partitions) : h("p", { class: "faint" }, "The queue has not started in a topic that you may see.")),
      // The others are for consumer groups.
      section("Settings", shown(settings, (all) => settingsList(all.filter((setting) => !setting.name.startsWith("consumer."))))),
    ];
  };
  return { title: format.visible(name), marks: () => detail.value && blockedBadge(detail.value), render: () => shown(detail, content) };
}
