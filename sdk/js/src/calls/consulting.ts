/**
 * Lets the element keep a call while its user asks a colleague in a second call, also without call waiting. It is not
 * public.
 *
 * @module
 */

import type { Call } from "./call.js";

/** The client and the element may be in different bundles, so the symbol is global. */
const key = Symbol.for("ringfleet.consulting");

/** A call with `user` does not end `call` from now on. Undefined undoes that. */
export function setConsulted(call: Call, user: string | undefined): void {
  Object.defineProperty(call, key, { value: user, configurable: true });
}

export const consultedBy = (call: Call): unknown => Reflect.get(call, key);
