// The things that a user does in the file browser, or expects to see there.

import assert from "node:assert/strict";
import {createHash} from "node:crypto";
import {readFile} from "node:fs/promises";
import {follows, misses, presses, sees} from "./steps.js";

const dialog = page => page.locator("#file-dialog");

/** Waits until the listing has exactly these names. */
export const seesNames = (page, ...names) => page.waitForFunction(wanted =>
  JSON.stringify([...document.querySelectorAll("#folder .key")].map(name => name.textContent))
    === wanted, JSON.stringify(names)).then(() => null);

export const countsNames = (page, number) => page.waitForFunction(wanted =>
  document.querySelectorAll("#folder .key").length === wanted, number).then(() => null);

export const searches = (page, text) => page.getByLabel("Search").fill(text);

export const showsDeletedFiles = page => page.getByLabel("Show deleted files").check();

export async function chooses(page, label, ...paths) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), presses(page, label)]);
  await chooser.setFiles(paths);
}

/** Drops files and folders as the desktop does. */
export async function drops(page, ...files) {
  const session = await page.context().newCDPSession(page);
  for (const type of ["dragEnter", "dragOver", "drop"]) {
    await session.send("Input.dispatchDragEvent",
      {type, x: 700, y: 600, data: {items: [], files, dragOperationsMask: 1}});
  }
}

export async function creates(page, label, name) {
  await presses(page, label);
  await dialog(page).getByLabel("Name").fill(name);
  await presses(page, "Create");
}

export async function createsAndOpensBucket(page, name) {
  await creates(page, "New bucket", name);
  await follows(page, name);
}

async function saved(page, start) {
  const [download] = await Promise.all([page.waitForEvent("download"), start()]);
  const md5 = createHash("md5").update(await readFile(await download.path())).digest("hex");
  return [download.suggestedFilename(), md5];
}

/** Returns the name and the MD5 of the saved file. */
export const downloads = (page, name) => saved(page, () => presses(page, `Download ${name}`));

export const pressesAtVersion = (page, row, name) =>
  dialog(page).locator("tbody tr").nth(row).getByRole("button", {name}).click();

export const downloadsVersion = (page, row) =>
  saved(page, () => pressesAtVersion(page, row, "Download"));

/** Returns the link. */
export async function makesLink(page, name, time) {
  await presses(page, `Link ${name}`);
  await dialog(page).getByLabel("Valid for").selectOption(time);
  await presses(page, "Make link");
  const link = await dialog(page).getByLabel("Link", {exact: true}).inputValue();
  await presses(page, "Close");
  return link;
}

/** Presses a button, reads the question, and answers with the button `answer`. */
export async function confirms(page, label, question, answer) {
  await presses(page, label);
  await sees(page, "#file-dialog[open]", question);
  await presses(page, answer);
}

export const deletes = (page, name, warning) => confirms(page, `Delete ${name}`, warning, "Delete");

export async function closesDialog(page) {
  await presses(page, "Close");
  await misses(page, "#file-dialog");
}

/** Holds back the requests whose URLs have this text, until `letsGo`. */
export const holdsBack = (page, text) => page.route(url => url.href.includes(text), () => {});

export const letsGo = page => page.unrouteAll({behavior: "ignoreErrors"});

/** Breaks the connections of the next requests whose URLs have this text. */
export const loses = (page, text, times = 1) =>
  page.route(url => url.href.includes(text), route => route.abort(), {times});

/** Lets the next such request reach the node, but loses the answer. The body is not sent. */
export const losesAnswer = (page, text) => page.route(url => url.href.includes(text),
  route => route.fetch().then(() => route.abort()), {times: 1});

/** Gives the answer to the next such request another Date header. */
export const datesAnswer = (page, text, date) => page.route(url => url.href.includes(text),
  route => route.fetch().then(
    response => route.fulfill({response, headers: {...response.headers(), date}})), {times: 1});

let delayed = null;
let network = null;

/** Breaks the connection of the next request with this method, and keeps the request. */
export async function delays(page, method) {
  let keep = null;
  delayed = new Promise(resolve => (keep = resolve));
  await page.route(/X-Amz-Signature=/, route => {
    const request = route.request();
    if (!keep || request.method() !== method) return route.fallback();
    const conditions = Object.entries(request.headers()).filter(([name]) => name.startsWith("if-"));
    keep([method, request.url(), Object.fromEntries(conditions)]);
    keep = null;
    return route.abort();
  });
}

/** Returns the method, URL and conditions of that request, so that a test can send it late. */
export const delayedRequest = () => delayed;

/** Limits the speed of uploads; -1 lifts the limit. */
export async function uploadsAt(page, uploadThroughput) {
  network ??= await page.context().newCDPSession(page);
  await network.send("Network.enable");
  await network.send("Network.emulateNetworkConditions",
    {offline: false, latency: 0, downloadThroughput: -1, uploadThroughput});
}

/** Leaves the page although it asks the user to stay. */
export async function leaves(page) {
  page.once("dialog", question => question.accept());
  await page.goto("about:blank");
}

export async function seesProgress(page, least, most) {
  await page.waitForFunction(share =>
    document.querySelector("#jobs progress")?.value > share, least);
  assert.ok(await page.locator("#jobs progress").evaluate(bar => bar.value) < most);
}

async function inNewTab(page, use) {
  const tab = await page.context().newPage();
  try {
    return await use(tab);
  } finally {
    await tab.close();
  }
}

/** Clicks a link on a page of another site, as the reader of a message would. */
export const followsLinkElsewhere = (page, link) => inNewTab(page, async tab => {
  await tab.setContent("<a>file</a>");
  await tab.locator("a").evaluate((element, href) => (element.href = href), link);
  return saved(tab, () => tab.click("a"));
});

/** Opens an uploaded page, and returns its title once that is not "waiting". */
export const visits = (page, url) => inNewTab(page, async tab => {
  await tab.goto(url);
  await tab.waitForFunction(() => document.title !== "waiting");
  return tab.title();
});
