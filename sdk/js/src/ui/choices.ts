/**
 * Remembers the user's settings in the browser, and the camera of each call for the next page in the tab.
 *
 * @module
 */

import type { Call } from "../calls/call.js";

/** The ringer plays the tone of an incoming call, and the speaker plays all other sound. */
export const deviceKinds = {
  microphone: "audioinput",
  speaker: "audiooutput",
  ringer: "audiooutput",
  camera: "videoinput",
} as const;
export type DeviceKind = keyof typeof deviceKinds;
type Setting = DeviceKind | "reminder";

/** The seat cannot replace this, because it says only that a camera was turned off, and not which camera was on. */
export interface CameraChoice {
  camera: boolean;
  /** Present if the user has switched between the front and the back camera. */
  facingMode?: string;
}

const storageKey = "ringfleet:devices";
const maxCalls = 8;

/** The direction is part of the key because one page may have both sides of a call. */
const keyOf = (call: Call) => `${call.direction}:${call.id}`;

function read() {
  try {
    return new Map(JSON.parse(sessionStorage.getItem(storageKey) ?? "[]") as [string, CameraChoice][]);
  } catch {
    return new Map<string, CameraChoice>();
  }
}

export const savedChoice = (call: Call): CameraChoice | undefined => read().get(keyOf(call));

export function saveChoice(call: Call, choice: CameraChoice): void {
  const entries = Array.from(read().set(keyOf(call), choice));
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(entries.slice(-maxCalls)));
  } catch {
    // Without storage the call does not come back after a reload either.
  }
}

/** Returns what the user has last chosen. For a device that is its id. It is empty for the default. */
export function savedSetting(kind: Setting): string {
  try {
    return localStorage.getItem(`ringfleet:${kind}`) ?? "";
  } catch {
    return "";
  }
}

export function saveSetting(kind: Setting, value: string): void {
  try {
    localStorage.setItem(`ringfleet:${kind}`, value);
  } catch {
    // Without storage the choice lasts until the end of the call.
  }
}
