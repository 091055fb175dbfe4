// One record in full: key, headers and value.

import { call } from "./api.js";
import { decode, fromBase64, hexDump, layOutJSON, toHex } from "./bytes.js";
import { amendAddress, button, copyButton, currentRoute, facts, h, link, notice, openDialog, shareButton } from "./dom.js";
import * as format from "./format.js";

const mostShown = 256 << 10; // bytes of a value that are drawn; a download has all
const mostInline = 4096; // the same for a key or a header
const mostHeaders = 200;
const leadIn = 14; // characters before a match, so that a narrow row still shows it

const absent = (text) => h("span", { class: "absent" }, text);

/** A key, a header or the beginning of a value on a line, with `marked` highlighted. */
export function inline(field, marked) {
  const content = decode(field, mostInline);
  if (!content) return absent("null");
  if (content.size === 0) return absent("empty");
  if (content.text === null) return h("code", null, h("span", { class: "badge" }, "hex"), " ", toHex(content.bytes), content.isCut && " …");
  const parts = marked ? content.text.split(marked) : [content.text];
  if (parts.length > 1 && parts[0].length > 2 * leadIn) parts[0] = `…${[...parts[0]].slice(-leadIn).join("")}`;
  return h("code", null, parts.map((part, index) => [index > 0 && h("mark", null, format.visible(marked)), format.visible(part)]), content.isCut && "…");
}

function download(field, name) {
  const href = URL.createObjectURL(new Blob([fromBase64(field.base64)], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** The ways in which a value can be shown, the best first. */
function formsOf({ bytes, text, isCut }) {
  const tokens = text !== null && !isCut && layOutJSON(text);
  return new Map([
    tokens && ["JSON", () => tokens.map(([kind, part]) => (kind ? h("span", { class: kind }, format.visible(part)) : part))],
    text !== null && ["Text", () => format.visible(text)],
    ["Hex", () => hexDump(bytes, matchMedia("(max-width: 48rem)").matches ? 8 : 16)],
  ].filter(Boolean));
}

export function openRecord(topic, partition, offset) {
  let [record, error, chosenForm] = [];

  function value() {
    const content = decode(record.value, mostShown);
    if (!content) return [h("h3", null, "Value"), h("p", null, absent("null: in a compacted topic, this record deletes its key"))];
    const forms = formsOf(content);
    const form = chosenForm ?? [...forms.keys()][0];
    const choose = (name) => () => {
      chosenForm = name;
      dialog.draw();
    };
    return [
      h("div", { class: "row" },
        h("h3", { class: "grow" }, "Value ", h("span", { class: "faint" }, format.size(content.size))),
        forms.size > 1 && h("div", { class: "segments", role: "group", "aria-label": "Show the value as" },
          [...forms.keys()].map((name) => button(name, choose(name), { "aria-pressed": String(name === form) }))),
        content.text !== null && !content.isCut && copyButton("Copy", content.text),
        button("Download", () => download(record.value, `${topic}-${partition}-${offset}.bin`))),
      content.isCut && notice("warn", `Only the first ${format.size(mostShown)} are shown. The download has all.`),
      h("pre", { class: form === "Hex" ? "hex" : null, tabindex: 0, "aria-label": "Value" }, forms.get(form)()),
    ];
  }

  function render() {
    if (!record) return error ? notice("bad", format.sentence(error.message)) : h("p", { class: "faint" }, "Reading the record …");
    const key = decode(record.key);
    const isPlain = key?.text != null && !/[\r\n]/.test(key.text);
    const sameKey = key?.size > 0 && key.size <= mostInline && (isPlain ? { key: key.text } : { key: toHex(key.bytes, ""), hex: 1 });
    return [
      facts([
        ["Topic", topic],
        ["Timestamp", `${format.preciseTime(record.timestamp)} ${format.zone}`],
        ["Key", [inline(record.key), sameKey && h("div", null, link(["topics", topic], "All records with this key", sameKey))]],
      ]),
      record.headers.length > 0 && [
        h("h3", null, "Headers"),
        facts(record.headers.slice(0, mostHeaders).map((header) => [h("code", null, format.visible(header.name)), inline(header.value)])),
        record.headers.length > mostHeaders && notice("warn", `Only ${mostHeaders} of ${format.count(record.headers.length)} headers are shown.`),
      ],
      value(),
    ];
  }

  const id = `${partition}-${offset}`;
  amendAddress({ open: id });
  const onClose = () => currentRoute().query.open === id && amendAddress({ open: null });
  const dialog = openDialog(`Partition ${partition}, offset ${offset}`, render,
    { kind: "drawer", onClose, action: () => shareButton(() => ({ path: ["topics", topic], query: { partition, from: "offset", offset, open: id } })) });
  call("records", { topic, spans: [{ partition, start: offset, end: offset + 1 }], order: "oldest", limit: 1, filter: {}, isWhole: true })
    .then((step) => {
      [record] = step.records;
      if (!record) throw new Error("there is no record at this offset: retention or compaction may have removed it");
    })
    .catch((failure) => (error = failure))
    .then(dialog.draw);
}
