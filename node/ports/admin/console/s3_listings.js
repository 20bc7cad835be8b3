// Lists buckets, files and versions. Each function returns one page: its `entries`, and in `next`
// the place of the following page, if there is one.

import {children, s3, textOf} from "./s3.js";

const PAGE_ENTRIES = 200;

// XML cannot hold all characters that a name may have, so the listings encode names.
const nameIn = (element, field) => decodeURIComponent(textOf(element, field));

const fileOf = element => ({
  name: nameIn(element, "Key"),
  size: Number(textOf(element, "Size")),
  timeMs: Date.parse(textOf(element, "LastModified")),
  etag: textOf(element, "ETag"),
  version: textOf(element, "VersionId"),
  isLatest: textOf(element, "IsLatest") !== "false",
  isDeleted: element.localName === "DeleteMarker",
});

async function list(bucket, query, details) {
  const {root, request} = await s3({method: "GET", bucket, ...details,
    query: {"encoding-type": "url", "max-keys": PAGE_ENTRIES, ...query}});
  const files = [...root.children]
    .filter(child => ["Contents", "Version", "DeleteMarker"].includes(child.localName)).map(fileOf);
  const folders = children(root, "CommonPrefixes")
    .map(element => ({name: nameIn(element, "Prefix"), isFolder: true}));
  return {root, files, folders, hasMore: textOf(root, "IsTruncated") === "true",
    nowMs: Date.parse(request.getResponseHeader("Date"))};
}

export async function listBuckets(prefix, next) {
  const {root} = await s3({method: "GET", query: {prefix, "max-buckets": PAGE_ENTRIES, ...next}});
  const token = textOf(root, "ContinuationToken");
  return {
    entries: children(children(root, "Buckets")[0], "Bucket").map(element =>
      ({name: textOf(element, "Name"), timeMs: Date.parse(textOf(element, "CreationDate"))})),
    next: token && {"continuation-token": token},
  };
}

/** Without a `delimiter`, this lists the files of inner folders. `nowMs` is the node's time. */
export async function listFiles({bucket, prefix, delimiter = ""}, next, details) {
  const {root, files, folders, hasMore, nowMs} =
    await list(bucket, {"list-type": 2, prefix, delimiter, ...next}, details);
  return {entries: [...folders, ...files], nowMs,
    next: hasMore && {"continuation-token": textOf(root, "NextContinuationToken")}};
}

/** Also lists the files whose latest version is a delete marker. */
export async function listWithDeleted({bucket, prefix, delimiter}, next) {
  const {root, files, folders, hasMore} =
    await list(bucket, {versions: "", prefix, delimiter, ...next});
  // Without a version-id-marker, the next page skips the other versions of the last name.
  return {entries: [...folders, ...files.filter(file => file.isLatest)],
    next: hasMore && {"key-marker": nameIn(root, "NextKeyMarker")}};
}

/** Lists the versions of one name, the newest first. */
export async function listVersions({bucket, name}, next) {
  const {root, files, hasMore} = await list(bucket, {versions: "", prefix: name, ...next});
  return {entries: files.filter(file => file.name === name),
    next: hasMore && nameIn(root, "NextKeyMarker") === name
      && {"key-marker": name, "version-id-marker": textOf(root, "NextVersionIdMarker")}};
}

/** Returns the settings that the page shows. One that the user may not read is undefined. */
export async function settingsOf(bucket) {
  const read = (setting, field) => s3({method: "GET", bucket, query: {[setting]: ""}})
    .then(({root}) => textOf(root, field), () => undefined);
  const [versioning, isPublic] =
    await Promise.all([read("versioning", "Status"), read("policyStatus", "IsPublic")]);
  const lock = versioning === "Enabled" && await read("object-lock", "ObjectLockEnabled");
  return {versioning, isPublic: isPublic === "true", hasLock: lock === "Enabled"};
}
