// Turns the records that `coterie analyze` writes into lines over time. Pure.

export const LINES_MOST = 16;
// A number is a time from 1973 on. Smaller numbers are more likely counts than times.
const SECONDS_LEAST = 1e8;
const MILLISECONDS_LEAST = 1e11;
const MILLISECONDS_MOST = 1e14;
const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:?\d\d)?)?$/;
// Each update reads the rows of the newest times again, because their numbers still change.
const OPEN_TIMES = 3;
// A line breaks where two rows lie this many usual steps apart. Rows that come a little late do not.
const BREAK_STEPS = 1.9;
// If rows usually lie more shortest steps apart than this, that step is an accident, not a window.
const WINDOWS_APART = 5;

/** Returns seconds since 1970, or NaN. A text without a zone is in UTC, as in SQLite. */
export function secondsOf(value) {
  const iso = typeof value === "string" && ISO_TIME.exec(value);
  if (iso) return Date.parse(`${iso[1]}T${iso[2] ?? "00:00"}${iso[3] ?? "Z"}`) / 1000;
  const number = typeof value === "object" ? NaN : Number(value);
  if (!(number >= SECONDS_LEAST && number < MILLISECONDS_MOST)) return NaN;
  return number < MILLISECONDS_LEAST ? number : number / 1000;
}

function columnsOf(text) {
  try {
    // A parsed object puts names like "2024" first, so the first name comes from the text.
    const first = JSON.parse(/^\s*\{\s*("(?:[^"\\]|\\.)*")/.exec(text)[1]);
    return {first, columns: new Map(Object.entries(JSON.parse(text)))};
  } catch {
    return {};
  }
}

/** Returns {timeS, labels, numbers} for the value of a record, or {fault} if it is no result. */
export function rowOf(text = "") {
  const {first, columns} = columnsOf(text);
  if (!columns) return {fault: "is not a JSON object with columns"};
  const timeName = columns.has("time") ? "time" : first;
  const timeS = secondsOf(columns.get(timeName));
  if (Number.isNaN(timeS)) return {fault: `has no time in its column "${timeName}"`};
  columns.delete(timeName);
  const numbers = [...columns].filter(([, value]) => Number.isFinite(value));
  if (numbers.length === 0) return {fault: "has no numeric column besides its time"};
  return {timeS, numbers, labels: [...columns.values()].filter(each => typeof each === "string")};
}

const ascending = numbers => [...numbers].sort((a, b) => a - b);

/** Returns the usual time between the rows of a line. */
function stepOf({points}) {
  const times = ascending(points.keys());
  const steps = ascending(times.slice(1).map((time, i) => time - times[i]));
  // Gaps may be more common than plain steps. The shortest step counts if the others are multiples.
  const isMultiple = step => Math.abs(step / steps[0] - Math.round(step / steps[0])) < 0.01;
  const usualS = steps[Math.floor((steps.length - 1) / 4)] ?? Infinity;
  return usualS <= WINDOWS_APART * steps[0] && steps.every(isMultiple) ? steps[0] : usualS;
}

/** Adds a null wherever the rows of a line are missing. Returns the shortest step of all lines. */
function markBreaks(lines) {
  const found = lines.map(line => ({own: new Set(line.points.keys()), stepS: stepOf(line)}));
  for (const {points} of lines) {
    const times = ascending(points.keys());
    // A line with few rows has the windows of any line that has rows at all of its times.
    const stepS = Math.min(...found.filter(({own}) => times.every(time => own.has(time)))
      .map(each => each.stepS));
    times.forEach((time, i) =>
      times[i + 1] - time > BREAK_STEPS * stepS && points.set(time + stepS, null));
  }
  return Math.min(...found.map(each => each.stepS));
}

/** uPlot leaves out a line only next to a null, so each time within a gap needs one. */
function valuesAt(times, points) {
  const values = times.map(time => points.get(time));
  const spread = (_, i) => values[i] === undefined && values[i - 1] === null && (values[i] = null);
  values.forEach(spread);
  values.reverse().forEach(spread);
  return values.reverse();
}

/**
 * Returns the sorted times, at most LINES_MOST lines, their total, and their shortest step. A line
 * has for each time a value, or null where it breaks, or undefined where it only passes through.
 */
export function linesOf(rows) {
  const all = new Map();
  for (const {timeS, labels, numbers = []} of rows) {
    for (const [column, value] of numbers) {
      const id = JSON.stringify([column, ...labels]);
      if (!all.has(id)) all.set(id, {id, column, labels, peak: 0, points: new Map()});
      const line = all.get(id);
      line.points.set(timeS, value);
      line.peak = Math.max(line.peak, Math.abs(value));
    }
  }
  const shown = [...all.values()].sort((a, b) => b.peak - a.peak).slice(0, LINES_MOST)
    .sort((a, b) => a.id.localeCompare(b.id, "en", {numeric: true}));
  const stepS = markBreaks(shown);
  const times = [...new Set(shown.flatMap(line => [...line.points.keys()]))].sort((a, b) => a - b);
  const lines = shown.map(({id, column, labels, points}) => ({
    id, label: [column, ...labels].join(" · "), values: valuesAt(times, points),
  }));
  return {times, lines, total: all.size, stepS};
}

/** Returns the index of the row from which an update must read, or 0 if it must read all rows. */
export function firstOpenRow(rows) {
  const starts = [];
  let newestS = -Infinity;
  for (const [i, {timeS, fault}] of rows.entries()) {
    if (fault || timeS === newestS) continue;
    if (timeS < newestS) return 0;  // The sort keys do not follow the time.
    newestS = timeS;
    starts.push(i);
  }
  return starts.at(-OPEN_TIMES) ?? 0;
}
