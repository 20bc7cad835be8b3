// Asks the node again and again, and hands what it says to the panels.

import {Refusal, get, hasAccount} from "./api.js";
import {latestAdvice, showAutopilot} from "./autopilot.js";
import {showCharts} from "./charts.js";
import {logIn, turnsToData} from "./dialogs.js";
import {byId, el, fill, labelOf, sentence} from "./dom.js";
import {showBuckets} from "./explain.js";
import {showFeeds} from "./feeds.js";
import {showFiles} from "./files.js";
import {isFilePage, noteUser, turnFolder, updateFiles} from "./folders.js";
import {timeOfDay} from "./format.js";
import {History} from "./history.js";
import {showNodes} from "./nodes.js";
import {isRecordPage} from "./record_parts.js";
import {clearRecords, updateRecords} from "./records.js";
import {showHotKeys, showHotPartitions, showSlowRequests} from "./requests.js";
import {clearChart, isChartPage, updateChart} from "./results.js";
import {showRing} from "./ring.js";
import {showSites} from "./sites.js";
import {showSizes} from "./sizes.js";
import {showVerdict} from "./verdict.js";
import {showChanges, showWork} from "./work.js";

const PANELS = [showHeader, showVerdict, showSites, showRing, showChanges, showNodes, showCharts,
  showAutopilot, showFiles, showFeeds, showWork, showHotKeys, showHotPartitions, showSlowRequests,
  showBuckets, showSizes];
const PAUSE_LEAST_MS = 2000;
// Each update asks all nodes, so the page asks less often in a large cluster.
const PAUSE_PER_NODE_MS = 100;
const PAUSE_OF_CHART_MS = 1000;
const NODE_COLORS = 8;
const LINKS_SHOWN = 4;

const history = new History();
const colorByNode = new Map();
let shownView = null;
let isFrozen = false;
let endPause = () => {};

const isLoggingIn = () => !byId("log-in").hidden;
const isClusterPage = () => !isChartPage() && !isFilePage() && !isRecordPage();

function colorOf(node) {
  if (!colorByNode.has(node.id)) colorByNode.set(node.id, `color${colorByNode.size % NODE_COLORS}`);
  return node.state === "alive" ? colorByNode.get(node.id) : "bad";
}

/** Returns the nodes by their ids. Each gets its color, its part of /v1/activity and its rates. */
function nodesOf(status, activity) {
  const activityByNode = new Map(activity.nodes.map(node => [node.id, node]));
  const namesakes = status.nodes.reduce((counts, {node_name}) =>
    counts.set(node_name, (counts.get(node_name) ?? 0) + 1), new Map());
  return new Map(status.nodes
    .filter(node => node.member || node.state === "alive")
    .sort((a, b) => (a.site ?? "").localeCompare(b.site ?? "") || a.zone.localeCompare(b.zone)
      || a.id.localeCompare(b.id))
    .map(node => [node.id, {
      ...node,
      label: node.node_name && namesakes.get(node.node_name) === 1 ? node.node_name : node.name,
      color: colorOf(node),
      activity: activityByNode.get(node.id),
      rates: history.ratesOf(node.id),
    }]));
}

/** Returns a view: everything that the panels show. The ring is fetched once for each epoch. */
async function fetchView(previous) {
  const knownRing = previous?.ring;
  const status = await get("v1/status");
  const {epoch} = status.cluster;
  const [account, activity, ring, sizes] = await Promise.all([
    get("v1/whoami"),
    // The verdict is still worth showing if the node is too busy to collect the reports.
    epoch ? get("v1/activity").catch(() => ({nodes: []})) : {nodes: []},
    epoch && (epoch.hash === knownRing?.cluster.epoch.hash ? knownRing : get("v1/ring")),
    epoch && get("v1/buckets").catch(() => null),
  ]);
  const timeMs = Date.now();
  history.add(activity, timeMs / 1000);
  return {
    status, account, ring, sizes, timeMs,
    advice: latestAdvice(status),
    points: history.points,
    self: status.nodes.find(node => node.self),
    nodes: nodesOf(status, activity),
    reports: activity.nodes.filter(node => !node.error),
    boundsUs: activity.latency_bounds_us ?? previous?.boundsUs,
  };
}

function showHeader({status, nodes, self, account, timeMs}) {
  fill(byId("cluster-name"), status.cluster.name);
  fill(byId("source"), isFrozen ? "Frozen" : "Live",
    ` · node ${labelOf(nodes, self.id)} · ${timeOfDay(timeMs)}`, account.user && ` · ${account.user}`);
  byId("freeze").hidden = false;
  showAccount(account);
}

function showAccount(account) {
  byId("pages").firstElementChild.hidden = !account.may_monitor;
  byId("account").hidden = account.mode === "off";
  fill(byId("account"), hasAccount() ? "Log out" : "Log in");
}

function show(view) {
  shownView = view;
  byId("cluster").hidden = false;
  for (const panel of PANELS) {
    // A node of another version may send a report that one panel cannot read. The others go on.
    try {
      panel(view);
    } catch (error) {
      reportError(error);
    }
  }
}

function showGone(error) {
  const links = [...shownView?.nodes.values() ?? []]
    .filter(node => !node.self && node.state === "alive" && node.addresses.admin)
    .slice(0, LINKS_SHOWN)
    .map(node => [" ", el("a", {href: `//${node.addresses.admin}/`}, node.addresses.admin)]);
  document.title = "No answer · Coterie";
  fill(byId("source"), "Not connected");
  byId("freeze").hidden = true;
  byId("gone").hidden = false;
  fill(byId("gone"),
    el("h2", {}, `The node at ${location.host} does not answer`),
    el("p", {}, error instanceof Refusal && [sentence(error.message), ". "],
      shownView && `Everything below is from ${timeOfDay(shownView.timeMs)}. `,
      "The page keeps trying."),
    links.length > 0 && el("p", {}, "Other nodes have the same console:", links));
}

async function updateChartPage() {
  const [account, isLive] = await Promise.all([get("v1/whoami"), updateChart()]);
  if (isLoggingIn()) return;
  fill(byId("source"), isLive ? `Live · ${timeOfDay(Date.now())}` : "Not live",
    account.user && ` · ${account.user}`);
  showAccount(account);
}

async function updateFilePage() {
  const account = await get("v1/whoami");
  noteUser(account.user);
  await updateFiles();
  if (isLoggingIn() || !isFilePage()) return;
  byId("browser").hidden = false;
  fill(byId("source"), account.user);
  showAccount(account);
}

async function updateRecordPage() {
  const account = await get("v1/whoami");
  if (isLoggingIn() || !isRecordPage()) return;
  await updateRecords(account);
  if (isLoggingIn() || !isRecordPage()) return;
  byId("records").hidden = false;
  fill(byId("source"), account.user);
  showAccount(account);
}

/** Leaves the page that was shown. The password stays, because the browser loads nothing. */
function turnPage() {
  const [id, href] = isChartPage() ? ["charts", "#charts"]
    : isFilePage() ? ["browser", "#files"]
      : isRecordPage() ? ["records", "#records"] : ["cluster", "#"];
  for (const page of document.querySelectorAll(`main:not(#${id})`)) page.hidden = true;
  for (const link of byId("pages").children) {
    link.ariaCurrent = link.getAttribute("href") === href ? "page" : null;
  }
  byId("freeze").hidden = true;
  shownView = null;
  setFrozen(false);
  clearChart();
  clearRecords();
  turnFolder();
  endPause();
}

async function keepUpdating() {
  let view = null;
  for (;;) {
    const address = location.hash;
    try {
      if (!isLoggingIn() && !isClusterPage()) {
        history.addGap(Date.now() / 1000);
        await (isChartPage() ? updateChartPage()
          : isFilePage() ? updateFilePage() : updateRecordPage());
      } else if (!isLoggingIn()) {
        view = await fetchView(view);
        if (!isLoggingIn() && isClusterPage()) show(isFrozen ? shownView : view);
      }
      byId("gone").hidden = true;
    } catch (error) {
      history.addGap(Date.now() / 1000);
      if (address !== location.hash || await turnsToData(error)) continue;
      if (error.status === 401 || error.status === 403) {
        await logIn({reason: hasAccount() && error.message});
        setFrozen(false);
        continue;
      }
      showGone(error);
    }
    if (address !== location.hash) continue;
    const pauseMs = isChartPage() ? PAUSE_OF_CHART_MS
      : Math.max(PAUSE_LEAST_MS, (view?.nodes.size ?? 0) * PAUSE_PER_NODE_MS);
    await new Promise(resolve => setTimeout(endPause = resolve, pauseMs));
  }
}

function setFrozen(value) {
  isFrozen = value;
  byId("freeze").setAttribute("aria-pressed", value);
}

byId("freeze").onclick = () => {
  setFrozen(!isFrozen);
  showHeader(shownView);
};
// A reload makes the page forget the password and all data.
byId("account").onclick = () => (hasAccount() ? location.reload() : logIn({isOptional: true}));
byId("latency-kind").onchange = () => showCharts(shownView);
window.onhashchange = turnPage;
turnPage();
keepUpdating();
