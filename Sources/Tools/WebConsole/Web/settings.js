// A topic's settings, by Kafka's names. Their values are text, so that 64-bit numbers stay exact.

import { call } from "./api.js";
import { badge, button, field, h, input, notice, redraw, select } from "./dom.js";
import * as format from "./format.js";
import { formDialog } from "./forms.js";
import { table } from "./table.js";

const unlimited = ["-1", "9223372036854775807"];

/** A time or a size as people read it. Null for other settings. */
export function inWords({ name, value }) {
  const write = name.endsWith(".ms") ? format.duration : name.endsWith(".bytes") ? format.size : null;
  if (write && unlimited.includes(value)) return "no limit";
  return write && /^[1-9]\d*$/.test(value) ? write(Number(value)) : null;
}

export const valueCell = (value, setting) => [format.visible(value), " ", inWords(setting) && h("small", null, `(${inWords(setting)})`)];

/** @returns a function that draws settings. Those that do nothing and that nobody has set come on request. */
export function settingsTable() {
  let showsAll = false;
  const list = table("Settings", [
    { title: "Name", value: (setting) => setting.name, cell: (name, setting) => [h("code", null, name), !setting.has_effect && [" ", badge("no effect")]] },
    { title: "Value", value: (setting) => setting.value, cell: valueCell },
    { title: "Set by", value: (setting) => setting.source, cell: (source) => h(source === "topic" ? "b" : "small", null, source) },
    { title: "Note", isMinor: true, value: (setting) => setting.note ?? "", cell: (note) => h("small", null, note) },
  ], (setting) => setting.name);
  const showAll = () => {
    showsAll = true;
    redraw();
  };
  return (settings) => {
    const rows = settings.filter((setting) => showsAll || setting.has_effect || setting.source === "topic");
    return [list(rows), rows.length < settings.length && h("div", null, button(`Show ${settings.length - rows.length} more without effect`, showAll))];
  };
}

/** Says how many records other settings would delete, and gives the command that applies them. */
export function previewSettings(name) {
  const flags = { age: "--retention-age", bytes: "--retention-bytes", cleanup: "--cleanup", follows: "--config=proglog.retention.follow.queues" };
  const choices = (...values) => [["", "Unchanged"], ...values.map((value) => [value, value])];
  formDialog(`Preview a change of ${name}`, {
    label: "Preview",
    fields: () => [
      h("div", { class: "pair" },
        field("Retention by age", input("age", { placeholder: "Unchanged", autofocus: true }), "Such as 7d, or cluster."),
        field("Retention by size", input("bytes", { placeholder: "Unchanged" }), "Such as 10GiB, or cluster.")),
      h("div", { class: "pair" },
        field("Cleanup", select("cleanup", choices("delete", "compact", "compact,delete"))),
        field("Follow queues", select("follows", choices("true", "false")))),
    ],
    async submit(values) {
      const options = Object.entries(flags).filter(([key]) => values[key]).map(([key, flag]) => `${flag}=${values[key]}`);
      if (options.length === 0) throw new Error("choose a setting to change");
      const losses = await call("preview-settings", { name, options });
      const notices = losses.map((loss) => notice("warn", format.sentence(loss)));
      if (losses.length === 0) notices.push(notice("good", "This change deletes no record now."));
      return [...notices, h("p", null, "To apply it, run ", h("code", null, `logctl topics alter ${name} ${options.join(" ")}`))];
    },
  });
}
