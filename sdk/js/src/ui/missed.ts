/**
 * The callers whom the user has missed, until the user has dismissed them or talks to them.
 *
 * @module
 */

import { newShelf } from "./memory.js";

export interface Missed {
  /** The id of the last call from this caller. */
  id: string;
  peer: string;
  name: string;
}

const maxCallers = 20;
const shelf = newShelf<Missed[]>(() => sessionStorage, "missed");

export class MissedCalls {
  /** The newest comes first. */
  list: Missed[] = [];
  private user = "";

  /** Shows the list of a user. The user is empty after a logout. */
  open(user: string): void {
    this.user = user;
    this.list = shelf.get(user) ?? [];
  }

  note(missed: Missed): void {
    this.keep([missed, ...this.list.filter(({ peer }) => peer !== missed.peer)].slice(0, maxCallers));
  }

  forget(isSeen: (missed: Missed) => boolean): void {
    if (this.list.some(isSeen)) this.keep(this.list.filter((missed) => !isSeen(missed)));
  }

  private keep(list: Missed[]) {
    if (!this.user) return;
    this.list = list;
    shelf.set(this.user, list.length ? list : undefined);
  }
}
