// The panel that shows which nodes hold a key, and whether their copies agree.

import {Refusal, get, toBase64} from "./api.js";
import {byId, el, fill, nodeName, pill, sentence, small, table} from "./dom.js";
import {bytes, counted, timeOfDay} from "./format.js";
import {addressOf} from "./record_parts.js";

const form = byId("explain");
const fields = form.elements;
let currentView = null;
let questionsAsked = 0;

function versionOf({revision, siblings, values}) {
  if (revision !== undefined) return `revision ${revision}`;
  if (values) return values.map(({value}) => value).join(", which hides ");
  const newest = siblings.map(sibling => sibling.written).sort().at(-1);
  return [siblings.length > 1 && `${counted(siblings.length, "sibling")}, newest `, newest];
}

function ownerRow(owner) {
  const start = [nodeName(currentView, owner.id), owner.zone];
  if (owner.error) return [...start, el("span", {class: "bad"}, sentence(owner.error))];
  // Only a Redis key and a key of a merging bucket have a type.
  const holds = owner.state === "value" ? owner.type ?? "value" : owner.state;
  return [...start, pill(holds, owner.lacks ? "warning" : "faint"), versionOf(owner),
    bytes(owner.record_bytes), el("code", {}, owner.digest)];
}

function explanation({text, placement, owners, equal, bucket, key_base64, sort_key_base64}) {
  const [verdict, ...details] = text.split("\n");
  const isWell = equal.record !== false && owners.every(owner => !owner.error);
  return [
    el("h3", {class: isWell ? "good" : "warning"}, sentence(verdict)),
    details.map(line => el("p", {}, sentence(line))),
    small(`At ${timeOfDay(Date.now())} · `,
      `partition ${placement.partition} · R = ${placement.r} · W = ${placement.w} · `,
      el("a", {href: addressOf({bucket, key_base64, sort_key_base64})}, "Open the record")),
    table({Owner: "", Zone: "", Record: "", Version: "words", Size: "", Digest: ""},
      owners.map(ownerRow)),
  ];
}

async function ask() {
  const question = ++questionsAsked;
  // Keys travel in base64, so that no character of a key has a meaning in the URL.
  const encoded = ({value}) => (fields.base64.checked ? value : toBase64(value));
  const query = new URLSearchParams({bucket: fields.bucket.value, key_base64: encoded(fields.key)});
  if (fields.sort_key.value) query.set("sort_key_base64", encoded(fields.sort_key));
  const result = await get(`v1/explain?${query}`).then(explanation, error => el("p", {class: "bad"},
    error instanceof Refusal ? sentence(error.message) : "The node does not answer."));
  if (question !== questionsAsked) return;
  fill(byId("explanation"), result);
  form.parentElement.scrollIntoView({block: "nearest"});
}

/** Explains a key of /v1/activity. */
export function explain({bucket, key = "", sort_key = "", key_base64, sort_key_base64}) {
  // An input field would drop line breaks.
  const isText = !key_base64 && !sort_key_base64 && !/\p{Cc}/u.test(key + sort_key);
  fields.bucket.value = bucket;
  fields.base64.checked = !isText;
  fields.key.value = isText ? key : key_base64 ?? toBase64(key);
  fields.sort_key.value = isText ? sort_key : sort_key_base64 ?? toBase64(sort_key);
  form.querySelector("button").focus();
  ask();
}

export function showBuckets(view) {
  currentView = view;
  fill(fields.bucket, view.ring?.buckets.map(({name}) => el("option", {value: name}, name)));
}

form.onsubmit = event => {
  event.preventDefault();
  ask();
};

document.addEventListener("keydown", event => {
  if (event.key !== "/" || event.target.matches("input:not([type=checkbox]), textarea")) return;
  event.preventDefault();
  fields.key.focus();
});
