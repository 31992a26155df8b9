/**
 * Calls and call invitations with a ringfleet server: one client is one device of one user.
 *
 * @module
 */

export { Client } from "./client.js";
export type { ClientEvents, ClientOptions, Step } from "./client.js";
export type {
  IncomingInvitation,
  Invitation,
  InvitationBase,
  InviteOptions,
  OutgoingInvitation,
} from "./invitation.js";
export type {
  Call,
  CallBase,
  CallEnd,
  CallEndReason,
  CallEvents,
  CallOptions,
  CallOutcome,
  CallState,
  IncomingCall,
  OutgoingCall,
  PeerState,
} from "./call.js";
export type { GroupInvitation, GroupOptions } from "./group-calls.js";
export type { DoNotDisturb, TurnedAway } from "./availability.js";
export type { MissedCall } from "./missed-calls.js";
export type { PastCall, RecentCalls } from "./recent-calls.js";
export type { Push } from "./push-links.js";
export type { PushApp, PushRegistration } from "./push-registration.js";
export type { InvitationState } from "./invitation-table.js";
export { RingfleetError } from "./outcome.js";
export type { Accepted, Canceled, Failed, FailureCode, Outcome, Reason, Refused } from "./outcome.js";
export type { ConnectionState, Socket, SocketConstructor } from "./session.js";
export type { ClientFrame, ServerFrame } from "./frames.js";
