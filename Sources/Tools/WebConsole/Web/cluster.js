// The servers, their problems and their settings.

import { shown } from "./api.js";
import { badge, facts, h, notice, section } from "./dom.js";
import * as format from "./format.js";
import { remember, rates, samples } from "./history.js";
import { plot, units } from "./plot.js";
import { recordTable, scanStatus } from "./records.js";
import { Scan } from "./scan.js";
import { table } from "./table.js";

const leastLag = 100; // entries that the plot's height stands for at least

const followers = (state) => (state.cluster?.members ?? []).filter((member) => !member.leader);

export function rememberState(state) {
  for (const member of followers(state)) remember(`behind ${member.name}`, member.lag);
}

export function rememberTotals(topics) {
  remember("all records", format.sum(topics.map((topic) => topic.writtenRecords)));
  remember("all bytes", topics.every((topic) => topic.keptBytes != null) ? format.sum(topics.map((topic) => topic.keptBytes)) : null);
}

/** @returns a tone and a few words. */
export function health({ value: state, error }) {
  if (error) return ["bad", "No answer"];
  if (!state) return ["", "Asking the servers …"];
  if (state.replacement) return ["bad", "The cluster was replaced"];
  if (state.cluster) {
    const { working, problems, leader } = state.cluster;
    if (!working) return ["bad", "Not working"];
    return problems.length > 0 ? ["warn", `Working, ${format.plural(problems.length, "problem")}`] : ["good", `Working, ${leader} leads`];
  }
  if (!state.servers) return ["bad", "No server answers"];
  const leader = state.servers.find((server) => server.leader);
  return leader ? ["good", `${leader.id} leads`] : ["bad", "No leader"];
}

/** A setting as people write it. */
function readable(name, value) {
  if (/^retention-(bytes|age)$/.test(name) && parseInt(value, 10) === 0) return "no limit";
  if (name.endsWith("-bytes") && /^\d+$/.test(value)) return format.size(Number(value));
  return /^\d+000ms$/.test(value) ? format.duration(parseInt(value, 10)) : value.replace(/(\d)ms$/, "$1 ms");
}

export function clusterView({ known, signal }) {
  const stateOf = (member) => member.state ?? (member.name ? "no answer" : member.leader ? "leader" : format.unknown);
  const servers = table("Servers", [
    { title: "Name", value: (member) => member.name ?? member.id },
    { title: "State", value: stateOf, cell: (state) => badge(state, { leader: "good", "no answer": "bad" }[state]) },
    { title: "Role", isMinor: true, value: (member) => member.role ?? (member.name ? "not a member" : format.unknown) },
    { title: "Entries behind", isNumber: true, value: (member) => member.lag },
    { title: "Address", isMinor: true, value: (member) => member.address },
  ], (member) => `${member.name ?? member.id} ${member.address}`);
  let tail = null;
  const newRecords = () => {
    if (!tail && known.topics.value?.some((topic) => topic.name === "log" && topic.records > 0)) {
      tail = new Scan("log", { live: 1 }, signal);
      tail.run();
    }
    return tail && section("New records in topic log", scanStatus(tail), recordTable(tail, known));
  };
  const content = (state) => {
    const problems = [...(state.cluster?.problems ?? []), ...state.notes];
    const settings = Object.entries(state.settings).sort();
    const members = state.cluster?.members ?? state.servers ?? [];
    return [
      problems.length > 0 && notice(health(known.state)[0] === "bad" ? "bad" : "warn", h("ul", null, problems.map((text) => h("li", null, format.sentence(text))))),
      state.cluster?.hold && notice("warn", `Retention and merges are on hold until ${format.time(Date.parse(state.cluster.hold.until))} ${format.zone}.`),
      members.length > 0 && servers(members),
      ...(state.cluster?.warnings ?? []).map((text) => h("p", { class: "faint" }, format.sentence(text))),
      state.denial && h("p", { class: "faint" }, `The servers' state and settings are for administrators: ${state.denial}.`),
      h("div", { class: "plots" },
        plot("Records produced", "per second", [["your topics", rates("all records")]]),
        followers(state).length > 0
          && plot("Entries", "behind the leader", followers(state).map(({ name }) => [name, samples(`behind ${name}`)]), { least: leastLag }),
        plot("Size", "per server", [["your topics", samples("all bytes")]], { kind: units.bytes })),
      state.plan.length > 0 && section("The operator's next steps", h("ol", null, state.plan.map((step) => h("li", null, step)))),
      settings.length > 0 && section("Settings", h("div", { class: "card padded" }, facts(settings.map(([name, value]) => [name, readable(name, value)])))),
    ];
  };
  return { title: "Cluster", render: () => [shown(known.state, content), newRecords()] };
}
