// The live charts of throughput and latency. The library uPlot draws them.

import {byId, empty, fill, sentence} from "./dom.js";
import {brief, count, milliseconds, timeOfDay} from "./format.js";
import {percentile, sum} from "./history.js";

const SPAN_LEAST_S = 60;
const LEGEND_HEIGHT = 28;

const requests = (...kinds) => point => sum(kinds, kind => sum(point.latency[kind]));
const latency = share => (point, view) =>
  percentile(point.latency[byId("latency-kind").value], view.boundsUs, share);
// A healthy cluster gets no red line.
const errors = (point, {points}) => (points.some(each => each.errors > 0) ? point.errors : null);

const CHARTS = [
  {id: "throughput", format: brief, series: [
    {label: "Reads", color: "--color0", read: requests("get", "scan", "read")},
    {label: "Writes", color: "--color1", read: requests("put", "change")},
    {label: "Errors", color: "--bad", read: errors},
  ]},
  {id: "latency", format: milliseconds, series: [
    {label: "p50", color: "--color1", read: latency(0.5)},
    {label: "p95", color: "--color0", read: latency(0.95)},
    {label: "p99", color: "--color2", read: latency(0.99)},
  ]},
];

// uPlot calls the returned function for each drawing, so the charts follow a change of the theme.
export const themed = (name, alpha = "") => () =>
  getComputedStyle(document.body).getPropertyValue(name).trim() + alpha;

export const axisStyle = {stroke: themed("--faint"), font: "11px system-ui", ticks: {show: false}};

export const withoutCharts = () =>
  empty(sentence("This node was built without charts. Build it with `-Dcharts=enabled`."));

function makePlot({id, format, series}) {
  const box = byId(id);
  const size = () => ({width: box.clientWidth, height: box.clientHeight - LEGEND_HEIGHT});
  const plot = new uPlot({
    ...size(),
    cursor: {y: false, drag: {x: false}, sync: {key: "time"}},
    legend: {markers: {width: 0, fill: (_, i) => `var(${series[i - 1].color})`}},
    scales: {
      x: {range: ({data: [times]}) =>
        [Math.min(times[0], times.at(-1) - SPAN_LEAST_S), times.at(-1)]},
      y: {range: (_, least, most) => [0, most * 1.15 || 1]},
    },
    axes: [
      {...axisStyle, size: 30, gap: 9, space: 85, grid: {show: false},
        values: (_, ticks) => ticks.map(seconds => timeOfDay(seconds * 1000))},
      {...axisStyle, size: 54, grid: {stroke: themed("--line"), width: 1},
        values: (_, ticks) => ticks.map(format)},
    ],
    series: [{}, ...series.map(({label, color}) => ({
      label, stroke: themed(color), fill: themed(color, "14"), width: 2, points: {size: 2},
      // The legend shows the newest values while the pointer is outside the chart.
      value: ({data}, value, i, at) => format(at === null ? data?.[i]?.at(-1) : value),
    }))],
  }, [], box);
  new ResizeObserver(() => box.clientWidth > 0 && plot.setSize(size())).observe(box);
  return plot;
}

export function showCharts(view) {
  const {points} = view;
  const newest = points.at(-1);
  fill(byId("throughput-now"), newest.latency && `${count(sum(newest.latency.all))}/s`);
  for (const chart of CHARTS) {
    if (!globalThis.uPlot) {
      fill(byId(chart.id), withoutCharts());
      continue;
    }
    chart.plot ??= makePlot(chart);
    const values = ({read}) => points.map(point => (point.latency ? read(point, view) : null));
    chart.plot.setData([points.map(point => point.timeS), ...chart.series.map(values)]);
  }
}
