// Whether a lag grows. A lag is a saw: it rises until the group commits, so two samples alone say little. Its low points are compared.

const shortest = 10e3; // ms over which a change is taken at least: clients commit every 5 s
const longestFall = 30e3; // ms after which a fall is no longer recent
const longestRise = 120e3; // ms in which a slow rise stands out from the saw's teeth

const slope = (from, to) => ((to.value - from.value) * 1000) / (to.time - from.time);

/** Records per second by which a lag grows. Null while the samples do not tell. */
export function trendOf(samples) {
  const known = samples.filter(({ time, value }) => value != null && time >= samples.at(-1).time - longestRise);
  const all = known.map((sample, index) => ({ ...sample, step: index > 0 ? sample.value - known[index - 1].value : 0 }));
  const last = all.at(-1);
  const start = all.findLastIndex(({ time }) => time <= last.time - shortest);
  if (start < 0) return null;
  const steps = all.slice(start + 1).map(({ step }) => step);
  if (steps.every((step) => step >= 0) || steps.every((step) => step <= 0)) return slope(all[start], last);

  const lows = all.filter(({ step }) => step < 0);
  const low = lows.pop();
  const earlier = lows.filter(({ time }) => time <= low.time - shortest);
  if (earlier.length === 0) return null;
  // A sample misses the true low point by up to what is produced between two samples.
  const rises = all.map(({ step }) => step).filter((step) => step > 0).sort((left, right) => left - right);
  const error = rises[rises.length >> 1];
  const from = earlier.findLast(({ value }) => Math.abs(low.value - value) > error);
  if (from?.value < low.value) return slope(from, low);
  const isAboveLastPeak = last.value > low.value - low.step + error;
  if (isAboveLastPeak) return slope(low, last);
  const isFalling = from && (from === earlier.at(-1) || low.time - from.time <= longestFall) && low.value <= lows.at(-1).value + error;
  return isFalling ? slope(from, low) : 0;
}
