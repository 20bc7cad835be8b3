// The progress of changes of owners and of background work, with the orders that steer them.

import {orderButton} from "./dialogs.js";
import {bar, byId, el, fill, labelOf, nodeName, nothing, pill, sentence, small} from "./dom.js";
import {byteRate, bytes, capitalized, count, counted, duration, percent} from "./format.js";
import {sum} from "./history.js";

const STAGES = {open: "copying", cut_over: "cut-over", aborting: "aborting"};
const CHANGE_EFFECTS = {
  pause: "No more data moves until you resume the change. Clients are served as before.",
  resume: "The data moves again.",
  abort: "All partitions stay with their owners. A joining node stays a member without data.",
};
const FINISHED_SHOWN_S = 600;
const JOBS_SHOWN = 12;

/** Shows one piece of work. `share` is the finished part, or null if there is no such figure. */
const job = (title, share, ...notes) => el("div", {class: "job"},
  el("div", {class: "row"}, el("span", {}, title), share !== null && percent(share)),
  share !== null && bar(share, "Progress"),
  small(notes.filter(Boolean).join(" · ")));

const timeLeft = work => work.left_s && `${duration(work.left_s)} left`;
const shareDone = work => work.partitions_done / work.partitions;

function streamJobs(view, {id, documents: {transfers}}) {
  const title = ["Transfer to ", nodeName(view, id)];
  // The node leaves out a document that is too large.
  if (!transfers) return job(title, null, "Too many partitions to list here");
  const {streams} = transfers;
  if (streams.length === 0) return [];
  const done = streams.filter(stream => stream.phase === "covered").length;
  return job(title, done / streams.length,
    `${count(done)} of ${counted(streams.length, "partition")}`,
    bytes(sum(streams, stream => stream.bytes)),
    byteRate(view.nodes.get(id)?.rates?.streamed),
    streams.find(stream => stream.phase === "held")?.why);
}

function repairJobs(view, {id, time_ms, documents: {repair}}) {
  const {command, running, refilling = []} = repair ?? {};
  const title = what => [`${capitalized(what)} on `, nodeName(view, id)];
  const jobs = [];
  if (refilling.length > 0) {
    jobs.push(job(title("refill"), null, `${counted(refilling.length, "partition")} left`));
  }
  const endedS = command?.ended_ms ? Math.max(0, time_ms - command.ended_ms) / 1000 : 0;
  if (command && endedS < FINISHED_SHOWN_S) {
    const end = `${command.cancelled ? "Cancelled" : "Finished"} ${duration(endedS)} ago`;
    jobs.push(job(title(command.action), command.ended_ms ? null : shareDone(command),
      command.ended_ms ? end : timeLeft(command),
      `${counted(command.differing, "key")} differed, ${count(command.repaired)} repaired`,
      command.partitions_failed && `${count(command.partitions_failed)} failed`,
      command.last_failure));
  } else if (running) {
    jobs.push(job(title("comparison"), shareDone(running),
      `With ${labelOf(view.nodes, running.other)}`));
  }
  return jobs;
}

function scrubJobs(view, {id, time_ms, documents: {scrub}}) {
  const {walk, last} = scrub ?? {};
  const title = ["Scrub on ", nodeName(view, id)];
  const found = each => `${counted(each.records, "record")} read, ${count(each.damaged)} damaged`;
  if (walk) return job(title, shareDone(walk), timeLeft(walk), found(walk));
  const endedS = last ? Math.max(0, time_ms - last.ended_ms) / 1000 : Infinity;
  if (endedS >= FINISHED_SHOWN_S) return [];
  return job(title, null, `Finished ${duration(endedS)} ago`, found(last));
}

function hintJobs(view) {
  const all = view.reports.flatMap(report => report.documents.handoff?.targets ?? []);
  return [...new Set(all.map(each => each.target))].map(id => {
    const targets = all.filter(each => each.target === id);
    const rate = sum(targets, each => each.hints_a_second);
    return job(["Missed writes of ", nodeName(view, id)], null,
      `${counted(sum(targets, each => each.hints), "hint")} left`,
      rate > 0 ? `${count(rate)}/s` : targets[0].why);
  });
}

function ownOrders(view) {
  const {repair, scrub} = view.nodes.get(view.self.id).activity?.documents ?? {};
  const node = `node ${labelOf(view.nodes, view.self.id)}`;
  const button = (action, isRunning, effect) => (isRunning
    ? orderButton(view, `Cancel ${action}`, {
      title: `Cancel the ${action} on ${node}?`, effect: "Everything that it has repaired stays.",
      path: `v1/${action}`, order: {action: "cancel"}})
    : orderButton(view, `${capitalized(action)} this node`, {
      title: `${capitalized(action)} ${node}?`,
      effect: `${effect} For all nodes, run \`cluster-admin ${action}\`.`,
      path: `v1/${action}`, order: {action}}));
  return [
    view.status.cluster.replicas > 1 && button("repair", repair?.command?.ended_ms === null,
      "The node compares its copies with all other owners, and repairs both sides."),
    button("scrub", scrub?.walk, "The node reads all its records, and refills damaged ones."),
  ];
}

export function showWork(view) {
  const ofAll = jobsOf => view.reports.flatMap(report => jobsOf(view, report));
  const jobs = [...ofAll(streamJobs), ...hintJobs(view), ...ofAll(repairJobs), ...ofAll(scrubJobs)];
  fill(byId("work"),
    el("div", {}, jobs.slice(0, JOBS_SHOWN),
      jobs.length === 0 && nothing(view, "No transfer or repair is running."),
      jobs.length > JOBS_SHOWN && small(`and ${jobs.length - JOBS_SHOWN} more`)),
    el("div", {class: "buttons"}, view.self.member && ownOrders(view)));
}

/** Returns the running changes. Only some nodes follow their progress, so the furthest counts. */
function changesOf({reports, status}) {
  const changes = reports.map(report => report.documents.transfers)
    .filter(transfers => transfers?.epoch?.number >= status.cluster.epoch.number)
    .flatMap(transfers => transfers.changes)
    .sort((a, b) => a.change - b.change || a.ready - b.ready);
  return [...new Map(changes.map(change => [change.change, change])).values()];
}

function changeJob(view, {change, stage, paused, ready, partitions, missing}) {
  const button = action => orderButton(view, capitalized(action), {
    title: `${capitalized(action)} change ${change}?`, effect: CHANGE_EFFECTS[action],
    path: "v1/changes", order: {action, change}});
  return el("div", {class: "job"},
    el("div", {class: "row"}, el("h3", {}, `Change ${change}`),
      paused ? pill("paused", "warning") : pill(STAGES[stage], "good")),
    bar(ready / partitions, "Progress"),
    small(`${count(ready)} of ${counted(partitions, "partition")} ready`),
    small(sentence((missing[0] ?? "").replace(/\b([0-9a-f]{8})[0-9a-f]{24}\b/g, "$1"))),
    el("div", {class: "buttons"},
      stage === "open" && [button(paused ? "resume" : "pause"), button("abort")]));
}

export function showChanges(view) {
  fill(byId("changes"), changesOf(view).map(change => changeJob(view, change)));
}
