/**
 * Keeps the Tab key inside the panel while the panel covers the whole page, as it does on a phone.
 *
 * @module
 */

import { focused } from "./focus.js";

function fillsViewport(panel: HTMLElement) {
  const { width, height } = panel.getBoundingClientRect();
  const { clientWidth, clientHeight } = document.scrollingElement ?? document.documentElement;
  return width > clientWidth - 1 && height > clientHeight - 1;
}

const clamp = (value: number, max: number) => Math.min(Math.max(value, 0), max);

/** Whether the panel is on top in the middle of an element. A dialog or a list of the app may be above the panel. */
function isOnTop(panel: HTMLElement, element: HTMLElement) {
  const { left, top, width, height } = element.getBoundingClientRect();
  const x = clamp(left + width / 2, panel.clientWidth - 1);
  const y = clamp(top + height / 2, panel.clientHeight - 1);
  return panel.contains((panel.getRootNode() as ShadowRoot).elementFromPoint(x, y));
}

/** Returns the function to call after each redraw. */
export function trapTab(panel: HTMLElement): () => void {
  const onKey = (event: KeyboardEvent) => {
    if (event.key !== "Tab" || !fillsViewport(panel)) return;
    const current = focused() ?? panel;
    if (!isOnTop(panel, current)) return;
    const all = panel.querySelectorAll<HTMLElement>("button:enabled, input, select");
    const controls = Array.from(all).filter((control) => control.getClientRects().length);
    if (event.shiftKey) controls.reverse();
    const staysInside = controls.slice(0, -1).includes(current);
    if (staysInside) return;
    event.preventDefault();
    controls[0]?.focus();
  };
  return () => document[panel.hidden ? "removeEventListener" : "addEventListener"]("keydown", onKey as EventListener);
}
