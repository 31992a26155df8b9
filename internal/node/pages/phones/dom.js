// Functions that make elements. They insert all text as plain text.
import { hueOf } from "./media.js";

// element returns a new element with texts and elements in it.
export function element(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties);
  e.append(...children);
  return e;
}

export const button = (text, className, onclick) => element("button", { type: "button", className, onclick }, text);
export const line = (text, className = "") => element("p", { className }, text);

export function face(user) {
  const f = element("span", { className: "face", ariaHidden: "true" }, user.slice(0, 1));
  f.style.setProperty("--hue", hueOf(user));
  return f;
}
