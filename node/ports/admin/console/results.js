// The page that charts the records of one key. Its address names the bucket and the key.

import {Refusal, get} from "./api.js";
import {axisStyle, themed, withoutCharts} from "./charts.js";
import {byId, el, empty, fill, sentence} from "./dom.js";
import {count, counted, moment, timeOfDay} from "./format.js";
import {LINES_MOST, firstOpenRow, linesOf, rowOf} from "./result_lines.js";

// Earlier rows may change or expire, too, so the page reads all rows again after this time.
const READ_ALL_MS = 30000;
// If an update must read more rows than this, the page waits longer between updates.
const ROWS_CHEAP = 1000;
const COSTLY_PAUSE_MS = 5000;
// The page tells the time of the newest row after this many usual steps, but not before this time.
const STALE_STEPS = 3;
const STALE_LEAST_S = 10;
const KEYS_SHOWN = 40;
const COLORS = 8;
const DAY_S = 86400;

const form = byId("choice");
const fields = form.elements;
const hiddenLines = new Set();
let chart = null;  // the choice in the address, and all that was read for it
let plot = null;

export const isChartPage = () => /^#charts($|\?)/.test(location.hash);
const linkTo = choice => `#charts?${new URLSearchParams(choice)}`;
const ask = question => get(`v1/records?${new URLSearchParams(question)}`);

const shortNumber = new Intl.NumberFormat("en", {notation: "compact", maximumSignificantDigits: 3});
const fullNumber = value => value?.toLocaleString("en",
  Math.abs(value) < 1 ? {maximumSignificantDigits: 3} : {maximumFractionDigits: 2}) ?? "–";
const dayOf = (timeS, more) =>
  new Date(timeS * 1000).toLocaleDateString("en-GB", {day: "numeric", month: "short", ...more});
const momentOf = timeS => moment(timeS * 1000);

function timeTicks(_, ticks, axis, space, stepS) {
  if (stepS >= DAY_S) return ticks.map(timeS => dayOf(timeS, {year: "2-digit"}));
  return ticks.map((timeS, i) => timeOfDay(timeS * 1000)
    + (i === 0 || dayOf(timeS) !== dayOf(ticks[i - 1]) ? `\n${dayOf(timeS)}` : ""));
}

function seriesOf({id, label}, index) {
  const stroke = themed(`--color${index % COLORS}`);
  const known = ({data}, i) => data?.[i]?.filter(Number.isFinite) ?? [];
  // A value without a neighbour has no line, so it gets a dot.
  const loneIndexes = ({data}, i) => [...data[i].keys()].filter(at => data[i][at] !== undefined)
    .filter((at, n, all) => data[i][at] !== null
      && [all[n - 1], all[n + 1]].every(other => !Number.isFinite(data[i][other])));
  return {
    id, label, stroke, width: 2, show: !hiddenLines.has(id),
    dash: index < COLORS ? [] : [6, 6],
    points: {size: 6, fill: stroke, show: false, filter: loneIndexes},
    // The legend shows the newest values while the pointer is outside the chart.
    value: (self, value, i, at) => fullNumber(at === null ? known(self, i).at(-1) : value),
  };
}

const plotSize = () => ({width: byId("lines").clientWidth, height: byId("lines").clientHeight});

const makePlot = lines => new uPlot({
  ...plotSize(),
  padding: [10, 26, 0, 0],
  cursor: {y: false, drag: {x: false}},
  legend: {
    mount: (_, table) => byId("legend").replaceChildren(table),
    markers: {width: 2, dash: (_, i) => (i > COLORS ? "dotted" : "solid"),
      stroke: (_, i) => `var(--color${(i - 1) % COLORS})`,
      fill: (_, i) => (i > COLORS ? null : `var(--color${i - 1})`)},
  },
  scales: {
    x: {range: (_, first, last) => [Math.min(first, last - 10), last]},
    y: {range: (_, least, most) =>
      [Math.min(0, least * 1.1), Math.max(0, most * 1.1) || (least < 0 ? 0 : 1)]},
  },
  axes: [
    {...axisStyle, size: 44, space: 85, grid: {show: false}, values: timeTicks},
    {...axisStyle, size: 50, grid: {stroke: themed("--line"), width: 1},
      values: (_, ticks) => ticks.map(shortNumber.format)},
  ],
  series: [
    {label: "Time", value: ({data}, value, i, at) =>
      (data?.[0]?.length ? momentOf(at === null ? data[0].at(-1) : value) : "–")},
    ...lines.map(seriesOf),
  ],
  hooks: {setSeries: [({series}, i) =>
    hiddenLines[series[i].show ? "delete" : "add"](series[i].id)]},
}, [], byId("lines"));

function draw({times = [], lines = []}) {
  const ids = list => list.map(line => line.id).join();
  byId("lines").hidden = byId("legend").hidden = lines.length === 0;
  if (plot && ids(plot.series.slice(1)) !== ids(lines)) {
    plot.destroy();
    plot = null;
  }
  if (lines.length === 0) return;
  if (!globalThis.uPlot) return fill(byId("lines"), withoutCharts());
  plot ??= makePlot(lines);
  plot.setData([times, ...lines.map(line => line.values)]);
}

function keyLinks({bucket, keys, hasMoreKeys}) {
  const links = keys.slice(0, KEYS_SHOWN).map(key => el("a", {href: linkTo({bucket, key})}, key));
  return [el("p", {class: "links"}, links), (hasMoreKeys || keys.length > KEYS_SHOWN)
    && el("p", {class: "links faint"}, "The bucket may have more keys. You can type one above.")];
}

function invitation({buckets, bucket, key, keys, hasMoreKeys}) {
  if (buckets.length === 0) return empty("You have the role read for no bucket.");
  if (!bucket) return empty(sentence("Choose a bucket into which `coterie analyze` writes."));
  const words = key ? `The key "${key}" has no records in ${bucket}. The page waits for them.`
    : keys.length > 0 || hasMoreKeys ? "Choose a key." : `The bucket ${bucket} has no records.`;
  return [empty(words), keyLinks(chart)];
}

function showRows({rows, isCut}) {
  const found = linesOf(rows);
  draw(found);
  const faulty = rows.filter(row => row.fault);
  const example = faulty.length > 0 && [
    `The record with the sort key "${faulty[0].sort_key ?? faulty[0].sort_key_base64}" `,
    `${faulty[0].fault}.`];
  if (found.total === 0) {
    return [el("p", {class: "warning"}, "These records are not results. ", example),
      el("p", {class: "faint"}, "A result is a JSON object with a time and at least one number, "
        + "such as ", el("code", {}, '{"time": 1767225600, "host": "a", "load": 0.4}'))];
  }
  const newestS = found.times.at(-1);
  const isStale = Date.now() / 1000 - newestS > Math.max(STALE_LEAST_S, STALE_STEPS * found.stepS);
  return [
    found.total > LINES_MOST && el("p", {class: "warning"},
      `The results have ${count(found.total)} lines. The chart shows the ${LINES_MOST} with the `
      + "highest values. Let the query group by fewer columns, or filter its rows."),
    example && el("p", {class: "warning"},
      `The chart leaves out ${counted(faulty.length, "record")}. `, example),
    el("small", {},
      isCut ? `The last ${count(rows.length)} records` : counted(rows.length, "record"),
      " · Click a name to hide its line · You can share the address of this page"),
    isStale && el("p", {class: "faint"}, `The newest row is from ${momentOf(newestS)}.`),
  ];
}

async function readChoices(shown) {
  shown.buckets = (await ask({})).buckets;
  const names = new Set([shown.bucket, ...shown.buckets].sort());
  if (shown !== chart) return;
  fill(fields.bucket, [...names].map(name => el("option", {value: name}, name || "Choose…")));
  fields.bucket.value = shown.bucket;
}

async function readKeys(shown) {
  const {keys, cut} = await ask({bucket: shown.bucket});
  shown.keys = keys.map(({key}) => key).filter(Boolean);
  shown.hasMoreKeys = cut;
  shown.keysMs = Date.now();
  if (shown === chart) fill(byId("keys"), shown.keys.map(value => el("option", {value})));
}

async function readRows(shown) {
  const {bucket, key, rows} = shown;
  const sinceMs = Date.now() - shown.readAllMs;
  const kept = sinceMs < READ_ALL_MS ? firstOpenRow(rows) : 0;
  if (kept === 0 && rows.length > ROWS_CHEAP && sinceMs < COSTLY_PAUSE_MS) return;
  const {sort_key, sort_key_base64} = kept > 0 ? rows[kept] : {sort_key: ""};
  const {records, cut} = await ask({bucket, key,
    ...(sort_key_base64 ? {from_base64: sort_key_base64} : {from: sort_key})});
  const fresh = records.map(({value, ...keys}) => ({...keys, ...rowOf(value)}));
  shown.rows = cut ? fresh : [...rows.slice(0, kept), ...fresh];
  if (kept === 0 || cut) Object.assign(shown, {isCut: cut, readAllMs: Date.now()});
}

/** Forgets all records, for example before another user logs in. */
export function clearChart() {
  chart = null;
  hiddenLines.clear();
  draw({});
  fill(byId("keys"));
  fill(byId("chart-notes"), empty("Reading…"));
}

/**
 * Reads what is new, and shows it. Returns true if the chart is up to date. Throws if the node does
 * not answer, or wants a log-in.
 */
export async function updateChart() {
  if (!chart) {
    const choice = new URLSearchParams(location.hash.slice("#charts".length));
    chart = {bucket: choice.get("bucket") ?? "", key: choice.get("key") ?? "", rows: [], keys: [],
      readAllMs: 0, keysMs: 0};
    fields.key.value = chart.key;
  }
  const shown = chart;
  let refusal = null;
  try {
    if (!shown.buckets) await readChoices(shown);
    if (shown.bucket && shown.key) await readRows(shown);
    if (shown.bucket && shown.rows.length === 0 && Date.now() - shown.keysMs > READ_ALL_MS) {
      await readKeys(shown);
    }
  } catch (error) {
    if (!(error instanceof Refusal) || error.status === 401) throw error;
    refusal = error;
    // The old lines stay only while the node cannot reach the records.
    if (error.status !== 503) shown.rows = [];
  }
  if (shown !== chart) return false;
  document.title = [shown.key, shown.bucket || "Charts", "Coterie"].filter(Boolean).join(" · ");
  byId("charts").hidden = false;
  if (shown.rows.length === 0) draw({});
  fill(byId("chart-notes"), refusal && el("p", {class: "bad"}, sentence(refusal.message)),
    shown.rows.length > 0 ? showRows(shown) : !refusal && invitation(shown));
  return !refusal;
}

fields.bucket.onchange = () => (location.hash = linkTo({bucket: fields.bucket.value}));
// The search for keys costs a scan, so a shared chart starts it only when the user wants a key.
fields.key.onfocus = () => chart?.bucket && chart.keysMs === 0 && readKeys(chart).catch(() => {});
form.onsubmit = event => {
  event.preventDefault();
  location.hash = linkTo({bucket: fields.bucket.value, key: fields.key.value});
};
new ResizeObserver(() => plotSize().width > 0 && plot?.setSize(plotSize())).observe(byId("lines"));
