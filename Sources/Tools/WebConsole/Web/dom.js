// Views are functions that return elements. Whatever comes from a server becomes a text node, never markup.

const handlers = ["onclick", "oninput", "onchange", "onsubmit", "onpointermove", "onpointerleave"];

const present = (children) => children.flat(Infinity).filter((child) => child || child === 0);

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (handlers.includes(name)) node[name] = value;
    else if (value === true) node.setAttribute(name, "");
    else if (value !== false && value != null) node.setAttribute(name, value);
  }
  for (const child of present(children)) node.append(child);
  return node;
}

export const h = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const keyOf = (node) => node.dataset?.key;

/** Gives `parent` these children, but keeps the nodes that it has: focus, selection and what was typed survive a refresh. */
export function update(parent, children) {
  const wanted = present([children]).map((child) => (child instanceof Node ? child : document.createTextNode(child)));
  const kindOf = (node) => `${node.nodeName} ${keyOf(node) ?? ""}`;
  const unused = Map.groupBy(parent.childNodes, kindOf);
  const nodes = wanted.map((node) => {
    const old = unused.get(kindOf(node))?.shift();
    return old ? assimilate(old, node) : node;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function assimilate(old, model) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== model.data) old.data = model.data;
    return old;
  }
  for (const name of old.getAttributeNames()) if (!model.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of model.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of handlers) old[name] = model[name];
  update(old, [...model.childNodes]);
  return old;
}

/** Has the page drawn again. */
export const redraw = () => window.dispatchEvent(new Event("redraw"));

// MARK: Addresses

// An apostrophe is encoded too, so that an address can stand between two in a shell.
const encode = (text) => encodeURIComponent(text).replaceAll("'", "%27");

/** The address of a view, such as `#/topics/orders?key=7`. Empty parameters are left out. */
export function address(path, query = {}) {
  const pairs = Object.entries(query).filter(([, value]) => value != null && value !== "");
  const search = pairs.map(([name, value]) => `${name}=${encode(value)}`).join("&");
  return `#/${path.map(encode).join("/")}${search && `?${search}`}`;
}

export function currentRoute() {
  const [, path, search] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
  // Unlike decodeURIComponent, this takes an address that was cut off.
  const decode = (part) => new URLSearchParams(`=${part.replace(/[+&]/g, encodeURIComponent)}`).get("");
  return { path: path.split("/").map(decode), query: Object.fromEntries(new URLSearchParams(search)) };
}

/** Notes a change within a view in its address, without a step in the browser's history. */
export function amendAddress(changes) {
  const { path, query } = currentRoute();
  history.replaceState(null, "", address(path, { ...query, ...changes }));
}

/** Opens a view, also if it is open already. */
export function go(target) {
  if (location.hash === target) window.dispatchEvent(new Event("hashchange"));
  else location.hash = target;
}

export const link = (path, text, query) => h("a", { href: address(path, query) }, text);

// MARK: Parts of many views

export const button = (text, onclick, attributes) => h("button", { type: "button", onclick, ...attributes }, text);

/** @param tone good, warn, bad or none. */
export const badge = (text, tone) => h("span", { class: `badge ${tone ?? ""}` }, text);

export const notice = (tone, ...content) =>
  h("div", { class: `notice ${tone}`, role: tone === "bad" ? "alert" : null, "data-key": `notice ${tone}` }, content);

export const empty = (title, ...advice) => h("div", { class: "empty" }, h("strong", null, title), h("p", null, advice));

export const section = (title, ...content) =>
  h("section", { "data-key": title, "aria-label": title }, h("h2", null, title), content);

/** @param items each a label, its path, and whether it is open. */
export const tabs = (name, items) =>
  h("nav", { class: "tabs", "aria-label": name }, items.map(([text, path, isCurrent]) =>
    h("a", { href: address(path), id: `tab-${text}`, "aria-current": isCurrent && "page" }, text)));

export const stats = (...items) =>
  h("dl", { class: "stats" }, items.map(([name, value, detail]) =>
    h("div", null, h("dt", null, name), h("dd", null, h("b", null, value), detail && h("small", null, detail)))));

export const facts = (items) =>
  h("dl", { class: "facts" }, items.filter(Boolean).map(([name, value]) => h("div", null, h("dt", null, name), h("dd", null, value))));

export const field = (label, control, hint) =>
  h("label", { class: "field", "data-key": label }, h("span", null, label), control, hint && h("small", null, hint));

export const input = (name, attributes) =>
  h("input", { name, autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

/** @param options pairs of a value and its label. */
export const select = (name, options, chosen, attributes) =>
  h("select", { name, ...attributes }, options.map(([value, label]) =>
    h("option", { value, selected: String(value) === chosen, "data-key": value }, label)));

/** A handler for `onsubmit` that gets the fields by their names. */
export const submitting = (handle) => (event) => {
  event.preventDefault();
  handle(Object.fromEntries(new FormData(event.target)));
};

export function copyButton(label, text) {
  return button(label, async ({ target }) => {
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
    target.textContent = isCopied ? "Copied" : "Cannot copy";
  });
}

/** Opens a modal dialog. `render` is called again with each call of the result's `draw`. */
export function openDialog(title, render, { kind = "", action, onClose } = {}) {
  const node = h("dialog", { class: kind, "aria-label": title });
  const draw = () =>
    update(node, [h("header", null, h("h2", { class: "grow" }, title), action?.(), button("Close", () => node.close())), h("div", null, render())]);
  node.addEventListener("close", () => {
    node.remove();
    onClose?.();
  });
  draw();
  document.body.append(node);
  node.showModal();
  return { draw };
}

/** @param route gives the `path` and the `query` of the view. */
export const shareButton = (route) => button("Share", () => {
  const command = `logctl console '${address(route().path, route().query).slice(2)}'`;
  openDialog("Share this view", () => [
    h("p", null, "This command opens the same view with the permissions of the person who runs it. They add their own options for the cluster, such as ",
      h("code", null, "--context"), "."),
    h("pre", { id: "command" }, command),
    h("p", { class: "faint" }, "Keep the browser's address to yourself: on this machine, it gives your permissions to anyone who has it."),
    h("footer", null, copyButton("Copy command", command)),
  ]);
});
