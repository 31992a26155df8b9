/**
 * Drops the clicks that were aimed at an earlier screen. A call changes by itself, so a button can appear, move or
 * get another meaning while the user is about to press.
 *
 * @module
 */

import { focused } from "./focus.js";

/** The time that a person needs to notice a change, and to stop a click. */
const reactionMs = 500;
/** A user who still clicks this long after a double click means the button that is there now. */
const seriesMs = 1_000;
/** After a smaller move no button is in the place of its neighbour. */
const stillPx = 4;

interface Look {
  /** It differs whenever a press would do something else. */
  meaning: string;
  /** The text of the notice or card that has the button. */
  message: string | undefined;
  /** The distances from the lower left corner of the panel or card, so that scrolling the page changes nothing. */
  x: number;
  y: number;
}

function lookOf(button: HTMLElement, subject: string): Look | undefined {
  const { left, bottom, width } = button.getBoundingClientRect();
  if (!width) return undefined;
  const frame = button.closest(".panel, .prompt")!.getBoundingClientRect();
  const label = button.getAttribute("aria-label") ?? button.textContent;
  const message = button.closest(".notice, .prompt")?.querySelector("p")?.textContent;
  return {
    meaning: JSON.stringify([subject, label, message]),
    message,
    x: left - frame.left,
    y: frame.bottom - bottom,
  };
}

const hasMoved = (before: Look, now: Look) => Math.hypot(now.x - before.x, now.y - before.y) > stillPx;

/**
 * Returns a function that sets an attribute for the time of a reaction. The style sheet takes a button with
 * `data-unseen` away from the pointer, so a tool that drives a browser waits for the button.
 */
function newMark(attribute: string) {
  const timers = new WeakMap<HTMLElement, ReturnType<typeof setTimeout>>();
  return (button: HTMLElement) => {
    const unmark = () => button.removeAttribute(attribute);
    button.setAttribute(attribute, "");
    clearTimeout(timers.get(button));
    timers.set(button, setTimeout(unmark, reactionMs));
  };
}

/** Returns the function to call after each redraw. Its `subject` names the call on the screen. */
export function guardClicks(parts: HTMLElement[]): (subject: string) => void {
  let looks = new Map<HTMLElement, Look | undefined>();
  let lastClicked: HTMLElement | null = null;
  /** The next change of this button is the user's own, as from "Mute" to "Unmute". */
  let justClicked: HTMLElement | null = null;
  let doubleClickAt = -Infinity;
  const [blockPointer, blockKeys] = [newMark("data-unseen"), newMark("data-unread")];

  const check = (event: MouseEvent) => {
    const button = (event.target as Element).closest("button");
    const clicks = event.detail; // 0 for a key
    const isEarly = button?.hasAttribute(clicks ? "data-unseen" : "data-unread");
    if (clicks === 2) doubleClickAt = event.timeStamp;
    // The second half of a slow double click on Accept must not hit the button that has taken its place.
    const isStray = clicks > 1 && button !== lastClicked && event.timeStamp - doubleClickAt < seriesMs;
    if (isEarly || isStray) event.stopPropagation();
    else lastClicked = justClicked = button;
  };
  for (const part of parts) part.addEventListener("click", check, true);

  return (subject) => {
    const earlier = looks;
    const buttons = parts.flatMap((part) => Array.from(part.querySelectorAll("button")));
    looks = new Map(buttons.map((button) => [button, lookOf(button, subject)]));
    for (const [button, now] of looks) {
      const before = earlier.get(button);
      // The user has not read a message that a click on Dismiss has only just revealed.
      const isOwnChange = button === justClicked && before?.message === now?.message;
      if (!now || isOwnChange) continue;
      const isOther = before?.meaning !== now.meaning;
      if (!before || isOther || hasMoved(before, now)) blockPointer(button);
      // A key reaches another button only after the user has moved the focus there.
      if (isOther && button === focused()) blockKeys(button);
    }
    justClicked = null;
  };
}
