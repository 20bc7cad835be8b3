// The requests, links and controls that the parts of the page Records share.

import {Refusal, post} from "./api.js";
import {el, empty, fill, sentence, table} from "./dom.js";
import {base64Of, bytesFrom, bytesOf, editedAs, formsOf, lineOf} from "./values.js";

// A page may be empty although more follow. One click asks for further pages for this long.
const SEARCH_MS = 3000;

export const isRecordPage = () => /^#records($|\?)/.test(location.hash);

export const ask = (action, fields) => post("v1/data", {action, ...fields});

/** Returns the fields that name a record in a request. */
export const fieldsOf = ({bucket, key, sort_key}) => ({bucket: bucket.name,
  key_base64: base64Of(bytesOf(key)), sort_key_base64: base64Of(bytesOf(sort_key))});

/** Returns an address of the page. A value may be a list, or bytes in the form of the HTTP port. */
export function addressOf(fields) {
  const pairs = Object.entries(fields).flatMap(([name, given]) => [given].flat().filter(Boolean)
    .map(value => (value.base64 ? [`${name}_base64`, value.base64] : [name, value])));
  return `#records?${new URLSearchParams(pairs)}`;
}

/** A RangeError is a mistake in what the user has typed. */
export const reasonOf = (error, silence = "the node does not answer") =>
  sentence(error instanceof Refusal || error instanceof RangeError ? error.message : silence);

export const failure = error => el("p", {class: "bad", role: "alert"}, reasonOf(error));

export const button = (label, onclick, more) =>
  el("button", {type: "button", onclick, ...more}, label);

export const name = given => el("span", {class: "key"}, lineOf(given));

export const input = (label, attributes) => el("label", {}, label, el("input", attributes));

export function form(attributes, submit, ...children) {
  const element = el("form",
    {autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes}, children);
  element.onsubmit = event => {
    event.preventDefault();
    submit(element);
  };
  return element;
}

/** Makes a field for any bytes. `read` returns them, or throws if the text has a mistake. */
export function editor(label, data = new Uint8Array()) {
  const area = el("textarea", {rows: 8, "aria-label": label});
  const choice = el("select", {}, ["JSON", "Text", "Bytes"].map(each => el("option", {}, each)));
  const mistake = el("p", {class: "bad", role: "alert"});
  let current = "Bytes";
  let restore = null;
  const turnTo = (wanted, source) => {
    fill(mistake);
    try {
      ({text: area.value, restore} = editedAs(wanted, source()));
      current = wanted;
    } catch (error) {
      fill(mistake, reasonOf(error));
    }
    choice.value = current;
  };
  turnTo(formsOf(data)[0], () => data);
  if (mistake.hasChildNodes()) turnTo("Bytes", () => data);
  choice.onchange = () => turnTo(choice.value,
    () => bytesFrom(current === "JSON" ? "Text" : current, restore(area.value)));
  return {
    element: el("div", {class: "editor"}, el("label", {}, `${label} as`, choice), area, mistake),
    read: () => bytesFrom(current, restore(area.value)),
  };
}

/** Makes a table that grows by pages. `read(cursor)` returns {records, cursor, warning}. */
export function pagedTable({columns, rowOf, read, none, first}) {
  const [list, end] = [el("div", {}), el("div", {class: "buttons"})];
  const rows = [];
  let cursor = null;
  let warning = "";
  let isReading = false;
  const add = page => {
    for (const record of page.records) rows.push(rowOf(record, rows.length));
    cursor = page.cursor;
    warning = page.warning;
  };
  const show = error => {
    if (rows.length > 0) {
      // Only the new rows are made, and the cells of the old ones stay.
      const fresh = table(columns, rows.slice(list.querySelectorAll("tbody tr").length));
      const body = list.querySelector("tbody");
      if (body) body.append(...fresh.querySelector("tbody").children);
      else list.replaceChildren(fresh);
    } else {
      fill(list, !error && empty(cursor ? "Nothing found so far." : none),
        warning && el("p", {class: "warning"}, sentence(warning)));
    }
    fill(end, (cursor || error) && button(error ? "Try again" : "Show more", more),
      error && failure(error));
  };
  async function more() {
    if (isReading) return;
    isReading = true;
    const [before, until] = [rows.length, Date.now() + SEARCH_MS];
    try {
      do add(await read(cursor));
      while (cursor && rows.length === before && Date.now() < until && list.isConnected);
      show();
    } catch (error) {
      show(error);
    }
    isReading = false;
  }
  if (first) {
    add(first);
    show();
  } else {
    fill(list, empty("Reading…"));
    more();
  }
  return [list, end];
}
