// The change feeds, and how far their named readers are behind in this node's notes.

import {bar, byId, el, fill, pill, sentence, small, table} from "./dom.js";
import {bytes, count, counted, duration} from "./format.js";

const STATES = {
  following: ["following", "good"], first_read: ["first read", "faint"],
  gap_ahead: ["gap ahead", "bad"], other_feed: ["other feed", "bad"],
  unreadable: ["unreadable", "bad"],
};

function readerCells({keep_s}, {name, state, lag_ms, advice}) {
  const lagS = lag_ms === null ? null : lag_ms / 1000;
  const isLate = state === "following" && advice;
  return [
    el("span", {class: "key", title: name},
      name.split(/(?=\/)/).map(part => [el("wbr", {}), part])),
    [duration(lagS),
      lagS !== null && bar(lagS / keep_s, "Lag as a share of the keep time", advice && "warning")],
    isLate ? pill("behind", "warning") : pill(...STATES[state] ?? [state, "faint"]),
  ];
}

function feedRows(feed) {
  const start = [feed.bucket, duration(feed.keep_s), bytes(feed.bytes)];
  if (feed.readers.length > 0) {
    return feed.readers.map(reader => [...start, ...readerCells(feed, reader)]);
  }
  const words = feed.trouble ? "The readers are not known" : "No named readers";
  return [[...start, el("span", {class: "faint"}, words)]];
}

const warnings = ({bucket, trouble, dropped_early, readers}) => [
  trouble && [`Feed ${bucket}: ${trouble}`],
  dropped_early > 0 && [`Feed ${bucket}: since its start, this node has dropped `,
    count(dropped_early), sentence(" notes early for lack of room; raise `feed.disk_percent`"),
    ", or keep notes for a shorter time"],
  ...readers.map(({name, advice, forget_command}) =>
    advice && [`Reader ${name} of ${bucket} ${advice}: `, el("code", {}, forget_command)]),
].filter(Boolean).map(words => el("p", {class: "warning"}, words));

export function showFeeds({status: {feeds = []}}) {
  byId("feeds-card").hidden = feeds.length === 0;
  fill(byId("feeds-now"), counted(feeds.flatMap(feed => feed.readers).length, "reader"));
  const columns = {Bucket: null, Keeps: null, Notes: null, Reader: "rest", Lag: null, State: null};
  fill(byId("feeds"), table(columns, feeds.flatMap(feedRows)), feeds.map(warnings),
    small(sentence("These are the notes of this node. `cluster-admin status` asks all nodes.")));
}
