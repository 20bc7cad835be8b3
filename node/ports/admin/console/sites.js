// The sites: whether each may fail, and how many seconds of its writes would be lost.

import {byId, fill, pill, small, table} from "./dom.js";
import {count, duration} from "./format.js";

const COLUMNS = {"Site": "", "Copies": "number", "Nodes alive": "", "May fail": "",
  "Local quorums without it": "", "Voters without it": "", "Writes at risk": ""};

/** Returns the sites. The list is empty unless the cluster has at least two. */
export const sitesOf = ({sites = []}) => sites.filter(site => "may_fail" in site);

const answer = (isGood, yes, no) => pill(isGood ? yes : no, isGood ? "good" : "warning");

function alive({nodes, nodes_alive, nodes_with_bad_disk}) {
  if (nodes_alive === 0) return pill("away", "bad");
  const text = `${count(nodes_alive)} of ${count(nodes)}`;
  if (!nodes_with_bad_disk) return text;
  return [text, small(`${count(nodes_with_bad_disk)} with a bad disk`)];
}

function atRisk({seconds_at_risk, at_risk_is_complete, at_risk_is_unchecked, nodes_with_bad_disk}) {
  if (at_risk_is_complete) return duration(seconds_at_risk);
  const why = nodes_with_bad_disk > 0 ? "A disk has failed or hangs" : "Some nodes do not answer";
  return [seconds_at_risk > 0 ? `at least ${duration(seconds_at_risk)}` : "unknown",
    small(at_risk_is_unchecked ? "Copies are not compared yet" : why)];
}

const row = site => [
  site.name, count(site.copies),
  alive(site),
  answer(site.may_fail, "yes", "no"),
  answer(site.local_quorums_survive, "go on", "stop"),
  answer(site.voters_survive, "majority", "no majority"),
  atRisk(site),
];

export function showSites({status}) {
  const sites = sitesOf(status.cluster);
  byId("sites-card").hidden = sites.length === 0;
  if (sites.length > 0) fill(byId("sites"), table(COLUMNS, sites.map(row)));
}
