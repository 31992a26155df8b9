/**
 * A call as the application sees it: an invitation and what follows it (docs/apps/calls.md).
 *
 * @module
 */

import type { Invitation, InviteOptions } from "../invitations/invitation.js";
import type { Accepted, Canceled, Failed, Refused } from "../wire/outcome.js";

export interface CallOptions extends InviteOptions {
  /** Aborting this signal hangs up the call. */
  signal?: AbortSignal;
  /** All callees may join, leave and return while the call lasts. It needs the client's option `groups`. */
  open?: boolean;
}

type RingOptions = Pick<InviteOptions, "content" | "expireMs" | "noResponseMs" | "signal">;

export type TransferOptions = RingOptions;

/** Why a transfer has come back to the user who made it. */
export interface Returned {
  /** The user who has not taken the call. */
  readonly from: string;
  /** That user's name. It is absent unless a connected device of that user has rung. Never show it as HTML. */
  readonly fromName?: string;
  /** "declined", "busy", "unanswered", "unreachable" or "taken_back". A newer node may name other reasons. */
  readonly reason: string;
}

export type AddOptions = RingOptions & {
  /** The ring also reaches a user who is busy only with a second call of this user. The accept ends that call. */
  consulted?: boolean;
};

export type MemberState = "ringing" | "connected" | "reconnecting" | "left";

/**
 * Whether an app can use a microphone. It is `waiting` while the user has not answered the request for permission,
 * `missing` if none can be opened, and `blocked` if the permission is denied.
 */
export type MicrophoneState = "ok" | "waiting" | "missing" | "blocked";

/**
 * Why an open microphone gives no sound. It is `system-muted` if the operating system or the browser has muted it, and
 * has `no-signal` if it delivers not even the noise of a quiet room.
 */
export type MicrophoneSilence = "system-muted" | "no-signal";

/** Why the quality of a call is poor. With `incoming-loss` this user hears badly, and with `outgoing-loss` another. */
export type QualityReason = "microphone" | "incoming-loss" | "outgoing-loss" | "delay";

/** The statistics of the connection to one user since the last report. */
export interface MediaStats {
  /** How many audio packets have arrived from that user, and how many were lost. */
  received?: number;
  lost?: number;
  /** The percentage of the played sound that the decoder had to make up, because packets were lost or late. */
  concealed?: number;
  /** The percentage of this side's packets that the user has last reported as lost. */
  outgoingLoss?: number;
  /** True if the user has reported no new `outgoingLoss` since the last report, so that it does not count again. */
  outgoingLossRepeated?: boolean;
  /** Absent or 0 if the round trip was not measured since the last report. */
  roundTripMs?: number;
  /** Whether the media passes through a TURN server. */
  relayed?: boolean;
}

/** Another user of a call. */
export interface Member {
  readonly user: string;
  /** The user's name, or empty if it is unknown. Never show it as HTML. */
  readonly name: string;
  /** The URL of the user's picture, or empty. */
  readonly picture: string;
  readonly state: MemberState;
  /** Whether the member has put the call on hold. */
  readonly held: boolean;
  /**
   * Whether the member has turned the microphone off. A call always sets this property and the next two. They are
   * optional for apps that make their own values of this type.
   */
  readonly muted?: boolean;
  /** Whether the member has turned the camera off. Hide the video then, because it is black or frozen. */
  readonly cameraOff?: boolean;
  readonly microphone?: MicrophoneState;
  /** Why the member's microphone gives no sound. Absent while there is no such trouble. */
  readonly microphoneSilence?: MicrophoneSilence;
  /** It is 0 until media can be negotiated with the member, and changes when the member reloads, moves or returns. */
  readonly legId: number;
  /** Whether the member has the caller's part toward this device. With a `legId`, exactly one of the two has it. */
  readonly leads: boolean;
  /** True while the member rings and `cancelAdd` can stop that, because this user has added the member. */
  readonly cancelable?: boolean;
}

/** Lets this user join the call's room on a LiveKit server. */
export interface CallRoom {
  readonly url: string;
  readonly token: string;
}

/**
 * `sending`, `ringing` and `accepting` are the states of the invitation. A call is `active` from the answer on, and
 * `ending` while this side has hung up and waits for the server.
 */
export type CallState = "sending" | "ringing" | "accepting" | "active" | "ending" | "ended";

/**
 * The state of the other side of an active call. `unsupported` means that the other side's app uses only
 * invitations. In that case messages do not arrive, and the call lasts until this side hangs up.
 */
export type PeerState = "connected" | "reconnecting" | "unsupported";

/**
 * The state of the media from the other side. It has `failed` if it has not connected within 15 s after the answer, and
 * may still connect. It has `stopped` if it was connected, and is not now.
 */
export type MediaState = "connecting" | "failed" | "connected" | "stopped";

/** The node's STUN and TURN servers, in the form that `RTCPeerConnection` takes. */
export interface IceConfiguration {
  readonly iceServers: { urls: string[]; username?: string; credential?: string }[];
  /** Present if the operator wants all media to go through a TURN server. */
  readonly iceTransportPolicy?: "relay";
}

/** The outcome of a call's invitation. Each variant has `reason`, so that it can be destructured. */
export type CallOutcome = (Accepted & { readonly reason?: undefined }) | Refused | Canceled | Failed;

export type CallEndReason = "HUNG_UP" | "LOGGED_OUT" | "LOST" | "NOT_ACCEPTED" | "LIMIT_EXCEEDED";

/** How a call has ended. */
export interface CallEnd {
  /** With `NOT_ACCEPTED` the call's `outcome` has the details. */
  readonly reason: CallEndReason;
  /** Who has hung up, has logged out or was lost. `server` is your back end, or a time limit of the invitation. */
  readonly by: "self" | "peer" | "server";
  /** The text that was passed to `hangUp`; empty if there was none. */
  readonly text: string;
  /**
   * The time from the answer to the end. If a device was disconnected when the call ended, that last period is not
   * included.
   */
  readonly talkMs: number;
  /** The call continues on another device or page of this user. The reason is `HUNG_UP`. */
  readonly moved?: true;
  /** The call has reached `endsAt`. The reason is `HUNG_UP`. */
  readonly timeLimit?: true;
  /** The user has waited alone for somebody who rang, for example after a transfer, and nobody came. */
  readonly nobodyCame?: true;
  /** No member had media for the server's `--no-media-timeout`. The reason is `HUNG_UP`. */
  readonly noMedia?: true;
}

/** The events of a call and the arguments of their listeners. */
export interface CallEvents {
  /**
   * A message from the other side. The first listener also gets the messages that arrived before it was added. Until
   * the call is answered, messages may come from any ringing device. `from` is that device's user.
   */
  message: [text: string, from: string];
  /** `peerState` has changed. */
  peer: [state: PeerState];
  /** A property of the call has changed, other than `talkMs`. */
  change: [state: CallState];
  /** `media` has changed. */
  media: [state: MediaState];
  /** The other side has reloaded, restarted or moved. It has no media and none of the earlier messages. */
  peerJoined: [];
  /** `members` has changed. */
  members: [members: readonly Member[]];
  /** The media of a member has to be connected. In a group it replaces `peerJoined`. It comes after `members`. */
  memberJoined: [user: string];
}

/** The part of a call that is the same on both sides. */
export interface CallBase {
  /** The id of `invitation`. */
  readonly id: string;
  /** The id as a UUID, for CallKit and the like. */
  readonly callUuid: string;
  /**
   * A key that is unique in this client, is set from the start and never changes. Use it as the key of a row in a list.
   */
  readonly key: string;
  /** The other user. Until somebody accepts, it is the `address` of a call that has one, or the first member of a team. */
  readonly peer: string;
  /** What the user has dialled, once the node has said that it is an address such as "support". Otherwise empty. */
  readonly address: string;
  /** The other user's name, or empty if it is unknown. A caller learns it when it rings. Never show it as HTML. */
  readonly peerName: string;
  /** The URL of the other user's picture, or empty. */
  readonly peerPicture: string;
  /** Whether it is a video call. If `client.call` has joined the other user's call, both must have asked for video. */
  readonly video: boolean;
  readonly content: string;
  readonly channelId: string;
  /** The invitation with `peer`. */
  readonly invitation: Invitation;
  /** One invitation for each member of a team, otherwise only `invitation`. */
  readonly invitations: readonly Invitation[];
  readonly state: CallState;
  /** Undefined until the call is answered and the server has reported the state of the other side. */
  readonly peerState: PeerState | undefined;
  /** Resolves to the outcome of the invitation, even if nobody has accepted. It never rejects. */
  readonly answered: Promise<CallOutcome>;
  /** The value of `answered`, or undefined until it resolves. */
  readonly outcome: CallOutcome | undefined;
  /** Resolves when the call has ended, after `answered`. It never rejects. */
  readonly ended: Promise<CallEnd>;
  /** The value of `ended`, or undefined until it resolves. */
  readonly end: CallEnd | undefined;
  /** The time since the answer; 0 before the answer, and `end.talkMs` after the end. */
  readonly talkMs: number;
  /** Undefined until the first `reportMedia`. */
  readonly media: MediaState | undefined;
  /** Whether this side has put the call on hold. */
  readonly held: boolean;
  /** Whether the other side has. In a group: whether all other members have. */
  readonly peerHeld: boolean;
  /** Whether this user has turned the microphone off. A reload or a move keeps it, like `held` and `cameraOff`. */
  readonly muted: boolean;
  /** Whether this user has turned the camera off. */
  readonly cameraOff: boolean;
  /** The last state that `reportMicrophone` has got. */
  readonly microphone: MicrophoneState;
  /**
   * The last value that `reportMicrophoneSilence` has got. It is undefined while the call is `muted` or `held`, and
   * while `microphone` is not `ok`.
   */
  readonly microphoneSilence: MicrophoneSilence | undefined;
  /** It is `poor` while an answered call has a `qualityReason`. `media` says whether there is any media. */
  readonly quality: "good" | "poor";
  readonly qualityReason: QualityReason | undefined;
  /** When the call reaches the time limit that your back end has set. Undefined without one, and before the answer. */
  readonly endsAt: Date | undefined;
  /** Whether the apps of both sides have the option `joinable`. It is false before the answer. */
  readonly joinable: boolean;
  /** The other users of the call. Each change creates a new array. */
  readonly members: readonly Member[];
  /** Whether the call is active, and all its apps have the option `groups`. */
  readonly canAdd: boolean;
  /** The id that all members and your back end have for a group; empty in a call of two. */
  readonly groupId: string;
  /** Whether everybody who was invited may join, leave and return. */
  readonly open: boolean;
  /** Set if this call is a transfer of this user that has come back. `peer` waits in it. */
  readonly returned?: Returned;
  /** It arrives with the answer if the nodes have a LiveKit server. Read it at each use, because the token changes. */
  readonly room: CallRoom | undefined;
  /**
   * Invites a user into the call, and resolves to the outcome. After an accept it waits until `members` no longer lists
   * the user as ringing, or the call has ended. Rejects with the `cause` `NO_SUCH_CALL`, `GROUPS_UNSUPPORTED`,
   * `ALREADY_MEMBER`, `CALL_FULL` or `MEMBER_REMOVED`, and for invalid arguments.
   */
  add(user: string, options?: AddOptions): Promise<CallOutcome>;
  /**
   * Rings a user for the call, hangs up when the ring has begun, and resolves then. The ring also reaches a user who is
   * busy only with a second call of this user. If it rejects, this user stays in the call. It has the causes of `add`,
   * and `MEMBER_BUSY`, `NOT_RINGING` and `NOBODY_TO_TRANSFER`. The `code` is `TIMEOUT` after 15 s, and `CANCELED` if
   * the signal is aborted.
   */
  transfer(user: string, options?: TransferOptions): Promise<void>;
  /**
   * Stops the ring of this call's transfer. The call then rings here as a new call with `returned`. Rejects with the
   * `code` `ALREADY_ACCEPT` if the other user has taken the call, `ALREADY_END` if nobody waits, and `TIMEOUT` after
   * 15 s. The `cause` is `NO_SUCH_CALL` if `transfer` has not succeeded.
   */
  takeBack(): Promise<void>;
  /** Stops the ring of a member who is `cancelable`. It does nothing for other users, and after the end. */
  cancelAdd(user: string): void;
  /**
   * Says whether the media from the other side is connected, which it also is during mute and hold. Report false when
   * you begin to connect, and then each change. While both apps report true, the call outlasts the loss of all nodes
   * for 30 minutes. `connect` from ringfleet/webrtc reports by itself. In a group, report each `user`. The default is
   * `peer`.
   */
  reportMedia(connected: boolean, user?: string): void;
  /**
   * Resolves to the node's STUN and TURN servers, which may be none, with credentials that have at least half of their
   * lifetime left. Rejects after 10 s without a node. `connect` from ringfleet/webrtc asks by itself. The result
   * has `iceTransportPolicy` if the call must use the relay, so it waits until the node has accepted or offered the call.
   */
  iceConfiguration(): Promise<IceConfiguration>;
  /** Tells the other side whether the user has put the call on hold. The user stays busy. */
  hold(held: boolean): void;
  /** Tells the others whether the user has turned the microphone off. `connect` then silences its tracks. */
  mute(muted: boolean): void;
  /** Tells the others whether the user has turned the camera off. `connect` then sends a black picture. */
  setCameraOff(off: boolean): void;
  /** Tells the others and the call's record whether the app can use a microphone. */
  reportMicrophone(state: MicrophoneState): void;
  /**
   * Tells the others and the call's record why the open microphone gives no sound, or with undefined that it works.
   * `connect` and `connectRoom` report this by themselves.
   */
  reportMicrophoneSilence(silence: MicrophoneSilence | undefined): void;
  /**
   * Reports the connection to `user`, who is `peer` by default. Call it about every 2 s while that user's media is
   * reported as connected. The reports decide `quality`. `connect` from ringfleet/webrtc reports by itself.
   */
  reportStats(stats: MediaStats, user?: string): void;
  /**
   * Sends a text of at most 32,768 bytes to the other side, even while the call rings. Texts arrive in order and
   * exactly once. Resolves to true when a device of the other side has the text, and to false if the call ends first,
   * at `peerJoined`, or if the other side is `unsupported`. It never rejects. If the text cannot be sent, it throws a
   * `RingfleetError` whose `cause` is `MESSAGE_TEXT`, `MESSAGE_RATE` or `MESSAGE_BACKLOG`.
   */
  send(text: string): Promise<boolean>;
  /** Sends a text to one member. Without `to` it goes to all members, and resolves to true when all of them have it. */
  // eslint-disable-next-line @typescript-eslint/unified-signatures -- `texts.map(call.send)` needs the first signature
  send(text: string, options: { to?: string }): Promise<boolean>;
  /**
   * Cancels, refuses or hangs up, depending on the state, and returns `ended`. The other side gets the first 256 bytes
   * of the text, unless the call is canceled.
   */
  hangUp(text?: string): Promise<CallEnd>;
  /** Adds a listener; returns a function that removes it. */
  on<E extends keyof CallEvents>(event: E, listener: (...args: CallEvents[E]) => void): () => void;
}

/**
 * A call that this client has made. If the other user calls at the same time and that user's call wins, this call
 * becomes `incoming` before the answer. So the two sides of an answered call always have different directions.
 */
export interface OutgoingCall extends CallBase {
  readonly direction: "outgoing";
}

/** A call that has rung here. */
export interface IncomingCall extends CallBase {
  readonly direction: "incoming";
  /** Accepts, and returns `answered`. Rejects only if the response is not a text of at most 8,192 bytes. */
  accept(response?: string): Promise<CallOutcome>;
}

export type Call = OutgoingCall | IncomingCall;

/** After a hang-up the end may wait for a connection to the node, but the media must stop at once. */
export const isOver = ({ state }: Call): boolean => state === "ending" || state === "ended";
