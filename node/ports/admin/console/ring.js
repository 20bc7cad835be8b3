// The picture of the ring. Each copy of the partitions is one lane, in the colors of its owners.

import {byId, empty, fill, labelOf, nodeName, small, svg, table} from "./dom.js";
import {count} from "./format.js";

const OWNERS_OUTER_RADIUS = 91;
const OWNERS_INNER_RADIUS = 48;
const LANE_GAP = 1.5;
const NEW_OWNERS_LANE = {outer: 99, inner: 94};

const isChanging = partition => partition.new_owners.length > 0;
const newOwnerOf = partition => partition.new_owners.find(id => !partition.owners.includes(id));

/** Returns the SVG path of a piece of a lane. `from` and `to` are shares of the full circle. */
function sector(from, to, {outer, inner}) {
  const point = (share, radius) => [Math.sin(2 * Math.PI * share), -Math.cos(2 * Math.PI * share)]
    .map(value => (value * radius).toFixed(2));
  // An SVG arc cannot be a full circle, so each edge is drawn in two halves.
  const edge = (radius, sweep, end) => [(from + to) / 2, end]
    .map(share => `A${radius},${radius} 0 0 ${sweep} ${point(share, radius)}`).join("");
  return `M${point(from, outer)}${edge(outer, 1, to)}L${point(to, inner)}${edge(inner, 0, from)}Z`;
}

/** Returns the SVG path of all pieces of each node, by the node's id. */
function pathsOf(partitions) {
  const paths = new Map();
  const addLane = (owners, lane) => {
    let first = 0;
    owners.forEach((id, i) => {
      if (id === owners[i + 1]) return;
      const piece = sector(first / owners.length, (i + 1) / owners.length, lane);
      if (id) paths.set(id, (paths.get(id) ?? "") + piece);
      first = i + 1;
    });
  };
  const copies = Math.max(...partitions.map(partition => partition.owners.length));
  const width = (OWNERS_OUTER_RADIUS - OWNERS_INNER_RADIUS) / copies;
  for (let copy = 0; copy < copies; copy++) {
    const inner = OWNERS_INNER_RADIUS + copy * width;
    addLane(partitions.map(partition => partition.owners[copy]),
      {inner: inner + LANE_GAP, outer: inner + width});
  }
  addLane(partitions.map(newOwnerOf), NEW_OWNERS_LANE);
  return paths;
}

// In the order of their tokens, the partitions would be too thin to see.
const groupedByOwners = partitions => partitions
  .map(partition => ({...partition, group: [...partition.owners, newOwnerOf(partition)].join()}))
  .sort((a, b) => (a.group > b.group) - (a.group < b.group));

function picture({ring, nodes}) {
  const {partitions, cluster: {epoch}} = ring;
  const paths = pathsOf(groupedByOwners(partitions));
  return svg("svg", {viewBox: "-100 -100 200 200", role: "img", "aria-label": "The ring"},
    svg("pattern", {id: "away", width: 3, height: 3, patternUnits: "userSpaceOnUse",
      patternTransform: "rotate(45)"}, svg("rect", {width: 1, height: 3})),
    [...paths].map(([id, d]) =>
      svg("path", {d, class: nodes.get(id)?.color},
        svg("title", {}, `Node ${labelOf(nodes, id)}`))),
    svg("text", {class: "total", y: -2}, count(partitions.length)),
    svg("text", {y: 11}, "partitions"),
    svg("text", {y: 23}, `epoch ${epoch.lineage}.${epoch.number}`));
}

function legend(view) {
  const tally = ownersOf => view.ring.partitions.flatMap(ownersOf)
    .reduce((counts, id) => counts.set(id, (counts.get(id) ?? 0) + 1), new Map());
  const now = tally(each => each.owners);
  const then = tally(each => (isChanging(each) ? each.new_owners : each.owners));
  return table({Owner: "", Weight: "number", Partitions: "number"},
    [...view.nodes.values()].filter(node => node.member).map(({id, weight}) => [
      nodeName(view, id),
      weight,
      [count(now.get(id) ?? 0), now.get(id) !== then.get(id) && ` → ${count(then.get(id) ?? 0)}`],
    ]));
}

export function showRing(view) {
  if (!view.ring) return fill(byId("ring"), empty("This node knows no ring yet."));
  fill(byId("ring"), picture(view),
    small("Each lane is one copy of the data.",
      view.ring.partitions.some(newOwnerOf) && " The thin lane shows the new owners."),
    legend(view));
}
