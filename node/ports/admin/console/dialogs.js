// Asks the user to log in, and to confirm orders.

import {Refusal, get, post, setAccount} from "./api.js";
import {byId, el, fill, sentence} from "./dom.js";
import {cancelJobsUnlessOf, clearFiles, isFilePage} from "./folders.js";
import {isRecordPage} from "./record_parts.js";
import {clearRecords} from "./records.js";
import {clearChart, isChartPage} from "./results.js";

/** Opens the files or the records for a user without the role monitor. Returns true if it did. */
export async function turnsToData(error) {
  if (error.status !== 403 || isChartPage() || isFilePage() || isRecordPage()) return false;
  const [{url, may_use}, {buckets}] =
    await Promise.all(["v1/files", "v1/records"].map(path => get(path).catch(() => ({}))));
  const page = url && may_use ? "#files" : buckets?.length > 0 && "#records";
  if (page) location.replace(page);
  return Boolean(page);
}

/** Throws unless the user may see the page. Only the cluster's page needs the role monitor. */
const checkAccount = () =>
  get(isChartPage() || isRecordPage() ? "v1/records" : isFilePage() ? "v1/files" : "v1/status")
    .catch(async error => {
      if (!await turnsToData(error)) throw error;
    });

/** Shows the log-in form in place of the panels. Resolves when the node accepts a password. */
export function logIn({reason, isOptional}) {
  const form = byId("log-in");
  const {user, password} = form.elements;
  for (const part of document.querySelectorAll("main, #gone, #top button")) part.hidden = true;
  document.title = "Log in · Coterie";
  byId("order").close();
  fill(byId("source"));
  fill(byId("explanation"));
  clearChart();
  clearFiles();
  clearRecords();
  fill(byId("log-in-error"), reason && sentence(reason));
  form.querySelector("a").hidden = !isOptional;
  form.querySelector("a").onclick = event => {
    event.preventDefault();
    location.reload();
  };
  form.hidden = false;
  user.focus();
  return new Promise(resolve => {
    form.onsubmit = async event => {
      event.preventDefault();
      cancelJobsUnlessOf(user.value);
      setAccount(user.value, password.value);
      try {
        await checkAccount();
        form.reset();
        form.hidden = true;
        resolve();
      } catch (error) {
        fill(byId("log-in-error"),
          error instanceof Refusal ? sentence(error.message) : "The node does not answer.");
        password.select();
      }
    };
  });
}

function confirmOrder({title, effect, path, order}) {
  const button = byId("order-confirm");
  fill(byId("order-title"), title);
  fill(byId("order-effect"), sentence(effect));
  fill(byId("order-error"));
  byId("order-back").onclick = () => byId("order").close();
  button.onclick = async () => {
    button.disabled = true;
    try {
      await post(path, order);
      byId("order").close();
    } catch (error) {
      fill(byId("order-error"), error instanceof Refusal ? sentence(error.message)
        : "The node did not answer. It may have carried out the order all the same.");
    }
    button.disabled = false;
  };
  byId("order").showModal();
}

/** Makes a button that gives an order. Users who may not administer get no button. */
export const orderButton = (view, label, details) =>
  view.account.may_administer && el("button", {onclick: () => confirmOrder(details)}, label);
