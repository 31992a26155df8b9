/**
 * Remembers mute and camera for the next page in the tab, so that a reload turns no device on.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import type { Choices } from "./devices.js";

const storageKey = "ringfleet:devices";
const maxCalls = 8;

/** The direction is part of the key because one page may have both sides of a call. */
const keyOf = (call: Call) => `${call.direction}:${call.id}`;

function read() {
  try {
    return new Map(JSON.parse(sessionStorage.getItem(storageKey) ?? "[]") as [string, Choices][]);
  } catch {
    return new Map<string, Choices>();
  }
}

export const savedChoices = (call: Call): Choices | undefined => read().get(keyOf(call));

export function saveChoices(call: Call, { microphone, camera }: Choices): void {
  const entries = Array.from(read().set(keyOf(call), { microphone, camera }));
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(entries.slice(-maxCalls)));
  } catch {
    // Without storage the call does not come back after a reload either.
  }
}
