// Calls of logctl, and what the page knows from them.

import { h, notice, redraw } from "./dom.js";
import { sentence } from "./format.js";

const usualPeriod = 2000; // ms between two questions
export const slowPeriod = 10000; // the same for what seldom changes
const hiddenPeriod = 10000; // the same while nobody sees the page
const restFactor = 4; // after a slow answer the servers get this many times as long to rest
const staleAfter = 8000; // ms without an answer after which figures count as old, however long --timeout is
const longestRest = 15000; // ms

export async function call(path, question, signal) {
  const options = { signal, referrerPolicy: "same-origin" };
  if (question) Object.assign(options, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(question) });
  const response = await fetch(path, options).catch(() => null);
  const answer = await response?.json().catch(() => null);
  signal?.throwIfAborted();
  if (!answer) throw new Error("logctl does not answer: start 'logctl console' again and open the address that it prints");
  if (!response.ok) throw Object.assign(new Error(answer.error), { isDenial: response.status === 403, isFinal: [403, 404].includes(response.status) });
  return answer;
}

export const pause = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/**
 * Asks again and again, until the signal says stop.
 * @returns the latest `value`, and the `error` if the latest question failed. The promise `first` waits for the first value.
 */
export function watch(path, { question, signal, onValue, period = usualPeriod } = {}) {
  const first = Promise.withResolvers();
  const watched = { first: first.promise };
  (async () => {
    while (!signal?.aborted) {
      const start = performance.now();
      const warning = setTimeout(() => {
        watched.error ??= new Error(`the servers have not answered within ${staleAfter / 1000} s`);
        redraw();
      }, staleAfter);
      try {
        Object.assign(watched, { value: await call(path, question, signal), error: null });
        first.resolve();
        onValue?.(watched.value);
      } catch (error) {
        watched.error = error;
        if (error.isFinal) watched.value = null;
      }
      clearTimeout(warning);
      redraw();
      // The servers log each denial.
      const rest = watched.error ? (watched.error.isFinal ? longestRest : 0) : (performance.now() - start) * restFactor;
      await pause(Math.max(document.hidden ? hiddenPeriod : period, Math.min(rest, longestRest)));
    }
  })();
  return watched;
}

/** What `render` makes of the value. After a failure, the last value is marked as old. */
export function shown({ value, error }, render) {
  if (!value) return error ? notice("bad", sentence(error.message)) : h("p", { class: "faint" }, "Asking the servers …");
  return [
    error && notice("bad", h("strong", null, "Not up to date. "), sentence(error.message)),
    h("div", { class: error ? "stack stale" : "stack" }, render(value)),
  ];
}
