// The form that searches a topic, and the list of what it finds.

import { address, button, empty, field, go, h, input, notice, redraw, submitting } from "./dom.js";
import { downloadRecords } from "./download.js";
import * as format from "./format.js";
import { partitionField, positionFields } from "./forms.js";
import { inline, openRecord } from "./record.js";
import { Scan, mostRecords } from "./scan.js";

const cells = new WeakMap();

export function recordTable(scan, known) {
  const row = (record) => {
    // Decoded once: a tail is drawn every second.
    if (!cells.has(record)) cells.set(record, [inline(record.key, scan.query.text), inline(record.value, scan.query.text)]);
    const [key, value] = cells.get(record).map((node) => node.cloneNode(true));
    // A click that ends a selection is not meant to open the record.
    const onclick = ({ target }) =>
      (target.matches("button") || getSelection().isCollapsed) && openRecord(scan, record.partition, record.offset, known);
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
      scan.isRunning ? (isSearching || scan.isLive) && button(stop, () => scan.stop()) : canResume && button(resume, () => scan.run()),
      scan.records.length > 0 && button("Download", () => downloadRecords(scan), { class: "end", "data-key": "download" })),
    scan.error && notice("bad", format.sentence(scan.error.message)),
  ];
}

function nothingFound(scan) {
  if (scan.error || !scan.isBegun || scan.left > 0) return null;
  if (scan.isLive) return empty("No records yet", scan.isFiltered ? "New records that match will appear here." : "They will appear here as they are produced.");
  if (scan.isFiltered) return empty("No record matches", "A key must match in full, and so must the value in customer.id=42. Capitals count.");
  return empty("No records", ["offset", "time"].includes(scan.query.from) ? "There are none from that position on." : "None were produced, or retention has removed them.");
}

/** One message, however many records it concerns. */
function decodingNotice(scan, known) {
  const ofRecord = scan.undecodedReason ?? scan.records.find((record) => record.value?.problem)?.value.problem;
  const isConcerned = ofRecord || scan.query.key || scan.records.some((record) => record.key?.problem);
  const reason = (isConcerned && known.state.value?.schemas.problem) || ofRecord;
  const effect = scan.isFiltered ? "searched and shown" : "shown";
  return reason && notice("warn", h("strong", null, `Some records are ${effect} as bytes. `), format.visible(format.sentence(reason)));
}

/** @returns a function that draws the form and the records, given the number of partitions if it is known. */
export function recordBrowser(topic, query, known, signal) {
  const scan = new Scan(topic, query, signal);
  const wanted = { ...query, from: query.live ? "live" : query.from };
  const choices = [["newest", "Newest first"], ["oldest", "Oldest first"], ["offset", "From an offset"], ["time", "From a time"], ["live", "Live tail"]];
  const open = /^(\d+)-(\d+)$/.exec(query.open ?? "");
  if (open) openRecord(scan, Number(open[1]), Number(open[2]), known);
  scan.run();

  const search = ({ key, hex, number, text, partition, from, offset, time }) => go(address(["topics", topic], {
    key, hex: key && hex, number, text, partition, offset,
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
        h("div", { class: "checks" },
          h("label", { class: "check" }, input("hex", { type: "checkbox", value: 1, checked: Boolean(query.hex) }), "hex"),
          h("label", { class: "check", title: "Show and find keys of 4 and 8 bytes as numbers" },
            input("number", { id: "number", type: "checkbox", value: 1, checked: scan.hasNumericKeys, onchange: ({ target }) => target.form.requestSubmit() }), "number"))),
      h("div", { class: "wide" }, field("Contains", input("text", { id: "text", value: query.text, placeholder: "Any text, or field=value" }))),
      partitionField(partitions, query.partition, "All"),
      positionFields("Show", choices, wanted, choose),
      h("button", { class: "primary", id: "submit" }, "Search")),
    decodingNotice(scan, known),
    scanStatus(scan),
    scan.records.length > 0 ? recordTable(scan, known) : nothingFound(scan),
    !scan.isLive && scan.records.length > 0 && scan.left > 0 && h("div", { "data-key": "more" }, button("Show more", () => scan.run())),
  ];
}
