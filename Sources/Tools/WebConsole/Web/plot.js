// Lines over time, with axes.

import { h, redraw, svg } from "./dom.js";
import * as format from "./format.js";
import { longest } from "./history.js";

const shortest = 60e3; // ms that a plot shows at least; it doubles as samples come
const longestStep = 20e3; // ms without a sample after which a line is broken
const divisions = 4; // of each axis
const mostLines = 6; // console.css has as many colours

/** How the values of an axis and of the legend are written. `base` is what the steps of the axis are round in. */
export const units = {
  count: { axis: format.compact, legend: format.rounded, base: 1000 },
  bytes: { axis: format.size, legend: format.size, base: 1024 },
};

/** The plot under the pointer, and how far across it is. */
let pointer = null;

/** The smallest round step with which the axis reaches `most`. */
function stepFor(most, base) {
  for (let unit = 1; ; unit *= base) {
    const step = [1, 2, 5, 10, 20, 50, 100, 200, base / 2].find((factor) => factor * unit * divisions >= most);
    if (step) return step * unit;
  }
}

function path(samples, x, y) {
  return samples.map(({ time, value }, index) => {
    const before = samples[index - 1];
    const isJoined = before?.value != null && time - before.time <= longestStep;
    // "h0" makes a dot of a sample that stands alone.
    return value == null ? "" : `${isJoined ? "L" : "M"}${x(time).toFixed(2)},${y(value).toFixed(2)}h0`;
  }).join("");
}

function valueAt(samples, time) {
  const sample = samples.findLast((sample) => sample.time <= time);
  return sample && time - sample.time <= longestStep ? sample.value : null;
}

/**
 * @param unit in words, such as "records per second".
 * @param lines pairs of a name and its samples.
 * @param least what the height stands for at least: one entry behind is no mountain.
 */
export function plot(title, unit, lines, { kind = units.count, least = 1 } = {}) {
  const now = Date.now();
  const drawn = lines.slice(0, mostLines).map(([name, samples]) => [name, samples.filter(({ time }) => time >= now - longest)]);
  const all = drawn.flatMap(([, samples]) => samples);
  let span = shortest;
  while (all.some(({ time }) => time < now - span)) span *= 2;
  const step = stepFor(Math.max(least, ...all.map(({ value }) => value ?? 0)), kind.base);
  const x = (time) => 100 - ((now - time) * 100) / span;
  const y = (value) => 100 - (value * 100) / (step * divisions);
  const marks = Array.from({ length: divisions + 1 }, (_, index) => index);
  const pointed = pointer?.title === title ? now - span * (1 - pointer.fraction) : null;
  const point = (value) => {
    pointer = value;
    redraw();
  };
  const onpointermove = ({ currentTarget, clientX }) => {
    const box = currentTarget.getBoundingClientRect();
    point({ title, fraction: Math.min(1, Math.max(0, (clientX - box.left) / box.width)) });
  };
  return h("figure", { class: "plot", "data-key": title },
    h("figcaption", null, h("strong", null, title), " ", h("span", { class: "faint" }, unit)),
    svg("svg", { "aria-hidden": "true", onpointermove, onpointerleave: () => point(null) },
      marks.map((mark) => [
        svg("line", { x2: "100%", y1: `${y(mark * step)}%`, y2: `${y(mark * step)}%`, class: mark ? "grid" : "axis" }),
        svg("text", { x: -8, y: `${y(mark * step)}%`, dy: 4, "text-anchor": "end" }, mark ? kind.axis(mark * step) : "0"),
        svg("text", { x: `${100 - (mark * 100) / divisions}%`, y: "100%", dy: 18, "text-anchor": "middle" },
          mark ? `−${span > 2 * shortest ? format.duration((mark * span) / divisions) : `${(mark * span) / divisions / 1000} s`}` : "now"),
      ]),
      svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        drawn.map(([, samples], index) => svg("path", { class: `line-${index}`, d: path(samples, x, y) }))),
      pointed && svg("line", { x1: `${x(pointed)}%`, x2: `${x(pointed)}%`, y2: "100%", class: "axis" })),
    h("ul", { class: "legend" },
      drawn.map(([name, samples], index) =>
        h("li", null, h("i", { class: `line-${index}` }), name, " ", h("b", null, kind.legend(valueAt(samples, pointed ?? now))))),
      lines.length > mostLines && h("li", { class: "faint" }, `${lines.length - mostLines} more are not drawn`),
      pointed && h("li", { class: "faint" }, `at ${format.time(pointed).slice(-8)}`)));
}
