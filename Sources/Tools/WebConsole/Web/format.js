// Numbers, sizes and times as people read them. An unknown figure is a dash, never 0.

export const unknown = "–";

const known = (format) => (value, ...rest) => (value == null ? unknown : format(value, ...rest));

export const count = known((value) => value.toLocaleString("en"));

/** Three digits are enough of a rate. */
export const rounded = known((value) => count(value >= 100 ? Math.round(value) : Number(value.toFixed(value >= 10 ? 0 : 1))));

export const compact = known((value) => value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 }));

export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

export const size = known((bytes) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const amount = bytes / 1024 ** power;
  return `${count(Number(amount.toFixed(power === 0 || amount >= 100 ? 0 : 1)))} ${units[power]}`;
});

export const sizeRate = known((bytes) => `${size(bytes)}/s`);

/** In its largest unit and the next one: `2 h 5 min`. */
export const duration = known((milliseconds) => {
  if (milliseconds < 1000) return milliseconds > 0 ? `${Math.round(milliseconds)} ms` : "0 s";
  const units = [["d", 86400e3], ["h", 3600e3], ["min", 60e3], ["s", 1e3]];
  const first = units.findIndex(([, length]) => milliseconds >= length);
  const parts = units.slice(first, first + 2).map(([name, length], index) =>
    [Math.floor((index ? milliseconds % units[first][1] : milliseconds) / length), name]);
  return parts.filter(([amount]) => amount > 0).map(([amount, name]) => `${count(amount)} ${name}`).join(" ");
});

export const age = known((time) => duration(Math.max(0, Math.round((Date.now() - time) / 1000) * 1000)));

/** In the browser's time zone: `2026-11-21 15:04:05.123`. */
export const preciseTime = known((milliseconds) => {
  const local = new Date(milliseconds - new Date(milliseconds).getTimezoneOffset() * 60e3);
  // A producer may send any number.
  return Number.isNaN(local.getTime()) ? `${milliseconds} ms` : local.toISOString().replace("T", " ").slice(0, -1);
});

export const time = (milliseconds) => preciseTime(milliseconds).replace(/\.\d+$/, "");

export const zone = new Intl.DateTimeFormat("en", { timeZoneName: "short" }).formatToParts().at(-1).value;

/** `0–3, 7`. */
export function ranges(numbers) {
  const runs = [];
  for (const number of numbers.toSorted((left, right) => left - right)) {
    if (runs.at(-1)?.[1] === number - 1) runs.at(-1)[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(", ");
}

/** An error's message as a sentence. Only common words get a capital: it may begin with a name. */
export const sentence = (text) =>
  text.replace(/^(a|an|cannot|it|no|nothing|only|partition|records|schema|the|there|this|topic|waited) /, (word) => word[0].toUpperCase() + word.slice(1));

/** Control characters as escapes, also those that would turn the text around. Tabs and line breaks stay. */
export const visible = (text) =>
  text.replace(/[^\P{Cc}\t\n\r]|\p{Bidi_Control}/gu, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

export const sum = (values) => values.reduce((total, value) => total + value, 0);

export const schemaFormats = { avro: "Avro", protobuf: "Protobuf", json: "JSON Schema" };

/** Names the schema of a decoded key or value. */
export const schema = (decoded) => (decoded?.schemaID ? `schema ${decoded.schemaID}` : decoded?.isByHeader ? "its header's schema" : "the schema file");
