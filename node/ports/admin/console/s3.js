// Sends requests to the S3 port. The admin port signs each one for the user.

import {Refusal, post} from "./api.js";

const SILENCE_MS = 120000;
const PAUSES_MS = [300, 1000];
/** These pauses between the tries of a request outlast the restart of a node. */
export const LONG_PAUSES_MS = [300, 1000, 3000, 5000, 10000, 15000, 30000];

/** An error that the S3 port has sent. */
export class S3Refusal extends Refusal {
  constructor(status, code, message) {
    super(status, message);
    this.code = code;
  }
}

/** The S3 port has not answered, so the request may or may not have been carried out. */
export class NoAnswer extends Error {
  constructor(origin) {
    super(`The S3 port at ${origin} does not answer.`);
    this.origin = origin;
  }
}

export const children = (element, name) =>
  [...element?.children ?? []].filter(child => child.localName === name);
export const textOf = (element, name) => children(element, name)[0]?.textContent ?? "";

export const escaped = text => text.replace(/[&<>"\r]/g, char => `&#${char.charCodeAt(0)};`);

function answerOf(request) {
  const root = request.responseText ? request.responseXML?.documentElement : null;
  // A copy that takes long has the status 200, and may still end with an error.
  if (request.status < 300 && root?.localName !== "Error") return {root, request};
  throw new S3Refusal(request.status, textOf(root, "Code"),
    textOf(root, "Message") || `the S3 port has answered with the status ${request.status}`);
}

// Unlike fetch(), XMLHttpRequest reports the progress of an upload. It also parses XML. The page
// cannot use DOMParser for that, because its Content Security Policy blocks it.
function exchange(url, {method, headers = {}, body = null, signal, onProgress}) {
  const request = new XMLHttpRequest();
  const abort = () => request.abort();
  let silence = null;
  const keepWaiting = () => {
    clearTimeout(silence);
    silence = setTimeout(abort, SILENCE_MS);
  };
  request.open(method, url);
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
  request.onprogress = keepWaiting;
  if (onProgress) {
    request.upload.onprogress = ({loaded}) => {
      keepWaiting();
      onProgress(loaded);
    };
  }
  return new Promise((resolve, reject) => {
    request.onloadend = () => {
      clearTimeout(silence);
      signal?.removeEventListener("abort", abort);
      if (request.status === 0) reject(new NoAnswer(new URL(url).origin));
      else resolve(request);
    };
    signal?.addEventListener("abort", abort);
    keepWaiting();
    request.send(body);
  }).then(answerOf);
}

// InvalidAccessKeyId is temporary too, because a new key takes a moment to reach all nodes.
const isTemporary = error => !(error instanceof Refusal)
  || [500, 502, 503, 504].includes(error.status)
  || ["InternalError", "SlowDown", "InvalidAccessKeyId"].includes(error.code);

const pause = (ms, signal) => new Promise(resolve => {
  setTimeout(resolve, ms);
  signal?.addEventListener("abort", resolve, {once: true});
});

/** Resolves to a URL that allows one request for five minutes. */
export const signedUrl = ({method, bucket, name, query = {}}) =>
  post("v1/files/sign", {method, bucket, name, query: String(new URLSearchParams(query))})
    .then(({url}) => url);

/**
 * Sends a request, and tries again after temporary errors. Headers that begin with `x-amz-`
 * belong into `query`, where the signature covers them. Resolves to the XML `root` of the answer,
 * and the `request`.
 */
export async function s3({pausesMs = PAUSES_MS, ...details}) {
  for (let tries = 0; ; ++tries) {
    try {
      const url = await signedUrl(details);
      details.signal?.throwIfAborted();
      return await exchange(url, details);
    } catch (error) {
      details.signal?.throwIfAborted();
      if (tries === pausesMs.length || !isTemporary(error)) {
        throw Object.assign(error, {wasRepeated: tries > 0});
      }
    }
    await pause(pausesMs[tries], details.signal);
  }
}

/** Returns what the user should read about an error of any request. */
export const reasonOf = error =>
  (error instanceof Refusal || error instanceof NoAnswer ? error.message
    : error.name === "NotReadableError" || error.name === "NotFoundError"
      ? "The browser cannot read this file. It may have changed since you chose it."
      : "The node does not answer.");
