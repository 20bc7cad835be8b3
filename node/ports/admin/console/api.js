// Sends requests to the node that served this page.

const GET_PATIENCE_MS = 6000;
const POST_PATIENCE_MS = 20000;

// The password stays in this variable, and never enters the browser's storage.
let authorization = null;

export const toBase64 = text => btoa(String.fromCharCode(...new TextEncoder().encode(text)));

export function setAccount(user, password) {
  authorization = `Basic ${toBase64(`${user}:${password}`)}`;
}

export const hasAccount = () => authorization !== null;

/** An error that the node has sent. After any other error, the node's answer is unknown. */
export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

async function send(path, patienceMs, options) {
  // With X-Requested-With, the node does not make the browser open its own box for the password.
  const headers = {"X-Requested-With": "fetch", "Content-Type": "application/json"};
  if (authorization) headers.Authorization = authorization;
  const signal = AbortSignal.timeout(patienceMs);
  const answer = await fetch(path, {...options, headers, signal, cache: "no-store"});
  const body = await answer.json();
  if (answer.ok) return body;
  throw new Refusal(answer.status, body.error.message);
}

export const get = path => send(path, GET_PATIENCE_MS);

export const post = (path, order) =>
  send(path, POST_PATIENCE_MS, {method: "POST", body: JSON.stringify(order)});
