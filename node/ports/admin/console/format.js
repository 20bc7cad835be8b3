// Turns numbers into short texts. An unknown number becomes a dash.

const orDash = format => value => (Number.isFinite(value) ? format(value) : "–");
const threeDigits = value => String(Number(value.toPrecision(3)));

function scaled(value, units) {
  if (value >= 999.5 && units.length > 1) return scaled(value / 1000, units.slice(1));
  return threeDigits(value) + units[0];
}

export const count = orDash(value => Math.round(value).toLocaleString("en"));
export const brief = orDash(value => scaled(Math.round(value * 10) / 10, ["", "k", "M", "G"]));
export const bytes = orDash(value => scaled(Math.round(value), [" B", " kB", " MB", " GB", " TB"]));
export const byteRate = orDash(value => `${bytes(value)}/s`);
export const percent = orDash(share => `${Math.round(share * 100)}%`);
export const milliseconds = orDash(value => scaled(Math.round(value * 100) / 100, [" ms", " s"]));

export const duration = orDash(seconds => {
  const units = [[86400, "d"], [3600, "h"], [60, "min"]];
  const [size, unit] = units.find(([each]) => seconds >= 2 * each) ?? [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
});

export const timeOfDay = ms => new Date(ms).toLocaleTimeString("en-GB");
export const moment = ms => new Date(ms).toLocaleString("en-GB",
  {dateStyle: "medium", timeStyle: "medium"});
export const counted = (number, thing) => `${count(number)} ${thing}${number === 1 ? "" : "s"}`;

/** Begins a text with a capital letter, unless it begins with the name of a node or setting. */
export const capitalized = text =>
  (/^([0-9a-f]{8}|\w+[._-]\w)/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1));

/** Escapes control characters. Some reverse the text, so that a name looks like another one. */
export const visible = name => name.replace(/[\p{Cc}\p{Bidi_Control}]/gu,
  char => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
