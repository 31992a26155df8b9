/**
 * An invitation as the application sees it.
 *
 * @module
 */

import type { InvitationRecord, InvitationTable, InvitationState } from "./table.js";
import { checkId, checkText, checkTimer, invalid, maxChannel, maxText, repairText } from "../wire/check.js";
import { emitter } from "../platform/emitter.js";
import type { Outcome } from "../wire/outcome.js";

export interface InviteOptions {
  /** Text for the callee: at most 8,192 bytes of UTF-8. */
  content?: string;
  /** The name of the media channel: at most 64 bytes of UTF-8. The server does not interpret it. */
  channelId?: string;
  /** Tells the callee that this is a video call. It starts no media. */
  video?: boolean;
  /** How long it may ring, 1,000 to 600,000 ms. The default is the server's: 60 s. */
  expireMs?: number;
  /** How long a device of the callee may take to show it, 1,000 to 600,000 ms. The default is the server's: 30 s. */
  noResponseMs?: number;
  /** Aborting this signal cancels the invitation. */
  signal?: AbortSignal;
}

/** Throws unless `caller` can invite `callee` with these options. */
export function checkTerms(caller: string, callee: string, options: InviteOptions): void {
  const { content = "", channelId = "", expireMs, noResponseMs } = options;
  checkId("callee", callee);
  if (callee === caller) throw invalid("a user cannot invite itself");
  checkText("content", content, maxText);
  checkText("channelId", channelId, maxChannel);
  checkTimer("expireMs", expireMs);
  checkTimer("noResponseMs", noResponseMs);
}

/** The part of an invitation that is the same on both sides. */
export interface InvitationBase {
  /** Empty until the server has accepted the Send. */
  readonly id: string;
  /**
   * The id as a UUID, for CallKit and the like. Events and the API have the same value in `call_uuid`. It is empty
   * while `id` is empty.
   */
  readonly callUuid: string;
  /**
   * A key that is unique in this client, is set from the start and never changes. Use it as the key of a row in a list.
   */
  readonly key: string;
  /** The other user. */
  readonly peer: string;
  /** The other user's name, or empty if it is unknown. A caller learns it when it rings. Never show it as HTML. */
  readonly peerName: string;
  /** The URL of the other user's picture, or empty. */
  readonly peerPicture: string;
  /** Whether the caller has asked for video. */
  readonly video: boolean;
  readonly content: string;
  readonly channelId: string;
  /**
   * The state is `sending`, `ringing`, `accepting`, `ending` or the outcome. `accepting` means that the callee has
   * accepted and the other side is about to confirm. `ending` means that this side has canceled or refused and the
   * server is about to confirm.
   */
  readonly state: InvitationState;
  /** Resolves to the outcome when the invitation has ended. It never rejects. */
  readonly ended: Promise<Outcome>;
  /** The value of `ended`, or undefined until it resolves. */
  readonly outcome: Outcome | undefined;
  /** The time left until the current state times out, or 0 if it is unknown. */
  readonly remainingMs: number;
  /** Calls the listener after each change of `state` or of another property. Returns a function that removes it. */
  on(event: "change", listener: (state: InvitationState) => void): () => void;
}

/** An invitation that this client has sent. */
export interface OutgoingInvitation extends InvitationBase {
  readonly direction: "outgoing";
  /**
   * No device of the callee is connected, so nothing rings yet. The invitation continues, and rings a device that
   * connects in time. This is only true while `state` is `sending`.
   */
  readonly calleeOffline: boolean;
  /** Withdraws the invitation. Resolves to the outcome, which may differ from "canceled" if the callee was faster. */
  cancel(): Promise<Outcome>;
}

/** An invitation that this client was shown. */
export interface IncomingInvitation extends InvitationBase {
  readonly direction: "incoming";
  /**
   * Accepts, with a response of at most 8,192 bytes of UTF-8. Resolves to the outcome. Begin the call if the outcome is
   * "accepted", because the caller then has the same outcome. Rejects only if the response is not such a text.
   */
  accept(response?: string): Promise<Outcome>;
  /**
   * Refuses the invitation and resolves to the outcome. It never rejects: a response that is too long is truncated, and
   * invalid characters are replaced.
   */
  refuse(response?: string): Promise<Outcome>;
}

export type Invitation = OutgoingInvitation | IncomingInvitation;

/** An invitation with the function that reports its changes. */
export interface Handle {
  readonly invitation: Invitation;
  readonly changed: (state: InvitationState) => void;
}

/** Returns the first 128 bits of an id, with the version and the variant of a UUID (docs/clients/protocol.md). */
const callUuidOf = (id: string) => {
  if (!/^[\da-v]{26}$/.test(id)) return "";
  const bits = id.replace(/./g, (digit) => parseInt(digit, 32).toString(2).padStart(5, "0"));
  return `${bits.slice(0, 48)}0100${bits.slice(52, 64)}10${bits.slice(66, 128)}`
    .replace(/.{4}/g, (four) => parseInt(four, 2).toString(16))
    .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
};

export function newHandle(call: InvitationRecord, invitations: InvitationTable): Handle {
  const changes = emitter<{ change: [InvitationState] }>();
  let end: (outcome: Outcome) => void;
  const ended = new Promise<Outcome>((resolve) => {
    end = resolve;
  });
  const invitation = {
    direction: call.caller ? "outgoing" : "incoming",
    key: call.terms?.key ?? call.id,
    peer: call.peer,
    channelId: call.channelId,
    ended,
    get id() {
      return call.id;
    },
    get peerName() {
      return call.peerName;
    },
    get peerPicture() {
      return call.peerPicture;
    },
    get video() {
      return call.video;
    },
    get content() {
      return call.content;
    },
    get callUuid() {
      return callUuidOf(call.id);
    },
    get state() {
      return call.shown;
    },
    get outcome() {
      return call.outcome;
    },
    get calleeOffline() {
      return call.calleeOffline && call.shown === "sending";
    },
    get remainingMs() {
      return invitations.remaining(call);
    },
    on: changes.on,
    cancel() {
      invitations.cancel(call);
      return ended;
    },
    async accept(response = "") {
      checkText("response", response, maxText);
      invitations.reply(call, true, response);
      return ended;
    },
    refuse(response?: string) {
      invitations.reply(call, false, repairText(response, maxText));
      return ended;
    },
  } as unknown as Invitation;
  return {
    invitation,
    changed(state) {
      changes.emit("change", state);
      if (call.outcome) end(call.outcome); // after the listeners
    },
  };
}
