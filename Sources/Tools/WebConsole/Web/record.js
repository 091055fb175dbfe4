// One record in full: key, headers and value.

import { call } from "./api.js";
import { decode, fromBase64, hexDump, layOutJSON, toHex } from "./bytes.js";
import { amendAddress, badge, button, copyButton, currentRoute, facts, h, link, notice, openDialog, shareButton } from "./dom.js";
import { save } from "./download.js";
import * as format from "./format.js";
import { produceRecord } from "./produce.js";

const mostShown = 256 << 10; // bytes of a value that are drawn; a download has all
const mostInline = 4096; // the same for a key or a header
const mostHeaders = 200;
const leadIn = 14; // characters before a match, so that a narrow row still shows it

const absent = (text) => h("span", { class: "absent" }, text);

/** The decoded JSON in the shape that `decode` gives. */
const decodedText = ({ decoded }, most) => decoded && { text: decoded.json.slice(0, most), isCut: decoded.isCut || decoded.json.length > most };

/** The part of `text` that a search has asked for: for `customer.id=42`, that is `"id":42`. */
function matchIn(text, wanted) {
  const [, name, value] = /([^.=]+)=(.*)/s.exec(wanted) ?? [];
  const pairs = name ? [":", ": "].flatMap((colon) => [JSON.stringify(value), value].map((written) => `"${name}"${colon}${written}`)) : [];
  return [wanted, ...pairs].find((part) => text.includes(part));
}

/** A key, a header or the beginning of a value on a line, with what is `wanted` highlighted. */
export function inline(field, wanted) {
  const content = field && (decodedText(field, mostInline) ?? decode(field, mostInline));
  if (!content) return absent("null");
  if (content.size === 0) return absent("empty");
  const warning = field.problem && h("span", { class: "badge warn", title: field.problem }, "not decoded");
  if (content.text === null) return h("code", null, warning ?? badge("hex"), " ", toHex(content.bytes), content.isCut && " …");
  const marked = wanted && matchIn(content.text, wanted);
  const parts = marked ? content.text.split(marked) : [content.text];
  if (parts.length > 1 && parts[0].length > 2 * leadIn) parts[0] = `…${[...parts[0]].slice(-leadIn).join("")}`;
  return h("code", null, parts.map((part, index) => [index > 0 && h("mark", null, format.visible(marked)), format.visible(part)]), content.isCut && "…");
}

const schemaLine = ({ decoded }) =>
  decoded?.format && h("small", null, [format.schemaFormats[decoded.format], decoded.name && format.visible(decoded.name), format.schema(decoded)].filter(Boolean).join(" · "));

/** The ways in which a value can be shown, the best first. */
function formsOf(bytes, { text, isCut }) {
  const tokens = text !== null && !isCut && layOutJSON(text);
  return new Map([
    tokens && ["JSON", () => tokens.map(([kind, part]) => (kind ? h("span", { class: kind }, format.visible(part)) : part))],
    text !== null && ["Text", () => format.visible(text)],
    ["Hex", () => hexDump(bytes, matchMedia("(max-width: 48rem)").matches ? 8 : 16)],
  ].filter(Boolean));
}

export function openRecord({ topic, hasNumericKeys }, partition, offset, known) {
  let [record, error, chosenForm] = [];
  const number = hasNumericKeys ? 1 : null;

  function value() {
    const content = decode(record.value, mostShown);
    if (!content) return [h("h3", null, "Value"), h("p", null, absent("null: in a compacted topic, this record deletes its key"))];
    const readable = decodedText(record.value, mostShown) ?? content;
    const forms = formsOf(content.bytes, readable);
    const form = chosenForm ?? [...forms.keys()][0];
    const isDecoded = readable !== content && form !== "Hex";
    const download = () => save([isDecoded ? record.value.decoded.json : fromBase64(record.value.base64)], `${topic}-${partition}-${offset}.${isDecoded ? "json" : "bin"}`);
    const choose = (name) => () => {
      chosenForm = name;
      dialog.draw();
    };
    return [
      h("div", { class: "row" },
        h("h3", { class: "grow" }, "Value ", h("span", { class: "faint" }, format.size(content.size))),
        forms.size > 1 && h("div", { class: "segments", role: "group", "aria-label": "Show the value as" },
          [...forms.keys()].map((name) => button(name, choose(name), { "aria-pressed": String(name === form) }))),
        readable.text !== null && !readable.isCut && copyButton("Copy", readable.text),
        button("Download", download)),
      record.value.problem && notice("warn", h("strong", null, "Not decoded. "), format.visible(format.sentence(record.value.problem))),
      (isDecoded ? readable : content).isCut && notice("warn", `Only the first ${format.size(mostShown)} are shown. The download has all.`),
      h("pre", { class: form === "Hex" ? "hex" : null, tabindex: 0, "aria-label": "Value" }, forms.get(form)()),
      schemaLine(record.value),
    ];
  }

  function render() {
    if (!record) return error ? notice("bad", format.sentence(error.message)) : h("p", { class: "faint" }, "Reading the record …");
    const key = decode(record.key);
    const isPlain = key?.text != null && !/[\r\n]/.test(key.text);
    const sameKey = key?.size > 0 && key.size <= mostInline && (isPlain ? { key: key.text } : { key: toHex(key.bytes, ""), hex: 1, number });
    return [
      facts([
        ["Topic", topic],
        ["Timestamp", `${format.preciseTime(record.timestamp)} ${format.zone}`],
        ["Key", [
          h("div", { class: "clipped" }, inline(record.key)),
          record.key && (schemaLine(record.key) ?? h("small", null, format.visible(record.key.problem ?? ""))),
          sameKey && h("div", null, link(["topics", topic], "All records with this key", sameKey)),
        ]],
      ]),
      // Before the headers, which may hold a whole stack trace.
      value(),
      record.headers.length > 0 && [
        h("h3", null, "Headers"),
        facts(record.headers.slice(0, mostHeaders).map((header) =>
          [h("code", null, format.visible(header.name)), inline(header.value)].map((text) => h("div", { class: "clipped" }, text)))),
        record.headers.length > mostHeaders && notice("warn", `Only ${mostHeaders} of ${format.count(record.headers.length)} headers are shown.`),
      ],
    ];
  }

  const id = `${partition}-${offset}`;
  amendAddress({ open: id });
  const onClose = () => currentRoute().query.open === id && amendAddress({ open: null });
  const action = () => [
    record && known.state.value?.allowsChanges && button("Produce again", () => produceRecord(topic, known, record), { "data-key": "again" }),
    shareButton(() => ({ path: ["topics", topic], query: { partition, from: "offset", offset, number, open: id } })),
  ];
  const dialog = openDialog(`Partition ${partition}, offset ${offset}`, render, { kind: "drawer", onClose, action });
  // A link can open a record before the page knows whether it may make changes.
  if (!known.state.value) known.state.first.then(dialog.draw);
  call("records", { topic, spans: [{ partition, start: offset, end: offset + 1 }], order: "oldest", limit: 1, filter: {}, isWhole: true, hasNumericKeys })
    .then((step) => {
      [record] = step.records;
      if (!record) throw new Error("there is no record at this offset: retention or compaction may have removed it");
    })
    .catch((failure) => (error = failure))
    .then(dialog.draw);
}
