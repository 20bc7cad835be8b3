// What a user can do with one file or folder: download it, link to it, see its versions, delete it.

import {post} from "./api.js";
import {el, empty, fill, linkButton, pill, plainName, sentence, small, table} from "./dom.js";
import {closeDialog, openDialog} from "./file_dialog.js";
import {bytes, count, counted, moment} from "./format.js";
import {addJobs} from "./jobs.js";
import {S3Refusal, reasonOf, s3} from "./s3.js";
import {bringBack, deleteFile, deleteFolder} from "./s3_changes.js";
import {listFiles, listVersions, settingsOf} from "./s3_listings.js";

const LINK_TIMES = {"10 minutes": 600, "1 hour": 3600, "1 day": 86400, "7 days": 604800};
// The browser can resume a broken download for this long.
const DOWNLOAD_S = 3600;
const FRAME_MS = 600000;

/** Checks first that the file can be read, so that nobody gets a link that fails. */
async function linkTo(target, seconds, version) {
  const query = version ? {versionId: version} : {};
  await s3({...target, method: "HEAD", query}).catch(async error => {
    // The answer to HEAD has no message.
    if (!(error instanceof S3Refusal)) throw error;
    await s3({...target, method: "GET", query, headers: {Range: "bytes=0-0"}});
  });
  return post("v1/files/link", {...target, seconds, version});
}

// In a frame, an error cannot replace the console, and the sandbox lets no page run.
async function save(target, version) {
  const {url} = await linkTo(target, DOWNLOAD_S, version);
  const frame = el("iframe", {hidden: "", sandbox: "allow-downloads", src: url});
  document.body.append(frame);
  setTimeout(() => frame.remove(), FRAME_MS);
}

export const download = ({bucket}, {name}) => save({bucket, name}).catch(error => openDialog({
  title: "The download has failed",
  body: [plainName(name), el("p", {class: "bad"}, sentence(reasonOf(error)))],
}));

export function askForLink({bucket}, {name}) {
  const time = el("select", {}, Object.entries(LINK_TIMES).map(([words, seconds]) =>
    el("option", {value: seconds, selected: seconds === 3600 && ""}, words)));
  const result = el("div", {"aria-live": "polite"});
  time.onchange = () => fill(result);
  const act = async () => {
    const {url, expires_ms} = await linkTo({bucket, name}, Number(time.value));
    const field = el("input", {readonly: "", value: url, "aria-label": "Link"});
    // Without https, a page has no navigator.clipboard.
    const copy = ({target}) => {
      field.select();
      if (document.execCommand("copy")) fill(target, "Copied");
    };
    const isLocal = /^(localhost|127\.[\d.]+|\[::1\])$/.test(new URL(url).hostname);
    result.replaceChildren(
      el("div", {class: "row"}, field, el("button", {type: "button", onclick: copy}, "Copy")),
      small(`The link expires on ${moment(expires_ms)}.`),
      el("p", {class: "warning"}, isLocal
        && sentence("This address works only on your own computer. `s3.url` sets another one.")));
    field.select();
  };
  openDialog({title: "Link to a file", label: "Make link", act, stays: true, body: [plainName(name),
    el("p", {}, "Anybody who has the link can download the file, as long as you may read it."),
    el("label", {}, "Valid for", time), result]});
}

export function showVersions({bucket, onChange}, {name}) {
  const target = {bucket, name};
  const list = el("div", {}, empty("Reading…"));
  const attempt = openDialog({title: "Versions", body: [plainName(name), list]});
  const restore = file => attempt(async () => {
    const act = async () => addJobs([{verb: "Bringing back", ...target, size: file.size,
      onEnd: onChange, work: job => bringBack(job, target, file)}]);
    if ((await settingsOf(bucket)).versioning === "Enabled") return act().then(closeDialog);
    openDialog({title: "Replace the latest version?", label: "Replace", act, body: [plainName(name),
      el("p", {class: "warning"}, "Versioning may be suspended. Then this permanently replaces "
        + "the copy that was written without versioning.")]});
  });
  const erase = file => openDialog({
    title: "Erase this version?", label: "Erase",
    act: () => deleteFile(bucket, file, {query: {versionId: file.version}}).finally(onChange),
    body: [plainName(name), el("p", {}, `${moment(file.timeMs)} · ${bytes(file.size)}`),
      el("p", {class: "warning"}, "This frees its space. You cannot undo it.")],
  });
  const action = (label, file, act) => linkButton(label, act, `${label} ${moment(file.timeMs)}`);
  const row = file => [
    [moment(file.timeMs), file.isLatest && [" ", pill("latest", "")]],
    file.isDeleted ? "deleted" : bytes(file.size),
    !file.isDeleted && [action("Download", file, () => attempt(() => save(target, file.version))),
      !file.isLatest && [action("Bring back", file, () => restore(file)),
        action("Erase", file, () => erase(file))]],
  ];
  const read = (known, from) => attempt(async () => {
    const {entries, next} = await listVersions(target, from);
    const all = [...known, ...entries];
    fill(list, table({Written: "words", Size: "number", "": "actions"}, all.map(row)),
      next && linkButton("Show more", () => read(all, next)),
      small("Bring back writes a copy of a version as the latest one."));
  });
  read([]);
}

/** Says whether a delete can be undone. The settings may have changed since the listing. */
function warningOfDelete(bucket) {
  const warning = el("p", {class: "warning"}, "You may not be able to undo this.");
  settingsOf(bucket).then(({versioning}) => {
    if (versioning === "") fill(warning, "You cannot undo this.");
    if (versioning !== "Enabled") return;
    warning.replaceWith(el("p", {}, "The bucket keeps versions, so you can bring each file back."));
  });
  return warning;
}

export function askToDeleteFile({bucket, onChange}, file) {
  const act = () => deleteFile(bucket, file).finally(onChange).catch(error => {
    if (error.code !== "PreconditionFailed") throw error;
    throw new S3Refusal(412, "", "the file has changed since it was listed, so it was not deleted");
  });
  openDialog({title: "Delete this file?", label: "Delete", act,
    body: [plainName(file.name), warningOfDelete(bucket)]});
}

export function askToDeleteFolder({bucket, onChange}, {name: prefix}) {
  const counting = listFiles({bucket, prefix});
  const contents = el("p", {}, "Counting its files…");
  const act = async () => {
    const first = await counting;
    addJobs([{verb: "Deleting", bucket, name: prefix, onEnd: onChange,
      work: job => deleteFolder(job, {bucket, prefix}, first)}]);
  };
  const attempt = openDialog({title: "Delete this folder with all its files?", label: "Delete", act,
    body: [plainName(prefix), contents, warningOfDelete(bucket)]});
  attempt(async () => {
    const {entries, next} = await counting;
    const files = entries.filter(file => file.size > 0 || !file.name.endsWith("/"));
    fill(contents, next ? `It has more than ${count(files.length)} files.`
      : `It has ${counted(files.length, "file")}.`);
  });
}

/** Asks for a name, and creates a folder. Outside of buckets, it creates a bucket. */
export function askForNew({bucket, prefix, onChange}) {
  const field = el("input", {required: "", pattern: "[^\\/]+", title: "A name without slashes"});
  // A folder is an empty object whose name ends with a slash.
  const act = () => s3(bucket
    ? {method: "PUT", bucket, name: `${prefix}${field.value}/`, headers: {"If-None-Match": "*"}}
    : {method: "PUT", bucket: field.value}).finally(onChange).catch(error => {
    if (error.code !== "PreconditionFailed") throw error;
  });
  openDialog({title: bucket ? "New folder" : "New bucket", label: "Create", act,
    body: el("label", {}, "Name", field)});
}
