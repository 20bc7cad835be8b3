// Shows one record, and changes it. Each write carries the context of what was shown.

import {el, empty, fill, pill, small} from "./dom.js";
import {bytes, count, moment} from "./format.js";
import {addressOf, ask, button, editor, failure, fieldsOf, form, reasonOf} from "./record_parts.js";
import {mergingParts, redisElements} from "./record_types.js";
import {base64Of, bytesOf, differences, formsOf, shownAs} from "./values.js";

const SHOWN_CHARACTERS = 100000;
// A timestamp has the milliseconds since 1970 above this many bits.
const TIMESTAMP_SHIFT = 16n;
const CHANGED = "the record has changed since it was shown, so nothing was written. Copy what you "
  + "have typed, and press Refresh";
const EXPIRED = "the value has expired since it was shown, so nothing was written. Copy what you "
  + "have typed, and press Refresh";
const IN_DOUBT = "the node did not answer. The write may have happened, so press Refresh";

const expiryOf = ({expires_ms}) =>
  (expires_ms ? `expires ${moment(expires_ms)}` : "does not expire");

/** Shows values side by side in one form, which the user can change. */
function valuesView(values, buttonsOf = () => null) {
  const all = values.map(({value}) => bytesOf(value));
  const forms = all.map(formsOf).reduce((one, other) => one.filter(each => other.includes(each)));
  const [choice, grid] = [el("div", {class: "buttons"}), el("div", {class: "values"})];
  const column = (parts, i, isCut) => {
    const {timestamp, length = all[i].length} = values[i];
    return el("section", {}, values.length > 1 && el("h3", {}, `Sibling ${i + 1}`),
      small([bytes(length),
        timestamp && `written ${moment(Number(BigInt(timestamp) >> TIMESTAMP_SHIFT))}`,
        expiryOf(values[i])].filter(Boolean).join(" · ")),
      el("pre", {tabindex: 0},
        parts.map(({text, differs}) => (differs ? el("mark", {}, text) : text))),
      (isCut || length > all[i].length) && el("p", {class: "warning"}, "Only the start is shown."),
      el("div", {class: "buttons"}, buttonsOf(values[i], i)));
  };
  const show = wanted => {
    const texts = all.map(data => shownAs(wanted, data));
    fill(choice, forms.map(each =>
      button(each, () => show(each), {"aria-pressed": String(each === wanted)})));
    grid.replaceChildren(...differences(texts.map(text => text.slice(0, SHOWN_CHARACTERS)))
      .map((parts, i) => column(parts, i, texts[i].length > SHOWN_CHARACTERS)));
  };
  show(forms[0]);
  return [choice, grid];
}

/** Returns the functions that ask for a change below the record, and that write it. */
function actionsOf(place, record, panel, reload) {
  const send = (action, fields) =>
    ask(action, {...fieldsOf(place), context: record.context, ...fields});
  async function sendAfterRead(action, fields, seen) {
    const {values} = await ask("get", fieldsOf(place));
    const [now, before] = [values, record.values].map(each => JSON.stringify(seen(each)));
    if (now !== before) throw new RangeError(CHANGED);
    return send(action, fields);
  }
  function sendWithPrecheck(action, fields) {
    // A precheck needs the owners, but a sloppy bucket must take writes without them.
    if (place.bucket.sloppy) return sendAfterRead(action, fields, all => all);
    const precheck = record.values.length === 0 ? "absent" : "unchanged";
    return send(action, {...fields, precheck}).catch(error => {
      if (error.status !== 409) throw error;
      return sendAfterRead(action, fields, all => all);  // a node of an older release runs
    });
  }
  /** In a merging bucket, `seen` picks the values that this write would replace in any case. */
  async function write(action, fields, seen) {
    const guarded = seen ? sendAfterRead : send;
    const sender = place.bucket.resolver === "lww" ? sendWithPrecheck : guarded;
    await sender(action, fields, seen).catch(error => {
      if (error.status === 504) throw new RangeError(IN_DOUBT);
      throw error.status === 412 ? new RangeError(CHANGED) : error;
    });
    await reload(action === "delete" ? "Deleted." : "Saved.");
  }
  function offer(title, body, label, act) {
    const mistake = el("p", {class: "bad", role: "alert"});
    const confirm = el("button", {class: "primary"}, label);
    const submit = async ({elements}) => {
      if (confirm.ariaDisabled) return;
      confirm.ariaDisabled = "true";
      fill(mistake);
      try {
        await act(elements);
      } catch (error) {
        fill(mistake, reasonOf(error, IN_DOUBT));
      }
      confirm.ariaDisabled = null;
    };
    panel.replaceChildren(form({}, submit, el("h3", {}, title), body, mistake,
      el("div", {class: "buttons"}, confirm, button("Cancel", () => panel.replaceChildren()))));
    (panel.querySelector("input, textarea") ?? confirm).focus();
  }
  return {offer, write};
}

function plainParts({bucket}, {values}, {offer, write}) {
  // The later text wins even if it has not seen the earlier one.
  const seen = bucket.resolver === "merge" ? all => all : null;
  const put = (data, {expires_ms}) => {
    // Such a write would replace the shown values, and then vanish itself.
    if (expires_ms && expires_ms <= Date.now()) throw new RangeError(EXPIRED);
    return write("put", {body_base64: base64Of(data), expires_ms: expires_ms?.toString()}, seen);
  };
  const edit = (title, start, expiry) => {
    const {element, read} = editor("Value", bytesOf(start));
    offer(title, [element, expiry.expires_ms && small(`The value ${expiryOf(expiry)}.`)], "Save",
      () => put(read(), expiry));
  };
  if (values.length === 0 && bucket.is_redis) {
    return {content: small("To create this key, use a Redis client. This page can write only ",
      "plain records, and Redis does not see them in this bucket.")};
  }
  if (values.length === 0) {
    return {buttons: button("Write a value…", () => edit("New value", "", {}))};
  }
  if (values.length === 1) {
    return {content: valuesView(values),
      buttons: button("Edit…", () => edit("Edit the value", values[0].value, values[0]))};
  }
  const longest = values.reduce((one, other) =>
    ((other.expires_ms ?? Infinity) > (one.expires_ms ?? Infinity) ? other : one));
  return {content: [
    el("p", {class: "warning"}, `Concurrent writes have left ${count(values.length)} siblings. `,
      "Keep one, or write a merged value."),
    valuesView(values, (value, i) => [
      button("Keep this…", () => offer(`Keep sibling ${i + 1}, and drop the others?`, null, "Keep",
        () => put(bytesOf(value.value), value)), {"aria-label": `Keep sibling ${i + 1}`}),
      button("Merge from this…", () => edit("Replace all siblings", value.value, longest),
        {"aria-label": `Merge from sibling ${i + 1}`})])]};
}

function recordView(place, record, reload) {
  const panel = el("div", {id: "record-change"});
  const actions = actionsOf(place, record, panel, reload);
  const [value] = record.values;
  const {resolver, name} = place.bucket;
  const isTyped = value && value.type !== "text";
  const plain = isTyped ? {} : plainParts(place, record, actions);
  const typed = isTyped || (!value && resolver === "merge") ? mergingParts(value, actions) : {};
  const remove = () => actions.offer("Delete this record?", el("p", {}, "You cannot undo this."),
    "Delete", () => actions.write("delete", {}));
  return [
    el("p", {}, isTyped && [pill(value.type, "faint"), ` ${expiryOf(value)}`],
      record.revision && `Revision ${record.revision}`),
    record.weak && el("p", {class: "warning"}, "Too few owners have answered. This may be old."),
    !value && empty("This key has no value."),
    plain.content ?? typed.content,
    el("div", {class: "buttons"}, plain.buttons, typed.buttons, value && button("Delete…", remove),
      button("Refresh", () => reload()),
      el("a", {href: addressOf({bucket: name, partition: place.key})}, "Records of this key")),
    panel,
  ];
}

function redisView(place, record, reload) {
  const [value] = record.values;
  const isString = value.type === "string";
  return [
    el("p", {}, pill(`Redis ${value.type}`, "faint"), !isString && ` ${expiryOf(value)}`),
    isString ? valuesView([value]) : redisElements(place, record),
    el("div", {class: "buttons"}, button("Refresh", () => reload())),
    small("To change this key, use a Redis client."),
  ];
}

async function readRecord(place) {
  if (place.bucket.is_redis && place.sort_key === "" && !place.isPlain) {
    try {
      return await ask("redis", fieldsOf(place));
    } catch (error) {
      if (error.status !== 404) throw error;
    }
  }
  return ask("get", fieldsOf(place));
}

/** Returns the element of a record, and starts to read it. `place` is {bucket, key, sort_key}. */
export function recordElement(place) {
  const element = el("div", {id: "record", tabindex: -1}, empty("Reading…"));
  let reads = 0;
  async function reload(news) {
    const read = ++reads;
    const view = await readRecord(place).then(
      record => (record.is_redis ? redisView : recordView)(place, record, reload),
      error => [failure(error), el("div", {class: "buttons"}, button("Refresh", () => reload()))]);
    if (read !== reads) return;
    element.replaceChildren(el("div", {}, el("p", {class: "good", role: "status"}, news), view));
    if (read > 1) element.focus({preventScroll: true});
  }
  reload();
  return element;
}
