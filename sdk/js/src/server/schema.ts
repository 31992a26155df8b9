// Code generated from api.proto by `go generate ./messages`. DO NOT EDIT.

import type { RequestOptions } from "./request.js";

/** The procedures of the API, which `createApi` returns. Responses leave out fields that are zero or empty. */
export interface FullApi {
  /**
   * GetInvitation returns a live invitation, or one that ended within the linger time. NOT_FOUND: it does not exist, or
   * has been forgotten. Scope read.
   */
  getInvitation(request: GetInvitationRequest, options?: RequestOptions): Promise<GetInvitationResponse>;
  /**
   * SendInvitation sends on behalf of a user, from a device of the server named "api", which confirms an accept as a
   * client does. Repeating the request with the same key returns the same invitation. Scope call.
   */
  sendInvitation(request: SendInvitationRequest, options?: RequestOptions): Promise<SendInvitationResponse>;
  /**
   * CancelInvitation withdraws an invitation that SendInvitation sent. With anyDevice it also withdraws one that a
   * phone sent. FAILED_PRECONDITION with ALREADY_END: it has ended, or the accept is confirmed. Scope call.
   */
  cancelInvitation(request: CancelInvitationRequest, options?: RequestOptions): Promise<CancelInvitationResponse>;
  /**
   * AcceptInvitation accepts on behalf of the callee, from a device of the server named "api", and returns when the
   * caller's device has confirmed. FAILED_PRECONDITION with ALREADY_END: it has ended with another outcome. Scope call.
   */
  acceptInvitation(request: AcceptInvitationRequest, options?: RequestOptions): Promise<AcceptInvitationResponse>;
  /**
   * RefuseInvitation refuses on behalf of the callee, and all devices of the callee stop ringing. FAILED_PRECONDITION
   * with ALREADY_END: it has ended with another outcome. Scope call.
   */
  refuseInvitation(request: RefuseInvitationRequest, options?: RequestOptions): Promise<RefuseInvitationResponse>;
  /**
   * SendGroup calls several users, from a device of the server named "api". The first to answer takes the call, and the
   * others stop ringing. Repeating the request with the same key returns the same call. Scope call.
   */
  sendGroup(request: SendGroupRequest, options?: RequestOptions): Promise<SendGroupResponse>;
  /**
   * GetGroup returns the state of a team call, as a whole and for each callee, whether a server or a phone started it.
   * NOT_FOUND: it does not exist, or has been forgotten. Scope read.
   */
  getGroup(request: GetGroupRequest, options?: RequestOptions): Promise<GetGroupResponse>;
  /**
   * ChangeGroup adds callees to a live call that SendGroup started, or removes callees from it. FAILED_PRECONDITION
   * with ALREADY_END: it is over, or a callee has taken it. Scope call.
   */
  changeGroup(request: ChangeGroupRequest, options?: RequestOptions): Promise<ChangeGroupResponse>;
  /**
   * CancelGroup withdraws a call that SendGroup started. FAILED_PRECONDITION with ALREADY_END: it is over, or a callee
   * has taken it. Scope call.
   */
  cancelGroup(request: CancelGroupRequest, options?: RequestOptions): Promise<CancelGroupResponse>;
  /** ListUserCalls returns the calls that a user's devices are in. Scope read. */
  listUserCalls(request: ListUserCallsRequest, options?: RequestOptions): Promise<ListUserCallsResponse>;
  /**
   * HangUp ends a call of a user, or all of them, for both sides. It is not an error if there is none. A group call
   * goes on without the user, who cannot come back if the request names that call. Scope call.
   */
  hangUp(request: HangUpRequest, options?: RequestOptions): Promise<HangUpResponse>;
  /**
   * EndCalls ends the calls of a user that have an id or a tag, at any stage: while may-invite decides, while they
   * ring, and after the answer. A group call ends for all its members. It is not an error if there is none. Scope call.
   */
  endCalls(request: EndCallsRequest, options?: RequestOptions): Promise<EndCallsResponse>;
  /**
   * SetCallLimit sets, changes or removes the time limit of a call. NOT_FOUND: no node has such a call of this user.
   * Scope call.
   */
  setCallLimit(request: SetCallLimitRequest, options?: RequestOptions): Promise<SetCallLimitResponse>;
  /** ListMembers returns the users of a call, which may be a call of two. Scope read. */
  listMembers(request: ListMembersRequest, options?: RequestOptions): Promise<ListMembersResponse>;
  /**
   * AddMember invites a further user into a call, on behalf of the request's user. It does not wait for the answer.
   * Repeating the request with the same key returns the same invitation. Scope call.
   */
  addMember(request: AddMemberRequest, options?: RequestOptions): Promise<AddMemberResponse>;
  /** RemoveMember takes a user out of a call, and keeps that user out. A call of two ends. Scope call. */
  removeMember(request: RemoveMemberRequest, options?: RequestOptions): Promise<RemoveMemberResponse>;
  /** PutRegistration registers a device, as the device's own RegisterPush does. Scope call. */
  putRegistration(request: PutRegistrationRequest, options?: RequestOptions): Promise<PutRegistrationResponse>;
  /** ListRegistrations returns a user's registrations. Scope read. */
  listRegistrations(request: ListRegistrationsRequest, options?: RequestOptions): Promise<ListRegistrationsResponse>;
  /** DeleteRegistrations removes registrations of a user. It is not an error if there are none. Scope call. */
  deleteRegistrations(request: DeleteRegistrationsRequest, options?: RequestOptions): Promise<DeleteRegistrationsResponse>;
  /**
   * TestPush sends a push of the kind "test" to a user's registrations, without retries, and returns the providers'
   * answers. It also tries the registrations that are being skipped. Scope call.
   */
  testPush(request: TestPushRequest, options?: RequestOptions): Promise<TestPushResponse>;
  /**
   * ListPushes returns the latest pushes of all nodes for a user or an invitation, and the reasons why pushes were not
   * sent. Each node keeps its last 20,000 records in memory. Scope read.
   */
  listPushes(request: ListPushesRequest, options?: RequestOptions): Promise<ListPushesResponse>;
  /**
   * SetUserBusy turns a user's do-not-disturb on for a time, or off. While it is on, new invitations to the user are
   * refused at once with the reason CALLEE_BUSY. The user's devices can read and change it, too. GetUser shows it.
   * UNAVAILABLE: no second node has the change yet; try again. Scope call.
   */
  setUserBusy(request: SetUserBusyRequest, options?: RequestOptions): Promise<SetUserBusyResponse>;
  /**
   * Explain returns what the cluster knows about the latest calls to a user, or about one call, in sentences for
   * people. The sentences may change; programs use the other procedures. NOT_FOUND: the call does not exist, or has
   * been forgotten. Scope read.
   */
  explain(request: ExplainRequest, options?: RequestOptions): Promise<ExplainResponse>;
  /** GetUser returns a user's session and devices. An unknown user has none, which is not an error. Scope read. */
  getUser(request: GetUserRequest, options?: RequestOptions): Promise<GetUserResponse>;
  /**
   * ListUserInvitations returns the live invitations of a user, and the ended invitations that still await a device's
   * final report, sorted by id. Scope read.
   */
  listUserInvitations(request: ListUserInvitationsRequest, options?: RequestOptions): Promise<ListUserInvitationsResponse>;
  /**
   * ListUserOutcomes returns a user's invitations that ended within the linger time, the newest first. They come from
   * the memory of the user's node. Scope read.
   */
  listUserOutcomes(request: ListUserOutcomesRequest, options?: RequestOptions): Promise<ListUserOutcomesResponse>;
  /**
   * EndSession logs all devices of a user out, or the devices of one session. It cancels their outgoing invitations
   * that are not confirmed. Scope admin.
   */
  endSession(request: EndSessionRequest, options?: RequestOptions): Promise<EndSessionResponse>;
  /**
   * EndDevice logs one device of a user out. NOT_FOUND: no node has the device now. A device that is offline is logged
   * out when it returns, even after NOT_FOUND. Scope admin.
   */
  endDevice(request: EndDeviceRequest, options?: RequestOptions): Promise<EndDeviceResponse>;
  /**
   * ListHistory returns invitations that have ended within the retention time, the newest first, each with the call
   * that followed it. FAILED_PRECONDITION: the node keeps no history. UNAVAILABLE: the database is down. Scope read.
   */
  listHistory(request: ListHistoryRequest, options?: RequestOptions): Promise<ListHistoryResponse>;
  /**
   * EraseUser removes a user's history, push registrations and do-not-disturb. The user's calls are then missing from
   * the other users' history, too. It logs no device out: call EndSession first. After an error a part may have been
   * removed; repeat the request. Scope admin.
   */
  eraseUser(request: EraseUserRequest, options?: RequestOptions): Promise<EraseUserResponse>;
  /** GetCluster returns the cluster as the node that answers sees it. Scope read. */
  getCluster(request: GetClusterRequest, options?: RequestOptions): Promise<GetClusterResponse>;
  /** GetNode returns the status of one node. NOT_FOUND: it is not in the cluster. Scope read. */
  getNode(request: GetNodeRequest, options?: RequestOptions): Promise<GetNodeResponse>;
  /**
   * DrainNode makes a node move its devices and their calls to other nodes. It returns when the drain has started, and
   * the node's lifecycle shows the progress. The node stays up, without devices, until its process is stopped or
   * started again. FAILED_PRECONDITION: there is no other node. Scope admin.
   */
  drainNode(request: DrainNodeRequest, options?: RequestOptions): Promise<DrainNodeResponse>;
}

/** GetInvitationRequest names an invitation. */
export interface GetInvitationRequest {
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
}

/** GetInvitationResponse has the invitation. */
export interface GetInvitationResponse {
  invitation?: Invitation;
}

/** Invitation is an invitation as its node knows it. */
export interface Invitation {
  id?: string;
  caller?: string;
  /** The device that sent it. */
  callerDevice?: string;
  callee?: string;
  /** The callee's device that answered; empty while none has, and if none did. */
  calleeDevice?: string;
  stage?: Stage;
  /** The state that the caller sees. */
  localState?: LocalInvitationState;
  /** With localState FAILURE. */
  localError?: LocalInvitationError;
  /** With stage ENDED. */
  reason?: Reason;
  /** With stage ENDED. */
  outcome?: Outcome;
  /**
   * The caller's content. Only GetInvitation, SendInvitation and CancelInvitation return it, while the node keeps it.
   */
  content?: string;
  channelId?: string;
  /** The callee's response. It is returned in the same cases as content. */
  response?: string;
  /** The time left until the stage times out; 0 after the end. */
  remainingMs?: number;
  /** When it was sent, by the wall clock of the node, in milliseconds since 1970. 0: not known there. */
  sentTimeMs?: string;
  /** When it ended, in milliseconds since 1970; 0 before the end. */
  endedTimeMs?: string;
  /** The 128 bits of the id in the form of a UUID, without a version and a variant. Prefer callUuid. */
  uuid?: string;
  /** With stage OFFERING: the callee has no connected device. */
  calleeOffline?: boolean;
  /** The name of the call to a team, which all its invitations share. */
  group?: string;
  /** A UUID of version 4 for CallKit and others (docs/clients/protocol.md). It cannot be passed in place of the id. */
  callUuid?: string;
  /** When a device of the callee first rang, in milliseconds since 1970. 0: none did, or that is not known there. */
  rangTimeMs?: string;
  /** The caller's name and the URL of a picture, if they are known. */
  callerName?: string;
  callerPicture?: string;
  /** The same for the callee, once a connected device has rung. */
  calleeName?: string;
  calleePicture?: string;
  /** The caller wants a video call. */
  video?: boolean;
  /** With stage ENDED: the callee has missed the call (docs/backends/call-log.md). */
  missed?: boolean;
  /** The invitation belongs to a call to several users that only one of them can take. */
  team?: boolean;
  /**
   * For an invitation into a group call, in ListUserOutcomes: the other users who were in the call or rang for it when
   * the callee was called. Only user and name are set.
   */
  members?: CallMember[];
  /**
   * While an invitation into a group call has no outcome: the id of that call. AcceptInvitation cannot take such an
   * invitation.
   */
  callId?: string;
  /** The tag that may-invite or the request to the API has given the call. */
  tag?: string;
  /** What the caller has dialed, if the callee rings for an address. */
  address?: string;
}

/** CallMember is another user of a group call. */
export interface CallMember {
  user?: string;
  /** Empty: the device keeps what it knows. */
  name?: string;
  picture?: string;
  state?: MemberState;
  /**
   * The peer_leg_id of messages from and to the member. When it changes, messages and media begin again. 0: the node
   * does not know it, and the device keeps the last one.
   */
  legId?: number;
  /** The member has put the call on hold. */
  hold?: boolean;
  /** Toward this device the member has the caller's part, for example in the negotiation of media. */
  leads?: boolean;
  /** As in the member's Leg. */
  muted?: boolean;
  cameraOff?: boolean;
  microphone?: Microphone;
  /** With RINGING: this device's user has added the member, and can cancel that. */
  cancelable?: boolean;
  /** As in the member's Leg. */
  microphoneSilence?: MicrophoneSilence;
}

/** SendInvitationRequest says who calls whom. */
export interface SendInvitationRequest {
  /** The user on whose behalf the call is made. */
  caller?: string;
  /**
   * 1 to 64 bytes of the characters of a user id, unique for each call. Repeating a key returns the same invitation.
   */
  key?: string;
  callee?: string;
  /** At most 8,192 bytes. */
  content?: string;
  /** At most 64 bytes. */
  channelId?: string;
  /** If absent, the node's settings apply. */
  timers?: Timers;
  /** The call rings even if the callee is busy (CALLEE_BUSY). */
  important?: boolean;
  /** The name that the callee sees. It is cut to one line of 128 bytes. */
  callerName?: string;
  /** An http or https URL of at most 512 bytes. Any other value is dropped. */
  callerPicture?: string;
  /** Marks the call as a video call. */
  video?: boolean;
  /**
   * A text of at most 128 bytes that stays with the call, such as the id of an order. No device can read it. It is in
   * the questions to may-invite, in the events and in the history. An answer of may-invite cannot replace it.
   */
  tag?: string;
}

/** Timers of one invitation, each 0 (the deployment's value) or 1,000 to 600,000. */
export interface Timers {
  noResponseMs?: number;
  expireMs?: number;
  acceptWindowMs?: number;
  graceMs?: number;
  lingerMs?: number;
}

/** SendInvitationResponse has the invitation in its current state. */
export interface SendInvitationResponse {
  invitation?: Invitation;
  /** Present instead of invitation if the callee is an address: the call to its users. GroupService takes its key. */
  group?: Group;
}

/** Group is one call to several users. */
export interface Group {
  caller?: string;
  /** The key that it was sent with, or the name that the phone gave it. */
  key?: string;
  /**
   * The state of the whole call. It is ACCEPTED_BY_REMOTE once a callee has accepted. Otherwise, while a callee may
   * still answer, it is RECEIVED_BY_REMOTE if the call rang for any callee, and SENT_TO_REMOTE if not. After that it is
   * the outcome of the last invitation to end.
   */
  localState?: LocalInvitationState;
  /** The newest invitation of each callee, sorted by callee. */
  invitations?: Invitation[];
}

/** CancelInvitationRequest names an invitation. */
export interface CancelInvitationRequest {
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
  /**
   * Cancel the invitation even if one of the caller's devices sent it. Without this field, such a request is FORBIDDEN.
   */
  anyDevice?: boolean;
}

/** CancelInvitationResponse has the invitation in its current state. */
export interface CancelInvitationResponse {
  invitation?: Invitation;
}

/** AcceptInvitationRequest names an invitation. */
export interface AcceptInvitationRequest {
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
  /** For the caller, at most 8,192 bytes. */
  response?: string;
  /** The call still counts as missed for the callee, for example because voicemail takes it. */
  missed?: boolean;
}

/** AcceptInvitationResponse has the invitation in its current state. */
export interface AcceptInvitationResponse {
  invitation?: Invitation;
}

/** RefuseInvitationRequest names an invitation. */
export interface RefuseInvitationRequest {
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
  /** For the caller, at most 8,192 bytes. */
  response?: string;
}

/** RefuseInvitationResponse has the invitation in its current state. */
export interface RefuseInvitationResponse {
  invitation?: Invitation;
}

/** SendGroupRequest says who calls whom. */
export interface SendGroupRequest {
  /** The user on whose behalf the call is made. */
  caller?: string;
  /** 1 to 64 bytes of the characters of a user id, unique for each call. Repeating a key returns the same call. */
  key?: string;
  /** 1 to 1,000 users. */
  callees?: string[];
  /** At most 8,192 bytes. */
  content?: string;
  /** At most 64 bytes. */
  channelId?: string;
  /** The timers of each invitation. If absent, the node's settings apply. */
  timers?: Timers;
  /** Makes the call a conference: every callee may accept, and each invitation has its own outcome. */
  open?: boolean;
  /** The name that the callee sees. It is cut to one line of 128 bytes. */
  callerName?: string;
  /** An http or https URL of at most 512 bytes. Any other value is dropped. */
  callerPicture?: string;
  /** Marks the call as a video call. */
  video?: boolean;
  /**
   * A text of at most 128 bytes that stays with the call, such as the id of an order. No device can read it. It is in
   * the questions to may-invite, in the events and in the history. An answer of may-invite cannot replace it.
   */
  tag?: string;
}

/** SendGroupResponse has the call in its current state. */
export interface SendGroupResponse {
  group?: Group;
  /** Only in the answer to the request that made the call. */
  notCalled?: NotCalled[];
}

/** NotCalled is a callee who is not called, and why. */
export interface NotCalled {
  callee?: string;
  error?: InvitationApiCallError;
  /** The rule that was applied, as in ErrorDetail. */
  cause?: string;
}

/** GetGroupRequest names a call to several users. */
export interface GetGroupRequest {
  caller?: string;
  key?: string;
}

/** GetGroupResponse has the call in its current state. */
export interface GetGroupResponse {
  group?: Group;
}

/** ChangeGroupRequest names a call to several users, and the callees to add and to remove. */
export interface ChangeGroupRequest {
  caller?: string;
  key?: string;
  /** At most 1,000 users. A user who is already being called is not called again. */
  add?: string[];
  /** At most 1,000 users. A user who has answered is not affected. */
  remove?: string[];
}

/** ChangeGroupResponse has the call in its current state. */
export interface ChangeGroupResponse {
  group?: Group;
  notCalled?: NotCalled[];
}

/** CancelGroupRequest names a call to several users. */
export interface CancelGroupRequest {
  caller?: string;
  key?: string;
}

/** CancelGroupResponse has the call in its current state. */
export interface CancelGroupResponse {
  group?: Group;
}

/** ListUserCallsRequest names a user. */
export interface ListUserCallsRequest {
  user?: string;
}

/** ListUserCallsResponse has the calls, by device. */
export interface ListUserCallsResponse {
  calls?: Call[];
  /** The group calls that the user can join: open calls, and calls in which the user's device is missing. */
  joinable?: OngoingCall[];
}

/** Call is a call in progress, from one user's side. */
export interface Call {
  /** The id of the invitation with which the call began. */
  invitationId?: string;
  /** The user's side. */
  side?: Side;
  /** The user's device, and whether it is connected. */
  device?: string;
  connected?: boolean;
  /** The other user. */
  peer?: string;
  /** Empty if it is not known. */
  peerDevice?: string;
  peerConnected?: boolean;
  /** The other side uses invitations only, so nodes know nothing more about it. */
  peerUnsupported?: boolean;
  /** The time since the accept. */
  talkMs?: number;
  /** The call ends when talkMs reaches this value; 0: it has no time limit. */
  maxTalkMs?: number;
  /** Whether this user and the other one have put the call on hold. */
  hold?: boolean;
  peerHold?: boolean;
  /** What the two apps have reported about their media. */
  media?: Media;
  peerMedia?: Media;
  /** What the user's devices learn about the call. Absent: no other device can take it over. */
  ongoing?: OngoingCall;
  /**
   * The id and the other users of a group call. Then peer is the other user of this user's invitation, and the other
   * fields about the peer are empty. Absent in a call of two.
   */
  roster?: Roster;
  /** The name of the call's LiveKit room. Empty: the node has no LiveKit, or has not heard from another member yet. */
  room?: string;
  /** Whether this user and the peer have turned their microphones off. */
  muted?: boolean;
  peerMuted?: boolean;
  /** Whether they have turned their cameras off. */
  cameraOff?: boolean;
  peerCameraOff?: boolean;
  /** The last summaries that the two apps have reported about their media. */
  quality?: Quality;
  peerQuality?: Quality;
  /** Why the microphones of this user and of the peer give no sound now. */
  microphoneSilence?: MicrophoneSilence;
  peerMicrophoneSilence?: MicrophoneSilence;
  /** The tag that may-invite or the request to the API has given the call. */
  tag?: string;
}

/** OngoingCall is an answered call of the user in which both sides are joinable. */
export interface OngoingCall {
  invitationId?: string;
  /** This user's side of the invitation. */
  side?: Side;
  /** The leg and the device of this user that have the call. */
  legId?: number;
  device?: string;
  /** False: that leg's app is disconnected, was closed or was restarted. */
  connected?: boolean;
  peer?: string;
  peerName?: string;
  peerPicture?: string;
  /** As in this user's Leg. */
  video?: boolean;
  channelId?: string;
  /** The time since the answer. */
  talkMs?: number;
  /** Present for a group call. It lacks the members who have left. */
  roster?: Roster;
  /** As in the last Leg of this user. */
  hold?: boolean;
  muted?: boolean;
  cameraOff?: boolean;
  /** As in LocalView. */
  relayOnly?: boolean;
}

/** Roster has the other users of a group call. */
export interface Roster {
  /** The id of the call, which is the same for all members. */
  callId?: string;
  /** Everybody who was invited may join, leave and return. */
  open?: boolean;
  members?: CallMember[];
  /** Only in a RemoteView: the invitation brings back a call that this device's user has transferred to this user. */
  returnedFrom?: string;
  /**
   * With returnedFrom: "declined", "busy", "unanswered", "unreachable" or "taken_back". Later versions may add reasons.
   */
  returnReason?: string;
  /** With returnedFrom: that user's name. It is empty unless a connected device of that user has rung. */
  returnedFromName?: string;
}

/** Quality is one user's summary of the media of a call. Nodes cannot verify it, and it never changes a talk time. */
export interface Quality {
  /** From the answer until the media first connected. 0: it has not. */
  connectMs?: number;
  /** The audio packets from the other users. */
  packetsReceived?: number;
  packetsLost?: number;
  /** The mean round trip. 0: not measured. */
  roundTripMs?: number;
  /** Some media has passed through a TURN server. */
  relayed?: boolean;
  /** For how long the quality was poor, for any reason. */
  poorMs?: number;
  /** The worst state of the microphone since the answer. */
  microphone?: Microphone;
  /** The highest percentage of the sound to this user that was lost or late. 0: it has never made the quality poor. */
  peakIncomingLoss?: number;
  /** The same for the packets from this user. */
  peakOutgoingLoss?: number;
  /** The longest round trip. 0: it has never made the quality poor. */
  peakRoundTripMs?: number;
  /** The highest value that the Leg's microphoneSilence has had since the answer. */
  microphoneSilence?: MicrophoneSilence;
}

/** HangUpRequest names a user, and one of the user's calls. */
export interface HangUpRequest {
  /** The caller or the callee. */
  user?: string;
  /** The invitation's id or uuid, but not its callUuid, or the id of a group call. Empty: all calls of the user. */
  invitationId?: string;
  /** For the apps of both sides, at most 256 bytes. */
  text?: string;
  /**
   * A group call ends for all its members, and its rings stop. Without this field the others go on. It needs
   * invitationId, and a user who is in the call now.
   */
  everybody?: boolean;
}

/** HangUpResponse has the calls that this request has ended, as they were before. */
export interface HangUpResponse {
  calls?: Call[];
}

/** EndCallsRequest names a user, and either one call or a tag. */
export interface EndCallsRequest {
  /** The caller or the callee. */
  user?: string;
  /** The invitation's id or uuid, but not its callUuid, or the id of a group call. */
  invitationId?: string;
  /** The request ends the calls with this tag, unless may-invite is asked about them after the request. */
  tag?: string;
  /** For the apps of a call that was answered, at most 256 bytes. */
  text?: string;
}

/**
 * EndCallsResponse has what this request has ended. It does not list a call that was still being decided, or whose node
 * was lost, although that call ends, too.
 */
export interface EndCallsResponse {
  /** The calls that had been answered, as they were before. */
  calls?: Call[];
  /** The invitations that had not been answered. */
  canceledInvitationIds?: string[];
}

/** SetCallLimitRequest names a call and its new time limit. */
export interface SetCallLimitRequest {
  /** The caller or the callee. */
  user?: string;
  /** The invitation's id or uuid, but not its callUuid, or the id of a group call. */
  invitationId?: string;
  /**
   * Required. The limit counts from the answer, and is at most 30 days. 0 removes it. A call that is already longer
   * ends at once.
   */
  maxTalkMs?: number;
}

/** SetCallLimitResponse has the call with its new limit. */
export interface SetCallLimitResponse {
  call?: Call;
}

/** ListMembersRequest names a call. */
export interface ListMembersRequest {
  /** Any user who is in the call. */
  user?: string;
  /** The id of the group call, or the id or uuid of that user's invitation. */
  callId?: string;
}

/** ListMembersResponse describes a call as the node of the request's user knows it. */
export interface ListMembersResponse {
  /** The id that is the same for all members. */
  callId?: string;
  /** Everybody who was invited may join, leave and return. */
  open?: boolean;
  /** As in Call. */
  room?: string;
  /** All users who are in the call, ring for it or have left it, sorted by user. */
  members?: MemberStatus[];
}

/** MemberStatus is a user of a call. */
export interface MemberStatus {
  user?: string;
  state?: MemberState;
  /** The user has put the call on hold. */
  hold?: boolean;
  /** The user has turned the microphone off. */
  muted?: boolean;
  /** The user has turned the camera off. */
  cameraOff?: boolean;
  /** Why the user's microphone gives no sound now. */
  microphoneSilence?: MicrophoneSilence;
}

/** AddMemberRequest names a call, and a user to invite. */
export interface AddMemberRequest {
  /** Any user who is in the call. */
  user?: string;
  /** The id of the group call, or the id or uuid of that user's invitation. */
  callId?: string;
  /** The user to invite. */
  member?: string;
  /** 1 to 64 bytes of the characters of a user id, unique for each add to this call. */
  key?: string;
  /** At most 8,192 bytes. */
  content?: string;
  /** If absent, the node's settings apply. */
  timers?: Timers;
  /** The invitation rings even if its callee is busy. */
  important?: boolean;
}

/** AddMemberResponse has the invitation in its current state. GetInvitation and CancelInvitation take its id. */
export interface AddMemberResponse {
  invitation?: Invitation;
}

/** RemoveMemberRequest names a call, and a user to remove. */
export interface RemoveMemberRequest {
  /** Any user who is in the call. */
  user?: string;
  /** The id of the group call, or the id or uuid of that user's invitation. */
  callId?: string;
  /** The user to remove, who is in the call, rings for it or has left it. */
  member?: string;
  /** For the app of the removed user, at most 256 bytes. */
  text?: string;
}

/** RemoveMemberResponse is empty. The user is removed. */
export type RemoveMemberResponse = Record<string, never>;

/** PutRegistrationRequest has a user, a device, and the fields of ringfleet.client.v1.RegisterPush. */
export interface PutRegistrationRequest {
  user?: string;
  /** The name with which the device logs in. A device that has acknowledged an invitation is not pushed. */
  device?: string;
  app?: string;
  token?: string;
  fid?: boolean;
  sandbox?: boolean;
  p256dh?: string;
  auth?: string;
  /**
   * The session in which the device is signed in, as in UserSession. EndSession for that session removes the
   * registration. By default it is the session of the device's login, if the device is connected.
   */
  session?: string;
}

/** PutRegistrationResponse has the registration as it is stored. */
export interface PutRegistrationResponse {
  registration?: Registration;
}

/** Registration tells how a device is woken, without the token. */
export interface Registration {
  /** 32 hexadecimal digits of a hash of app and token. */
  id?: string;
  user?: string;
  device?: string;
  app?: string;
  /** "apns-voip", "apns-alert", "fcm" or "webpush". Empty: the node's settings have no such app. */
  provider?: string;
  /** The server that receives the pushes. */
  host?: string;
  /** The token belongs to the sandbox of APNs. */
  sandbox?: boolean;
  /** When the device last registered, in milliseconds since 1970. */
  registeredTimeMs?: string;
  /** The provider's reason for rejecting the token. Empty: there was none since the last success. */
  error?: string;
  /** No push is sent before this time, unless the device registers again. 0: there is no such time. */
  skipUntilTimeMs?: string;
}

/** ListRegistrationsRequest names a user. */
export interface ListRegistrationsRequest {
  user?: string;
}

/** ListRegistrationsResponse has at most 16 registrations, the newest first. */
export interface ListRegistrationsResponse {
  registrations?: Registration[];
}

/**
 * DeleteRegistrationsRequest names a user, and at most one of device and registrationId. With neither it selects all
 * registrations of the user.
 */
export interface DeleteRegistrationsRequest {
  user?: string;
  device?: string;
  registrationId?: string;
}

/** DeleteRegistrationsResponse counts what this request has removed. */
export interface DeleteRegistrationsResponse {
  deleted?: number;
}

/** TestPushRequest names a user. */
export interface TestPushRequest {
  user?: string;
  /** Empty: all registrations of the user. */
  registrationId?: string;
}

/** TestPushResponse has one record for each registration. It is empty if the user has none. */
export interface TestPushResponse {
  pushes?: PushRecord[];
}

/** PushRecord is one attempt to send a push, or the reason why there was none. */
export interface PushRecord {
  /** When the result was known, in milliseconds since 1970. */
  timeMs?: string;
  node?: string;
  /** "ring", "close" or "test". */
  kind?: string;
  /** Both are empty for a test. */
  invitationId?: string;
  caller?: string;
  /** The callee. */
  user?: string;
  /** These three are empty if the record is about all registrations of the user. */
  device?: string;
  app?: string;
  registrationId?: string;
  /** From 1. 0: no request was made. */
  attempt?: number;
  result?: PushResult;
  /** The HTTP status of the provider's response. 0: there was none. */
  status?: number;
  /**
   * One word for programs: the provider's, such as "BadDeviceToken", or with NOT_SENT the node's, such as
   * "NoRegistration". Empty with ACCEPTED.
   */
  reason?: string;
  /** The result as a sentence for people, which names the setting to check if there is one. */
  message?: string;
  /** How long the provider took to answer. */
  durationMs?: number;
}

/** ListPushesRequest names a user, an invitation, or both. */
export interface ListPushesRequest {
  /** The callee. */
  user?: string;
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
}

/** ListPushesResponse has the latest 200 records at most, the oldest first. */
export interface ListPushesResponse {
  pushes?: PushRecord[];
  /** The nodes that did not answer. Their records are missing. */
  unreachedNodes?: string[];
  /** The node that answers has push apps. */
  enabled?: boolean;
}

/** SetUserBusyRequest names a user, and says for how long the user wants no calls. */
export interface SetUserBusyRequest {
  user?: string;
  /** From now on. 0: the user takes calls, unless a connected device of the user has said Busy. */
  remainingMs?: number;
  /** For the callers, at most 8,192 bytes. */
  response?: string;
}

/** SetUserBusyResponse is empty: the change is in effect, and survives the loss of a node. */
export type SetUserBusyResponse = Record<string, never>;

/** ExplainRequest names a user or an invitation. */
export interface ExplainRequest {
  /** The callee. */
  user?: string;
  /** The invitation's id or uuid, but not its callUuid. */
  invitationId?: string;
  /**
   * With user: only the calls whose ringing ended in this period, as in ListHistoryRequest. Each list of the response
   * then has up to 100 calls instead of 10.
   */
  sinceTimeMs?: string;
  untilTimeMs?: string;
}

/** ExplainResponse describes the callee as it is now, and the calls. */
export interface ExplainResponse {
  /** Only its field user is set if the user's node did not answer. */
  user?: User;
  registrations?: Registration[];
  /** Whether a call would ring now, and which parts of this response are missing. */
  findings?: string[];
  /** At most 10, the newest first. */
  calls?: CallReport[];
  /** At most 10 answered calls from the user, the newest first. They need a history. */
  outgoingCalls?: CallReport[];
  /** The same for the calls from the user that were not answered. */
  failedOutgoingCalls?: CallReport[];
  /**
   * At most 10 calls to the user that a rule, a limit, full places or a failure has stopped, the newest first. They
   * never became invitations, so they are in no history and no call log.
   */
  stoppedCalls?: CallReport[];
  /** The same for the calls from the user. */
  stoppedOutgoingCalls?: CallReport[];
}

/** User is a user's session. */
export interface User {
  user?: string;
  /** Sorted by name, without the API's device, which sends on behalf of the user. Empty: the user is not logged in. */
  devices?: Device[];
  /** Live invitations. */
  outgoing?: number;
  incoming?: number;
  /** The node that has the session. */
  node?: string;
  /** The node that sends on behalf of the user at the moment. Absent: none does. */
  agentNode?: string;
  /** The user's do-not-disturb, which SetUserBusy or a device has set. Absent: it is off. */
  doNotDisturb?: BusyState;
  /**
   * The devices that are in a call or have said Busy, by name, including those that are no longer connected. Calls are
   * refused while there is one, or while doNotDisturb is set.
   */
  busyDevices?: BusyState[];
}

/** Device is a device that is logged in. */
export interface Device {
  device?: string;
  /** False: its connection is lost, and it may come back. */
  connected?: boolean;
  /** The node that has its connection, or had it last. */
  node?: string;
}

/** BusyState is one reason why calls to a user are refused. */
export interface BusyState {
  /** The time left. */
  remainingMs?: number;
  /** The response that callers receive. */
  response?: string;
  /** The device that is busy. Empty for the user's do-not-disturb. */
  device?: string;
  /**
   * "call": the device is in a call. "setting": its app has said Busy. "doNotDisturb": the user's do-not-disturb, from
   * SetUserBusy or from a device. Later versions may add values. The list may be incomplete or empty if the device's
   * node is lost.
   */
  causes?: string[];
  /**
   * With "call": the ids of the calls, if they are known, as HangUp takes them. The time left is then renewed until the
   * calls end.
   */
  callIds?: string[];
}

/** CallReport explains one invitation. */
export interface CallReport {
  /** Without content and response. */
  invitation?: Invitation;
  /** Whether it rang and, if not, why. */
  summary?: string;
  /** The oldest first. */
  steps?: CallStep[];
  /** For a stopped call: the cause that the caller has received, such as "PLACES_TAKEN". Empty if there was none. */
  cause?: string;
}

/** CallStep is something that happened to an invitation. */
export interface CallStep {
  /** In milliseconds since 1970, by the clock of the node where it happened. 0: not known. */
  timeMs?: string;
  text?: string;
}

/** GetUserRequest names a user. */
export interface GetUserRequest {
  user?: string;
}

/** GetUserResponse has what is known of the user. */
export interface GetUserResponse {
  user?: User;
}

/** ListUserInvitationsRequest names a user, and a page. */
export interface ListUserInvitationsRequest {
  user?: string;
  /** 1 to 100; 0: 50. */
  pageSize?: number;
  /** The nextPageToken of the page before; empty for the first page. */
  pageToken?: string;
}

/** ListUserInvitationsResponse is a page. */
export interface ListUserInvitationsResponse {
  invitations?: UserInvitation[];
  /** Empty: this is the last page. */
  nextPageToken?: string;
}

/** UserInvitation is an invitation of a user, from the user's side. */
export interface UserInvitation {
  side?: Side;
  /** Without content and response. */
  invitation?: Invitation;
}

/** ListUserOutcomesRequest names a user, and a page. */
export interface ListUserOutcomesRequest {
  user?: string;
  /** 1 to 100; 0: 50. */
  pageSize?: number;
  /** The nextPageToken of the page before; empty for the first page. */
  pageToken?: string;
  /** A device of the user: return only the calls that this device has missed. Empty: all. */
  missedBy?: string;
  /** Only the calls that the user has missed (docs/backends/call-log.md). */
  unanswered?: boolean;
}

/** ListUserOutcomesResponse is a page. */
export interface ListUserOutcomesResponse {
  outcomes?: UserInvitation[];
  /** Empty: this is the last page. */
  nextPageToken?: string;
}

/** EndSessionRequest names a user, or one session of a user. Set exactly one field. */
export interface EndSessionRequest {
  /** Logs out all devices of this user. */
  user?: string;
  /**
   * Logs out only the devices of this session. A node that does not know this field rejects the request, because `user`
   * is empty.
   */
  session?: UserSession;
}

/** UserSession is a session on your platform, such as the sign-in of one browser. */
export interface UserSession {
  user?: string;
  /** The claim `sid` or `session_id` of the devices' tokens, or the Session of their identities. 1 to 256 bytes. */
  id?: string;
}

/** EndSessionResponse tells what was ended. */
export interface EndSessionResponse {
  /** The devices that were logged in, by name. */
  devices?: string[];
}

/** EndDeviceRequest names a device of a user. */
export interface EndDeviceRequest {
  user?: string;
  device?: string;
}

/** EndDeviceResponse is empty. The device is logged out. */
export type EndDeviceResponse = Record<string, never>;

/** ListHistoryRequest selects records, and a page of them. */
export interface ListHistoryRequest {
  /** The caller or the callee. Empty: all users. */
  user?: string;
  /** 1 to 100; 0: 50. */
  pageSize?: number;
  /** The nextPageToken of the page before; empty for the first page. */
  pageToken?: string;
  /** Only invitations that ended at or after this time, in milliseconds since 1970. 0: no limit. */
  sinceTimeMs?: string;
  /** Only invitations that ended before this time. 0: no limit. */
  untilTimeMs?: string;
  /** Only the calls in which the user has this side. */
  side?: Side;
  /** Only the records in which unanswered is set. With a user, only calls to that user. */
  unanswered?: boolean;
  /**
   * Instead of user: only the calls in which the id of the caller or of the callee starts with this text, such as
   * "acme:". Case matters, and there are no wildcards. side and unanswered then apply to these users. One request
   * searches 10,000 calls, so a page can be short or empty although it has a nextPageToken.
   */
  userPrefix?: string;
  /** Only the invitation with this id or uuid. */
  invitationId?: string;
  /** Only the invitations of the calls with exactly this tag. */
  tag?: string;
}

/** ListHistoryResponse is a page. */
export interface ListHistoryResponse {
  records?: HistoryRecord[];
  /** Empty: this is the last page. */
  nextPageToken?: string;
  /** The userPrefix of the request. */
  userPrefix?: string;
}

/** HistoryRecord is an invitation that has ended. */
export interface HistoryRecord {
  /** The side of the request's user; unspecified without a user. */
  side?: Side;
  /** Without content and response. */
  invitation?: Invitation;
  /** The same as invitation.missed. */
  unanswered?: boolean;
  /** How long it rang. 0: it did not ring, or the time was lost with a node. */
  ringMs?: number;
  /** Absent until the call has ended, and if neither app uses calls. */
  call?: EndedCall;
  /** The caller gave this call up for a crossing call of the callee, which has its own record. */
  merged?: boolean;
  /** The id of a group call. Then call has the own time of the request's user, and is absent without a user. */
  callId?: string;
  /** The own times of the caller and the callee in a group call. Each user's time is in one record of that call. */
  callerTalkMs?: number;
  calleeTalkMs?: number;
  /** The two apps' summaries of their media. Each is present once its user has left the call. */
  callerQuality?: Quality;
  calleeQuality?: Quality;
  /** For a group call: the members as in the call log of the request's user. Without a user they are the callee's. */
  members?: CallMember[];
  /**
   * The part of the caller's talk time in which the caller's app has reported connected media. Hold counts as
   * connected. Absent if that app has reported no media. In a group call it is in the same record as callerTalkMs.
   */
  callerMediaMs?: number;
  /** The same for the callee. */
  calleeMediaMs?: number;
  /** The id that the nodes have given to the answered call, as in its events. Empty until the call has a time. */
  recordId?: string;
}

/** EndedCall is the call that followed an accept. */
export interface EndedCall {
  /** The time in which the user and at least one other were in the call. */
  talkMs?: number;
  reason?: CallEndReason;
  /** The side that hung up, logged out or was lost. Unspecified: the back end has hung up. */
  endedBy?: Side;
  /** In milliseconds since 1970. */
  endedTimeMs?: string;
  /** The two devices have not both confirmed talkMs. */
  estimated?: boolean;
  /** The time beyond talkMs that only one side has reported. */
  unconfirmedMs?: number;
  /**
   * Whether media has ever connected: "connected", "never", or "one_sided" if the apps disagree. Empty: no app has
   * reported its media.
   */
  media?: string;
  /** The call has reached its time limit. */
  timeLimit?: boolean;
  /** The nodes have ended the call, because no member had media for --no-media-timeout. */
  noMedia?: boolean;
}

/** EraseUserRequest names a user. */
export interface EraseUserRequest {
  user?: string;
}

/** EraseUserResponse counts what this request has removed. */
export interface EraseUserResponse {
  records?: number;
  registrations?: number;
  /** No request returns the user's data any more, but the nodes are still deleting some of it from the disk. */
  unfinished?: boolean;
}

/** GetClusterRequest is empty. */
export type GetClusterRequest = Record<string, never>;

/** GetClusterResponse has the cluster. */
export interface GetClusterResponse {
  cluster?: Cluster;
}

/** Cluster is the cluster as one node sees it. */
export interface Cluster {
  name?: string;
  /** The node whose view this is. */
  node?: string;
  /** Grows with each change that this node saw; the epochs of two nodes cannot be compared. */
  epoch?: string;
  /** By name. */
  members?: Member[];
}

/** Member is a node of the cluster. */
export interface Member {
  name?: string;
  /** New with each start of the process. */
  boot?: string;
  lifecycle?: Lifecycle;
  /** Where other nodes, clients and the gossip reach it. */
  peerAddress?: string;
  clientAddress?: string;
  gossipAddress?: string;
  build?: string;
  /** How many of the 4,096 shards it owns. */
  shards?: number;
  /** Its availability zone, or empty. */
  zone?: string;
}

/** GetNodeRequest names a node. */
export interface GetNodeRequest {
  node?: string;
}

/** GetNodeResponse has the node. */
export interface GetNodeResponse {
  node?: Node;
}

/** Node is the status that a node reports. */
export interface Node {
  name?: string;
  ready?: boolean;
  /** Why it is not ready. */
  reason?: string;
  sessions?: number;
  /**
   * The number of invitations in each stage: OFFERING, RINGING, ACCEPTING, CONFIRMED, and ENDED for those that linger.
   */
  invitations?: Record<string, number>;
  /** The shards that the node serves, and the shards that are moving to it. */
  shardsHeld?: number;
  shardsAwaited?: number;
  /** Calls in progress whose caller is on this node, and calls whose callee is on this node. */
  callers?: number;
  callees?: number;
  /**
   * Sentences for people about a store that fails and about events that wait. Their wording may change. The list is
   * empty for a token without the scope admin.
   */
  warnings?: string[];
}

/** DrainNodeRequest names a node. */
export interface DrainNodeRequest {
  node?: string;
}

/** DrainNodeResponse is empty. The drain has started. */
export type DrainNodeResponse = Record<string, never>;

/** ErrorDetail is in the details of every error. */
export interface ErrorDetail {
  /** The contract's code, where there is one; else OK. */
  code?: InvitationApiCallError;
  /** The same request may succeed later. A retried send must use the same key. */
  retryable?: boolean;
  /** When to try again, if known. */
  retryAfterMs?: number;
  /**
   * The rule that was applied, if the code alone does not identify it, such as "SEND_RATE". docs/codes.md has the list,
   * which grows.
   */
  cause?: string;
}

/** Stage is where an invitation is, as its node sees it. */
export type Stage =
  | "STAGE_UNSPECIFIED"
  /** Sent; no device of the callee has acknowledged. */
  | "STAGE_OFFERING"
  /** Acknowledged. */
  | "STAGE_RINGING"
  /** A device of the callee has accepted; the caller's device is asked to confirm. */
  | "STAGE_ACCEPTING"
  /** The caller's device has confirmed. The node sends the commit to the callee's device, and waits for its report. */
  | "STAGE_CONFIRMED"
  | "STAGE_ENDED";

/** LocalInvitationState is the caller's view of an invitation. */
export type LocalInvitationState =
  | "LOCAL_INVITATION_STATE_IDLE_UNSPECIFIED"
  | "LOCAL_INVITATION_STATE_SENT_TO_REMOTE"
  | "LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE"
  | "LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE"
  | "LOCAL_INVITATION_STATE_REFUSED_BY_REMOTE"
  | "LOCAL_INVITATION_STATE_CANCELED"
  | "LOCAL_INVITATION_STATE_FAILURE";

/** LocalInvitationError is the code of a caller's FAILURE. */
export type LocalInvitationError =
  | "LOCAL_INVITATION_ERROR_OK_UNSPECIFIED"
  | "LOCAL_INVITATION_ERROR_REMOTE_OFFLINE"
  | "LOCAL_INVITATION_ERROR_REMOTE_NO_RESPONSE"
  | "LOCAL_INVITATION_ERROR_EXPIRE"
  | "LOCAL_INVITATION_ERROR_NOT_LOGGED_IN";

/** Reason is the finer explanation of an outcome, in addition to state and code. */
export type Reason =
  | "REASON_UNSPECIFIED"
  | "REASON_CALLER_CANCELED"
  | "REASON_CALLER_LOGGED_OUT"
  | "REASON_CALLER_GONE"
  | "REASON_CALLEE_OFFLINE"
  | "REASON_NO_RESPONSE"
  | "REASON_EXPIRED"
  | "REASON_CALLER_OFFLINE"
  | "REASON_ACCEPT_NOT_CONFIRMED"
  | "REASON_CALLEE_LOST"
  | "REASON_ANSWERED_ELSEWHERE"
  | "REASON_REJECTED_ELSEWHERE"
  | "REASON_OUTCOME_FORGOTTEN"
  | "REASON_CALLEE_BUSY";

/** Outcome is how an invitation ended. */
export type Outcome =
  | "OUTCOME_UNSPECIFIED"
  | "OUTCOME_ACCEPTED"
  | "OUTCOME_REFUSED"
  | "OUTCOME_CANCELED"
  /** Not acknowledged in time. */
  | "OUTCOME_UNDELIVERED"
  /** Acknowledged, then neither canceled nor answered in time. */
  | "OUTCOME_EXPIRED"
  /** Accepted, but not confirmed in time by the caller's device. */
  | "OUTCOME_UNCONFIRMED"
  /** Confirmed, but the callee's device did not reconnect in time. */
  | "OUTCOME_CALLEE_LOST"
  /** The server no longer knows. */
  | "OUTCOME_FORGOTTEN";

/** MemberState says whether a member is in the call. */
export type MemberState =
  | "MEMBER_STATE_UNSPECIFIED"
  | "MEMBER_STATE_RINGING"
  | "MEMBER_STATE_CONNECTED"
  | "MEMBER_STATE_RECONNECTING"
  | "MEMBER_STATE_LEFT";

/** Microphone says whether an app can use a microphone. Read an unknown value as MISSING. */
export type Microphone =
  /** It can, or it reports nothing. */
  | "MICROPHONE_UNSPECIFIED"
  /** The user has not answered the request for permission. */
  | "MICROPHONE_WAITING"
  /** The device has no microphone, or cannot open it. */
  | "MICROPHONE_MISSING"
  /** The user or the system has denied the permission. */
  | "MICROPHONE_BLOCKED";

/** MicrophoneSilence says why an open microphone gives no sound. Read an unknown value as NO_SIGNAL. */
export type MicrophoneSilence =
  /** It gives sound, or the app reports nothing. */
  | "MICROPHONE_SILENCE_UNSPECIFIED"
  /** It delivers not even the noise of a quiet room. */
  | "MICROPHONE_SILENCE_NO_SIGNAL"
  /** The operating system or the browser has muted it. */
  | "MICROPHONE_SILENCE_SYSTEM_MUTED";

/** InvitationApiCallError answers a request that breaks a rule. Such a request changed nothing. */
export type InvitationApiCallError =
  | "INVITATION_API_CALL_ERROR_OK_UNSPECIFIED"
  | "INVITATION_API_CALL_ERROR_INVALID_ARGUMENT"
  | "INVITATION_API_CALL_ERROR_NOT_STARTED"
  | "INVITATION_API_CALL_ERROR_ALREADY_END"
  | "INVITATION_API_CALL_ERROR_ALREADY_ACCEPT"
  | "INVITATION_API_CALL_ERROR_ALREADY_SENT"
  | "INVITATION_API_CALL_ERROR_LIMIT_EXCEEDED"
  | "INVITATION_API_CALL_ERROR_NOT_FOUND"
  | "INVITATION_API_CALL_ERROR_FORBIDDEN"
  | "INVITATION_API_CALL_ERROR_UNAVAILABLE";

/** Side tells the two views of an invitation apart. */
export type Side =
  | "SIDE_UNSPECIFIED"
  | "SIDE_CALLER"
  | "SIDE_CALLEE";

/** Media is what an app has reported about the media from the other side. Muted and held media counts as connected. */
export type Media =
  /** The app reports nothing. */
  | "MEDIA_UNSPECIFIED"
  /** It has not been connected yet. */
  | "MEDIA_CONNECTING"
  | "MEDIA_CONNECTED"
  /** It was connected, and is not now. */
  | "MEDIA_STOPPED";

/** PushResult is the result of a push. */
export type PushResult =
  | "PUSH_RESULT_UNSPECIFIED"
  /** The provider has accepted it. It may still never reach the device. */
  | "PUSH_RESULT_ACCEPTED"
  /** The token is no longer valid, and the registration is removed. */
  | "PUSH_RESULT_TOKEN_DEAD"
  /** The token or a setting is wrong. The registration stays, and is skipped for an hour. */
  | "PUSH_RESULT_TOKEN_REJECTED"
  /** The provider rejects the app's settings. */
  | "PUSH_RESULT_MISCONFIGURED"
  /** The provider was not reached, or asks to wait. The push is retried while it is still useful. */
  | "PUSH_RESULT_RETRY"
  /** The provider has rejected this push only. */
  | "PUSH_RESULT_DROPPED"
  /** The node has made no request, or no further one. */
  | "PUSH_RESULT_NOT_SENT";

/** CallEndReason is why a call has ended. */
export type CallEndReason =
  | "CALL_END_REASON_UNSPECIFIED"
  /** A device, or the back end, has hung up. */
  | "CALL_END_REASON_HUNG_UP"
  /** The login of a device has ended. */
  | "CALL_END_REASON_LOGGED_OUT"
  /** A device was not connected for the call grace, or its app was started again. */
  | "CALL_END_REASON_LOST"
  /** The invitation has ended without being accepted. */
  | "CALL_END_REASON_NOT_ACCEPTED"
  /** The device has too many legs. */
  | "CALL_END_REASON_LIMIT_EXCEEDED";

/** Lifecycle is the state that a member announces. */
export type Lifecycle =
  | "LIFECYCLE_UNSPECIFIED"
  /** It has joined, and owns no shards yet. */
  | "LIFECYCLE_JOINING"
  /** It owns shards. */
  | "LIFECYCLE_SERVING"
  /** It is handing over its shards, or has done so. */
  | "LIFECYCLE_DRAINING";
