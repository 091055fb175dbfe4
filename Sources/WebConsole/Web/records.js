// The form that searches a topic, and the list of what it finds.

import { address, button, empty, field, go, h, input, notice, redraw, select, submitting } from "./dom.js";
import * as format from "./format.js";
import { inline, openRecord } from "./record.js";
import { Scan, mostRecords } from "./scan.js";

const mostPartitionChoices = 256; // with more, the number is typed

/** The fields `from`, and `offset` or `time`, as `locate` takes them. */
export function positionFields(label, choices, wanted, onChange) {
  const from = wanted.from ?? choices[0][0];
  const time = Date.parse(wanted.time);
  return [
    field(label, select("from", choices, from, { onchange: ({ target }) => onChange(target.value) })),
    from === "offset" && field("Offset", input("offset", { type: "number", min: 0, required: true, value: wanted.offset })),
    from === "time" && field(`Time (${format.zone})`,
      input("time", { type: "datetime-local", step: 1, required: true, value: Number.isNaN(time) ? null : format.time(time) })),
  ];
}

export function partitionField(count, chosen, any) {
  if (!(count <= mostPartitionChoices)) return field("Partition", input("partition", { type: "number", min: 0, placeholder: any, value: chosen }));
  return field("Partition", select("partition", [["", any], ...Array.from({ length: count }, (_, index) => [index, String(index)])], chosen));
}

const cells = new WeakMap();

export function recordTable(scan) {
  const row = (record) => {
    // Decoded once: a tail is drawn every second.
    if (!cells.has(record)) cells.set(record, [inline(record.key, scan.query.text), inline(record.value, scan.query.text)]);
    const [key, value] = cells.get(record).map((node) => node.cloneNode(true));
    // A click that ends a selection is not meant to open the record.
    const onclick = ({ target }) =>
      (target.matches("button") || getSelection().isCollapsed) && openRecord(scan.topic, record.partition, record.offset);
    return h("tr", { "data-key": `${record.partition}-${record.offset}`, onclick },
      h("td", { class: "time" }, format.preciseTime(record.timestamp)),
      h("td", { class: "number partition" }, record.partition),
      h("td", { class: "number offset" }, button(String(record.offset), null, { "aria-label": `Open offset ${record.offset} of partition ${record.partition}` })),
      h("td", { class: "key" }, key),
      h("td", { class: "value" }, value),
      h("td", { class: "number minor faint" }, format.size(record.value?.size)));
  };
  const headings = [[`Timestamp (${format.zone})`, "time"], ["Partition", "number partition"], ["Offset", "number offset"], ["Key", "key"], ["Value"], ["Size", "number size"]];
  return h("div", { class: "card", "data-key": "records" },
    h("table", { class: "records", "aria-label": "Records" },
      h("thead", null, h("tr", null, headings.map(([title, kind]) => h("th", { scope: "col", class: kind }, title)))),
      h("tbody", null, scan.records.map(row))));
}

function statusText(scan) {
  if (scan.isLive) {
    const skipped = scan.skipped > 0 ? ` ${format.plural(scan.skipped, "offset")} came too fast to show.` : "";
    return `${scan.isRunning ? "New records appear at the top." : "Paused."}${skipped}`;
  }
  if (!scan.isBegun) return scan.isRunning ? "Reading …" : "";
  const found = scan.records.length === mostRecords ? `The last ${mostRecords} records found` : format.plural(scan.records.length, "record");
  if (!scan.isFiltered) return `${found}, ${scan.order} first`;
  const searched = scan.left > 0 ? `${format.count(scan.total - scan.left)} of` : "all";
  return `${found} · searched ${searched} ${format.plural(scan.total, "offset")} in ${(scan.elapsed / 1000).toFixed(1)} s`;
}

/** What the scan has done, and the button that stops or continues it. */
export function scanStatus(scan) {
  const isSearching = scan.isRunning && scan.isFiltered && !scan.isLive;
  const [stop, resume] = scan.isLive ? ["Pause", "Resume"] : ["Stop", scan.error ? "Try again" : "Continue"];
  const canResume = scan.isLive || scan.error || (scan.isFiltered && (scan.left > 0 || !scan.isBegun));
  return [
    h("div", { class: "row status", "data-key": "status" },
      scan.isLive && h("i", { class: `dot ${scan.isRunning && !scan.error ? "good" : ""}` }),
      h("span", { id: "found", role: "status", "aria-busy": String(scan.isRunning) }, statusText(scan)),
      isSearching && h("progress", { max: scan.total || 1, value: scan.total - scan.left, "aria-label": "Searched" }),
      scan.isRunning ? (isSearching || scan.isLive) && button(stop, () => scan.stop()) : canResume && button(resume, () => scan.run())),
    scan.error && notice("bad", format.sentence(scan.error.message)),
  ];
}

function nothingFound(scan) {
  if (scan.error || !scan.isBegun || scan.left > 0) return null;
  if (scan.isLive) return empty("No records yet", scan.isFiltered ? "New records that match will appear here." : "They will appear here as they are produced.");
  if (scan.isFiltered) return empty("No record matches", "A key must match in full, and capitals count.");
  return empty("No records", ["offset", "time"].includes(scan.query.from) ? "There are none from that position on." : "None were produced, or retention has removed them.");
}

/** @returns a function that draws the form and the records, given the number of partitions if it is known. */
export function recordBrowser(topic, query, signal) {
  const scan = new Scan(topic, query, signal);
  const wanted = { ...query, from: query.live ? "live" : query.from };
  const choices = [["newest", "Newest first"], ["oldest", "Oldest first"], ["offset", "From an offset"], ["time", "From a time"], ["live", "Live tail"]];
  const open = /^(\d+)-(\d+)$/.exec(query.open ?? "");
  if (open) openRecord(topic, Number(open[1]), Number(open[2]));
  scan.run();

  const search = ({ key, hex, text, partition, from, offset, time }) => go(address(["topics", topic], {
    key, hex: key && hex, text, partition, offset,
    from: from === "newest" || from === "live" ? null : from,
    // In UTC, so that the address means the same everywhere.
    time: time && new Date(time).toISOString(),
    live: from === "live" ? 1 : null,
  }));
  const choose = (from) => {
    wanted.from = from;
    redraw();
  };
  return (partitions) => [
    h("form", { class: "search", role: "search", onsubmit: submitting(search) },
      h("div", { class: "wide key" },
        field("Key", input("key", { id: "search", value: query.key, placeholder: "The whole key" })),
        h("label", { class: "check" }, input("hex", { type: "checkbox", value: 1, checked: Boolean(query.hex) }), "hex")),
      h("div", { class: "wide" }, field("Contains", input("text", { id: "text", value: query.text, placeholder: "Text in a key, header or value" }))),
      partitionField(partitions, query.partition, "All"),
      positionFields("Show", choices, wanted, choose),
      h("button", { class: "primary", id: "submit" }, "Search")),
    scanStatus(scan),
    scan.records.length > 0 ? recordTable(scan) : nothingFound(scan),
    !scan.isLive && scan.records.length > 0 && scan.left > 0 && h("div", { "data-key": "more" }, button("Show more", () => scan.run())),
  ];
}
