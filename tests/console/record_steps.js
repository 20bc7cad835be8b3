// The things that a user does on the page Records, or expects to see there.

import {misses, presses, sees} from "./steps.js";

/** Waits until the elements of the selector have exactly these texts. */
export const seesExactly = (page, selector, ...texts) => page.waitForFunction(([css, wanted]) =>
  JSON.stringify([...document.querySelectorAll(css)].map(each => each.textContent)) === wanted,
[selector, JSON.stringify(texts)]).then(() => null);

/** Presses "Show more" until the list ends. Returns the texts of a column. */
export async function listsAll(page, column) {
  await page.locator("#found :is(tbody, button)").first().waitFor();
  // The page ignores a press while it reads.
  await page.waitForFunction(() => !document.querySelector("#found button")?.dispatchEvent(
    new MouseEvent("click")), null, {polling: 50});
  return page.locator(`#found tbody td:nth-child(${column})`).allTextContents();
}

/** Fills in the fields of a form by their labels, and presses its button. */
export async function submits(page, selector, fields, label) {
  const form = page.locator(selector);
  for (const [name, value] of Object.entries(fields)) {
    const choice = form.getByRole("combobox", {name, exact: true});
    if (value === true) await form.getByLabel(name).check();
    else if (/^Bucket$|^Find by$| as$/.test(name)) await choice.selectOption(value);
    else await form.getByRole("textbox", {name, exact: true}).fill(value);
  }
  await form.getByRole("button", {name: label, exact: true}).click();
}

/** Opens the form of a change with the button `start`, submits it, and waits for the success. */
export async function changes(page, start, fields, label) {
  await presses(page, start);
  await submits(page, "#record-change", fields, label);
  await misses(page, "#record-change form");
  await sees(page, "#record .good");
}

/** Types at the end of the editor, key by key. */
export async function appends(page, text) {
  await page.locator("#record-change textarea").press("Control+End");
  await page.keyboard.type(text);
}

/** Presses a button while the page's clock shows another time. */
export async function pressesAt(page, label, ms) {
  await page.getByRole("button", {name: label, exact: true}).evaluate((button, time) => {
    const {now} = Date;
    Date.now = () => time;
    button.click();
    Date.now = now;
  }, ms);
}

/** Answers the page's requests for the state of the indexes with this list. */
export async function getsIndexes(page, indexes) {
  await page.route("**/v1/indexes", route => route.fulfill({json: {indexes}}));
}

/** Saves pictures of the page in both themes and sizes. `path` is the start of their names. */
export async function photographs(page, path) {
  const usual = page.viewportSize();
  for (const [colorScheme, width] of [["dark", 360], ["light", 360], ["dark", usual.width],
    ["light", usual.width]]) {
    await page.emulateMedia({colorScheme});
    await page.setViewportSize({...usual, width});
    await page.screenshot({path: `${path}-${colorScheme}-${width}.png`, fullPage: true});
  }
}
