// Saves what a search has found. The list has only the beginnings of records, so logctl reads them again and writes the lines.

import { call } from "./api.js";
import { field, h, notice, select } from "./dom.js";
import * as format from "./format.js";
import { formDialog } from "./forms.js";
import { mostPlaces } from "./scan.js";

const mostBytes = 256 << 20; // of a file, which the browser holds until it is whole
const offsetsPerCall = 1000; // RecordExport.maximumOffsets

export function save(parts, name) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** @returns the file's `parts`, by partition and offset, and how many records are `written` in them. */
async function collect(scan, places, kind, signal, report) {
  const file = { parts: [], bytes: 0, written: 0, undecoded: 0 };
  const sorted = places.toSorted((left, right) => left.partition - right.partition || left.offset - right.offset);
  for (const [partition, own] of Map.groupBy(sorted, (place) => place.partition)) {
    for (let next = 0; next < own.length;) {
      report(`Read ${format.count(file.written)} of ${format.plural(places.length, "record")} …`);
      const offsets = own.slice(next, next + offsetsPerCall).map((place) => place.offset);
      const piece = await call("export",
        { topic: scan.topic, partition, offsets, format: kind, isFirst: file.parts.length === 0, hasNumericKeys: scan.hasNumericKeys }, signal);
      file.parts.push(new Blob([piece.text]));
      file.bytes += file.parts.at(-1).size;
      file.written += piece.written;
      file.undecoded += piece.undecoded;
      next += piece.handled;
      if (file.bytes > mostBytes) throw new Error(`the file would be larger than ${format.size(mostBytes)}: narrow the search, or use 'logctl consume'`);
    }
  }
  return file;
}

export function downloadRecords(scan) {
  const end = new AbortController();
  const found = scan.snapshot();
  const scopes = [["found", `The ${format.plural(found.places.length, "record")} found so far`], ["all", `All that match, up to ${format.count(mostPlaces)}`]];
  const kinds = [["jsonl", "JSON lines"], ["csv", "CSV for a spreadsheet"]];
  let progress = null;
  const report = (text) => {
    progress = text;
    dialog.draw();
  };
  const dialog = formDialog("Download records", {
    label: "Download",
    onClose: () => end.abort(),
    fields: () => [
      found.isPartial && field("Records", select("scope", scopes)),
      field("Format", select("kind", kinds, null, { autofocus: true }),
        ["JSON lines also have the exact bytes, for ", h("code", null, "logctl produce --input json"), ". In CSV, an apostrophe before a cell keeps it text."]),
      progress && h("p", { class: "faint" }, progress),
    ],
    async submit({ scope, kind }) {
      try {
        const onStep = (count, left) => report(`Found ${format.plural(count, "record")}; ${format.plural(left, "offset")} left to search …`);
        const { places, isCut } = scope === "all" ? await scan.complete(found, end.signal, onStep) : found;
        const { parts, bytes, written, undecoded } = await collect(scan, places, kind, end.signal, report);
        save(parts, `${scan.topic}.${kind}`);
        const warnings = [
          isCut && " The search stopped at that limit: use 'logctl consume' for more.",
          written < places.length && ` Retention or compaction has removed ${format.count(places.length - written)} since the search.`,
          undecoded > 0 && ` The file has ${format.count(undecoded)} as bytes that could not be decoded.`,
          scan.undecodedReason && " The search could not look into the fields of every record.",
        ].filter(Boolean);
        return notice(warnings.length > 0 ? "warn" : "good", `Saved ${format.plural(written, "record")}, ${format.size(bytes)}.`, warnings);
      } finally {
        progress = null;
      }
    },
  });
}
