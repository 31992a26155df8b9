/**
 * Calls and call invitations with a ringfleet server: one client is one device of one user.
 *
 * @module
 */

export { Client } from "./api/client.js";
export type { ClientEvents, ClientOptions, Step } from "./api/client.js";
export type {
  IncomingInvitation,
  Invitation,
  InvitationBase,
  InviteOptions,
  OutgoingInvitation,
} from "./invitations/invitation.js";
export type {
  AddOptions,
  Call,
  CallBase,
  CallEnd,
  CallEndReason,
  CallEvents,
  CallOptions,
  CallOutcome,
  CallRoom,
  CallState,
  IceConfiguration,
  IncomingCall,
  MediaState,
  MediaStats,
  Member,
  MemberState,
  MicrophoneSilence,
  MicrophoneState,
  OutgoingCall,
  PeerState,
  QualityReason,
  Returned,
  TransferOptions,
} from "./calls/call.js";
export type { OngoingCall } from "./calls/joins.js";
export type { GroupInvitation, GroupOptions } from "./invitations/group.js";
export type { DoNotDisturb, TurnedAway } from "./session/availability.js";
export type { MissedCall } from "./api/missed-calls.js";
export type { PresenceDetails } from "./api/presence.js";
export type { PastCall, RecentCalls } from "./api/recent-calls.js";
export type { Push } from "./push/links.js";
export type { InvitationState } from "./invitations/table.js";
export { RingfleetError } from "./wire/outcome.js";
export type { Accepted, Canceled, Failed, FailureCode, Outcome, Reason, Refused } from "./wire/outcome.js";
export type { ConnectionState } from "./session/session.js";
export type { Socket, SocketConstructor } from "./platform/socket.js";
export { TunnelClient } from "./platform/tunnel-client.js";
export { tunneled } from "./platform/tunnel.js";
export type { Tunnel, TunnelEvents } from "./platform/tunnel.js";
export type { TimerFunctions } from "./platform/clock.js";
export type { CallDetails, PastMember } from "./wire/profile.js";
export type { ClientFrame, PushApp, PushRegistration, ServerFrame } from "./wire/frames.js";
