/** Runs in each page of the search: a person who is about to press each button whenever the screen changes by itself. */

import type { RingfleetCallElement } from "../../src/ui.js";

declare const element: RingfleetCallElement;

export interface LateClicker {
  /** The person's own press changes the screen, too. That is no surprise. */
  paused: boolean;
  /** A sentence for each click that has acted on another button than the person had seen. */
  faults: string[];
}

export function startLateClicks(): LateClicker {
  const clicker: LateClicker = { paused: false, faults: [] };
  const root = element.shadowRoot!;
  const look = () =>
    Array.from(root.querySelectorAll("button"))
      .filter((button) => button.checkVisibility())
      .map((button) => {
        const label = button.getAttribute("aria-label") ?? button.textContent;
        return { button, label, box: button.getBoundingClientRect() };
      });
  const effects = () => JSON.stringify(element.client?.calls.map(({ state, muted, held }) => [state, muted, held]));

  let seen = look();
  const click = () => {
    const aims = clicker.paused ? [] : seen;
    seen = look();
    for (const aim of aims) {
      const [x, y] = [aim.box.x + aim.box.width / 2, aim.box.y + aim.box.height / 2];
      const hit = seen.find(({ box }) => x >= box.left && x <= box.right && y >= box.top && y <= box.bottom);
      if (!hit || (hit.button === aim.button && hit.label === aim.label)) continue;
      const before = effects();
      hit.button.dispatchEvent(new MouseEvent("click", { detail: 1, bubbles: true }));
      if (effects() !== before) clicker.faults.push(`a click on "${aim.label}" has pressed another "${hit.label}"`);
    }
  };
  new MutationObserver(click).observe(root, { subtree: true, childList: true, attributes: true });
  return clicker;
}
