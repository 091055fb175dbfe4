// Users, ACLs and quotas, and the servers' answer to "may this user do that, and why".

import { shown, slowPeriod, watch } from "./api.js";
import { address, badge, empty, field, go, h, input, link, redraw, section, select, submitting, tabs } from "./dom.js";
import * as format from "./format.js";
import { filterBox, filtered, table } from "./table.js";

const resources = [["topic", "Topic"], ["group", "Group"], ["transactional-id", "Transactional ID"], ["cluster", "Cluster"]];
const effectiveQuotas = ["producer_byte_rate", "consumer_byte_rate"];

const code = (text) => h("code", null, text);
const aclText = (acl) => Object.values(acl).join(" ");
const entityText = ({ entity }) => entity.map(({ type, name }) => (name == null ? `each ${type}` : `${type} ${format.visible(name)}`)).join(", ");
const quotaText = (quota) => `${entityText(quota)} ${quota.key}`;

/** A denial is no fault here: most people lack these rights. */
const shownIfAllowed = (watched, render) =>
  (watched.error?.isDenial ? empty("This is for administrators", format.sentence(watched.error.message)) : shown(watched, render));

const aclTable = () => table("ACLs", [
  {
    title: "Principal", value: (acl) => acl.principal,
    cell: (principal, { resource, name }) => link(["access"], format.visible(principal), { user: principal.replace(/^User:/, ""), resource, name }),
  },
  { title: "Operation", value: (acl) => `${acl.permission} ${acl.operation}`, cell: (_, acl) => [badge(acl.permission, acl.permission === "deny" ? "bad" : "good"), " ", acl.operation] },
  {
    title: "Resource", value: (acl) => `${acl.resource} ${acl.name}`,
    cell: (_, acl) => [h("span", { class: "faint" }, acl.resource), " ", format.visible(acl.name), acl.pattern === "prefixed" && [" ", badge("prefix")]],
  },
  { title: "Host", value: (acl) => format.visible(acl.host) },
], aclText);

function listing(path, { signal, noun, list, textOf, about }) {
  const watched = watch(path, { signal, period: slowPeriod });
  return () => shownIfAllowed(watched, (all) => {
    if (all.length === 0) return empty(`No ${noun} in the log`, about());
    const matching = filtered(all, textOf);
    return [filterBox(`Filter ${noun}`), matching.length > 0 ? list(matching) : empty("Nothing matches the filter"), h("p", { class: "faint" }, about())];
  });
}

const users = ({ signal }) => listing("users", {
  signal, noun: "users",
  list: table("Users", [
    { title: "Name", value: (user) => user.name, cell: (user) => link(["access"], format.visible(user), { user }) },
    { title: "Logs in by", value: (user) => user.mechanisms.join(", ") },
  ], (user) => user.name),
  about: () => [code("logctl users set NAME"), " adds one. Users with a certificate, a token or a line in a server's file are not listed."],
});

const acls = ({ signal }) => listing("acls", {
  signal, noun: "ACLs", list: aclTable(), textOf: aclText,
  about: () => [code("logctl acl add"), " adds one. The servers' policy file gives rights too, and ", link(["access"], "a check"), " considers both."],
});

const quotas = ({ signal }) => listing("quotas", {
  signal, noun: "quotas", textOf: quotaText,
  list: table("Quotas", [
    { title: "Applies to", value: entityText },
    { title: "Quota", value: (quota) => quota.key, cell: (key) => [key, !effectiveQuotas.includes(key) && [" ", badge("no effect")]] },
    { title: "Per server", isNumber: true, value: (quota) => Number(quota.value), cell: (rate, { key, value }) => (effectiveQuotas.includes(key) ? format.sizeRate(rate) : value) },
  ], quotaText),
  about: () => [code("kafka-configs.sh"), " sets them. Those in the servers' limits file apply too, and are not listed."],
});

function check({ query, signal }) {
  let resource = query.resource ?? "topic";
  const verdict = query.user && (query.name || resource === "cluster") && watch("check-access", { question: { ...query, resource }, signal, period: slowPeriod });
  const matching = aclTable();
  const decisions = table("Rights", [
    { title: "Right", value: (decision) => decision.right },
    { title: "Answer", value: (decision) => (decision.isAllowed ? "yes" : "no"), cell: (answer, { isAllowed }) => badge(answer, isAllowed ? "good" : null) },
    { title: "Why", value: (decision) => format.visible(decision.reason) },
  ], (decision) => decision.right);
  const onchange = ({ target }) => {
    resource = target.value;
    redraw();
  };
  const text = (label, name, attributes) => field(label, input(name, { value: query[name], ...attributes }));
  return () => [
    h("form", { class: "search", onsubmit: submitting((values) => go(address(["access"], values))) },
      text("User", "user", { id: "search", required: true }),
      field("Resource", select("resource", resources, resource, { onchange })),
      resource !== "cluster" && text("Name", "name", { id: "name", required: true }),
      text("From IP address", "host", { placeholder: "Optional", size: 12 }),
      text("Certificate's subject", "subject", { placeholder: "If ACLs name it: CN=…" }),
      h("button", { class: "primary", id: "submit" }, "Check")),
    verdict
      ? shownIfAllowed(verdict, (answer) => [decisions(answer.decisions), answer.acls.length > 0 && section("ACLs that match", matching(answer.acls))])
      : empty("May this user do that?", "Name a user and a resource. A server answers by its policy file and the ACLs, and says which rule decides."),
  ];
}

export function accessView(route) {
  const parts = [["Check", [], check], ["Users", ["users"], users], ["ACLs", ["acls"], acls], ["Quotas", ["quotas"], quotas]];
  const [open, , view] = parts.find(([, [name]]) => name === route.path[1]) ?? parts[0];
  const content = view(route);
  return { title: "Access", render: () => [tabs("Access", parts.map(([label, path]) => [label, ["access", ...path], label === open])), content()] };
}
