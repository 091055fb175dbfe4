// Tables that can be sorted and filtered.

import { amendAddress, button, currentRoute, h, input, redraw } from "./dom.js";
import { count } from "./format.js";

const pageRows = 100; // more are drawn on request: a cluster may have 65,536 partitions

const compareText = new Intl.Collator("en", { numeric: true }).compare;

/**
 * @param name of the table, and of the parameter in the address that keeps its order.
 * @param columns each with a `title` and `value(row)`, and maybe `cell(value, row)`, `isNumber`, and `isMinor` if a phone leaves it out.
 * @returns a function that draws rows.
 */
export function table(name, columns, keyOf) {
  let shownRows = pageRows;
  const classOf = (column) => `${column.isNumber ? "number" : ""} ${column.isMinor ? "minor" : ""}`;
  const slug = (column) => column.title.toLowerCase().replace(/\W+/g, "-");
  const parameter = `sort-${name.toLowerCase()}`;

  function heading(column, direction) {
    // Numbers are sorted with the largest first.
    const isDescendingNext = direction ? direction > 0 : column.isNumber;
    const sort = () => {
      amendAddress({ [parameter]: `${isDescendingNext ? "-" : ""}${slug(column)}` });
      redraw();
    };
    return h("th", { scope: "col", class: classOf(column), "aria-sort": direction ? (direction > 0 ? "ascending" : "descending") : null },
      button(column.title, sort));
  }

  return (rows) => {
    const order = currentRoute().query[parameter] ?? "";
    const direction = order.startsWith("-") ? -1 : 1;
    const by = columns.find((column) => slug(column) === order.replace(/^-/, ""));
    const compare = by?.isNumber ? (left, right) => (left ?? -1) - (right ?? -1) : compareText;
    const sorted = by ? rows.toSorted((left, right) => direction * compare(by.value(left), by.value(right))) : rows;
    const cell = (column, row) => (column.cell ?? (column.isNumber ? count : String))(column.value(row), row);
    const showMore = () => {
      shownRows *= 2;
      redraw();
    };
    return h("div", { class: "card scroll", "data-key": name },
      h("table", { "aria-label": name },
        h("thead", null, h("tr", null, columns.map((column) => heading(column, column === by ? direction : 0)))),
        h("tbody", null, sorted.slice(0, shownRows).map((row) =>
          h("tr", { "data-key": keyOf(row) }, columns.map((column) => h("td", { class: classOf(column) }, cell(column, row))))))),
      rows.length > shownRows && h("footer", null, `${count(shownRows)} of ${count(rows.length)} `, button("Show more", showMore)));
  };
}

export function filterBox(label) {
  const oninput = ({ target }) => {
    amendAddress({ filter: target.value });
    redraw();
  };
  return input("filter", { type: "search", id: "search", placeholder: label, "aria-label": label, value: currentRoute().query.filter, oninput });
}

/** The items whose names, or other texts, have what is in the filter box. */
export function filtered(items, textOf = (item) => item.name) {
  const part = (currentRoute().query.filter ?? "").toLowerCase();
  return items.filter((item) => textOf(item).toLowerCase().includes(part));
}
