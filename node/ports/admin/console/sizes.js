// The keys and bytes of each bucket in the whole cluster, and their limits.

import {bar, byId, fill, pill, small, table} from "./dom.js";
import {byteRate, bytes, count, counted} from "./format.js";
import {problemsOf} from "./verdict.js";

const BUCKETS_SHOWN = 10;
const HOLDS = {bucket_over_rate: "over its rate", bucket_over_share: "over its share"};

function limitCells({bytes: size, max_bytes, evict, is_full}) {
  if (max_bytes === 0) return ["", ""];
  const share = Math.min(size / max_bytes, 1);
  return [
    [bytes(max_bytes), bar(share, "Size as a share of the limit", is_full && "warning")],
    is_full ? pill("full", "warning") : evict === "none" ? "refuses data" : `evicts (${evict})`,
  ];
}

/** Older nodes send no rate limits. */
function rateCell({max_requests_per_second: requests, max_bytes_per_second: traffic, holds}) {
  const limits = [requests && `${counted(requests, "request")}/s`, traffic && byteRate(traffic)];
  return [limits.filter(Boolean).join(", "),
    holds.map(({code}) => [" ", pill(HOLDS[code], "warning")])];
}

const bucketRow = bucket =>
  [bucket.name, count(bucket.keys), bytes(bucket.bytes), ...limitCells(bucket), rateCell(bucket)];

export function showSizes(view) {
  const {sizes} = view;
  byId("sizes-card").hidden = !sizes;
  if (!sizes) return;
  const holds = problemsOf(view).filter(({code}) => code in HOLDS);
  const buckets = sizes.buckets
    .map(bucket => ({...bucket, holds: holds.filter(hold => hold.bucket === bucket.name)}))
    .sort((a, b) => b.is_full - a.is_full || b.holds.length - a.holds.length || b.bytes - a.bytes);
  const sum = name => buckets.reduce((total, bucket) => total + bucket[name], 0);
  fill(byId("sizes-now"), `${counted(sum("keys"), "key")} · ${bytes(sum("bytes"))}`);
  const columns = {Bucket: "rest", Keys: "number", Size: "number", Limit: null,
    "At the limit": null, "Rate limit": null};
  const notes = [
    buckets.length > BUCKETS_SHOWN
      && `The ${BUCKETS_SHOWN} largest of ${count(buckets.length)} buckets`,
    buckets.some(bucket => !bucket.is_complete) && "Some partitions are not counted",
    "Each key counts once, whatever its number of copies",
  ];
  fill(byId("sizes"), table(columns, buckets.slice(0, BUCKETS_SHOWN).map(bucketRow)),
    small(notes.filter(Boolean).join(" · ")));
}
