// Turns the bytes of a value into the texts that show it, and back. All functions are pure.
// JSON is never parsed into numbers and written again, because that would round large integers.

import {visible} from "./format.js";

// All comparisons of one record together fill at most this many cells of their tables.
const COMPARED_CELLS = 4e6;
const INDENTS_MOST = 20;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
const JSON_SCALAR = /"[^"\\]*(?:\\.[^"\\]*)*"?|[^\s"{}[\],:]+/g;
const RETURN_SIGN = "␍";
const WORD = /[\p{L}\p{N}]+|\s+|[^]/gu;

const decoder = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});

/** Reads bytes in the form of the HTTP port: a string, or {base64}. */
export const bytesOf = given => (typeof given === "string" ? new TextEncoder().encode(given)
  : Uint8Array.from(atob(given.base64), char => char.charCodeAt(0)));

export const base64Of = data => btoa(Array.from(data, byte => String.fromCharCode(byte)).join(""));

export const hexOf = (data, before = " ") =>
  Array.from(data, byte => before + byte.toString(16).padStart(2, "0")).join("").trimStart();

/** Returns null unless the bytes are UTF-8. */
export function textOf(data) {
  try {
    return decoder.decode(data);
  } catch {
    return null;
  }
}

/** Returns one line for bytes in the form of the HTTP port. */
export const lineOf = given =>
  (typeof given === "string" ? visible(given) : hexOf(bytesOf(given), "\\x"));

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the forms that can show these bytes, the best one first. */
export function formsOf(data) {
  const text = textOf(data);
  if (text === null) return ["Bytes"];
  if (isJson(text)) {
    // A text such as 42 is JSON only by accident, and its editor must take any other text.
    return /^\s*["{[]/.test(text) ? ["JSON", "Text", "Bytes"] : ["Text", "JSON", "Bytes"];
  }
  return /[^\P{Cc}\n\r\t\f]/u.test(text) ? ["Bytes", "Text"] : ["Text", "Bytes"];
}

/** Writes the letters that JSON has as escapes, such as \u00e9. Any other text stays as it is. */
export const unescaped = text => (text.includes("\\") && isJson(text)
  ? text.replace(JSON_SCALAR, each => (each[0] === '"' ? JSON.stringify(JSON.parse(each)) : each))
  : text);

/** Follows a path as node/index/json_fields.h does. */
function scalarsAt(value, path) {
  if (typeof value === "string") return path === "" ? [value] : [];
  const named = Object.keys(value).filter(name => path === name || path.startsWith(`${name}.`))
    .flatMap(name => scalarsAt(value[name], path.slice(name.length + 1)));
  return Array.isArray(value) ? [...named, ...value.flatMap(each => scalarsAt(each, path))] : named;
}

/** Returns for each path the texts that a JSON text has there. Numbers keep their digits. */
export function textsAt(json, paths) {
  try {
    const value = JSON.parse(
      json.replace(JSON_SCALAR, token => (token[0] === '"' ? token : `"${token}"`)));
    return paths.map(path => scalarsAt(value, path));
  } catch {
    return paths.map(() => []);
  }
}

function indented(json) {
  let depth = 0;
  const newLine = step => `\n${"  ".repeat(Math.min(depth += step, INDENTS_MOST))}`;
  return json.match(JSON_TOKEN).map(token => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    return token === "," ? token + newLine(0) : token === ":" ? ": " : token;
  }).join("");
}

export function shownAs(form, data) {
  if (form === "Bytes") return hexOf(data);
  const text = form === "JSON" ? indented(unescaped(textOf(data))) : textOf(data);
  return text.replace(/[^\n\t]+/g, visible);
}

/**
 * Returns the text of an editor, and a function that restores its carriage returns, which a text
 * field would drop. Throws if the browser would change the bytes in this form.
 */
export function editedAs(form, data) {
  const text = form === "Bytes" ? hexOf(data) : textOf(data);
  if (text !== null && !text.includes("\0")) {
    if (!text.includes("\r")) return {text, restore: typed => typed};
    const [stored, shown] = /\r(?!\n)|(?<!\r)\n/.test(text) ? ["\r", RETURN_SIGN] : ["\r\n", "\n"];
    const restore = typed => typed.replaceAll(shown, stored);
    const edited = text.replaceAll(stored, shown);
    if (restore(edited) === text) return {text: edited, restore};
  }
  throw new RangeError("a text field would change these bytes, so edit them as bytes");
}

/** Reads the text of an editor. Throws if it does not have the form. */
export function bytesFrom(form, text) {
  if (form === "JSON" && !isJson(text)) {
    throw new RangeError("this is not JSON; correct it, or choose the form Text");
  }
  if (form !== "Bytes") return bytesOf(text);
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 === 1 || /[^0-9a-f]/i.test(digits)) {
    throw new RangeError("each byte needs two hexadecimal digits");
  }
  return Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
}

/** Sets `differs` in the words of both lists that their longest common subsequence lacks. */
function compare(one, other, cellsMost) {
  const isSame = (a, b) => a.text === b.text;
  const shorter = Math.min(one.length, other.length);
  let start = 0;
  let end = 0;
  while (start < shorter && isSame(one[start], other[start])) start++;
  while (start + end < shorter && isSame(one.at(-1 - end), other.at(-1 - end))) end++;
  const [a, b] = [one, other].map(words => words.slice(start, words.length - end));
  let [i, j] = [0, 0];
  if (a.length * b.length <= cellsMost) {
    const common = Array.from({length: a.length + 1}, () => new Uint16Array(b.length + 1));
    for (let x = a.length - 1; x >= 0; x--) {
      for (let y = b.length - 1; y >= 0; y--) {
        common[x][y] = isSame(a[x], b[y]) ? common[x + 1][y + 1] + 1
          : Math.max(common[x + 1][y], common[x][y + 1]);
      }
    }
    while (i < a.length && j < b.length) {
      if (isSame(a[i], b[j])) [i, j] = [i + 1, j + 1];
      else (common[i + 1][j] >= common[i][j + 1] ? a[i++] : b[j++]).differs = true;
    }
  }
  for (const word of [...a.slice(i), ...b.slice(j)]) word.differs = true;
}

/** Cuts each text into parts {text, differs}. A part differs unless all texts have it. */
export function differences(texts) {
  const lists = texts.map(each => (each.match(WORD) ?? []).map(text => ({text, differs: false})));
  const [first, ...others] = lists;
  const cellsMost = COMPARED_CELLS / lists.length / 2;
  for (const other of others) compare(first, other, cellsMost);
  if (others.length > 1) {
    const shared = first.filter(word => !word.differs).map(word => ({...word}));
    for (const other of others) compare(shared, other, cellsMost);
  }
  return lists.map(words => words.reduce((parts, word) => {
    if (parts.at(-1)?.differs === word.differs) parts.at(-1).text += word.text;
    else parts.push(word);
    return parts;
  }, []));
}
