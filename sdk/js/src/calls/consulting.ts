/**
 * Lets the element keep a call while its user asks a colleague in a second call, also without call waiting. It is not
 * public.
 *
 * @module
 */

import type { Call } from "./call.js";

/** The client and the element may be in different bundles, so the symbol is global. */
const key = Symbol.for("ringfleet.consulting");

/** Returns the users whose answers do not end `call`. The element changes this set. */
export function consultedBy(call: Call): Set<string> {
  if (!(key in call)) Object.defineProperty(call, key, { value: new Set() });
  return Reflect.get(call, key) as Set<string>;
}
