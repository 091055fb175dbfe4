// The subjects of the schema registry, their versions, and what changed between two.

import { shown, slowPeriod, watch } from "./api.js";
import { difference } from "./difference.js";
import { address, copyButton, empty, facts, field, go, h, link, section, select, stats } from "./dom.js";
import * as format from "./format.js";
import { filterBox, filtered, table } from "./table.js";

const marks = { same: ["span", " "], removed: ["del", "-"], added: ["ins", "+"] };

export function schemasView({ known, signal }) {
  const subjects = watch("subjects", { signal, period: slowPeriod });
  const list = table("Subjects", [
    { title: "Subject", value: ({ name }) => name, cell: (name) => link(["schemas", name], format.visible(name)) },
    { title: "Topic", value: ({ topic }) => topic, cell: (topic) => topic && link(["topics", topic], topic) },
  ], ({ name }) => name);
  function content(names) {
    if (names.length === 0) {
      return empty("No schemas", "There is no subject that you may see. ",
        h("code", null, "logctl schemas register TOPIC-value FILE"), " adds one.");
    }
    const topics = new Set(known.topics.value?.map(({ name }) => name));
    const matching = filtered(names.map((name) => {
      const topic = /^(.*)-(key|value)$/.exec(name)?.[1];
      return { name, topic: topics.has(topic) ? topic : "" };
    }));
    return [filterBox("Filter subjects"), matching.length > 0 ? list(matching) : empty("No subject matches the filter")];
  }
  return { title: "Schemas", render: () => shown(subjects, content) };
}

/** Two versions may differ only in their references. */
const comparedText = ({ references, text }) =>
  [...references.map(({ name, subject, version }) => `// ${name} is version ${version} of ${subject}`), text].join("\n");

function changes(runs) {
  return h("pre", { class: "difference" }, runs.map(({ kind, lines }) => {
    const [tag, sign] = marks[kind];
    return h(tag, null, format.visible(lines.map((line) => `${sign} ${line}\n`).join("")));
  }));
}

export function subjectView({ path: [, subject], query, signal }) {
  const question = { subject, version: parseInt(query.version) || null, base: parseInt(query.base) || null };
  let runs = null;
  const onValue = ({ chosen, base }) => (runs = base && difference(comparedText(base), comparedText(chosen)));
  const detail = watch("subject", { question, signal, onValue, period: slowPeriod });
  function content({ versions, hidden, chosen, base, level }) {
    const choices = versions.toReversed().map((number) => [number, hidden.includes(number) ? `${number} (hidden)` : String(number)]);
    const choice = (label, name, options, number) => field(label, select(name, options, String(number), {
      id: name, onchange: ({ target }) => go(address(["schemas", subject], { version: chosen.number, [name]: target.value })),
    }));
    const others = [!base && ["", "None"], ...choices.filter(([number]) => number !== chosen.number)].filter(Boolean);
    return [
      stats(["Format", format.schemaFormats[chosen.format]], ["ID", String(chosen.id)], ["Compatibility", level ?? "–"]),
      h("div", { class: "row" },
        choice("Version", "version", choices, chosen.number),
        versions.length > 1 && choice("Compare with", "base", others, base?.number ?? "")),
      base && section(`Changes from version ${base.number}`, changes(runs)),
      chosen.references.length > 0 && section("References", facts(chosen.references.map(({ name, subject: other, version }) =>
        [format.visible(name), link(["schemas", other], `${format.visible(other)}, version ${version}`, { version })]))),
      section("Schema", h("pre", { id: "schema" }, format.visible(chosen.text)), h("div", { class: "row" }, copyButton("Copy schema", chosen.text))),
    ];
  }
  return { title: format.visible(subject), render: () => shown(detail, content) };
}
