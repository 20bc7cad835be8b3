// The uploads and other long changes of files: their queue, and the panel that shows them.

import {bar, byId, el, fill, plainName, sentence, small} from "./dom.js";
import {openDialog} from "./file_dialog.js";
import {bytes, count, counted} from "./format.js";
import {reasonOf} from "./s3.js";

// A browser opens six connections to one port. Two stay free for listings and downloads.
const RUNNING_MOST = 4;
const WAITING_MOST = 100000;
const FAILED_SHOWN = 20;
const REDRAW_MS = 100;

let waiting = [];
const running = new Set();
let failed = [];
let finished = 0;
let cancelled = 0;
let refusal = null;
let isRedrawDue = false;

const isConflict = job => job.mayReplace && job.error.code === "PreconditionFailed";
const button = (label, onclick) => el("button", {onclick}, label);

function redrawSoon() {
  if (isRedrawDue) return;
  isRedrawDue = true;
  setTimeout(() => {
    isRedrawDue = false;
    showJobs();
  }, REDRAW_MS);
}

async function run(job) {
  const stopper = new AbortController();
  const advance = done => {
    job.done = done;
    redrawSoon();
  };
  Object.assign(job, {done: 0, signal: stopper.signal, cancel: () => stopper.abort(), advance});
  running.add(job);
  try {
    await job.work(job);
    ++finished;
  } catch (error) {
    if (job.signal.aborted) ++cancelled;
    else failed.push(Object.assign(job, {error}));
  }
  running.delete(job);
  job.onEnd();
  startNext();
}

function startNext() {
  while (running.size < RUNNING_MOST && waiting.length > 0) run(waiting.shift());
  redrawSoon();
}

/**
 * Queues jobs. Each has a `verb`, a `bucket`, a `name`, the functions `work` and `onEnd`, and a
 * `size` if its progress counts bytes. With `mayReplace`, the user can repeat it with `replaces`
 * set.
 */
export function addJobs(jobs) {
  if (waiting.length + jobs.length > WAITING_MOST) {
    return refuseJobs(`At most ${count(WAITING_MOST)} files can wait. Use an S3 client for more.`);
  }
  if (running.size === 0 && failed.length === 0) finished = cancelled = 0;
  refusal = null;
  waiting = waiting.concat(jobs);
  startNext();
}

export function refuseJobs(reason) {
  refusal = `Nothing was added. ${reason}`;
  redrawSoon();
}

export function cancelJobs() {
  cancelled += waiting.length;
  waiting = [];
  for (const job of running) job.cancel();
}

/** Cancels all jobs, and forgets those that have ended. */
export function clearJobs() {
  cancelJobs();
  failed = [];
  finished = cancelled = 0;
  refusal = null;
  redrawSoon();
}

// This skips jobs that are no longer failed, so a double click repeats each job once.
function repeat(jobs, replaces) {
  const chosen = new Set(jobs);
  const again = failed.filter(job => chosen.has(job));
  failed = failed.filter(job => !chosen.has(job));
  addJobs(again.map(job => ({...job, replaces: replaces || job.replaces})));
}

const pathOf = job => plainName(`${job.bucket}/${job.name}`);

// The rows move while jobs run, so a click alone must not replace a file.
const askToReplace = jobs => openDialog({
  title: `Replace ${counted(jobs.length, "file")}?`, label: "Replace",
  body: [jobs.slice(0, FAILED_SHOWN).map(pathOf),
    jobs.length > FAILED_SHOWN && small(`and ${count(jobs.length - FAILED_SHOWN)} more`)],
  act: async () => repeat(jobs, true),
});

const jobRow = (job, action, ...details) => el("div", {class: "job"},
  el("div", {class: "row"}, pathOf(job), action), details);

function runningRow(job) {
  const hasSize = job.size !== undefined;
  return jobRow(job, null, hasSize && bar(job.done / job.size, job.verb),
    small(`${job.verb} · `,
      hasSize ? `${bytes(job.done)} of ${bytes(job.size)}` : counted(job.done, "file")));
}

const failedRow = job => (isConflict(job)
  ? jobRow(job, button("Replace…", () => askToReplace([job])),
    el("p", {class: "warning"}, job.error.wasRepeated
      ? "A file with this name exists. It may be your own upload, because an answer was lost."
      : "Not uploaded, because a file with this name exists."))
  : jobRow(job, !job.error.isFinal && button("Try again", () => repeat([job])),
    el("p", {class: "bad"}, `${job.verb} has failed. `, sentence(reasonOf(job.error)))));

function showJobs() {
  const conflicts = failed.filter(isConflict);
  const others = failed.filter(job => !isConflict(job));
  const counts = [[running.size + waiting.length, "to do"], [finished, "done"],
    [conflicts.length, "already there"], [others.length, "failed"], [cancelled, "cancelled"]];
  byId("jobs-card").hidden = !refusal && counts.every(([number]) => number === 0);
  fill(byId("jobs-error"), refusal);
  fill(byId("jobs-now"), counts.filter(([number]) => number > 0)
    .map(([number, words]) => `${count(number)} ${words}`).join(" · "));
  // The buttons keep their places while the rows of running jobs come and go.
  Object.assign(byId("jobs-replace"),
    {hidden: conflicts.length < 2, onclick: () => askToReplace(conflicts)});
  const repeatable = others.filter(job => !job.error.isFinal);
  Object.assign(byId("jobs-repeat"),
    {hidden: repeatable.length < 2, onclick: () => repeat(repeatable)});
  byId("jobs-cancel").hidden = running.size === 0;
  byId("jobs-close").hidden = running.size > 0;
  fill(byId("jobs"), failed.slice(0, FAILED_SHOWN).map(failedRow), [...running].map(runningRow));
}

byId("jobs-cancel").onclick = cancelJobs;
byId("jobs-close").onclick = clearJobs;
window.addEventListener("beforeunload", event => running.size > 0 && event.preventDefault());
