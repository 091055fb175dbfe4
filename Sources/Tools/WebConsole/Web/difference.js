// Finds the lines in which two texts differ.

const mostPairs = 4e6; // of lines that are compared, in 8 MB; a larger change is shown as one replaced block

/** @returns runs of lines, each with its `kind`: "same", "removed" or "added". */
export function difference(oldText, newText) {
  const [before, after] = [oldText, newText].map((text) => text.trimEnd().split(/\r?\n/));
  // In JSON, the line before a new one gains a comma.
  const [left, right] = [before, after].map((lines) => lines.map((line) => line.replace(/,$/, "")));
  const shortest = Math.min(left.length, right.length);
  let head = 0;
  while (head < shortest && left[head] === right[head]) head++;
  let tail = 0;
  while (head + tail < shortest && left.at(-1 - tail) === right.at(-1 - tail)) tail++;
  const middle = (lines) => lines.slice(head, lines.length - tail);
  const kinds = [...Array(head).fill("same"), ...edits(middle(left), middle(right)), ...Array(tail).fill("same")];
  const runs = [];
  let oldIndex = 0;
  let newIndex = 0;
  for (const kind of kinds) {
    if (runs.at(-1)?.kind !== kind) runs.push({ kind, lines: [] });
    runs.at(-1).lines.push(kind === "removed" ? before[oldIndex] : after[newIndex]);
    if (kind !== "added") oldIndex++;
    if (kind !== "removed") newIndex++;
  }
  return runs;
}

/** Gives the kind of each line, by the longest common subsequence. */
function edits(left, right) {
  if (left.length * right.length > mostPairs) return [...left.map(() => "removed"), ...right.map(() => "added")];
  const common = Array.from({ length: left.length + 1 }, () => new Uint16Array(right.length + 1));
  for (let row = left.length - 1; row >= 0; row--) {
    for (let column = right.length - 1; column >= 0; column--) {
      common[row][column] = left[row] === right[column] ? common[row + 1][column + 1] + 1 : Math.max(common[row + 1][column], common[row][column + 1]);
    }
  }
  const kinds = [];
  let row = 0;
  let column = 0;
  while (row < left.length || column < right.length) {
    const kind = left[row] === right[column] ? "same" : common[row + 1]?.[column] === common[row][column] ? "removed" : "added";
    kinds.push(kind);
    if (kind !== "added") row++;
    if (kind !== "removed") column++;
  }
  return kinds;
}
