// Keys and values are bytes. logctl sends `{base64, size}`, where `base64` may be only the beginning.
// It adds `decoded` or the `problem` with that. `decoded.json` is text and stays text, because parsing would round 64-bit numbers.

export const fromText = (text) => new TextEncoder().encode(text);

export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

export function fromBase64(base64) {
  const text = atob(base64);
  return new Uint8Array(text.length).map((_, index) => text.charCodeAt(index));
}

export const toHex = (bytes, separator = " ") => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(separator);

export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error(`"${text}" is not hexadecimal: write two digits for each byte, such as 00 ff 2a`);
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/** @returns `bytes`, `size`, `isCut`, and `text` unless they are binary. Null for what is absent. */
export function decode(field, most = Infinity) {
  if (!field) return null;
  const bytes = fromBase64(field.base64).subarray(0, most);
  const isCut = bytes.length < field.size;
  let text = null;
  try {
    // As a stream, it overlooks a character that the cut has split.
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
  } catch {
    // Not UTF-8.
  }
  // Small integers and most Protobuf messages are valid UTF-8 too.
  if (/[\0-\x08\x0e-\x1a\x1c-\x1f]/.test(text ?? "")) text = null;
  return { bytes, size: field.size, isCut, text };
}

/** As `hexdump -C` prints them. */
export function hexDump(bytes, width) {
  const lines = [];
  for (let start = 0; start < bytes.length; start += width) {
    const row = bytes.subarray(start, start + width);
    const letters = Array.from(row, (byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".")).join("");
    lines.push(`${start.toString(16).padStart(5, "0")}  ${toHex(row).padEnd(width * 3)} ${letters}`);
  }
  return lines.join("\n");
}

const deepestIndent = 32; // levels: without a bound, the indentation of "[[[[…" grows with the square of its length
const mostTokens = 50000; // a browser takes seconds to lay out more

/**
 * JSON on indented lines. It moves the tokens and does not parse them, because JavaScript would round large numbers and drop repeated names.
 * @returns pairs of a kind (name, string, literal or null) and its text; null if it is not JSON, or too much.
 */
export function layOutJSON(text) {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g);
  if (tokens.length > mostTokens) return null;
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, deepestIndent))}`;
  return tokens.map((token, index) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (token === "{" || token === "[" || token === ",") return [null, token + newLine()];
    if (token === "}" || token === "]") return [null, newLine() + token];
    if (token === ":") return [null, ": "];
    if (token[0] === '"') return [tokens[index + 1] === ":" ? "name" : "string", token];
    return "{[".includes(token[0]) ? [null, token[0] + token.at(-1)] : ["literal", token];
  });
}

export const indented = (json) => layOutJSON(json)?.map(([, part]) => part).join("") ?? json;
