/**
 * The forms that ask whom to add to a call, and to whom to transfer it.
 *
 * @module
 */

import type { Controls } from "./controls.js";
import { h, newAction, newButton, setText } from "./dom.js";
import type { Line } from "./line.js";
import type { Switchboard } from "./switchboard.js";

/** Returns a form with a field for a user. `submit` is what Enter does in that field. */
function newForm(line: Line, name: string, submit: (user: string) => unknown) {
  const input = h("input", { autocomplete: "off", autocapitalize: "none", spellcheck: "false", enterkeyhint: "go" });
  const withUser = (action: typeof submit) => () => {
    const user = line.picked || input.value.trim();
    if (user) action(user);
    else input.focus();
  };
  const cancel = newButton("dismiss", () => line.show(undefined));
  const element = h("div", { class: name, part: name, role: "group" });
  element.addEventListener("keydown", (event) => {
    const { key, target, isComposing } = event;
    if (isComposing) return;
    if (key === "Escape") {
      event.preventDefault(); // a dialog of the page stays open
      line.show(undefined);
    } else if (key === "Enter" && target === input) withUser(submit)();
  });
  queueMicrotask(() => input.focus()); // the view has inserted the form by then
  return { element, input, cancel, withUser };
}

export function newAdder(line: Line): Controls {
  const add = (user: string) => line.add(user);
  const { element, input, cancel, withUser } = newForm(line, "adder", add);
  const ring = newButton("ring", withUser(add));
  element.append(input, ring.element, cancel.element);
  return {
    line,
    element,
    update(t) {
      element.setAttribute("aria-label", t("add"));
      input.setAttribute("aria-label", (input.placeholder = t("addUser")));
      ring.update(true, t("addRing"), "answer");
      cancel.update(true, t("addCancel"), "close");
    },
  };
}

/** Enter asks first, because a transfer cannot be undone once it is answered. */
export function newTransferForm(line: Line, board: Switchboard): Controls {
  const consult = (user: string) => board.consult(line, user);
  const { element, input, cancel, withUser } = newForm(line, "adder transfer-form", consult);
  const ask = newAction(withUser(consult));
  const atOnce = newAction(withUser((user) => line.transfer(user)));
  input.value = line.names.of(line.picked);
  input.readOnly = !!line.picked;
  element.append(input, cancel.element, h("div", { class: "choices" }, ask, atOnce));
  return {
    line,
    element,
    update(t) {
      element.setAttribute("aria-label", t("transfer"));
      input.setAttribute("aria-label", (input.placeholder = t("transferUser")));
      setText(ask, t("askFirst"));
      setText(atOnce, t("transferNow"));
      cancel.update(true, t("addCancel"), "close");
    },
  };
}
