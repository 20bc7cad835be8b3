// The keys and bytes of each bucket in the whole cluster, and their limits.

import {bar, byId, fill, pill, small, table} from "./dom.js";
import {bytes, count, counted} from "./format.js";

const BUCKETS_SHOWN = 10;

function limitCells({bytes: size, max_bytes, evict, is_full}) {
  if (max_bytes === 0) return ["", ""];
  const share = Math.min(size / max_bytes, 1);
  return [
    [bytes(max_bytes), bar(share, "Size as a share of the limit", is_full && "warning")],
    is_full ? pill("full", "warning") : evict === "none" ? "refuses data" : `evicts (${evict})`,
  ];
}

const bucketRow = bucket =>
  [bucket.name, count(bucket.keys), bytes(bucket.bytes), ...limitCells(bucket)];

export function showSizes({sizes}) {
  byId("sizes-card").hidden = !sizes;
  if (!sizes) return;
  const buckets = [...sizes.buckets].sort((a, b) => b.is_full - a.is_full || b.bytes - a.bytes);
  const sum = name => buckets.reduce((total, bucket) => total + bucket[name], 0);
  fill(byId("sizes-now"), `${counted(sum("keys"), "key")} · ${bytes(sum("bytes"))}`);
  const columns = {Bucket: "rest", Keys: "number", Size: "number", Limit: null,
    "At the limit": null};
  const notes = [
    buckets.length > BUCKETS_SHOWN
      && `The ${BUCKETS_SHOWN} largest of ${count(buckets.length)} buckets`,
    buckets.some(bucket => !bucket.is_complete) && "Some partitions are not counted",
    "Each key counts once, whatever its number of copies",
  ];
  fill(byId("sizes"), table(columns, buckets.slice(0, BUCKETS_SHOWN).map(bucketRow)),
    small(notes.filter(Boolean).join(" · ")));
}
