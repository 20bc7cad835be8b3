// Makes and updates elements. A string always becomes text, and never HTML.

import {capitalized, visible} from "./format.js";

export const byId = id => document.getElementById(id);

const isShown = value => value !== null && value !== undefined && value !== false;

function build(element, {onclick = null, ...attributes}, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (isShown(value)) element.setAttribute(name, value);
  }
  element.onclick = onclick;
  element.append(...children.flat(Infinity).filter(isShown));
  return element;
}

/** Makes an element. Attributes and children that are null, undefined or false are left out. */
export const el = (tag, attributes, ...children) =>
  build(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

function update(old, wanted) {
  if (old.nodeName !== wanted.nodeName) {
    old.replaceWith(wanted);
  } else if (old instanceof Text) {
    if (old.data !== wanted.data) old.data = wanted.data;
  } else {
    for (const name of old.getAttributeNames()) {
      if (!wanted.hasAttribute(name)) old.removeAttribute(name);
    }
    for (const {name, value} of wanted.attributes) {
      if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    }
    old.onclick = wanted.onclick;
    fill(old, [...wanted.childNodes]);
  }
}

/** Sets the children of `parent`. It reuses elements, so the focus and selected text stay. */
export function fill(parent, ...children) {
  const old = [...parent.childNodes];
  const wanted = [...el("div", {}, children).childNodes];
  wanted.forEach((child, i) => (i < old.length ? update(old[i], child) : parent.append(child)));
  old.slice(wanted.length).forEach(child => child.remove());
}

export const small = (...children) => el("small", {}, children);
export const empty = text => el("p", {class: "empty"}, text);
export const pill = (text, tone) => el("span", {class: `pill ${tone}`}, text);
export const plainName = name => el("span", {class: "key"}, visible(name));

/** Makes a button that looks like a link. Screen readers say `spoken` in place of its label. */
export const linkButton = (label, onclick, spoken) =>
  el("button", {type: "button", class: "link", "aria-label": spoken, onclick}, label);

/** Says that a panel has nothing to list. Without reports, the page cannot know that. */
export const nothing = ({reports}, text) => empty(reports.length > 0 ? text : "No figures.");

export const bar = (share, label, tone) =>
  el("progress", {value: Number.isFinite(share) ? share : 0, "aria-label": label, class: tone});

/** Shows a message of the node. The parts between backticks are commands. */
export const sentence = text =>
  capitalized(text).split("`").map((part, i) => (i % 2 ? el("code", {}, part) : part));

/** Returns the name of a node, or its short id if it has no name of its own. */
export const labelOf = (nodes, id) => nodes.get(id)?.label ?? id.slice(0, 8);

/** Shows the label of a node with its color. */
export const nodeName = (view, id) =>
  el("span", {class: `node ${view.nodes.get(id)?.color ?? ""}`}, labelOf(view.nodes, id));

/**
 * Makes a table. `columns` maps each heading to the class of its cells. In a row with too few
 * cells, the last cell fills the remaining columns.
 */
export function table(columns, rows) {
  const headings = Object.keys(columns);
  const cell = (content, i, row) => {
    const isStretched = i === row.length - 1 && row.length < headings.length;
    return el("td", isStretched ? {colspan: headings.length - i}
      : {class: columns[headings[i]], "data-label": headings[i]}, content);
  };
  return el("div", {class: headings.length > 3 ? "table stacks" : "table"}, el("table", {},
    el("thead", {}, el("tr", {}, headings.map(text => el("th", {class: columns[text]}, text)))),
    el("tbody", {}, rows.map(row => el("tr", {}, row.map(cell))))));
}
