// The page Records: the buckets, and the keys or query results of one. Its address says which.

import {get} from "./api.js";
import {bar, byId, el, empty, fill, pill, small, table} from "./dom.js";
import {bytes, count, counted, moment, percent, visible} from "./format.js";
import {recordElement} from "./record.js";
import {addressOf, ask, failure, form, input, pagedTable} from "./record_parts.js";
import {base64Of, bytesOf, hexOf, lineOf, textOf, textsAt, unescaped} from "./values.js";

const PAGE_RECORDS = 50;
// Most stored records of a Redis database may be elements, which the node leaves out of a page.
const PAGE_RECORDS_OF_REDIS = 500;
const PREVIEW_CHARACTERS = 160;
const QUERY_PARAMETER = /^(value|null|from|to|through|prefix|descending)$/;
const INDEX_TONES = {ready: "good", building: "warning", overfull: "bad", blocked: "bad",
  dropping: "faint"};

// Holds the page's content. It is replaced for each address, so late answers change nothing.
let content = null;

export function clearRecords() {
  content = el("div", {});
  byId("records-path").replaceChildren();
  byId("records-content").replaceChildren(content);
}

const withType = (field, type = "any") => (type === "any" ? field : `${field}:${type}`);

function indexView(index) {
  const {name, fields, types, same_element, state, progress, entries, bytes: size, missing} = index;
  const typed = fields.map((field, i) => withType(field === "." ? "members" : field, types?.[i]));
  // The cluster no longer knows the name and the fields of a dropped index.
  const title = name === "" ? "(dropped)"
    : [el("code", {}, visible(name)), " on ", visible(typed.join(", ")),
      same_element && ` in the same element of ${visible(same_element)}`];
  return el("div", {class: "index"}, title, " ",
    state && pill(state === "building" ? `building ${percent(progress)}` : state,
      INDEX_TONES[state]),
    state === "building" && bar(progress, `Progress of ${name}`),
    state && small(`${count(entries)} ${entries === 1 ? "entry" : "entries"} · ${bytes(size)} · `,
      `${counted(missing, "value")} without the field`));
}

const sizeView = size => size && [bytes(size.bytes),
  small(counted(size.keys, "key"), !size.is_complete && " or more")];

function bucketRow(bucket, reports, sizes) {
  const {name, kind, resolver, r, w, sloppy, redis_database} = bucket;
  return [el("a", {class: "key", href: addressOf({bucket: name})}, visible(name)),
    [kind, redis_database !== undefined && small(`Redis database ${redis_database}`)],
    resolver ?? "–", resolver ? [`R = ${r}, W = ${w}`, sloppy && small("sloppy")] : "majority",
    ...(sizes ? [sizeView(sizes.find(size => size.name === name))] : []),
    (reports?.filter(index => index.bucket === name) ?? bucket.indexes).map(indexView)];
}

/** Puts the Redis databases last, because most of them are usually empty. */
const inOrder = buckets => [...buckets].sort((one, other) =>
  (one.redis_database ?? -1) - (other.redis_database ?? -1));

const bucketTable = (buckets, reports, sizes) => (buckets.length === 0
  ? empty("You have the role read for no bucket.")
  : table({Bucket: "name", Kind: "", Resolver: "", Quorums: "", ...(sizes && {Size: ""}),
    Indexes: "words"}, inOrder(buckets).map(bucket => bucketRow(bucket, reports, sizes))));

/** Returns a parameter of the address as bytes in the form of the HTTP port. */
function bytesIn(asked, name) {
  if (!asked.has(`${name}_base64`)) return asked.get(name) ?? "";
  try {
    const data = bytesOf({base64: asked.get(`${name}_base64`)});
    return textOf(data) ?? {base64: base64Of(data)};
  } catch {
    throw new RangeError(`the address has a ${name}_base64 that is not base64`);
  }
}

function goTo(fields) {
  const address = addressOf(fields);
  // The same address again must also read again.
  if (address === location.hash) dispatchEvent(new Event("hashchange"));
  else location.hash = address;
}

const fieldsOfIndex = (bucket, index) =>
  bucket.indexes.find(({name}) => name === index)?.fields ?? [];

function mistakeIn(typed, fields) {
  const values = typed.getAll("value");
  const gap = values.indexOf("");
  if (gap >= 0 && values.slice(gap).some(Boolean)) {
    return `Give a value for ${visible(fields[gap])}, because a later field has one.`;
  }
  if (typed.get("to") && typed.get("through")) return "Give either Below or Through.";
  return typed.has("null") && !values.includes("null") && "Type null as the value of a field.";
}

function searchForm(bucket, asked) {
  const partition = bytesIn(asked, "partition");
  const choice = el("select", {name: "index"}, el("option", {value: ""}, "Keys, no index"),
    bucket.indexes.map(({name}) => el("option", {value: name}, name)));
  const [equals, hint] = [el("span", {class: "equals"}), small()];
  const text = (label, name) => input(label, {name, value: asked.get(name)});
  const check = (label, name) => el("label", {class: "check"}, el("input",
    {type: "checkbox", name, value: "true", checked: asked.has(name) && ""}), ` ${label}`);
  const [through, nulls] = [text("Through", "through"), check("null means no value", "null")];
  const showFields = values => {
    const fields = fieldsOfIndex(bucket, choice.value);
    for (const label of [through, nulls]) {
      label.hidden = label.querySelector("input").disabled = fields.length === 0;
    }
    equals.replaceChildren(...fields.map((field, i) =>
      input(`${field === "." ? "Member" : visible(field)} =`, {name: "value", value: values[i]})));
    fill(hint, fields.length > 0
      ? "From, Below, Through and Prefix apply to the first field without a value."
      : "From, Below and Prefix apply to the sort keys of a partition key.");
  };
  choice.value = asked.get("index") ?? "";
  choice.onchange = () => showFields([]);
  showFields(asked.getAll("value"));
  const submit = element => {
    const typed = new FormData(element);
    const values = typed.getAll("value");
    const mistake = mistakeIn(typed, fieldsOfIndex(bucket, choice.value));
    if (mistake) {
      fill(hint, el("span", {class: "bad"}, mistake));
      return;
    }
    // The input field cannot hold all bytes, so an unchanged text stands for the same key.
    const isSame = typed.get("partition") === lineOf(partition);
    goTo({bucket: bucket.name, ...Object.fromEntries(typed), value: values,
      ...(isSame && {partition})});
  };
  return form({id: "search"}, submit,
    el("label", {hidden: bucket.indexes.length === 0 && ""}, "Find by", choice), equals,
    input("Partition key", {name: "partition", value: lineOf(partition)}),
    text("From", "from"), text("Below", "to"), through, text("Prefix", "prefix"),
    nulls, check("Descending", "descending"),
    el("button", {class: "primary"}, "Show"), hint);
}

const openForm = bucket => form({id: "open"},
  element => goTo({bucket: bucket.name, ...Object.fromEntries(new FormData(element))}),
  input("Key", {name: "key", required: ""}), input("Sort key", {name: "sort_key"}),
  el("button", {}, "Open"));

const shortened = text =>
  (text.length > PREVIEW_CHARACTERS ? `${text.slice(0, PREVIEW_CHARACTERS)}…` : text);

function previewOf({type, value, members, fields}, isRedis) {
  const parts = members?.slice(0, PREVIEW_CHARACTERS).map(lineOf)
    ?? fields?.slice(0, PREVIEW_CHARACTERS).map(each => lineOf(each.field));
  // Base64 can be cut after each fourth character.
  const start = value?.base64 ? {base64: value.base64.slice(0, PREVIEW_CHARACTERS)}
    : unescaped(value ?? "").slice(0, PREVIEW_CHARACTERS + 1);
  const text = parts?.join(", ") ?? lineOf(start);
  return el("span", {class: "key"},
    type !== "text" && [pill(isRedis ? `Redis ${type}` : type, "faint"), " "], shortened(text));
}

/** Returns a cell for each path, with what all siblings have there. */
function fieldCells(values, paths) {
  if (paths.length === 0) return [];
  const found = values.map(({value, fields}) => (fields
    ? paths.map(path => fields.filter(({field}) => field === path).map(each => each.value))
    : textsAt(value, paths)));
  return paths.map((_, i) => el("span", {class: "key"},
    shortened([...new Set(found.flatMap(each => each[i]))].map(lineOf).join(", "))));
}

function recordRow(bucket, paths, {key, sort_key, values, is_redis}) {
  const href = addressOf({bucket: bucket.name, key, sort_key,
    plain: bucket.is_redis && !is_redis && "true"});
  const [value] = values;
  return [el("a", {class: "key", href}, lineOf(key)),
    sort_key !== "" && el("a", {class: "key", href}, lineOf(sort_key)),
    ...fieldCells(values, paths),
    values.length > 1 ? pill(`${values.length} siblings`, "warning") : previewOf(value, is_redis),
    values.length === 1 && value.expires_ms > 0 && moment(value.expires_ms)];
}

function recordTable(bucket, asked) {
  const index = asked.get("index");
  const pairs = [["key", bytesIn(asked, "partition")],
    ["limit", String(bucket.is_redis ? PAGE_RECORDS_OF_REDIS : PAGE_RECORDS)],
    ...[...asked].filter(([name]) => QUERY_PARAMETER.test(name))];
  const paths = fieldsOfIndex(bucket, index).filter(path => path !== ".");
  // The space keeps a field such as "Key" or "0" from replacing or moving another column.
  const fieldColumns = Object.fromEntries(paths.map(path => [`${visible(path)} `, "field"]));
  const read = cursor => ask(index ? "find" : "list", {bucket: bucket.name, index: index ?? "",
    query: [...pairs, ["cursor", cursor]].filter(([, value]) => value)
      .map(([name, value]) => `${name}=${hexOf(bytesOf(value), "%")}`).join("&")});
  return el("div", {id: "found"}, pagedTable({read, none: "There are no such records.",
    columns: {Key: "name", "Sort key": "name", ...fieldColumns, Value: "words", Expires: ""},
    rowOf: record => recordRow(bucket, paths, record)}));
}

function showBucket(bucket, asked) {
  const [key, sort_key] = [bytesIn(asked, "key"), bytesIn(asked, "sort_key")];
  fill(byId("records-path"), el("a", {href: "#records"}, "Buckets"), " / ", key === ""
    ? visible(bucket.name)
    : [el("a", {href: addressOf({bucket: bucket.name})}, visible(bucket.name)), " / ",
      el("bdi", {}, lineOf(key)), sort_key !== "" && [" / ", el("bdi", {}, lineOf(sort_key))]]);
  if (key === "") {
    content.append(openForm(bucket), searchForm(bucket, asked), recordTable(bucket, asked));
  } else {
    content.append(recordElement({bucket, key, sort_key, isPlain: asked.has("plain")}));
  }
}

/**
 * Updates the list of buckets, or throws if the user must log in. Anything else is read only once,
 * so that it stays while the user types.
 */
export async function updateRecords(account) {
  const mine = content;
  const asked = new URLSearchParams(location.hash.slice("#records".length));
  const name = asked.get("bucket");
  const figures = path => (!name && account.may_monitor ? get(path).catch(() => null) : null);
  const [{buckets}, reports, sizes] =
    await Promise.all([ask("buckets"), figures("v1/indexes"), figures("v1/buckets")]);
  if (mine !== content || (name && content.hasChildNodes())) return;
  document.title = "Records · Coterie";
  fill(byId("records-path"), name ? el("a", {href: "#records"}, "Buckets") : "Buckets");
  const bucket = buckets.find(each => each.name === name);
  try {
    if (!name) fill(content, bucketTable(buckets, reports?.indexes, sizes?.buckets));
    else if (bucket) showBucket(bucket, asked);
    else throw new RangeError(`there is no bucket "${visible(name)}" that you may read`);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    fill(content, failure(error));
  }
}
