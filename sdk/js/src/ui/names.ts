/**
 * The names of the users whom a client has met. The node tells a name only once that user's device rings, and a user
 * who has declined is not a member of the call.
 *
 * @module
 */

import type { Call } from "../calls/call.js";

const maxNames = 1_000;

export class Names {
  /** The name that was noted last comes last. */
  private readonly known = new Map<string, string>();

  note(user: string, name = ""): void {
    if (!name.trim()) return;
    this.known.delete(user);
    this.known.set(user, name.trim());
    const [oldest] = this.known.keys();
    if (this.known.size > maxNames) this.known.delete(oldest!);
  }

  noteCall({ peer, peerName, members, returned }: Call): void {
    this.note(peer, peerName);
    for (const { user, name } of members) this.note(user, name);
    if (returned) this.note(returned.from, returned.fromName);
  }

  clear(): void {
    this.known.clear();
  }

  /** Returns the name that a call gives the user, or else the last known name, or else the id. */
  of(user: string, given = ""): string {
    return given.trim() || (this.known.get(user) ?? user);
  }
}
