// The panel that says whether all is well, and what to do if it is not.

import {byId, el, fill, labelOf, sentence} from "./dom.js";
import {count, counted} from "./format.js";
import {sitesOf} from "./sites.js";

const LEVELS = {
  ok: {rank: 0, title: "All is well", tone: "good"},
  degraded: {rank: 1, title: "Degraded", tone: "warning"},
  forming: {rank: 2, title: "Forming", tone: "warning"},
  critical: {rank: 3, title: "Critical", tone: "bad"},
};
const HELD_BACK = {title: "A bucket is held back", tone: "good"};
const PROBLEMS_SHOWN = 5;
const NODES_NAMED = 5;

/** Joins the notices that several nodes have on one bucket. */
function joined(problems, nodes) {
  return problems.flatMap(problem => {
    if (!problem.bucket) return [problem];
    const [first, ...rest] =
      problems.filter(({code, bucket}) => code === problem.code && bucket === problem.bucket);
    if (problem !== first) return [];
    if (problem.code !== "bucket_over_share") return [problem];
    const names = rest.slice(0, NODES_NAMED - 1).map(({node}) => `, node ${labelOf(nodes, node)}`);
    if (rest.length >= NODES_NAMED) names.push(" and further nodes");
    return [{...problem, text: problem.text + names.join("")}];
  });
}

/** Returns all problems, worst first. Only a node itself knows of some, such as a full disk. */
export function problemsOf({status, reports, nodes, self}) {
  const ofOthers = reports
    .filter(report => report.id !== self.id && nodes.get(report.id)?.member)
    .flatMap(report => (report.documents.status?.problems ?? [])
      .filter(problem => problem.node === report.id)
      .map(({text, ...rest}) =>
        ({...rest, text: text.replaceAll("this node", `node ${labelOf(nodes, report.id)}`)})));
  return joined([...status.problems, ...ofOthers], nodes)
    .sort((a, b) => LEVELS[b.level].rank - LEVELS[a.level].rank);
}

function figures({nodes, partitions, may_fail, cluster}) {
  const members = nodes.filter(node => node.member);
  const alive = members.filter(node => node.state === "alive");
  const ofAll = some => `${count(some)} of ${count(partitions.total)}`;
  return el("dl", {}, Object.entries({
    "Nodes alive": `${alive.length} of ${members.length}`,
    [sitesOf(cluster).length > 0 ? "With all quorums" : "Partitions served"]:
      ofAll(partitions.total - partitions.without_quorum),
    [`With ${cluster.replicas} ${cluster.replicas === 1 ? "copy" : "copies"}`]:
      ofAll(partitions.full),
    "May fail next": may_fail.nodes === 0 ? "no node" : counted(may_fail.nodes, "node"),
  }).map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

export function showVerdict(view) {
  const {status} = view;
  const problems = problemsOf(view);
  const [worst = status.verdict, ...others] = problems;
  const isHeldBack = worst.level === "ok" && problems.some(problem => problem.bucket);
  const {title, tone} = isHeldBack ? HELD_BACK : LEVELS[worst.level];
  const lines = others.slice(0, PROBLEMS_SHOWN).map(problem => problem.text);
  if (others.length > PROBLEMS_SHOWN) {
    lines.push(`\`cluster-admin status\` lists ${others.length - PROBLEMS_SHOWN} more`);
  }
  const unknown = [...view.nodes.values()].filter(({self, member, state, activity}) =>
    !self && member && state === "alive" && (!activity || activity.error));
  if (unknown.length > 0) {
    lines.push(`${counted(unknown.length, "live node")} sent no report, and may have problems`);
  }
  if (status.partitions?.changing > 0) {
    lines.push(`The owners of ${counted(status.partitions.changing, "partition")} are changing`);
  }
  document.title = `${title} · ${status.cluster.name} · Coterie`;
  byId("verdict").className = `card ${tone}`;
  fill(byId("verdict"),
    el("div", {role: "status"},
      el("h2", {}, title),
      el("p", {}, sentence(worst.text.replace(/^all is well(: )?/, ""))),
      lines.length > 0 && el("ul", {}, lines.map(line => el("li", {}, sentence(line))))),
    view.self.member && figures(status));
}
