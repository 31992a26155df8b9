/**
 * One call on the element's screen: its media, and what the user has done with it there.
 *
 * @module
 */

import type { Call, CallOutcome } from "../calls/call.js";
import { rivalryOf } from "../calls/rivals.js";
import { transferOf } from "../calls/take-back.js";
import { CallMedia } from "./call-media.js";
import { keyOf, newShelf } from "./memory.js";
import type { Names } from "./names.js";
import { MuteReminder } from "./reminder.js";
import { TakeBack } from "./take-back.js";

/** After this time without media, "reconnecting" would promise too much. */
export const stalledMs = 15_000;

const smallCalls = newShelf<boolean>(() => sessionStorage, "small");

export class Line extends CallMedia {
  /** The form that is open. `picker` is the app's own replacement for the field of a user. */
  form: "adder" | "transfer" | "picker" | "menu" | undefined;
  /** The user whom the app's picker has chosen for the open form. */
  picked = "";
  /** The user to whom the call is being transferred. */
  transferTo: string | undefined;
  /** Set when this side has left the call with a transfer. */
  takeBack: TakeBack | undefined;
  /** Whether the user has made the call's screen small. */
  small: boolean;
  /** Whether the user has stopped the tone of this ring. */
  silenced = false;
  readonly reminder = new MuteReminder(() => this.changed());
  /** Whether a login elsewhere has ended the call here. */
  displaced = false;
  /** The last add or transfer that has failed, until the message about it is dismissed. */
  failedAdd: { user: string; outcome?: CallOutcome; error?: unknown; transfer?: boolean } | undefined;
  private stoppedAt = Infinity;

  constructor(
    call: Call,
    readonly names: Names,
    changed: () => void,
  ) {
    super(call, changed, call.state === "active");
    this.small = call.state === "active" && !!smallCalls.get(keyOf(call));
    call.on("media", (media) => (this.stoppedAt = media === "stopped" ? performance.now() : Infinity));
  }

  /** Whether accepting this ring ends another call of the user. */
  get endsAnother(): boolean {
    return this.rings && !!rivalryOf(this.call).endedByAccept?.().length;
  }

  get stalled(): boolean {
    return performance.now() - this.stoppedAt > stalledMs;
  }

  /** Accepts with the mute and the camera that the user had chosen when `earlier` ended. */
  acceptLike({ call, devices }: Line): void {
    if (call.muted) this.call.mute(true);
    this.accept(!!devices?.on.camera, devices?.facingMode);
  }

  show(form: Line["form"], picked = ""): void {
    this.form = form;
    this.picked = picked;
    this.failedAdd = undefined;
    this.changed();
  }

  resize(small: boolean): void {
    this.small = small;
    smallCalls.set(keyOf(this.call), small);
    this.show(undefined);
  }

  /** Adds a user to the call. It never rejects. */
  async add(user: string): Promise<void> {
    this.show(undefined);
    try {
      const outcome = await this.call.add(user);
      if (outcome.outcome === "refused" || outcome.outcome === "failed") this.failedAdd = { user, outcome };
    } catch (error) {
      this.failedAdd = { user, error };
    }
    this.changed();
  }

  /** Transfers the call. `front` is the line on the screen, which shows a failure. It never rejects. */
  async transfer(user: string, front: Line = this): Promise<void> {
    if (this.transferTo) return;
    this.transferTo = user;
    front.show(undefined);
    try {
      await this.call.transfer(user);
      this.takeBack = this.newTakeBack(user);
    } catch (error) {
      this.transferTo = undefined;
      front.failedAdd = { user, error, transfer: true };
    }
    this.changed();
  }

  dismissProblem(): void {
    if (this.failedAdd) this.show(this.form);
    else this.devices?.dismissProblems();
  }

  private newTakeBack(user: string) {
    const { call, names } = this;
    const members = call.members.map((member) => member.user);
    const transfer = { user, name: names.of(user), members, at: Date.now(), add: transferOf(call) };
    return new TakeBack(transfer, () => call.takeBack());
  }

  protected override update(): void {
    const { muted, state, held, peerHeld } = this.call;
    const inConversation = state === "active" && !held && !peerHeld;
    this.reminder.follow(muted && inConversation ? this.devices?.tracks.microphone : undefined);
    super.update();
  }
}
