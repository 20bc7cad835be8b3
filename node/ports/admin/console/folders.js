// The page that browses the files of the S3 buckets. Its address names the folder and the search.

import {get} from "./api.js";
import {filesOfDrop, filesOfInput} from "./chosen_files.js";
import {byId, el, empty, fill, linkButton, pill, plainName, sentence, small, table} from "./dom.js";
import * as actions from "./file_actions.js";
import {closeDialog} from "./file_dialog.js";
import {bytes, moment, visible} from "./format.js";
import {addJobs, cancelJobs, clearJobs, refuseJobs} from "./jobs.js";
import {NoAnswer, reasonOf} from "./s3.js";
import {upload} from "./s3_changes.js";
import {listBuckets, listFiles, listWithDeleted, settingsOf} from "./s3_listings.js";

const TYPING_MS = 250;
const AFTER_CHANGE_MS = 300;

const fields = byId("folder-tools").elements;
let access = null;  // the answer of /v1/files
let user;  // the user whose jobs are shown
let folder = null;  // the place in the address, and all that was read for it
let typing = null;
let isRefreshDue = false;
let refreshes = Promise.resolve();

export const isFilePage = () => /^#files($|\?)/.test(location.hash);
const linkTo = place =>
  `#files?${new URLSearchParams(Object.entries(place).filter(([, value]) => value))}`;
const linkWithin = ({bucket, deleted}, prefix, search) => linkTo({bucket, prefix, search, deleted});

/** Splits the start of a name into its folders and the rest. */
function placeOf(text) {
  const end = text.lastIndexOf("/") + 1;
  return [text.slice(0, end), text.slice(end)];
}

function breadcrumbs(shown) {
  const parts = shown.prefix.match(/[^/]*\//g) ?? [];
  const link = (href, text) => el("a", {href}, el("bdi", {}, visible(text)));
  return [link("#files", "Buckets"), shown.bucket && [" / ", link(linkWithin(shown), shown.bucket)],
    parts.map((part, i) =>
      [" / ", link(linkWithin(shown, parts.slice(0, i + 1).join("")), part.slice(0, -1) || "/")])];
}

const nameLink = (href, name) => el("a", {href, class: "key"}, visible(name));

function entryRow(shown, entry) {
  const name = entry.name.slice(shown.prefix.length) || "(no name)";
  const action = (label, act) => linkButton(label, () => act(shown, entry),
    `${label} ${visible(name)}`);
  if (entry.isFolder) {
    return [nameLink(linkWithin(shown, entry.name), name), null, null,
      action("Delete", actions.askToDeleteFolder)];
  }
  const versions = shown.settings.versioning !== "" && action("Versions", actions.showVersions);
  if (entry.isDeleted) {
    return [el("s", {class: "faint"}, plainName(name)), "deleted", moment(entry.timeMs), versions];
  }
  return [plainName(name), bytes(entry.size), moment(entry.timeMs),
    [action("Download", actions.download), action("Link", actions.askForLink), versions,
      action("Delete", actions.askToDeleteFile)]];
}

function failure(shown) {
  const {error, bucket, prefix} = shown;
  // A user with a grant for a prefix may not list the folders above it.
  const own = access.prefixes.filter(grant => error.code === "AccessDenied"
    && grant.bucket === bucket && grant.prefix.startsWith(prefix) && grant.prefix !== prefix);
  if (own.length > 0) {
    return [small("You may see only names that begin with these prefixes."),
      table({Name: "words"}, [...new Set(own.map(grant => grant.prefix))]
        .map(start => [nameLink(linkWithin(shown, ...placeOf(start)), start)]))];
  }
  return [el("p", {class: "bad", role: "alert"}, sentence(reasonOf(error))),
    error instanceof NoAnswer && el("p", {},
      sentence("Your browser must reach that port, too. With a tunnel, also forward that port. "
        + "Behind a proxy or a mapped port, set `s3.url` in the node's configuration. "),
      el("a", {href: `${error.origin}/health`, target: "_blank", rel: "noopener"}, "Try the port"),
      " to see the browser's own error, such as an unknown certificate.")];
}

function contents(shown) {
  const {bucket, prefix, search, next, error} = shown;
  if (!shown.entries) return error ? failure(shown) : empty("Reading…");
  // An empty object with the name of the folder only marks the folder.
  const entries = shown.entries.filter(entry => entry.name !== prefix || entry.size > 0);
  const none = search ? "No name begins like this." : bucket
    ? "This folder is empty. Drop files here to upload them." : "You have no buckets yet.";
  return [
    entries.length === 0 ? !next && empty(none) : bucket
      ? table({Name: "words", Size: "number", Changed: "number", "": "actions"},
        entries.map(entry => entryRow(shown, entry)))
      : table({Name: "words", Created: "number"}, entries.map(({name, timeMs}) =>
        [nameLink(linkTo({bucket: name}), name), moment(timeMs)])),
    // A policy can open a bucket that the list leaves out.
    !bucket && search && entries.length === 0 && el("p", {class: "links"},
      el("a", {href: linkTo({bucket: search})}, "Open the bucket with this name")),
    next && el("p", {class: "links"}, el("button", {onclick: () => readMore(shown)}, "Show more")),
  ];
}

/** If the focused row goes, the heading takes the focus, so that the keyboard keeps its place. */
function fillFolder(...rows) {
  const focused = document.activeElement;
  fill(byId("folder"), rows);
  if (focused && !focused.isConnected) byId("folder-path").focus({preventScroll: true});
}

function show(shown) {
  if (shown !== folder) return;
  const {bucket, settings: {versioning, isPublic, hasLock}} = shown;
  document.title =
    [visible(shown.prefix), bucket || "Files", "Coterie"].filter(Boolean).join(" · ");
  fill(byId("folder-path"), breadcrumbs(shown));
  fill(byId("folder-marks"), isPublic && pill("public", "warning"), " ",
    versioning === "Enabled" && pill(hasLock ? "object lock" : "versions", ""));
  byId("folder-tools").hidden = !access.url;
  fields.upload.hidden = fields.upload_folder.hidden = !bucket;
  fields.deleted.parentElement.hidden =
    !shown.deleted && (!bucket || !shown.entries || versioning === "");
  fill(fields.create, bucket ? "New folder" : "New bucket");
  fillFolder(access.url ? contents(shown) : empty(sentence("This node has no S3 port. "
    + "Set `s3.listen`, or set `s3.url` to the S3 port of another node.")));
}

function readPage({bucket, prefix, search, deleted}, next) {
  if (!bucket) return listBuckets(search, next);
  const list = deleted ? listWithDeleted : listFiles;
  return list({bucket, prefix: prefix + search, delimiter: "/"}, next);
}

/** Reads the listing anew, with as many pages as are shown. */
async function read(shown) {
  const reading = ++shown.readings;
  const found = {entries: [], next: {}, error: null};
  const settings = shown.bucket ? settingsOf(shown.bucket) : {};
  try {
    for (let pages = 0; pages < shown.pages && found.next; ++pages) {
      const {entries, next} = await readPage(shown, found.next);
      Object.assign(found, {entries: found.entries.concat(entries), next});
    }
  } catch (error) {
    Object.assign(found, {entries: null, error});
  }
  found.settings = await settings;
  if (reading === shown.readings) show(Object.assign(shown, found));
}

function readMore(shown) {
  ++shown.pages;
  read(shown);
}

// Many uploads may end in one second. They share one reading, and readings do not overlap.
function refreshSoon() {
  if (isRefreshDue) return;
  isRefreshDue = true;
  refreshes = refreshes.then(async () => {
    await new Promise(resolve => setTimeout(resolve, AFTER_CHANGE_MS));
    isRefreshDue = false;
    if (folder) await read(folder);
  });
}

function openFolder() {
  const place = new URLSearchParams(location.hash.slice("#files".length));
  const [prefix, rest] = placeOf(place.get("prefix") ?? "");
  const bucket = place.get("bucket") ?? "";
  folder = {bucket, prefix, search: rest + (place.get("search") ?? ""),
    deleted: place.get("deleted") && "true", pages: 1, readings: 0, onChange: refreshSoon,
    settings: {versioning: ""}};
  fields.search.value = folder.search;
  fields.deleted.checked = Boolean(folder.deleted);
  show(folder);
  if (access.url) read(folder);
}

/** Leaves the folder that was shown, and opens the one in the address. Jobs go on. */
export function turnFolder() {
  folder = null;
  clearTimeout(typing);
  closeDialog();
  fillFolder();
  if (access && isFilePage()) openFolder();
}

/** Forgets all names, before another user logs in. */
export function clearFiles() {
  access = null;
  turnFolder();
}

/** Cancels the jobs of any other user, so that they do not go on with this user's rights. */
export function cancelJobsUnlessOf(name) {
  if (name !== user) cancelJobs();
}

/** Forgets all that was shown to any other user. */
export function noteUser(name) {
  if (name === user) return;
  user = name;
  clearJobs();
  clearFiles();
}

/** Asks the node where the S3 port is. Throws if it does not answer, or wants a log-in. */
export async function updateFiles() {
  access = await get("v1/files");
  if (!folder) turnFolder();
}

function uploadInto({bucket, prefix}, chosen) {
  addJobs(chosen.map(({file, path}) => ({
    verb: "Uploading", bucket, name: prefix + path, size: file.size, mayReplace: true,
    onEnd: refreshSoon, work: job => upload(job, {bucket, name: prefix + path}, file),
  })));
}

function choose(attributes) {
  const into = folder;
  const input = el("input", {type: "file", multiple: "", ...attributes});
  input.onchange = () => uploadInto(into, filesOfInput(input));
  byId("chooser").replaceChildren(input);
  input.click();
}

// The address changes without an event, so the field keeps its focus.
function search() {
  clearTimeout(typing);
  if (!folder) return;
  Object.assign(folder, {search: fields.search.value, deleted: fields.deleted.checked && "true",
    pages: 1});
  history.replaceState(null, "", linkWithin(folder, folder.prefix, folder.search));
  read(folder);
}

fields.upload.onclick = () => choose({});
fields.upload_folder.onclick = () => choose({webkitdirectory: ""});
fields.create.onclick = () => actions.askForNew(folder);
fields.deleted.onchange = search;
fields.search.oninput = () => {
  clearTimeout(typing);
  typing = setTimeout(search, TYPING_MS);
};
byId("folder-tools").onsubmit = event => {
  event.preventDefault();
  search();
};
// Without these two, the browser would open a dropped file in place of the console.
window.ondragover = event => {
  if (!event.dataTransfer.types.includes("Files")) return;
  event.preventDefault();
  event.dataTransfer.dropEffect = folder?.bucket ? "copy" : "none";
};
window.ondrop = event => {
  if (!event.dataTransfer.types.includes("Files")) return;
  event.preventDefault();
  const into = folder;
  if (!into?.bucket) return;
  filesOfDrop(event.dataTransfer).then(chosen => uploadInto(into, chosen),
    () => refuseJobs("The browser cannot read some of the dropped files."));
};
