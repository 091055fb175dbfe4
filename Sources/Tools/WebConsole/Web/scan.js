// A search of a topic's records, or its live tail. logctl searches in steps and keeps nothing between them.

import { call, pause } from "./api.js";
import { fromHex, fromText, toBase64 } from "./bytes.js";
import { redraw } from "./dom.js";
import { sum } from "./format.js";

const pageRecords = 50;
export const mostRecords = 500; // that the page keeps
export const mostPlaces = 100000; // records in a download
const stepRecords = 200; // RecordSearch.maximumRecords
const longestRun = 60e3; // ms after which a search waits to be continued: it loads the servers
const tailPeriod = 1000; // ms

const placeOf = ({ partition, offset }) => ({ partition, offset });
const lengthOf = (spans) => sum(spans.map(({ start, end }) => end - start));

function wholeNumber(text, name) {
  if (!/^\d{1,15}$/.test(text ?? "")) throw new Error(`the ${name} must be a whole number, not "${text ?? ""}"`);
  return Number(text);
}

/**
 * Where a position is in each partition, or in the one that `wanted.partition` names.
 * @param wanted `from` is newest, oldest, offset or time; the last two need a field of that name.
 * @returns for each: `partition`, `earliest`, `latest` and `position`. An offset may be one that the partition does not have.
 */
export async function locate(topic, wanted, signal) {
  const time = wanted.from === "time" ? Date.parse(wanted.time) : undefined;
  if (Number.isNaN(time)) throw new Error(`"${wanted.time ?? ""}" is not a time: write one such as 2026-11-21T15:04:05Z`);
  const offset = wanted.from === "offset" ? wholeNumber(wanted.offset, "offset") : undefined;
  const all = (await call("offsets", { topic, time }, signal)).map(({ earliest, latest, atTime }, partition) =>
    ({ partition, earliest, latest, position: offset ?? atTime ?? (wanted.from === "oldest" ? earliest : latest) }));
  if (!wanted.partition) return all;
  const one = all[wholeNumber(wanted.partition, "partition")];
  if (!one) throw new Error(`there is no partition ${wanted.partition}: the topic has 0 to ${all.length - 1}`);
  return [one];
}

export class Scan {
  records = [];
  /** Offsets in all, and those that a tail passed over because they came faster than anybody reads. */
  total = 0;
  skipped = 0;
  /** Milliseconds spent searching. */
  elapsed = 0;
  error = null;
  /** Why the search could not look into the fields of some record. */
  undecodedReason = null;
  /** Where all records are that were found, also those that the list has dropped. */
  #places = [];
  #spans = null;
  #running = null;

  /** @param query the parameters of the view's address. */
  constructor(topic, query, signal) {
    Object.assign(this, { topic, query });
    this.isLive = Boolean(query.live);
    this.hasNumericKeys = Boolean(query.number);
    this.isFiltered = Boolean(query.key || query.text);
    this.order = !this.isLive && ["oldest", "offset", "time"].includes(query.from) ? "oldest" : "newest";
    signal.addEventListener("abort", () => this.stop());
  }

  get isRunning() { return Boolean(this.#running); }
  get isBegun() { return Boolean(this.#spans); }
  /** Offsets that are not searched yet. */
  get left() { return lengthOf(this.#spans ?? []); }

  stop() { this.#running?.abort(); }

  /** Begins, or continues where it stopped. */
  async run() {
    if (this.#running) return;
    const { signal } = (this.#running = new AbortController());
    this.error = null;
    redraw();
    try {
      await (this.isLive ? this.#follow(signal) : this.#search(signal));
    } catch (error) {
      if (!signal.aborted) this.error = error;
    }
    this.#running = null;
    redraw();
  }

  /** The `places` of what is found by now, and the `spans` that are left. */
  snapshot() {
    return { places: this.isLive ? this.records.map(placeOf) : [...this.#places], spans: this.#spans, isPartial: this.left > 0 };
  }

  /** Searches the rest of a snapshot, and leaves the list as it is. */
  async complete({ places: [...places], spans }, signal, onStep) {
    while (lengthOf(spans) > 0 && places.length < mostPlaces) {
      onStep(places.length, lengthOf(spans));
      const step = await this.#step(spans, Math.min(stepRecords, mostPlaces - places.length), signal);
      places.push(...step.records.map(placeOf));
      spans = step.spans;
    }
    return { places, isCut: lengthOf(spans) > 0 };
  }

  async #step(spans, limit, signal) {
    const { key, text, hex } = this.query;
    const filter = { key: key ? toBase64((hex ? fromHex : fromText)(key)) : undefined, text: text ? toBase64(fromText(text)) : undefined };
    const step = await call("records", { topic: this.topic, spans, order: this.order, limit, filter, isWhole: false, hasNumericKeys: this.hasNumericKeys }, signal);
    this.undecodedReason ??= step.undecodedReason;
    return step;
  }

  async #search(signal) {
    const [began, before] = [performance.now(), this.elapsed];
    if (!this.#spans) {
      this.#spans = (await locate(this.topic, this.query, signal)).map(({ partition, earliest, latest, position }) =>
        ({ partition, start: this.order === "newest" ? earliest : Math.min(Math.max(position, earliest), latest), end: latest }));
      this.total = this.left;
    }
    for (let missing = pageRecords; missing > 0 && this.left > 0 && performance.now() - began < longestRun;) {
      const step = await this.#step(this.#spans, missing, signal);
      this.#spans = step.spans;
      this.#places.push(...step.records.slice(0, mostPlaces - this.#places.length).map(placeOf));
      missing -= step.records.length;
      this.records = [...this.records, ...step.records].slice(-mostRecords);
      // Each partition gets on at its own pace, so that a later step can find a record that belongs further up.
      if (this.isFiltered && new Set(this.records.map((record) => record.partition)).size > 1) {
        this.records.sort((left, right) => (left.timestamp - right.timestamp) * (this.order === "oldest" ? 1 : -1));
      }
      this.elapsed = before + performance.now() - began;
      redraw();
    }
  }

  async #follow(signal) {
    for (; ; await pause(tailPeriod)) {
      try {
        await this.#catchUp(signal);
        this.error = null;
      } catch (error) {
        // A tail outlasts a change of leader.
        if (signal.aborted || error.isFinal || !this.#spans) throw error;
        this.error = error;
      }
      redraw();
    }
  }

  /** Its spans are empty, and say where each partition goes on. */
  async #catchUp(signal) {
    const located = await locate(this.topic, { partition: this.query.partition }, signal);
    const isFirst = !this.#spans;
    const spans = located.map(({ partition, earliest, latest }, index) => {
      const start = Math.max(earliest, this.#spans?.[index]?.end ?? (isFirst && this.isFiltered ? latest : 0));
      return { partition, start, end: Math.max(start, latest) };
    });
    const found = [];
    let left = spans;
    while (found.length < pageRecords && lengthOf(left) > 0) {
      const step = await this.#step(left, pageRecords - found.length, signal);
      found.push(...step.records);
      left = step.spans;
    }
    this.records = [...found, ...this.records].slice(0, mostRecords);
    if (!isFirst) this.skipped += lengthOf(left);
    this.#spans = spans.map(({ partition, end }) => ({ partition, start: end, end }));
  }
}
