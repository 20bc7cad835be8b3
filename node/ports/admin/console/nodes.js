// The table of the nodes, with their load and their resources.

import {bar, byId, el, fill, nodeName, pill, sentence, small, table} from "./dom.js";
import {byteRate, bytes, count, counted, duration, milliseconds, percent} from "./format.js";
import {percentile, sum} from "./history.js";

const COLUMNS = {"Node": "", "State": "", "Requests/s": "", "Latency p99": "", "CPU": "",
  "Memory": "", "Disk": "", "Disk I/O": "", "Network": ""};
const STATE_TONES = {alive: "good", suspect: "warning"};

function gauge(share, label) {
  const tone = share >= 0.9 ? "bad" : share >= 0.75 && "warning";
  return bar(share, label, tone);
}

function figures({activity: {cpu, memory, disk, records}, rates}, boundsUs) {
  const latency = share => milliseconds(rates && percentile(rates.latency.all, boundsUs, share));
  return [
    [count(rates && sum(rates.latency.all)), small(counted(records, "record"))],
    [latency(0.99), small(`p50 ${latency(0.5)}`)],
    [percent(rates?.cpu), gauge(rates?.cpu, "CPU in use"), small(counted(cpu.cores, "core"))],
    [bytes(memory.anonymous_bytes),
      gauge(memory.anonymous_bytes / memory.limit_bytes, "Memory in use"),
      small(`of ${bytes(memory.limit_bytes)}`)],
    [bytes(disk.data_bytes), gauge(1 - disk.free_bytes / disk.total_bytes, "Disk in use"),
      small(`${bytes(disk.free_bytes)} free`)],
    [small(`read ${byteRate(rates?.read)}`), small(`write ${byteRate(rates?.written)}`)],
    [small(`in ${byteRate(rates?.received)}`), small(`out ${byteRate(rates?.sent)}`)],
  ];
}

function row(view, node) {
  const {activity} = node;
  const place = [node.site && `${node.site}/`, node.witness ? "(witness)" : node.zone];
  const name = [nodeName(view, node.id), small(place, node.self && " · this node"),
    small(node.addresses.admin),
    node.node_name && small(node.label === node.name ? node.node_name : node.name)];
  const state = !node.member ? pill("no member", "faint")
    : pill(node.state === "left" ? "stopped" : node.state, STATE_TONES[node.state] ?? "bad");
  if (!activity || activity.error) {
    const why = node.state === "alive" ? activity?.error.message ?? "No figures"
      : `Its copies of ${counted(node.partitions, "partition")} are out of reach`;
    return [name, state, el("span", {class: "faint"}, sentence(why))];
  }
  return [name, [state, small(`up ${duration(activity.uptime_ms / 1000)}`)],
    ...figures(node, view.boundsUs)];
}

export function showNodes(view) {
  fill(byId("nodes"), table(COLUMNS, [...view.nodes.values()].map(node => row(view, node))));
}
