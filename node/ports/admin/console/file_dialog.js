// The dialog in which the file browser asks its questions.

import {byId, el, fill, sentence} from "./dom.js";
import {reasonOf} from "./s3.js";

const dialog = byId("file-dialog");

export const closeDialog = () => dialog.close();

/**
 * Opens the dialog. If there is a `label`, its button calls `act`, and the dialog closes when that
 * has succeeded, unless it `stays`. Returns a function that runs any action and shows its error.
 */
export function openDialog({title, body, label, act, stays}) {
  const error = el("p", {class: "bad", role: "alert"});
  const button = label && el("button", {class: "primary"}, label);
  const form = el("form", {autocomplete: "off", autocapitalize: "off", spellcheck: "false"},
    el("h2", {id: "file-title"}, title), body, error, el("div", {class: "buttons"},
      el("button", {type: "button", onclick: closeDialog}, "Close"), button));
  const show = () => {
    if (!form.isConnected) dialog.replaceChildren(form);
    if (!dialog.open) dialog.showModal();
  };
  const attempt = action => {
    fill(error);
    return action().catch(failure => fill(error, sentence(reasonOf(failure))));
  };
  form.onsubmit = async event => {
    event.preventDefault();
    // Unlike `disabled`, this attribute leaves the focus on the button.
    if (button.ariaDisabled) return;
    button.ariaDisabled = "true";
    await attempt(async () => {
      await act();
      if (!stays && form.isConnected) closeDialog();
    });
    button.ariaDisabled = null;
    // The user may have closed the dialog meanwhile, and must still learn of a failure.
    if (error.hasChildNodes()) show();
  };
  show();
  return attempt;
}
