/**
 * Remembers the user's settings in the browser.
 *
 * @module
 */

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
