// The things that a user does on the page, or expects to see there.

import assert from "node:assert/strict";

const button = (page, name) => page.getByRole("button", {name, exact: true});

export async function opens(page, url) {
  await page.goto(url);
}

export const sees = (page, selector, pattern = "") =>
  page.locator(selector, {hasText: new RegExp(pattern)}).first().waitFor();

export const misses = (page, selector) => page.locator(selector).first().waitFor({state: "hidden"});

export const presses = (page, name) => button(page, name).press("Enter");

export async function orders(page, name) {
  await presses(page, name);
  await presses(page, "Confirm");
  await misses(page, "#order");
}

export async function logsIn(page, user, password) {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

export async function explainsByKeyboard(page, key) {
  await page.keyboard.press("/");
  await page.keyboard.type(`${key}\n`);
}

export const follows = (page, name) => page.getByRole("link", {name, exact: true}).click();

export const choosesBucket = (page, name) => page.locator("#choice select").selectOption(name);

export async function reloads(page) {
  await page.reload();
}

export const clicksHotKey = (page, key) => button(page.locator("#hot-keys"), key).click();

export async function keepsFocus(page, name) {
  await button(page, name).focus();
  const before = await page.textContent("#source");
  await page.locator("#source", {hasNotText: before}).waitFor();
  assert.equal(await page.textContent(":focus"), name);
}

export async function getsAVerdictWithoutReports(page) {
  await page.route("**/v1/activity", route => route.abort());
  await sees(page, "#verdict", "2 live nodes sent no report");
  await misses(page, "#gone");
  await page.unrouteAll();
}

export async function fitsOnAPhone(page) {
  const usual = page.viewportSize();
  await page.setViewportSize({width: 360, height: 740});
  await page.waitForFunction(() => document.documentElement.scrollWidth <= 360);
  await page.setViewportSize(usual);
}

export async function followsTheTheme(page) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({colorScheme});
    const color = await page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    assert.equal(color.match(/\d+/)[0] < 128, colorScheme === "dark");
  }
}
