// Figures over time, since the page was opened.

export const longest = 16 * 60e3; // ms that a plot shows at most
const rateWindow = 5000; // ms over which a rate is averaged, so that single batches make no spikes
export const mostFollowed = 200; // in a longer list, only the item that is being looked at has a history

const all = new Map();

/** @param isFollowed false: keeps only what the current rate needs. */
export function remember(name, value, isFollowed = true) {
  const time = Date.now();
  const oldest = time - (isFollowed ? longest : 0) - 4 * rateWindow;
  all.set(name, [...samples(name).filter((sample) => sample.time > oldest), { time, value }]);
}

export const samples = (name) => all.get(name) ?? [];

function rateAt(counts, index) {
  const { time, value } = counts[index];
  let from = index;
  while (from > 0 && time - counts[from].time < rateWindow && counts[from - 1].value != null) from -= 1;
  // A count falls when a server restarts, or when another one answers that is a little behind.
  if (value == null || from === index || value < counts[from].value) return null;
  return ((value - counts[from].value) * 1000) / (time - counts[from].time);
}

/** Per second, of a count that grows. */
export const rates = (name) => samples(name).map(({ time }, index, counts) => ({ time, value: rateAt(counts, index) }));

export const rate = (name) => (samples(name).length ? rateAt(samples(name), samples(name).length - 1) : null);

// The history of anything deleted is dropped.
setInterval(() => {
  for (const [name, kept] of all) if (kept.at(-1).time < Date.now() - longest) all.delete(name);
}, longest);
