// The things that a reader does with the manual. They add to the steps of tests/console.
/* global document */

import assert from "node:assert/strict";

const requests = new Set();

export function recordsRequests(page) {
  requests.clear();
  page.context().on("request", request => requests.add(request.url()));
}

export const recordedRequests = () => [...requests];

// Follows the result for `target`, which must be the best one of its page.
export async function finds(page, query, target) {
  await page.getByRole("textbox", {name: "Search"}).fill(query);
  const result = page.locator(`.md-search-result__item > a[href$="/${target}"]`);
  await result.waitFor();
  // Each group of results begins with its page, and not with one of its sections.
  assert.equal(await page.locator('.md-search-result__item > :first-child[href*="#"]').count(), 0);
  await result.click();
  await page.waitForURL(url => url.href.endsWith(target));
}

// Returns the words that the results highlight.
export async function wordsFoundFor(page, query) {
  await page.getByRole("textbox", {name: "Search"}).fill(query);
  const marks = page.locator(".md-search-result__item mark");
  await marks.first().waitFor({state: "attached"});
  const text = (await marks.allTextContents()).join(" ");
  return [...new Set(text.toLowerCase().match(/\w+/g))].sort();
}

export async function seesDiagrams(page, count) {
  await page.waitForFunction(
    wanted => document.querySelectorAll(".diagram > svg").length === wanted, count);
}

export async function switchesToTheDarkTheme(page) {
  const style = await page.textContent(".diagram style");
  const colors = text => text.replaceAll(/diagram-\d+/g, "");
  await page.getByTitle("Switch to the dark theme").click();
  await page.waitForFunction(
    light => document.querySelector(".diagram style").textContent
      .replaceAll(/diagram-\d+/g, "") !== light, colors(style));
}
