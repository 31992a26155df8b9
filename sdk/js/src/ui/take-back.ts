/**
 * The offer to take a transfer back, and what becomes of it.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import type { AddFrame } from "../wire/frames.js";
import type { RingfleetError } from "../wire/outcome.js";
import type { TextKey } from "./texts.js";

/** How long a ring lasts by default. The device is not told when the other user answers. */
const ringMs = 60_000;
/** The time limit of `takeBack`, and the time for which its return is then accepted without a ring. */
const waitMs = 15_000;
/** How long the reason is shown if it is too late. */
const readMs = 5_000;

/** The texts for the failures that another attempt cannot mend, by their cause or code. */
const finalFailures: Partial<Record<string, TextKey>> = {
  ALREADY_ACCEPT: "takeBackAccepted",
  ALREADY_END: "takeBackEnded",
  GROUPS_UNSUPPORTED: "takeBackUnsupported",
};

/** What the next page in the tab needs to offer the same. */
export interface Transfer {
  /** The user who rings, and that user's name. */
  user: string;
  name: string;
  /** The other users of the call. */
  members: string[];
  /** When the ring has begun, by the wall clock. */
  at: number;
  add: AddFrame | undefined;
}

export class TakeBack {
  /** The status of the transferred call. */
  text: TextKey = "transferred";
  /** Until when the transferred call stays on the screen. */
  private until: number;
  /** Whether the node has answered that the other user's ring has stopped without an accept. */
  private succeeded = false;

  /** `send` is undefined on another device, because the node takes the request only from the transfer's device. */
  constructor(
    readonly transfer: Transfer,
    private readonly send: (() => Promise<void>) | undefined,
  ) {
    this.until = performance.now() + ringMs - Math.abs(Date.now() - transfer.at);
  }

  get remainingMs(): number {
    return Math.max(this.until - performance.now(), 0);
  }

  /** Whether the other user may still ring. */
  get isOpen(): boolean {
    const isUndecided = this.text === "transferred" || this.text === "takeBackFailed";
    return isUndecided && this.remainingMs > 0;
  }

  get offered(): boolean {
    return this.isOpen && !!this.send;
  }

  /** Takes the transfer back. It never rejects. */
  async start(): Promise<void> {
    const offeredUntil = this.until;
    this.show("takingBack", waitMs);
    try {
      await this.send!();
      this.succeeded = true;
      this.show("takingBack", waitMs);
    } catch (error) {
      const { cause = "", code } = error as RingfleetError;
      const final = finalFailures[code] ?? finalFailures[cause];
      if (final) this.show(final, readMs);
      else this.show("takeBackFailed", Math.max(offeredUntil - performance.now(), readMs));
    }
  }

  /** Whether a new call is the return that the user has just asked for, and the other user has not taken the call. */
  expects(call: Call): boolean {
    return this.succeeded && this.isReturn(call);
  }

  /**
   * Whether a new call must neither ring nor be accepted yet. The return can come before the node's answer, while the
   * other user can still accept. If that user does, the node cancels the return.
   */
  defers(call: Call): boolean {
    const isPending = this.text === "takingBack" && !this.succeeded;
    const isUnwanted = isPending || this.text === "takeBackAccepted";
    return isUnwanted && this.isReturn(call);
  }

  private isReturn({ returned, peer }: Call): boolean {
    if (!this.remainingMs) return false;
    return returned?.from === this.transfer.user && this.transfer.members.includes(peer);
  }

  private show(text: TextKey, ms: number): void {
    this.text = text;
    this.until = performance.now() + ms;
  }
}
