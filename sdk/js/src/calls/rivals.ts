/**
 * What the element, `connect` and the phone tell each other about calls that compete for the device. It is not public.
 *
 * @module
 */

import type { Call } from "./call.js";

interface Rivalry {
  /**
   * The element or `useCallMedia` can hold this call. So once it is answered, the answer of another call does not
   * end it.
   */
  holdable?: boolean;
  /** Returns the calls of this user that the accept of this call would end. */
  endedByAccept?: () => Call[];
  /** Returns the client's other calls that have not ended. */
  others?: () => Call[];
  /** Set if this client has taken the call over, from the previous page in its tab or from another device. */
  takenOver?: "reload" | "move";
}

/** The client and the element may be in different bundles, so the symbol is global. */
const key = Symbol.for("ringfleet.rivalry");

export function rivalryOf(call: Call): Rivalry {
  if (!(key in call)) Object.defineProperty(call, key, { value: {} });
  return Reflect.get(call, key) as Rivalry;
}
