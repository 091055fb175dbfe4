// The frame of the page, and which view an address names.

import { accessView } from "./access.js";
import { watch } from "./api.js";
import { backupsView } from "./backups.js";
import { clusterView, health, rememberState, rememberTotals } from "./cluster.js";
import { deletedView } from "./deleted.js";
import { address, button, currentRoute, empty, h, link, notice, shareButton, update } from "./dom.js";
import { sentence } from "./format.js";
import { groupView, groupsView, rememberGroups } from "./groups.js";
import { mirrorView, mirrorsView } from "./mirrors.js";
import { queueView, queuesView } from "./queues.js";
import { schemasView, subjectView } from "./schemas.js";
import { rememberTopics, topicView, topicsView } from "./topics.js";
import { transactionsView } from "./transactions.js";

/**
 * By the first part of an address: a label, the view, and the view of one item.
 * A view gets the route, what is `known` and a `signal` that ends with it. It returns a `title`, `render()` and maybe `changes()` and `marks()`.
 */
const areas = new Map([
  ["topics", ["Topics", topicsView, topicView]],
  ["groups", ["Groups", groupsView, groupView]],
  ["queues", ["Queues", queuesView, queueView]],
  ["schemas", ["Schemas", schemasView, subjectView]],
  ["transactions", ["Transactions", transactionsView]],
  ["access", ["Access", accessView]],
  ["mirrors", ["Mirrors", mirrorsView, mirrorView]],
  ["deleted", ["Deleted topics", deletedView]],
  ["backups", ["Backups", backupsView]],
  ["cluster", ["Cluster", clusterView]],
]);

/** Asked for in every view, so that a plot has a past when it is opened. */
const known = {
  state: watch("state", { onValue: rememberState }),
  topics: watch("topics", { onValue: (topics) => [rememberTopics, rememberTotals].forEach((remember) => remember(topics)) }),
  groups: watch("groups", { onValue: rememberGroups }),
};

const [side, main] = ["side", "main"].map((id) => document.getElementById(id));
let current = null;

function draw() {
  const { area, isItem, view } = current;
  const state = known.state.value;
  const [tone, words] = health(known.state);
  document.title = [view.title, state?.name, "ProgLog"].filter(Boolean).join(" – ");
  update(side, [
    button("Skip to the content", () => main.focus(), { class: "skip" }),
    h("div", { class: "brand" }, h("strong", null, "ProgLog"), h("span", null, state?.name)),
    h("nav", { "aria-label": "Console" }, [...areas].map(([name, [label]]) => h("a", { href: address([name]), "aria-current": name === area && "page" }, label))),
    h("div", { class: "health" },
      h("a", { href: address(["cluster"]), class: tone }, h("i", { class: "dot" }), h("span", { id: "health", role: "status" }, words)),
      state && h("small", null, state.allowsChanges ? "Changes are allowed" : "Read-only")),
  ]);
  update(main, [
    h("header", null,
      h("div", { class: "grow" }, isItem && link([area], areas.get(area)[0]), h("div", { class: "row" }, h("h1", null, view.title), view.marks?.())),
      h("div", { class: "row" }, shareButton(currentRoute), state?.allowsChanges && view.changes?.())),
    state?.replacement ? notice("bad", h("strong", null, "The cluster was replaced. "), sentence(state.replacement)) : view.render(),
  ]);
}

function navigate() {
  const isFirst = !current;
  current?.end.abort();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  if (!currentRoute().path[0]) history.replaceState(null, "", address(["topics"]));
  const route = currentRoute();
  const [area, name] = route.path;
  const [, listView, itemView] = areas.get(area) ?? [];
  const isItem = Boolean(name && itemView);
  const missing = () => ({ title: "Not found", render: () => empty("There is no such view", link(["topics"], "Show the topics")) });
  const end = new AbortController();
  const focused = document.activeElement !== main && document.activeElement.id;
  current = { area, isItem, end, view: (isItem ? itemView : listView ?? missing)({ ...route, known, signal: end.signal }) };
  // Anew, so that the fields show what the address says.
  main.replaceChildren();
  draw();
  if (!focused) scrollTo(0, 0);
  if (!isFirst) (document.getElementById(focused) ?? main).focus({ preventScroll: true });
}

let isDrawingDue = false;
window.addEventListener("redraw", () => {
  if (isDrawingDue) return;
  isDrawingDue = true;
  requestAnimationFrame(() => {
    isDrawingDue = false;
    draw();
  });
});
window.addEventListener("hashchange", navigate);
window.addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  document.getElementById("search")?.focus();
});
navigate();
