// usage: node browser.js CHROMIUM
// Reads lines of JSON like ["step", argument, ...]. Answers each with [failures, result].

import {createInterface} from "node:readline";
import {chromium} from "playwright-core";
import * as fileSteps from "./file_steps.js";
import * as recordSteps from "./record_steps.js";
import * as pageSteps from "./steps.js";

const steps = {...pageSteps, ...fileSteps, ...recordSteps};
const browser = await chromium.launch({
  executablePath: process.argv[2],
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync", "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
});
// The certificates of the tests come from an authority that the browser does not know.
const context = await browser.newContext({viewport: {width: 1440, height: 900},
  ignoreHTTPSErrors: true});
const page = await context.newPage();
page.setDefaultTimeout(60000);

// The page updates five times as often, so that the tests wait less.
await page.addInitScript(() => {
  const {setTimeout} = window;
  window.setTimeout = (action, ms) => setTimeout(action, ms / 5);
});

const failures = [];
page.on("pageerror", error => failures.push(error.stack));
page.on("console", message => {
  // Requests are expected to fail before a log-in, and after a node was killed. The S3 port
  // refuses some requests on purpose.
  const isExpected = /\/v1\/|X-Amz-Signature=/.test(message.location().url);
  if (message.type() === "error" && !isExpected) failures.push(message.text());
});

for await (const line of createInterface({input: process.stdin})) {
  const [step, ...values] = JSON.parse(line);
  let result = null;
  try {
    result = await steps[step](page, ...values);
  } catch (error) {
    failures.push(error.stack, await page.innerText("body"));
  }
  console.log(JSON.stringify([failures.splice(0), result]));
}
await browser.close();
