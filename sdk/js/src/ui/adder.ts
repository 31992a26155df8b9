/**
 * The form that asks whom to add to a call.
 *
 * @module
 */

import type { Controls } from "./controls.js";
import { h, newButton } from "./dom.js";
import type { Line } from "./line.js";

export function newAdder(line: Line): Controls {
  const input = h("input", { autocomplete: "off", autocapitalize: "none", spellcheck: "false", enterkeyhint: "go" });
  const submit = () => (input.value.trim() ? void line.add(input.value.trim()) : input.focus());
  const [ring, cancel] = [newButton("ring", submit), newButton("dismiss", () => line.show(undefined))];
  const element = h("div", { class: "adder", part: "adder", role: "group" }, input, ring.element, cancel.element);
  element.addEventListener("keydown", (event) => {
    const { key, target, isComposing } = event;
    if (isComposing) return;
    if (key === "Escape") {
      event.preventDefault(); // a dialog of the page stays open
      line.show(undefined);
    } else if (key === "Enter" && target === input) submit();
  });
  queueMicrotask(() => input.focus()); // the view has inserted the form by then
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
