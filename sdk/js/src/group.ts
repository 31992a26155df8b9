/**
 * The deprecated form of `client.inviteGroup`.
 *
 * @module
 */

import type { Client } from "./api/client.js";
import type { GroupInvitation, GroupOptions } from "./invitations/group.js";

export type { GroupInvitation, GroupOptions };

/** @deprecated Use `client.inviteGroup`. */
export function inviteGroup(client: Client, callees: readonly string[], options?: GroupOptions): GroupInvitation {
  if (!callees.length) throw new TypeError("a call needs a callee");
  return client.inviteGroup(callees, options);
}
