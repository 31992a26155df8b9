/**
 * The frames of the client protocol (docs/clients/protocol.md) in protobuf's JSON mapping, with the fields that this
 * client uses. An absent field has its default value.
 *
 * @module
 */

/** An app of the nodes' push settings. */
export interface PushApp {
  readonly name: string;
  readonly provider: "apns-voip" | "apns-alert" | "fcm" | "webpush";
  /** For Web Push: the public key to subscribe with, in base64. */
  readonly vapidKey?: string;
}

/** How the nodes can wake this device. */
export interface PushRegistration {
  /** The name of a {@link PushApp}. */
  readonly app: string;
  /** The device token of APNs in hexadecimal, the token of FCM, or the endpoint of Web Push. */
  readonly token: string;
  /** For APNs: the token belongs to the sandbox, because the app is a debug build. */
  readonly sandbox?: boolean;
  /** For FCM: the token is a Firebase installation id. */
  readonly fid?: boolean;
  /** For Web Push: the keys of the subscription, in base64 or base64url. */
  readonly p256dh?: string;
  readonly auth?: string;
}

/** Who calls, and how. */
export interface CallerFields {
  callerName?: string;
  callerPicture?: string;
  video?: boolean;
}

/** The server's state of one invitation, as it comes in `local` and `remote` frames and in answers. */
export interface View extends CallerFields {
  invitationId?: string;
  /** A name of {@link localStates} or {@link remoteStates}, with the prefix of its enumeration. */
  state?: string;
  code?: string;
  reason?: string;
  callee?: string;
  caller?: string;
  content?: string;
  channelId?: string;
  response?: string;
  confirmDevice?: string;
  verdict?: boolean;
  settled?: boolean;
  remainingMs?: number;
  calleeOffline?: boolean;
  calleeName?: string;
  calleePicture?: string;
  separate?: boolean;
  interrupts?: boolean;
  roster?: RosterFrame;
  relayOnly?: boolean;
}

/** A `word`: a device's report on an invitation. Exactly one field besides the id is set. */
export interface Report {
  invitationId: string;
  seen?: { accepting?: { response?: string }; remainingMs?: number };
  confirmed?: { calleeDevice: string };
  localDone?: { state: string };
  remoteDone?: { state: string };
  sent?: { remainingMs?: number };
}

export interface Timers {
  noResponseMs?: number;
  expireMs?: number;
  acceptWindowMs?: number;
  graceMs?: number;
  lingerMs?: number;
}

/** The body of a request. Which fields it has depends on the kind of the request. */
export interface Request {
  requestId: string;
  invitationId?: string;
  response?: string;
  key?: string;
  callee?: string;
  content?: string;
  channelId?: string;
  timers?: Timers;
  group?: string;
  video?: boolean;
  conference?: boolean;
  open?: boolean;
  grant?: string;
  followsAddress?: boolean;
  busy?: boolean;
  answeredElsewhere?: boolean;
  resumed?: { state?: string; remainingMs?: number; confirmedDevice?: string };
}

export type RequestKind = "send" | "cancel" | "accept" | "refuse" | "query";

/** The team that rings for the callee of a Send (docs/clients/protocol.md, "Addresses"). */
export interface Address {
  callees?: { user: string; key: string }[];
  group: string;
  grant: string;
}

export interface Answer {
  requestId?: string;
  error?: string;
  invitationId?: string;
  retryAfterMs?: number;
  local?: View;
  remote?: View;
  cause?: string;
  message?: string;
  address?: Address;
}

export interface Welcome {
  user?: string;
  stamp?: string;
  maxFrameBytes?: number;
  pingIntervalMs?: number;
  timers?: Timers;
  tokenRemainingMs?: number;
  maxPresenceUsers?: number;
  heartbeat?: boolean;
  maxMissedCalls?: number;
  missedSeen?: boolean;
  deletesCalls?: boolean;
  takesBundles?: boolean;
  iceWithRings?: boolean;
  tookLegs?: boolean;
  ice?: boolean;
  history?: boolean;
  callGraceMs?: number;
  maxAbsenceMs?: number;
  maxMembers?: number;
  maxMessageBytes?: number;
  pushApps?: PushApp[];
}

export interface TokenState {
  remainingMs?: number;
  refused?: string;
  retryAfterMs?: number;
  cause?: string;
}

export interface Ending {
  code?: number;
  retryAfterMs?: number;
  message?: string;
  cause?: string;
}

/** The fields that are common to the answers to all requests that concern no invitation. */
export interface QueryAnswer {
  requestId?: string;
  error?: string;
  retryAfterMs?: number;
  cause?: string;
  message?: string;
}

/** The message Add, without its request id. */
export interface AddFrame {
  invitationId: string;
  user: string;
  key?: string;
  content?: string;
  timers?: Timers;
  transfer?: boolean;
  returns?: boolean;
  consulted?: boolean;
  cancel?: boolean;
  takeBack?: boolean;
}

export interface AddState extends QueryAnswer {
  local?: View;
}

/** The fields of a CallMember that say who it is. */
export interface PersonFields {
  user?: string;
  name?: string;
  picture?: string;
}

export interface IceAnswer extends QueryAnswer {
  servers?: { urls: string[]; username?: string; credential?: string }[];
  ttlMs?: number;
  relayOnly?: boolean;
}

export interface Presence extends QueryAnswer {
  online?: string[];
  offline?: string[];
  unknown?: string[];
  activities?: { user: string; inCall?: boolean; doNotDisturb?: boolean }[];
}

export interface HistoryAnswer extends QueryAnswer {
  calls?: {
    invitationId: string;
    side: string;
    peer: string;
    peerName?: string;
    peerPicture?: string;
    video?: boolean;
    channelId?: string;
    group?: string;
    accepted?: boolean;
    missed?: boolean;
    reason?: string;
    endedTimeMs?: string;
    talkMs?: number;
    members?: PersonFields[];
  }[];
  nextPageToken?: string;
}

export interface MissedAnswer extends QueryAnswer {
  calls?: (CallerFields & {
    invitationId: string;
    caller: string;
    channelId?: string;
    reason?: string;
    endedTimeMs?: string;
    seen?: boolean;
    members?: PersonFields[];
  })[];
}

export interface BusyFrame {
  remainingMs: number;
  response: string;
}

export interface DoNotDisturbState extends QueryAnswer, Partial<BusyFrame> {}

/** The message CallEnd. Without `by` the back end has hung up. */
export interface LegEnd {
  reason?: string;
  by?: string;
  text?: string;
  talkMs?: number;
  moved?: boolean;
  timeLimit?: boolean;
  nobodyCame?: boolean;
  noMedia?: boolean;
}

/** The fields about a user's microphone and camera. */
export interface InputFields {
  muted?: boolean;
  cameraOff?: boolean;
  microphone?: string;
  microphoneSilence?: string;
}

/** The message Quality: the summary of a leg's media. */
export interface QualityFrame {
  connectMs?: number;
  packetsReceived?: number;
  packetsLost?: number;
  roundTripMs?: number;
  relayed?: boolean;
  poorMs?: number;
  microphone?: string;
  microphoneSilence?: string;
  peakIncomingLoss?: number;
  peakOutgoingLoss?: number;
  peakRoundTripMs?: number;
}

/** The message Leg: this device's part in a call (docs/clients/protocol-calls.md). */
export interface LegFrame extends InputFields {
  invitationId: string;
  legId: number;
  side: string;
  peer: string;
  peerDevice?: string;
  peerSeen?: boolean;
  answered?: boolean;
  busy?: boolean;
  talkMs?: number;
  end?: LegEnd;
  keepsTicket?: boolean;
  ticket?: string;
  media?: string;
  mediaUntilMs?: number;
  hold?: boolean;
  joinable?: boolean;
  video?: boolean;
  channelId?: string;
  replaces?: number;
  group?: LegGroup;
  quality?: QualityFrame;
  inherits?: boolean;
  takesEarlyOffer?: boolean;
}

export interface LegGroup {
  callId?: string;
  name?: string;
  users?: string[];
  hears?: string[];
}

/** The message Roster: the other users of a group call (docs/clients/protocol-groups.md). */
export interface RosterFrame {
  callId?: string;
  returnedFrom?: string;
  returnedFromName?: string;
  returnReason?: string;
  open?: boolean;
  members?: (InputFields &
    PersonFields & {
      state?: string;
      legId?: number;
      hold?: boolean;
      leads?: boolean;
      cancelable?: boolean;
    })[];
}

export interface LegView {
  invitationId?: string;
  legId?: number;
  peers?: (InputFields & { legId?: number; device?: string; connected?: boolean; hold?: boolean; joined?: boolean })[];
  unsupported?: boolean;
  end?: LegEnd;
  settled?: boolean;
  ticket?: string;
  maxTalkMs?: number;
  joinable?: boolean;
  joined?: OngoingCallFrame;
  joinError?: string;
  roster?: RosterFrame;
  canAdd?: boolean;
  room?: { url?: string; token?: string };
  samePaths?: boolean;
}

export interface CallMessage {
  invitationId?: string;
  peer?: string;
  peerLegId?: number;
  seq?: number;
  ack?: number;
  text?: string;
  moreTexts?: string[];
  ackMayWait?: boolean;
  earlyOffer?: string;
}

export interface PeerMessage {
  peer?: string;
  stream?: number;
  seq?: number;
  text?: string;
}

export interface PeerReceipt extends Omit<PeerMessage, "text"> {
  offline?: boolean;
}

export interface MessageError {
  invitationId?: string;
  stream?: number;
  seq?: number;
  error?: string;
  retryAfterMs?: number;
  cause?: string;
  message?: string;
}

/** A frame from the node. Exactly one field is set. A field that this client does not know is ignored. */
export interface ServerFrame {
  welcome?: Welcome;
  answer?: Answer;
  local?: View;
  remote?: View;
  ending?: Ending;
  pong?: { number?: string };
  retell?: { invitationId?: string; side?: string };
  token?: TokenState;
  presence?: Presence;
  heartbeat?: object;
  queued?: object;
  missed?: MissedAnswer;
  history?: HistoryAnswer;
  ongoingCalls?: OngoingAnswer;
  ice?: IceAnswer;
  doNotDisturb?: DoNotDisturbState;
  leg?: LegView;
  callMessage?: CallMessage;
  peerMessage?: PeerMessage;
  peerReceipt?: PeerReceipt;
  messageError?: MessageError;
  pushAnswer?: QueryAnswer;
  addState?: AddState;
}

export interface Login {
  minVersion: number;
  maxVersion: number;
  user?: string;
  device: string;
  name?: string;
  picture?: string;
  token?: string;
  resume?: boolean;
  stamp?: string;
  words?: Report[];
  moreWords?: boolean;
  missedWelcomes?: number;
  heartbeat: boolean;
  groups?: boolean;
  obeysRelayOnly: boolean;
  takesBundles: boolean;
  takesIce: boolean;
  waits?: boolean;
  inCall?: boolean;
  active?: boolean;
  busy?: BusyFrame;
  legs?: LegFrame[];
}

/** A frame from the device. Exactly one field is set. */
export interface ClientFrame extends Partial<Record<RequestKind, Request>> {
  login?: Login;
  hurry?: object;
  word?: Report;
  logout?: object;
  ping?: { number: number };
  renew?: { token: string };
  queryPresence?: { requestId: string; users: readonly string[]; withActivity?: boolean };
  queryCalls?: { requestId: string };
  add?: AddFrame & { requestId: string };
  queryIce?: { requestId: string };
  queryHistory?: { requestId: string; pageToken?: string };
  queryMissed?: {
    requestId: string;
    byUser?: boolean;
    markSeenMs?: string;
    deleteIds?: string[];
    clearUntilMs?: string;
  };
  busy?: BusyFrame;
  doNotDisturb?: { requestId: string; set?: BusyFrame };
  leg?: LegFrame;
  callMessage?: CallMessage;
  peerMessage?: PeerMessage;
  peerReceipt?: PeerReceipt;
  registerPush?: PushRegistration & { requestId: string };
  unregisterPush?: { requestId: string; app?: string; token?: string };
}

export interface OngoingCallFrame {
  invitationId: string;
  side: string;
  legId?: number;
  device?: string;
  connected?: boolean;
  peer: string;
  peerName?: string;
  peerPicture?: string;
  video?: boolean;
  channelId?: string;
  talkMs?: number;
  roster?: RosterFrame;
  hold?: boolean;
  muted?: boolean;
  cameraOff?: boolean;
  relayOnly?: boolean;
}

export interface OngoingAnswer extends QueryAnswer {
  calls?: OngoingCallFrame[];
}
