// The panel that says whether all is well, and what to do if it is not.

import {byId, el, fill, sentence} from "./dom.js";
import {count, counted} from "./format.js";

const LEVELS = {
  ok: {rank: 0, title: "All is well", tone: "good"},
  degraded: {rank: 1, title: "Degraded", tone: "warning"},
  forming: {rank: 2, title: "Forming", tone: "warning"},
  critical: {rank: 3, title: "Critical", tone: "bad"},
};
const PROBLEMS_SHOWN = 5;

/** Returns all problems, worst first. Only a node itself knows of some, such as a full disk. */
export function problemsOf({status, reports, nodes, self}) {
  const ofOthers = reports
    .filter(report => report.id !== self.id && nodes.get(report.id)?.member)
    .flatMap(report => (report.documents.status?.problems ?? [])
      .filter(problem => problem.node === report.id)
      .map(({level, text}) =>
        ({level, text: text.replaceAll("this node", `node ${report.name}`)})));
  return [...status.problems, ...ofOthers]
    .sort((a, b) => LEVELS[b.level].rank - LEVELS[a.level].rank);
}

function figures({nodes, partitions, may_fail, cluster}) {
  const members = nodes.filter(node => node.member);
  const alive = members.filter(node => node.state === "alive");
  return el("dl", {}, Object.entries({
    "Nodes alive": `${alive.length} of ${members.length}`,
    "Partitions complete": `${count(partitions.full)} of ${count(partitions.total)}`,
    "Copies": cluster.replicas,
    "May fail next": may_fail.nodes === 0 ? "no node" : counted(may_fail.nodes, "node"),
  }).map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

export function showVerdict(view) {
  const {status} = view;
  const [worst = status.verdict, ...others] = problemsOf(view);
  const {title, tone} = LEVELS[worst.level];
  const lines = others.slice(0, PROBLEMS_SHOWN).map(problem => problem.text);
  if (others.length > PROBLEMS_SHOWN) {
    lines.push(`\`cluster-admin status\` lists ${others.length - PROBLEMS_SHOWN} more`);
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
