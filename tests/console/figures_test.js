// Tests the console's arithmetic: node figures_test.js

import assert from "node:assert/strict";
import test from "node:test";
import {bytes, capitalized, milliseconds} from "../../node/ports/admin/console/format.js";
import {History, KINDS, percentile} from "../../node/ports/admin/console/history.js";
import {firstOpenRow, linesOf, rowOf, secondsOf} from "../../node/ports/admin/console/result_lines.js";
import {bytesOf, editedAs, textsAt, unescaped} from "../../node/ports/admin/console/values.js";
import {problemsOf} from "../../node/ports/admin/console/verdict.js";

const report = (id, seconds, gets, more) => ({
  id, run: "first", uptime_ms: seconds * 1000, shards: 2, shards_answering: 2, documents: {},
  cpu: {seconds, cores: 4}, disk: {}, network: {}, requests: {failed: 0, refused: 0},
  latency: Object.fromEntries(KINDS.map(kind => [kind, {counts: [kind === "get" ? gets : 0]}])),
  ...more,
});

function historyOf(...answers) {
  const history = new History();
  answers.forEach((nodes, i) => history.add({nodes}, i));
  return history;
}

const throughput = history => history.points.map(point => point.latency?.all[0]);

test("a percentile lies within its range of the histogram", () => {
  const boundsUs = [1000, 3000];
  assert.equal(percentile([50, 50, 0], boundsUs, 0.75), 2);
  assert.equal(percentile([1, 0, 99], boundsUs, 0.99), 3);
  assert.equal(percentile([0, 0, 0], boundsUs, 0.5), null);
});

test("the rates of the nodes are added up", () => {
  const history = historyOf([report("a", 10, 1000), report("b", 50, 0)],
    [report("a", 12, 1200), report("b", 52, 60), {id: "c", error: {}}]);
  assert.deepEqual(throughput(history), [undefined, 130]);
  assert.equal(history.ratesOf("a").cpu, 0.25);
});

test("a silent shard or a restart makes a gap and no spike", () => {
  const history = historyOf([report("a", 1, 1000)], [report("a", 2, 500, {shards_answering: 1})],
    [report("a", 3, 1020)], [report("a", 4, 9000, {run: "second"})]);
  assert.deepEqual(throughput(history), [undefined, undefined, 10, undefined]);
});

test("old points are dropped", () => {
  assert.equal(historyOf(...Array(1000).fill([])).points.length, 900);
});

test("the verdict includes what only another node knows", () => {
  const dead = {level: "degraded", node: null, text: "c is dead"};
  const disk = {level: "critical", node: "b", text: "check the disk of this node"};
  const problems = problemsOf({
    self: {id: "a"}, status: {problems: [dead]}, nodes: new Map([["b", {member: true}]]),
    reports: [{id: "b", name: "b", documents: {status: {problems: [dead, disk]}}}],
  });
  assert.deepEqual(problems.map(each => each.text), ["check the disk of node b", "c is dead"]);
});

test("names keep their small letters", () => {
  assert.deepEqual(["node a", "b1e2cda5 waits", "tls.key is empty"].map(capitalized),
    ["Node a", "b1e2cda5 waits", "tls.key is empty"]);
});

test("numbers get a fitting unit", () => {
  assert.deepEqual([0, 999_900, null].map(bytes), ["0 B", "1 MB", "–"]);
  assert.deepEqual([0.254, 1500].map(milliseconds), ["0.25 ms", "1.5 s"]);
});

test("a time is seconds, milliseconds or ISO 8601 text, which is in UTC without a zone", () => {
  for (const time of [1767225600, "1767225600", 1767225600000, "2026-01-01", "2026-01-01 00:00",
    "2026-01-01T00:00:00.000Z", "2026-01-01T02:00:00+02:00"]) {
    assert.equal(secondsOf(time), 1767225600, time);
  }
  for (const time of [42, 1e18, null, true, [1767225600], "", "host 1", "2026-13-01"]) {
    assert.equal(secondsOf(time), NaN, time);
  }
});

test("each numeric column is a line, for each combination of the texts", () => {
  const {times, lines} = linesOf([
    '{"host": "a", "time": 1767225601, "n": 1, "mean": null}',
    '{"at": 1767225600, "host": "b", "n": -2, "404": 3}', "[1]", '{"n": 7}', undefined,
  ].map(rowOf));
  assert.deepEqual(times, [1767225600, 1767225601]);
  assert.deepEqual(lines.map(({label, values}) => [label, ...values]),
    [["404 · b", 3, undefined], ["n · a", undefined, 1], ["n · b", -2, undefined]]);
});

test("a line breaks where its rows are missing", () => {
  const rows = [0, 2, 4, 10, 12].map(timeS => ({timeS, labels: [], numbers: [["n", 1]]}));
  const {times, lines, stepS} = linesOf(rows);
  assert.deepEqual([times, lines[0].values, stepS],
    [[0, 2, 4, 6, 10, 12], [1, 1, 1, null, 1, 1], 2]);
});

const valuesOf = (...lines) => linesOf(lines.flatMap((times, i) => times.map(
  timeS => ({timeS, labels: [], numbers: [[`n${i}`, 1]]})))).lines.map(line => line.values);

test("a gap is a gap in all its length, also where other lines have rows", () => {
  assert.deepEqual(valuesOf([0, 1, 5, 6], [0, 1, 2, 3, 4, 5, 6])[0],
    [1, 1, null, null, null, 1, 1]);
  assert.deepEqual(valuesOf([0, 2, 8], [1, 3, 5, 7])[0],
    [1, undefined, 1, null, null, null, null, 1]);
});

test("a line breaks even if it has more gaps than steps, but not at rows that come late", () => {
  assert.deepEqual(valuesOf([0, 1, 4, 7]), [[1, 1, null, 1, null, 1]]);
  assert.deepEqual(valuesOf([0, 3], [0, 1, 2, 3])[0], [1, null, null, 1]);
  assert.ok(!valuesOf([0, 10, 21, 30, 31, 40, 52, 60])[0].includes(null));
});

test("the time in which the page has not asked is a gap", () => {
  const history = new History();
  for (const timeS of [0, 2, 300]) history.add({nodes: [report("a", timeS, 0)]}, timeS);
  assert.deepEqual(history.points.map(point => "latency" in point), [false, true, false, true]);
});

test("an update reads the newest times again, or all rows if they are not sorted by time", () => {
  const rowsAt = (...times) => times.map(timeS => ({timeS}));
  assert.equal(firstOpenRow(rowsAt(1, 1, 2, 2, 3, 3, 4)), 2);
  assert.equal(firstOpenRow(rowsAt(1, 2, 3, 4, 1, 2, 3, 4)), 0);
});

test("a path finds what an index finds", () => {
  const json = '{"log.level": "a", "items": [{"n": 1.10}, {"n": [NaN, null]}], "at": [3, 4]}';
  assert.deepEqual(textsAt(json, ["log.level", "items.n", "at.1", "items", "length", "at.length"]),
    [["a"], ["1.10", "NaN", "null"], ["4"], [], [], []]);
  for (const odd of ['{"a": "b', {base64: "/w=="}, undefined]) {
    assert.deepEqual(textsAt(odd, ["a"]), [[]]);
  }
});

test("only JSON loses its escapes, and stays JSON", () => {
  assert.equal(unescaped(String.raw`["\u00e9\ud83c\udf52", "\\u00e9\"", 1.10]`),
    String.raw`["é🍒", "\\u00e9\"", 1.10]`);
  assert.equal(unescaped(String.raw`say "\u00e9"`), String.raw`say "\u00e9"`);
});

test("an editor keeps all line ends, or refuses the text", () => {
  for (const stored of ["a\nb␍", "a\r\nb␍", "a\r\nb\n", "\r\r\n"]) {
    const {text, restore} = editedAs("Text", bytesOf(stored));
    assert.deepEqual([text.includes("\r"), restore(text)], [false, stored]);
  }
  assert.throws(() => editedAs("Text", bytesOf("\r␍")), RangeError);
});
