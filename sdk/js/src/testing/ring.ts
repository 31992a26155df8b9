/**
 * The frames of one invitation, as its node sends them to the client (docs/clients/protocol.md).
 *
 * @module
 */

import type { Report, Request, ServerFrame, View } from "../wire/frames.js";
import { timers } from "./welcome.js";

export const peerDevice = "scripted";

export class Ring {
  /** Undefined until the invitation has ended. */
  accepted: boolean | undefined;
  private view: View = {};
  private timer: ReturnType<typeof setTimeout> | undefined;
  private deadline = 0;
  private graceTimer: ReturnType<typeof setTimeout> | undefined;
  /** Starts the ring of an invitation that has arrived while the client was away. */
  private deliver: (() => void) | undefined;

  constructor(
    /** `local` if the client calls, and `remote` if it is called. */
    readonly kind: "local" | "remote",
    /** The fields that all views of the invitation have. */
    private readonly fixed: View,
    private readonly send: (frame: ServerFrame) => void,
    private readonly answered: () => void,
  ) {}

  get rings(): boolean {
    return this.is("RECEIVED_BY_REMOTE") || this.is("INVITATION_RECEIVED");
  }

  get settled(): boolean {
    return !!this.view.settled;
  }

  /** Adds fields to all further views. */
  describe(fields: View): void {
    Object.assign(this.fixed, fields);
  }

  /** The callee has no connection, so the invitation waits for one. */
  wait(ms = timers.noResponseMs): void {
    this.enter("SENT_TO_REMOTE", { calleeOffline: true });
    this.after(ms, () => this.fail("REMOTE_OFFLINE", "CALLEE_OFFLINE"));
  }

  ring(ms = timers.expireMs): void {
    this.enter(this.kind === "local" ? "RECEIVED_BY_REMOTE" : "INVITATION_RECEIVED");
    this.after(ms, () => this.fail("EXPIRE", "EXPIRED"));
  }

  /** The client is called while it is away. Unless it returns in time, it never learns of the invitation. */
  ringAfterReturn(ms?: number): void {
    this.enter("INVITATION_RECEIVED");
    this.deliver = () => this.ring(ms);
    this.after(timers.noResponseMs, () => {
      this.fail("EXPIRE", "CALLEE_OFFLINE");
      this.view.settled = true;
    });
  }

  /** Follows the client's connection. A caller that stays away for the grace loses its invitation. */
  setAway(away: boolean): void {
    if (this.accepted !== undefined) return;
    if (away) {
      if (this.kind === "local") this.graceTimer ??= setTimeout(() => this.cancel("CALLER_GONE"), timers.graceMs);
      return;
    }
    this.stopGrace();
    this.deliver?.();
    this.deliver = undefined;
  }

  /** The peer accepts. The client's device has to confirm that. */
  acceptByPeer(response: string): void {
    this.enter("RECEIVED_BY_REMOTE", { response, confirmDevice: peerDevice });
    this.after(timers.acceptWindowMs, () => this.fail("EXPIRE", "ACCEPT_NOT_CONFIRMED"));
  }

  refuse(response: string | undefined, reason?: "CALLEE_BUSY"): void {
    const state = this.kind === "local" ? "REFUSED_BY_REMOTE" : "REFUSED";
    this.end(state, { response, reason: reason && `REASON_${reason}` });
  }

  /** The client's user is busy. The client gets only the final view, and need not report on it. */
  turnAway(): void {
    this.refuse("", "CALLEE_BUSY");
    this.view.settled = true;
  }

  cancel(reason: "CALLER_CANCELED" | "CALLER_GONE" = "CALLER_CANCELED"): void {
    this.end("CANCELED", { reason: `REASON_${reason}` });
  }

  /** Lets the time of the current state run out now. */
  timeOut: () => void = () => undefined;

  stop(): void {
    this.stopGrace();
    this.stopDeadline();
  }

  /** Sends the current view. */
  show(): void {
    this.send(this.frame());
  }

  /** Answers a request with the current view. */
  answer({ requestId }: Request, error?: string): void {
    const { invitationId } = this.fixed;
    this.send({
      answer: { requestId, invitationId, error: error && `INVITATION_API_CALL_ERROR_${error}`, ...this.frame() },
    });
  }

  /** Handles the client's accept, refusal or cancel. */
  request(kind: "accept" | "refuse" | "cancel", request: Request): void {
    if (this.accepted !== undefined) {
      this.answer(request, "ALREADY_END");
      return;
    }
    const { response, busy } = request;
    if (kind === "accept") this.end("ACCEPTED", { response });
    else if (kind === "refuse") this.refuse(response, busy ? "CALLEE_BUSY" : undefined);
    else this.cancel();
    this.answer(request);
  }

  report({ confirmed, localDone, remoteDone }: Report): void {
    if (localDone ?? remoteDone) this.view.settled = true;
    else if (confirmed && this.view.confirmDevice) this.end("ACCEPTED_BY_REMOTE", { response: this.view.response });
    else return;
    this.show();
  }

  private stopDeadline(): void {
    clearTimeout(this.timer);
    this.deadline = 0;
  }

  private stopGrace(): void {
    clearTimeout(this.graceTimer);
    this.graceTimer = undefined;
  }

  private frame(): ServerFrame {
    const remainingMs = this.deadline ? Math.max(this.deadline - Date.now(), 1) : undefined;
    return { [this.kind]: { ...this.fixed, ...this.view, remainingMs } };
  }

  private is(state: string): boolean {
    return this.view.state === this.nameOf(state);
  }

  private nameOf(state: string): string {
    return `${this.kind.toUpperCase()}_INVITATION_STATE_${state}`;
  }

  private enter(state: string, fields: View = {}): void {
    this.stopDeadline();
    this.view = { state: this.nameOf(state), ...fields };
  }

  private after(ms: number, expire: () => void): void {
    this.deadline = Date.now() + ms;
    this.timeOut = () => {
      expire();
      this.show();
    };
    this.timer = setTimeout(this.timeOut, ms);
  }

  private fail(code: string, reason: string): void {
    this.end("FAILURE", { code: `${this.kind.toUpperCase()}_INVITATION_ERROR_${code}`, reason: `REASON_${reason}` });
  }

  private end(state: string, fields: View): void {
    this.stopGrace();
    this.enter(state, { ...fields, verdict: state === "ACCEPTED_BY_REMOTE" });
    this.accepted = state.startsWith("ACCEPTED");
    if (this.accepted) this.answered();
  }
}
