/**
 * The other user of a scripted call.
 *
 * @module
 */

import type { CallOptions } from "../calls/call.js";
import type { Request, ServerFrame, View } from "../wire/frames.js";
import { Ring } from "./ring.js";
import { Talk } from "./talk.js";
import { notCovered } from "./uncovered.js";

/**
 * A user whom the test plays. Each method resolves when the client has handled the step, and its listeners have run. It
 * rejects if the step is impossible, such as an accept while nothing rings.
 */
export interface Peer {
  /** The texts that this user has received in calls. */
  readonly messages: readonly string[];
  /** Calls the client's user. If that user is busy, the client gets the event `turnedAway`. */
  call(options?: Pick<CallOptions, "content" | "channelId" | "video" | "expireMs">): Promise<void>;
  accept(response?: string): Promise<void>;
  decline(response?: string): Promise<void>;
  /** Cancels, declines or hangs up, depending on the state of the call. */
  hangUp(text?: string): Promise<void>;
  send(text: string): Promise<void>;
  mute(muted: boolean): Promise<void>;
  hold(held: boolean): Promise<void>;
  /** While the user is busy, a new call is refused with the reason `CALLEE_BUSY`. */
  setBusy(busy: boolean): Promise<void>;
  /** Takes the user offline. In a call the user is then `reconnecting`, and a new call waits with `calleeOffline`. */
  disconnect(): Promise<void>;
  reconnect(): Promise<void>;
  /**
   * Ends the call as its timer would. A call that is not answered fails, and the call of a disconnected user is lost.
   * Advancing fake timers by a minute has the same effect.
   */
  timeOut(): Promise<void>;
}

/** What the other side of a call sees of a user. */
export interface PeerProfile {
  name?: string;
  picture?: string;
}

/** The frames of one call. */
export interface ScriptedCall {
  readonly ring: Ring;
  readonly talk: Talk;
}

/** The script, as a peer uses it. */
export interface Stage {
  readonly send: (frame: ServerFrame) => void;
  readonly idle: () => Promise<void>;
  /** Returns the id of a new call. */
  readonly newId: () => string;
  readonly add: (id: string, call: ScriptedCall) => void;
  readonly isLoggedIn: () => boolean;
  /** Whether the client has lost its connection, and has not logged in again. */
  readonly isAway: () => boolean;
  readonly isBusy: () => boolean;
}

/** Whether a call is answered and has not ended. Nothing follows the answer for an app that uses invitations alone. */
export const isActive = ({ ring, talk }: ScriptedCall): boolean => !!ring.accepted && !!talk.leg && !talk.end;

/** Returns the side of the client, or that of the peer. */
export function sideOf({ ring }: ScriptedCall, who: "client" | "peer"): string {
  const clientCalls = ring.kind === "local";
  return clientCalls === (who === "client") ? "SIDE_CALLER" : "SIDE_CALLEE";
}

export class ScriptedPeer implements Peer {
  readonly messages: string[] = [];
  profile: PeerProfile = {};
  private last: ScriptedCall | undefined;
  private expireMs: number | undefined;
  private busy = false;
  private offline = false;

  constructor(
    private readonly user: string,
    private readonly stage: Stage,
  ) {}

  /** Whether this user has a call that has not ended. */
  get hasCall(): boolean {
    return !!this.last && (this.last.ring.accepted === undefined || isActive(this.last));
  }

  /** Handles the client's Send. */
  invite(request: Request): Ring {
    const { ring, talk } = this.newCall("local", { callee: this.user });
    this.expireMs = request.timers?.expireMs;
    if (this.busy) ring.refuse("", "CALLEE_BUSY");
    else if (this.offline) ring.wait(request.timers?.noResponseMs);
    else this.startRinging({ ring, talk });
    return ring;
  }

  call: Peer["call"] = ({ content, channelId, video, expireMs } = {}) =>
    this.step("call", () => {
      if (!this.stage.isLoggedIn()) throw new Error(`${this.user} cannot call, because the client is not logged in`);
      if (this.hasCall) throw new Error(notCovered(`a second call with ${this.user}`));
      const { name: callerName, picture: callerPicture } = this.profile;
      const fixed = { caller: this.user, callerName, callerPicture, content, channelId, video };
      const { ring, talk } = this.newCall("remote", fixed);
      if (this.stage.isBusy()) ring.turnAway();
      else if (this.stage.isAway()) ring.ringAfterReturn(expireMs);
      else ring.ring(expireMs);
      talk.changePeer({});
      ring.show();
    });

  accept: Peer["accept"] = (response = "") =>
    this.step("accept", () => {
      const ring = this.ringing("accept");
      ring.acceptByPeer(response);
      ring.show();
    });

  decline: Peer["decline"] = (response = "") =>
    this.step("decline", () => {
      const ring = this.ringing("decline");
      ring.refuse(response);
      ring.show();
    });

  hangUp: Peer["hangUp"] = (text) =>
    this.step("hang up", () => {
      const call = this.current("hang up");
      const { ring, talk } = call;
      if (ring.accepted) {
        talk.finish(talk.endBy(sideOf(call, "peer"), "HUNG_UP", text));
        return;
      }
      if (ring.kind === "local") ring.refuse(text);
      else ring.cancel();
      ring.show();
    });

  send: Peer["send"] = (text) => this.step("send", () => this.current("send").talk.say(text));

  mute: Peer["mute"] = (muted) => this.step("mute", () => this.active("mute").talk.changePeer({ muted }));

  hold: Peer["hold"] = (hold) => this.step("hold", () => this.active("hold").talk.changePeer({ hold }));

  setBusy: Peer["setBusy"] = (busy) => this.settle(() => (this.busy = busy));

  disconnect: Peer["disconnect"] = () =>
    this.settle(() => {
      if (this.last?.ring.rings) throw new Error(notCovered("a peer who disconnects during the ring"));
      this.setOffline(true);
    });

  reconnect: Peer["reconnect"] = () =>
    this.settle(() => {
      this.setOffline(false);
      const call = this.last;
      if (!call || call.ring.accepted !== undefined || call.ring.rings) return;
      this.startRinging(call);
      call.ring.show();
    });

  timeOut: Peer["timeOut"] = () =>
    this.settle(() => {
      const call = this.current("time out");
      if (!call.ring.accepted) call.ring.timeOut();
      else if (this.offline) call.talk.finish(call.talk.endBy(sideOf(call, "peer"), "LOST"));
      else throw new Error(`the call with ${this.user} cannot time out before that user has disconnected`);
    });

  /** The client's session has ended, and with it the call. */
  forget(): void {
    this.last = undefined;
  }

  private setOffline(offline: boolean): void {
    const call = this.last;
    const hasChanged = offline !== this.offline;
    this.offline = offline;
    if (!hasChanged || !call || !isActive(call)) return;
    call.talk.changePeer({ connected: !offline });
    call.talk.setAway(sideOf(call, "peer"), offline);
  }

  private startRinging({ ring, talk }: ScriptedCall): void {
    ring.describe({ calleeName: this.profile.name, calleePicture: this.profile.picture });
    ring.ring(this.expireMs);
    talk.changePeer({});
  }

  private newCall(kind: Ring["kind"], fixed: View): ScriptedCall {
    const { send, newId, add } = this.stage;
    const invitationId = newId();
    const talk = new Talk(invitationId, send, (text) => this.messages.push(text));
    const ring = new Ring(kind, { invitationId, ...fixed }, send, () => talk.answer());
    this.last = { ring, talk };
    add(invitationId, this.last);
    return this.last;
  }

  private impossible(verb: string, why: string): Error {
    return new Error(`${this.user} cannot ${verb}, because ${why}`);
  }

  private current(verb: string): ScriptedCall {
    if (!this.last || !this.hasCall) throw this.impossible(verb, "there is no call with that user");
    return this.last;
  }

  private ringing(verb: string): Ring {
    const { ring } = this.current(verb);
    if (ring.kind !== "local" || !ring.rings) throw this.impossible(verb, "no call rings at that user");
    return ring;
  }

  private active(verb: string): ScriptedCall {
    const call = this.current(verb);
    if (!isActive(call)) throw this.impossible(verb, "the call is not answered");
    return call;
  }

  /** Takes a step that needs a connection of this user. */
  private step(verb: string, take: () => void): Promise<void> {
    return this.settle(() => {
      if (this.offline) throw this.impossible(verb, "that user is disconnected");
      take();
    });
  }

  /** It waits before the step, too, so that the step follows what the app has just done. */
  private async settle(take: () => unknown): Promise<void> {
    await this.stage.idle();
    take();
    await this.stage.idle();
  }
}
