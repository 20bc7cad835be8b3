// The autopilot: its policy, its next step, what holds it back, and what it has done.

import {get} from "./api.js";
import {byId, el, empty, fill, nodeName, pill, sentence, small, table} from "./dom.js";
import {bytes, duration, percent} from "./format.js";

const MODES = {off: ["off", "faint"], advises: ["only advises", "warning"], acts: ["acts", "good"]};
// For its advice, the node makes all nodes measure their partitions. So the page asks seldom.
const ADVICE_PAUSE_MS = 30000;
const ACTIONS_SHOWN = 8;

let known = null;
let askedIn = null;
let isAsking = false;
let pause = null;

const isInUse = pilot => Boolean(pilot) && (pilot.mode !== "off" || pilot.latest_action !== null);

async function askAgain(situation) {
  isAsking = true;
  clearTimeout(pause);
  known = await get("v1/autopilot").catch(() => null);
  isAsking = false;
  askedIn = situation;
  pause = setTimeout(() => (askedIn = null), ADVICE_PAUSE_MS);
}

/** Returns the last answer of /v1/autopilot, or null. Asks in the background if that is old. */
export function latestAdvice({autopilot, cluster, nodes}) {
  if (!isInUse(autopilot)) return null;
  const alive = nodes.filter(node => node.state === "alive" || node.state === "suspect");
  const situation = `${cluster.epoch.hash} ${alive.length}`;
  if (!isAsking && askedIn !== situation) askAgain(situation);
  return known;
}

function policyText({policy, moved_today}) {
  const onOrOff = value => (value ? "on" : "off");
  const after = policy.replace_after_seconds;
  return `Join ${onOrOff(policy.join)} · replace ${after > 0 ? `after ${duration(after)}` : "off"}`
    + ` · balance ${onOrOff(policy.balance)} · ${percent(moved_today)} of the data moved in 24 h,`
    + ` at most ${policy.move_per_day_percent}%`;
}

function outlook({mode, next, holds}) {
  if (mode === "off") return null;
  const idle = holds.length > 0 ? "nothing now" : "nothing to do";
  return [
    el("p", {}, el("b", {}, mode === "acts" ? "Next: " : "Advice: "),
      next ? `${next.kind}, because ${next.why}` : idle),
    holds.map(({text, needs_operator}) => el("p", {},
      needs_operator ? pill("held back", "warning") : pill("waiting", "faint"), " ", sentence(text))),
  ];
}

const waitingNodes = (view, waiting) => waiting.length > 0 && el("p", {class: "words"},
  el("b", {}, "Empty nodes: "),
  waiting.map(({id, spare}) => [nodeName(view, id), spare ? "(spare) " : " "]));

function actionTable(actions, nowMs) {
  if (actions.length === 0) return empty("No actions so far.");
  const rows = actions.slice(-ACTIONS_SHOWN).reverse().map(action => [
    `${duration(Math.max(0, nowMs - action.time_ms) / 1000)} ago`,
    [action.kind, action.under_way && [" ", pill("under way", "faint")]],
    action.bytes > 0 ? bytes(action.bytes) : "",
    sentence(action.why),
  ]);
  return table({When: null, Action: null, Moves: "number", Why: "words"}, rows);
}

export function showAutopilot(view) {
  const {status: {autopilot}, advice, self} = view;
  byId("autopilot-card").hidden = !isInUse(autopilot);
  if (!isInUse(autopilot)) return;
  fill(byId("autopilot-now"), pill(...MODES[autopilot.mode] ?? [autopilot.mode, "faint"]));
  const actions = advice?.actions ?? [autopilot.latest_action].filter(Boolean);
  fill(byId("autopilot"), el("p", {class: "faint"}, policyText(autopilot)),
    advice && [outlook(advice), waitingNodes(view, advice.waiting)],
    actionTable(actions, self.report.wall_ms),
    small(sentence("The next step is up to half a minute old. `cluster-admin autopilot` also "
      + "shows the load of each node.")));
}
