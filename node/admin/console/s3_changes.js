// Uploads, copies and deletes files. These take a `job` of jobs.js, which can be cancelled and
// shows their progress.

import {counted} from "./format.js";
import {LONG_PAUSES_MS, S3Refusal, children, escaped, s3, textOf} from "./s3.js";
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
  try {
    let parts = "";
    for (let start = 0, partNumber = 1; start < size; start += partBytes, ++partNumber) {
      const end = Math.min(size, start + partBytes);
      const etag = await sendPart({uploadId, partNumber}, start, end);
      parts += `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escaped(etag)}</ETag></Part>`;
      job.advance(end);
    }
    await s3({...target, ...patience(job), method: "POST", query: {uploadId},
      body: `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`});
  } catch (error) {
    await s3({...target, method: "DELETE", query: {uploadId}}).catch(() => {});
    throw error;
  }
}

const exists = target => s3({...target, method: "HEAD"}).then(() => true, () => false);

/** Unless `job.replaces` is set, this fails with the code PreconditionFailed if the name exists. */
export async function upload(job, target, file) {
  if (file.size > FILE_BYTES_MOST) throw new S3Refusal(400, "", "a file can be at most 5 TiB");
  const headers = {"Content-Type": file.type || "application/octet-stream"};
  if (!job.replaces) headers["If-None-Match"] = "*";
  const put = async (details, start, end) => {
    const body = file.slice(start, end);
    // A request would report a file that cannot be read as a fault of the network.
    await body.slice(0, 1).arrayBuffer();
    const {request} = await s3({...target, ...patience(job), ...details, method: "PUT", body,
      onProgress: sent => job.advance(start + sent)});
    return request.getResponseHeader("ETag");
  };
  if (file.size <= PART_BYTES) return put({headers}, 0, file.size);
  // The node checks the condition only after the last part.
  if (!job.replaces && await exists(target)) throw new S3Refusal(412, "PreconditionFailed", "");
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

/** Makes a copy of an earlier version the latest one. All versions stay. */
export async function bringBack(job, target, {version, size}) {
  const source = `${encodeURIComponent(`${target.bucket}/${target.name}`)}?versionId=${version}`;
  const copy = async query => {
    const {root} = await s3({...target, ...patience(job), method: "PUT",
      query: {...query, "x-amz-copy-source": source}});
    if (!textOf(root, "ETag")) throw new S3Refusal(500, "", "the copy has ended without a result");
    return textOf(root, "ETag");
  };
  if (size <= COPY_BYTES_MOST) return copy({});
  return writeInParts(job, target, {
    ...await attributesOf(target, version), size, leastPartBytes: COPY_PART_BYTES,
    sendPart: (query, start, end) =>
      copy({...query, "x-amz-copy-source-range": `bytes=${start}-${end - 1}`}),
  });
}

/** Deletes a file, unless somebody has replaced it since it was listed. */
export const deleteFile = (bucket, {name, etag}, details) =>
  s3({method: "DELETE", bucket, name, headers: {"If-Match": etag}, ...details});

const fitsIntoXml = ({name}) => !/[\p{Cc}\ufffe\uffff]/u.test(name);

/** Deletes files as they were listed. Returns how many stay, because they were replaced since. */
async function deleteListed(job, bucket, files) {
  const objects = files.filter(fitsIntoXml).map(({name, etag, timeMs}) =>
    `<Object><Key>${escaped(name)}</Key><ETag>${escaped(etag)}</ETag>`
    + `<LastModifiedTime>${new Date(timeMs).toUTCString()}</LastModifiedTime></Object>`);
  const answer = objects.length > 0 && await s3({method: "POST", bucket, query: {delete: ""},
    ...patience(job), body: `<Delete><Quiet>true</Quiet>${objects.join("")}</Delete>`});
  const errors = children(answer.root, "Error").map(error => new S3Refusal(400,
    textOf(error, "Code"), `${textOf(error, "Message")} (${textOf(error, "Key")})`));
  for (const file of files.filter(entry => !fitsIntoXml(entry))) {
    await deleteFile(bucket, file, patience(job)).catch(error => errors.push(error));
  }
  const failure = errors.find(error => error.code !== "PreconditionFailed");
  if (failure) throw failure;
  return errors.length;
}

/**
 * Deletes the files whose names begin with the prefix. `first` is the page that was listed when the
 * user was asked. Files that were written after that stay.
 */
export async function deleteFolder(job, {bucket, prefix}, first) {
  let deleted = 0;
  let kept = 0;
  for (let page = first; page;) {
    const files = page.entries.filter(file => page === first || file.timeMs <= first.nowMs);
    const gone = files.length - await deleteListed(job, bucket, files);
    kept += page.entries.length - gone;
    job.advance(deleted += gone);
    page = page.next && await listFiles({bucket, prefix}, page.next, patience(job));
  }
  if (kept === 0) return;
  throw new S3Refusal(412, "", `${counted(kept, "file")} ${kept === 1 ? "was" : "were"} written `
    + "meanwhile, and not deleted.");
}
