// Shows counters, sets, maps and Redis collections as what they are.

import {el, linkButton, small, table} from "./dom.js";
import {counted, moment} from "./format.js";
import {ask, button, editor, fieldsOf, input, name, pagedTable} from "./record_parts.js";
import {base64Of, bytesOf, lineOf} from "./values.js";

const encoded = data => ({base64: base64Of(data)});

/**
 * Returns the forms that change a key of a merging bucket. `offer` and `write` come from record.js.
 * Amounts stay texts, because a number of JavaScript cannot hold 64 bits.
 */
function changesOf({offer, write}) {
  const change = (operation, seen) => write("change",
    {body_base64: base64Of(bytesOf(JSON.stringify({operations: [operation]})))}, seen);
  const amount = () =>
    input("Amount", {name: "amount", required: "", pattern: "-?[0-9]+", value: "1"});
  const fieldName = field =>
    (field === undefined ? input("Field", {name: "field", required: ""}) : name(field));
  return {
    add: () => offer("Add to the counter", amount(), "Add",
      typed => change({op: "add", amount: typed.amount.value})),
    addToField: field => offer("Add to a counter of the map", [fieldName(field), amount()], "Add",
      typed => change({op: "add_to_field", field: field ?? typed.field.value,
        amount: typed.amount.value})),
    addMember() {
      const {element, read} = editor("Member");
      offer("Add a member", element, "Add",
        () => change({op: "add_member", member: encoded(read())}));
    },
    setField(field, old = "") {
      const {element, read} = editor("Value", bytesOf(old));
      offer("Set a field", [fieldName(field), element], "Save", typed => {
        const wanted = field ?? typed.field.value;
        const isIt = each => JSON.stringify(each.field) === JSON.stringify(wanted);
        return change({op: "set_field", field: wanted, value: encoded(read())},
          values => values[0]?.fields?.find(isIt));
      });
    },
    remove: (what, given) => linkButton("Remove", () => offer(`Remove this ${what}?`, name(given),
      "Remove", () => change({op: `remove_${what}`, [what]: given})), `Remove ${lineOf(given)}`),
  };
}

/** Returns the content and the buttons of a merging key. Without a value, it can get any type. */
export function mergingParts(value, actions) {
  const changes = changesOf(actions);
  const buttons = {
    counter: [button("Add to counter…", changes.add)],
    set: [button("Add member…", changes.addMember)],
    map: [button("Set field…", () => changes.setField()),
      button("Add to field…", () => changes.addToField())],
  };
  if (!value) return {buttons: Object.values(buttons)};
  const fieldRow = ({field, type, value: held}) => [name(field), name(held), type, [
    type === "counter" ? linkButton("Add", () => changes.addToField(field), `Add ${lineOf(field)}`)
      : linkButton("Edit", () => changes.setField(field, held), `Edit ${lineOf(field)}`),
    changes.remove("field", field)]];
  const content = {
    counter: () => el("p", {class: "figure"}, value.value),
    set: () => [small(counted(value.members.length, "member")),
      table({Member: "words", "": "actions"},
        value.members.map(member => [name(member), changes.remove("member", member)]))],
    map: () => [small(counted(value.fields.length, "field")),
      table({Field: "words", Value: "words", Type: "", "": "actions"}, value.fields.map(fieldRow))],
  };
  return {content: content[value.type](), buttons: buttons[value.type]};
}

const pairsOf = cells => cells.flatMap((cell, i) =>
  (i % 2 ? [] : el("span", {class: "key"}, `${lineOf(cell)}: ${lineOf(cells[i + 1] ?? "")}`)));

const REDIS_TABLES = {
  list: [{Index: "", Element: "words"}, ([element], i) => [String(i), name(element)]],
  set: [{Member: "words"}, ([member]) => [name(member)]],
  zset: [{Member: "words", Score: "number"}, ([member, score]) => [name(member), score]],
  hash: [{Field: "words", Value: "words", Expires: "words"},
    ([field, value, ms]) => [name(field), name(value), ms > 0 && moment(ms)]],
  stream: [{Id: "", Fields: "words"}, ([id, ...cells]) => [id, pairsOf(cells)]],
};

/** `first` is the Redis key with the first page of its elements. */
export function redisElements(place, first) {
  const {type} = first.values[0];
  const [columns, rowOf] = REDIS_TABLES[type];
  const read = async cursor => {
    const page = await ask("redis", {...fieldsOf(place), cursor});
    if (page.values[0].type !== type) throw new RangeError("the key has another type now");
    return page;
  };
  return pagedTable({columns, rowOf, read, first, none: "There are no elements."});
}
