// The panels about clients' requests: hot keys, hot partitions and slow requests.

import {bar, byId, el, fill, nodeName, nothing, pill, table} from "./dom.js";
import {explain} from "./explain.js";
import {brief, duration, milliseconds} from "./format.js";

const ROWS_SHOWN = 6;
const SLOW_ROWS_SHOWN = 8;

/** Shows a key. The node leaves the key out if the user may not read its bucket. */
function keyOf(entry) {
  const part = name =>
    entry[name] ?? (entry[`${name}_base64`] && `base64:${entry[`${name}_base64`]}`);
  if (!part("key")) return el("span", {class: "key faint"}, `in partition ${entry.partition}`);
  const shared = {all: "all Redis keys", hashed_tag: "Redis keys with a long or empty tag"};
  if (entry.redis_keys in shared) return el("span", {class: "key faint"}, shared[entry.redis_keys]);
  const text = [part("key"), part("sort_key")].filter(Boolean).join(" / ");
  if (entry.key_is_cut) return el("span", {class: "key", title: text}, `${text}…`);
  // The requests for all Redis keys with one hash tag are counted together.
  const title = entry.redis_keys === "tag" ? `${text}, or Redis keys with the tag {${text}}` : text;
  return el("button", {class: "key", title, onclick: () => explain(entry)}, text);
}

/** Adds up the rates of equal entries from all nodes. Returns the busiest entries. */
function hottest(entries) {
  const totals = new Map();
  for (const {per_second, ...entry} of entries) {
    const name = JSON.stringify(entry);
    totals.set(name, {...entry, rate: per_second + (totals.get(name)?.rate ?? 0)});
  }
  return [...totals.values()].sort((a, b) => b.rate - a.rate).slice(0, ROWS_SHOWN);
}

const rateOf = (entry, busiest) =>
  [brief(entry.rate), bar(entry.rate / busiest.rate, "Compared with the busiest")];

export function showHotKeys(view) {
  const keys = hottest(view.reports.flatMap(report => report.hot_keys));
  fill(byId("hot-keys"), keys.length === 0 ? nothing(view, "No key stands out.")
    : table({"Key": "rest", "Bucket": "", "Requests/s": "number"},
      keys.map(entry => [keyOf(entry), entry.bucket, rateOf(entry, keys[0])])));
}

export function showHotPartitions(view) {
  const partitions = hottest(view.reports.flatMap(report => report.hot_partitions));
  const owners = ({partition}) =>
    view.ring.partitions[partition].owners.map(id => [nodeName(view, id), " "]);
  fill(byId("hot-partitions"), partitions.length === 0 ? nothing(view, "No partition stands out.")
    : table({"Partition": "", "Owners": "words", "Requests/s": "number"},
      partitions.map(entry => [entry.partition, owners(entry), rateOf(entry, partitions[0])])));
}

function slowRow(view, request) {
  const parts = [request.queue_ms, request.disk_ms, request.owners_ms];
  const longest = Math.max(...parts);
  return [
    `${duration(request.ageS)} ago`,
    nodeName(view, request.node),
    [`${request.operation} in ${request.bucket} `, request.error && pill(request.error, "bad")],
    keyOf(request),
    el("b", {}, milliseconds(request.total_ms)),
    ...parts.map(ms => el("span", {class: ms === longest ? "warning" : "faint"}, milliseconds(ms))),
    request.owner && nodeName(view, request.owner),
  ];
}

export function showSlowRequests(view) {
  const requests = view.reports
    .flatMap(report => report.slow_requests.map(request =>
      ({...request, node: report.id, ageS: Math.max(0, report.time_ms - request.time_ms) / 1000})))
    .sort((a, b) => a.ageS - b.ageS)
    .slice(0, SLOW_ROWS_SHOWN);
  const threshold = view.nodes.get(view.self.id).activity?.slow_ms;
  const columns = {"When": "", "Node": "", "Request": "", "Key": "rest", "Total": "number",
    "Queue": "number", "Disk": "number", "Owners": "number", "Waited for": ""};
  fill(byId("slow"), requests.length > 0
    ? table(columns, requests.map(request => slowRow(view, request)))
    : nothing(view, threshold ? `No request took longer than ${milliseconds(threshold)}.`
      : "This node records no slow requests."));
}
