// Uploads, copies and deletes files. These take a `job` of jobs.js, which can be cancelled and
// shows their progress.

import {LONG_PAUSES_MS, S3Refusal, children, escaped, s3, signedUrl, textOf} from "./s3.js";
import {listFiles} from "./s3_listings.js";

const PART_BYTES = 16 << 20;
const PARTS_MOST = 10000;
const FILE_BYTES_MOST = 5 * 2 ** 40;
const COPY_BYTES_MOST = 5 * 2 ** 30;
const COPY_PART_BYTES = 2 ** 30;
const KEPT_HEADERS = ["cache-control", "content-disposition", "content-encoding",
  "content-language", "content-type", "expires"];

const patience = ({signal}) => ({signal, pausesMs: LONG_PAUSES_MS});

/** Writes a file in parts. `sendPart` resolves to the ETag of a part. */
async function writeInParts(job, target, {size, leastPartBytes, headers, query, sendPart}) {
  // A cancelled job still waits for the id, so that it can abort the upload.
  const {root} = await s3({...target, method: "POST", headers, query: {...query, uploads: ""}});
  const uploadId = textOf(root, "UploadId");
  const partBytes = Math.max(leastPartBytes, Math.ceil(size / PARTS_MOST));
  const abort = {...target, method: "DELETE", query: {uploadId}};
  // A closing page has no time to ask for a signature, so each part renews one in advance.
  let abortUrl = null;
  const onClose = () => abortUrl && fetch(abortUrl, {method: "DELETE", keepalive: true});
  window.addEventListener("pagehide", onClose);
  try {
    let parts = "";
    for (let start = 0, partNumber = 1; start < size; start += partBytes, ++partNumber) {
      const end = Math.min(size, start + partBytes);
      abortUrl = await signedUrl(abort).catch(() => abortUrl);
      const etag = await sendPart({uploadId, partNumber}, start, end);
      parts += `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escaped(etag)}</ETag></Part>`;
      job.advance(end);
    }
    await s3({...target, ...patience(job), method: "POST", query: {uploadId},
      body: `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`});
  } catch (error) {
    await s3(abort).catch(() => {});
    throw error;
  } finally {
    window.removeEventListener("pagehide", onClose);
  }
}

const IF_ABSENT = {"If-None-Match": "*"};

/**
 * Returns the header that lets a write replace only the present file. So a write that is repeated,
 * or arrives late, cannot undo a newer one. A user who may not read the file needs the listing.
 */
const ifUnchanged = (job, target) => s3({...target, ...patience(job), method: "HEAD"}).then(
  ({request}) => ({"If-Match": request.getResponseHeader("ETag")}),
  async error => {
    if (error.status === 404) return IF_ABSENT;
    if (error.status !== 403) throw error;
    const place = {bucket: target.bucket, prefix: target.name, delimiter: "/"};
    const {entries: [file]} = await listFiles(place, {"max-keys": 1}, patience(job)).catch(why => {
      if (why.status !== 403) throw why;
      throw new S3Refusal(403, "", "you may not see this file, so it cannot be replaced safely");
    });
    return file?.name === target.name ? {"If-Match": file.etag} : IF_ABSENT;
  });

/** Unless `job.replaces` is set, this fails with the code PreconditionFailed if the name exists. */
export async function upload(job, target, file) {
  if (file.size > FILE_BYTES_MOST) throw new S3Refusal(400, "", "a file can be at most 5 TiB");
  const headers = {"Content-Type": file.type || "application/octet-stream",
    ...job.replaces ? await ifUnchanged(job, target) : IF_ABSENT};
  const put = async (details, start, end) => {
    const body = file.slice(start, end);
    // A request would report a file that cannot be read as a fault of the network.
    await body.slice(0, 1).arrayBuffer();
    const {request} = await s3({...target, ...patience(job), ...details, method: "PUT", body,
      onProgress: sent => job.advance(start + sent)});
    return request.getResponseHeader("ETag");
  };
  if (file.size <= PART_BYTES) return put({headers}, 0, file.size);
  // The node checks the condition only after the last part, so ask before if that is allowed.
  if (!job.replaces && "If-Match" in await ifUnchanged(job, target).catch(() => IF_ABSENT)) {
    throw new S3Refusal(412, "PreconditionFailed", "");
  }
  return writeInParts(job, target, {size: file.size, leastPartBytes: PART_BYTES, headers,
    sendPart: (query, start, end) => put({query}, start, end)});
}

/** Reads the headers and tags of a version, which a copy in parts does not take over by itself. */
async function attributesOf(target, versionId) {
  const {request} = await s3({...target, method: "HEAD", query: {versionId}});
  const stored = request.getAllResponseHeaders().split("\r\n").map(line => line.split(":", 1)[0])
    .map(name => [name, name && request.getResponseHeader(name)]);
  const {root} = await s3({...target, method: "GET", query: {versionId, tagging: ""}});
  const tags = children(children(root, "TagSet")[0], "Tag")
    .map(tag => [textOf(tag, "Key"), textOf(tag, "Value")]);
  // Browsers give each byte of a header as one character.
  const decoded = text => new TextDecoder().decode(Uint8Array.from(text, c => c.charCodeAt(0)));
  const metadata = stored.filter(([name]) => name.startsWith("x-amz-meta-"))
    .map(([name, value]) => [name, decoded(value)]);
  return {
    headers: Object.fromEntries(stored.filter(([name]) => KEPT_HEADERS.includes(name))),
    query: {...Object.fromEntries(metadata), "x-amz-tagging": String(new URLSearchParams(tags))},
  };
}

/** Copies an earlier version, so that the copy becomes the latest version. */
export async function bringBack(job, target, {version, size}) {
  const source = `${encodeURIComponent(`${target.bucket}/${target.name}`)}?versionId=${version}`;
  const copy = async (query, headers) => {
    const {root} = await s3({...target, ...patience(job), method: "PUT", headers,
      query: {...query, "x-amz-copy-source": source}});
    if (!textOf(root, "ETag")) throw new S3Refusal(500, "", "the copy has ended without a result");
    return textOf(root, "ETag");
  };
  const condition = await ifUnchanged(job, target);
  const copyInParts = ({headers, query}) => writeInParts(job, target, {
    headers: {...headers, ...condition}, query, size, leastPartBytes: COPY_PART_BYTES,
    sendPart: (part, start, end) =>
      copy({...part, "x-amz-copy-source-range": `bytes=${start}-${end - 1}`}),
  });
  const copying =
    size <= COPY_BYTES_MOST ? copy({}, condition) : attributesOf(target, version).then(copyInParts);
  return copying.catch(error => {
    if (error.code !== "PreconditionFailed") throw error;
    throw new S3Refusal(412, "", "the file has changed meanwhile. If an answer was lost, the copy "
      + "may have succeeded, so check the file's versions.");
  });
}

/** A conditional delete fails if the file is gone, also after an attempt whose answer was lost. */
const isGone = error => error.code === "NoSuchKey" || error.code === "NoSuchVersion";

/** Deletes a file, unless it was replaced since it was listed. `query` may name a version. */
export const deleteFile = (bucket, {name, etag, timeMs}, {query, ...details} = {}) =>
  s3({method: "DELETE", bucket, name, headers: {"If-Match": etag}, ...details,
    query: {...query, "x-amz-if-match-last-modified-time": new Date(timeMs).toUTCString()}})
    .catch(error => isGone(error) || Promise.reject(error));

const fitsIntoXml = ({name}) => !/[\p{Cc}\ufffe\uffff]/u.test(name);

/** Deletes files as they were listed. Returns how many stay, because they were replaced since. */
async function deleteListed(job, bucket, files) {
  const objects = files.filter(fitsIntoXml).map(({name, etag, timeMs}) =>
    `<Object><Key>${escaped(name)}</Key><ETag>${escaped(etag)}</ETag>`
    + `<LastModifiedTime>${new Date(timeMs).toUTCString()}</LastModifiedTime></Object>`);
  const answer = objects.length > 0 && await s3({method: "POST", bucket, query: {delete: ""},
    ...patience(job), body: `<Delete><Quiet>true</Quiet>${objects.join("")}</Delete>`});
  const errors = children(answer.root, "Error").map(error => new S3Refusal(400,
    textOf(error, "Code"), `${textOf(error, "Message")} (${textOf(error, "Key")})`))
    .filter(error => !isGone(error));
  for (const file of files.filter(entry => !fitsIntoXml(entry))) {
    await deleteFile(bucket, file, patience(job)).catch(error => errors.push(error));
  }
  const failure = errors.find(error => error.code !== "PreconditionFailed");
  if (failure) throw failure;
  return errors.length;
}

/**
 * Deletes the files whose names begin with the prefix. `first` is the page that was listed when the
 * user was asked. Later files stay. Times are whole seconds, so files of the same second stay too.
 */
export async function deleteFolder(job, {bucket, prefix}, first) {
  let deleted = 0;
  for (let page = first; page;) {
    const files = page.entries.filter(file => page === first || file.timeMs < first.nowMs);
    job.advance(deleted += files.length - await deleteListed(job, bucket, files));
    page = page.next && await listFiles({bucket, prefix}, page.next, patience(job));
  }
  const left = await listFiles({bucket, prefix}, {}, patience(job));
  if (left.entries.length === 0) return;
  const message = "the folder still has files, because they were written after you asked, or in "
    + "the same second.";
  throw Object.assign(new S3Refusal(412, "", message), {isFinal: true});
}
