// The list of queues, and one queue.

import { shown, slowPeriod, watch } from "./api.js";
import { pauseQueue, purgeQueue, redriveQueue } from "./changes.js";
import { badge, button, empty, h, link, notice, section, stats } from "./dom.js";
import * as format from "./format.js";
import { remember, samples } from "./history.js";
import { plot } from "./plot.js";
import { valueCell } from "./settings.js";
import { filterBox, filtered, table } from "./table.js";

const states = [["waiting", "Waiting"], ["locked", "Locked"], ["inBackoff", "In backoff"]];

const stateBadge = ({ figures, isPaused }) => (isPaused ? badge("paused", "warn") : Boolean(figures.problem) && badge("blocked", "bad"));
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
    { title: "Name", value: (queue) => queue.name, cell: (name, queue) => [link(["queues", name], format.visible(name)), " ", stateBadge(queue)] },
    { title: "Topics", isMinor: true, value: (queue) => queue.topics.join(), cell: topicLinks },
    ...figureColumns,
  ], (queue) => queue.name);
  const content = (all) => {
    if (all.length === 0) return empty("No queues", "There are none that you may see. ", h("code", null, "logctl queues create"), " makes one.");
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
  const recordLink = (offset, { topic, partition }) => link(["topics", topic], format.count(offset), { partition, from: "offset", offset });
  const partitions = table("Partitions", [
    { title: "Topic", value: (row) => row.topic, cell: (topic, row) => [link(["topics", topic], topic), " ", stateBadge(row)] },
    { title: "Partition", isNumber: true, value: (row) => row.partition },
    { title: "First unfinished", isNumber: true, isMinor: true, value: (row) => row.start, cell: recordLink },
    { title: "End offset", isNumber: true, isMinor: true, value: (row) => row.end },
    ...figureColumns,
  ], (row) => `${row.topic} ${row.partition}`);
  const jobs = watch("queue-jobs", { question: { name }, signal });
  const jobsTable = table("Jobs", [
    { title: "State", value: (job) => job.state },
    { title: "Topic", isMinor: true, value: (job) => job.topic },
    { title: "Partition", isNumber: true, isMinor: true, value: (job) => job.partition },
    { title: "Offset", isNumber: true, value: (job) => job.offset, cell: recordLink },
    { title: "Deliveries", isNumber: true, value: (job) => job.delivery_count },
    { title: "Remaining", isNumber: true, value: (job) => Math.ceil(job.remaining_milliseconds / 1000) * 1000, cell: format.duration },
  ], (job) => `${job.topic} ${job.partition} ${job.offset}`);
  const jobsList = (list) => [
    list.jobs.length > 0 ? jobsTable(list.jobs) : h("p", { class: "faint" }, "There are none."),
    list.hasMore && h("p", { class: "faint" }, "These are the first hundred of each kind."),
  ];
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
      counts.dropped > 0 && notice("warn", `The queue has dropped ${format.plural(counts.dropped, "record")}, by a purge or for lack of a dead-letter topic.`),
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
      section("Locked and retrying jobs", shown(jobs, jobsList)),
      // The others are for consumer groups.
      section("Settings", shown(settings, (all) => settingsList(all.filter((setting) => !setting.name.startsWith("consumer."))))),
    ];
  };
  const changes = () => detail.value && [
    button(detail.value.isPaused ? "Resume" : "Pause", () => pauseQueue(name, !detail.value.isPaused)),
    button("Redrive", () => redriveQueue(name)),
    button("Purge", () => purgeQueue(name, detail.value.figures.counts)),
  ];
  return { title: format.visible(name), changes, marks: () => detail.value && stateBadge(detail.value), render: () => shown(detail, content) };
}
