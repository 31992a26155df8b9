/**
 * The frames of the legs and the messages of one call, as its node sends them to the client
 * (docs/clients/protocol-calls.md).
 *
 * @module
 */

import type { CallMessage, LegEnd, LegFrame, ServerFrame } from "../wire/frames.js";
import { peerDevice } from "./ring.js";
import { callGraceMs } from "./welcome.js";

const peerLegId = 1;

/** What the client learns about the leg of the peer. */
interface PeerLeg {
  connected: boolean;
  hold?: boolean;
  muted?: boolean;
}

export class Talk {
  /** The last Leg of the client. It is undefined if the app uses invitations alone. */
  leg: LegFrame | undefined;
  end: LegEnd | undefined;
  /** Undefined while the call has not rung at the peer. */
  private peer: PeerLeg | undefined;
  private answeredAt = 0;
  /** The texts of the peer. The client has acknowledged the first `acknowledged` of them. */
  private readonly sent: string[] = [];
  private acknowledged = 0;
  private received = 0;
  private readonly graceTimers = new Map<string, ReturnType<typeof setTimeout>>();

  constructor(
    private readonly invitationId: string,
    private readonly send: (frame: ServerFrame) => void,
    /** Called with each text of the client. */
    private readonly heard: (text: string) => void,
  ) {}

  answer(): void {
    this.answeredAt = Date.now();
  }

  changePeer(change: Partial<PeerLeg>): void {
    this.peer = { connected: true, ...this.peer, ...change };
    this.show();
  }

  /** Ends the call as lost when a side has been away for the call grace. */
  setAway(side: string, away: boolean): void {
    clearTimeout(this.graceTimers.get(side));
    if (!away) return;
    const end = this.endBy(side, "LOST");
    this.graceTimers.set(
      side,
      setTimeout(() => this.finish(end), callGraceMs),
    );
  }

  endBy(side: string, reason: "HUNG_UP" | "LOST", text?: string): LegEnd {
    return { reason: `CALL_END_REASON_${reason}`, by: side, text, talkMs: Date.now() - this.answeredAt };
  }

  finish(end: LegEnd): void {
    this.stop();
    this.end ??= end;
    this.show();
  }

  stop(): void {
    this.graceTimers.forEach((timer) => clearTimeout(timer));
  }

  say(text: string): void {
    this.sent.push(text);
    this.sendTexts();
  }

  receiveLeg(leg: LegFrame): void {
    this.leg = leg;
    if (leg.end) this.finish(leg.end);
    else this.show();
    this.sendTexts();
  }

  receiveMessage({ seq, ack = 0, text = "" }: CallMessage): void {
    this.acknowledged = Math.max(this.acknowledged, ack);
    if (!seq || !this.peer?.connected) return;
    if (seq === this.received + 1) {
      this.received = seq;
      this.heard(text);
    }
    this.send({ callMessage: { invitationId: this.invitationId, peerLegId, ack: this.received } });
  }

  private sendTexts(): void {
    const { invitationId, received: ack } = this;
    for (let i = this.acknowledged; i < this.sent.length; i++)
      this.send({ callMessage: { invitationId, peerLegId, seq: i + 1, ack, text: this.sent[i] } });
  }

  private show(): void {
    const { invitationId, leg, peer, end } = this;
    if (!leg || (!peer && !end)) return;
    const peers = peer && [{ legId: peerLegId, device: peerDevice, ...peer }];
    const settled = !!leg.end && peer?.connected !== false;
    this.send({ leg: { invitationId, legId: leg.legId, peers, end, settled } });
  }
}
