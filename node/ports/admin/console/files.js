// The buckets of the file store, and the traffic of this node's S3 port.

import {byId, el, empty, fill, pill, sentence, small, table} from "./dom.js";
import {brief, byteRate, bytes, count, counted} from "./format.js";

const BUCKETS_SHOWN = 10;

let earlier = null;
let traffic = null;

/** Computes the rates between two reports of this node. */
function noteTraffic(report) {
  const seconds = (report.wall_ms - earlier?.wall_ms) / 1000;
  if (seconds === 0) return;
  const rate = name => (report.s3[name] - earlier.s3[name]) / seconds;
  traffic = report.s3 && earlier?.run === report.run
    ? `This node: ${brief(rate("requests"))} requests/s, ${byteRate(rate("received_bytes"))} in, `
      + `${byteRate(rate("sent_bytes"))} out`
    : null;
  earlier = report;
}

const publicText = ways => ways.join() === "acl" ? "public" : `public by ${ways.join(", ")}`;

const bucketRow = bucket => [
  [el("a", {href: `#files?bucket=${bucket.name}`}, bucket.name),
    bucket.public && [" ", pill(publicText(bucket.public_by), "warning")],
    bucket.versioning === "enabled" && [" ", pill(bucket.object_lock ? "object lock" : "versions", "")]],
  count(bucket.objects),
  bytes(bucket.bytes) + (bucket.old_bytes ? ` + ${bytes(bucket.old_bytes)} old` : "")
    + (bucket.max_bytes ? ` of ${bytes(bucket.max_bytes)}` : ""),
  bytes(bucket.unfinished_bytes), bytes(bucket.garbage_bytes),
];

export function showFiles({status: {files}, self}) {
  byId("files-card").hidden = !files;
  if (!files) return;
  noteTraffic(self.report);
  fill(byId("files-now"), `${counted(files.objects, "object")} · ${bytes(files.bytes)}`);
  const columns = {Bucket: null, Objects: "number", Size: "number", Unfinished: "number",
    Garbage: "number"};
  const notes = [
    files.bucket_count > BUCKETS_SHOWN
      && `The ${BUCKETS_SHOWN} largest of ${count(files.bucket_count)} buckets`,
    `${bytes(files.garbage_bytes)} of garbage in all`,
    files.bucket_count > BUCKETS_SHOWN && files.public_buckets.length > 0
      && `Public: ${files.public_buckets.join(", ")}`,
    files.garbage_goes_early && "A disk is full, so garbage is erased early",
    files.held_by_backup && "A backup keeps the garbage from being erased",
    traffic,
  ];
  fill(byId("files"),
    files.trouble && el("p", {class: "bad"}, sentence(`garbage is not collected: ${files.trouble}`)),
    files.bucket_count === 0 ? empty("There are no S3 buckets.")
      : table(columns, files.buckets.slice(0, BUCKETS_SHOWN).map(bucketRow)),
    small(notes.filter(Boolean).join(" · ")));
}
