/**
 * The events that nodes post to webhooks (docs/backends/events.md). A test compares these types with the node's source.
 */

/** Later versions may add kinds, so ignore those that you do not know. */
export type EventKind =
  "sent" | "callee_offline" | "ringing" | "close" | "caller_offline" | "ended" | "group_ended" | "call_ended";

/** An event, in the form of CloudEvents 1.0. */
export interface WebhookEvent {
  specversion: string;
  /** An event may arrive more than once, and then has the same id. */
  id: string;
  source: string;
  type: `com.ringfleet.invitation.${EventKind}`;
  /** The id of the invitation. */
  subject: string;
  /** In the form of RFC 3339. */
  time: string;
  datacontenttype: string;
  data: EventData;
}

/** The invitation that an event is about. docs/backends/event-fields.md lists the fields of each kind of event. */
export interface EventData {
  /** In final events. Of two events with one id, keep the event with the higher rank. */
  rank?: number;
  invitation: string;
  uuid: string;
  /** The UUID for CallKit and other call screens. */
  call_uuid: string;
  caller: string;
  caller_device: string;
  callee: string;
  /** The device that has answered. */
  callee_device?: string;
  /** The same in all invitations of a call to several users. */
  group?: string;
  channel_id?: string;
  /** What the caller has dialled, if the callee rings for an address. */
  address?: string;
  /** The tag from may-invite or from the request to the API. Do not pass it on to a device. */
  tag?: string;
  /** Only with `--events-content`, like `response` and `text`. */
  content?: string;
  response?: string;
  caller_name?: string;
  caller_picture?: string;
  callee_name?: string;
  callee_picture?: string;
  /** The flags are texts, as in pushes. */
  video?: "true";
  /** The call never merges with a call that crosses it. */
  separate?: "true";
  /** The call rings even during another call. */
  interrupts?: "true";
  /** Nobody has answered or declined the call for the callee (docs/backends/call-log.md). */
  missed?: "true";
  /** In a group call: the number of users who are in it or ring for it, besides the caller and the callee. */
  others?: string;
  /** The call is a transfer that comes back to the user who has made it, for example as `"declined"`. */
  return_reason?: string;
  /** The time left until the timeout. */
  remaining_ms?: number;
  expires_at?: string;
  /** Signed links, with which a phone can check, decline or acknowledge the call without a connection. */
  valid_url?: string;
  decline_url?: string;
  ringing_url?: string;
  /** For example "accepted", "refused", "canceled" or "expired". */
  outcome?: string;
  /** docs/codes.md lists the values of `state`, `code` and `reason`. */
  state?: string;
  code?: string;
  reason?: string;
  /** The time from the send to the first acknowledgement. */
  setup_ms?: number;
  /** The time from the first acknowledgement to the answer or the end. */
  ring_ms?: number;
  /** The time from the send to the end of the invitation. */
  duration_ms?: number;
  /** The id that the nodes have given to the answered call. It is new even if the caller has used a key again. */
  record_id?: string;
  /** How long each user has talked. Store each entry by its id, and keep the entry with the higher rank. */
  bills?: Bill[];
  /** The time from the accept to the end of the call. */
  talk_ms?: number;
  /** "caller", "callee" or "backend". In a group call, "member" or "backend". */
  ended_by?: string;
  /** The text of the hang-up. */
  text?: string;
  /** Only one of the two devices has reported the call. */
  one_sided?: boolean;
  /** The two devices have not both confirmed `talk_ms`. */
  estimated?: boolean;
  /** This event replaces an estimate with the same id. */
  correction?: boolean;
  /** The time beyond `talk_ms` that only one side has reported. */
  unconfirmed_ms?: number;
  /** Whether media has ever connected: "connected", "never" or "one_sided". Absent if no app has reported it. */
  media?: string;
  /**
   * In the `call_ended` of a call of two: the parts of `talk_ms` in which these users' apps have reported connected
   * media. Each is absent if its app does not report its media.
   */
  caller_media_ms?: number;
  callee_media_ms?: number;
  /** The call has reached its time limit. */
  time_limit?: boolean;
  /** The nodes have ended the call, because no member had media for `--no-media-timeout`. */
  no_media?: boolean;
  /** In `call_ended`: what these users' apps have reported about their media. */
  caller_quality?: QualityData;
  callee_quality?: QualityData;
  /** The id of a group call, in its own events and in the events of an invitation that leads into it. */
  call_id?: string;
  /** The user who has joined or left a group call; see `memberEvent`. */
  member?: string;
  member_device?: string;
  member_name?: string;
  /** The id by which that user's app knows the call. */
  member_invitation?: string;
  /** Higher each time that the user enters the call. */
  stay?: number;
  /** The back end keeps the user out of the call. */
  removed?: boolean;
  /** The user's call has ended because all others had left. */
  last?: boolean;
  /**
   * The talk time in a `member_left`: the part of the stay in which at least one other user was in the call. There
   * `talk_ms` is the length of the stay, and `correction`, `unconfirmed_ms` and `media` describe this field.
   */
  together_ms?: number;
  /** Like `estimated`, for `together_ms`. */
  together_estimated?: boolean;
  /** Like `caller_media_ms`, in `member_left`. It is a part of `together_ms`. */
  member_media_ms?: number;
  /** Like `caller_quality`, in `member_left`. */
  member_quality?: QualityData;
  /** The outcome for each callee of a call to several users. */
  callees?: CalleeData[];
}

/** The talk time of one user in one call (docs/backends/events.md#billing). */
export interface Bill {
  /** A repeated or corrected bill has the same id, even if another kind of event has it. */
  id: string;
  /** Of two bills with one id, keep the bill with the higher rank. */
  rank: number;
  user: string;
  /** The time in which this user and at least one other were in the call. */
  talk_ms: number;
  /** `talk_ms` is an estimate. */
  estimated?: boolean;
  /** The tag of the call. */
  tag?: string;
}

/** The outcome of a call to several users for one callee. */
export interface CalleeData {
  invitation: string;
  callee: string;
  callee_device?: string;
  outcome?: string;
  state?: string;
  code?: string;
  reason?: string;
  missed?: "true";
}

/** One user's summary of the media of a call (docs/apps/quality.md). */
export interface QualityData {
  /** From the answer until the media first connected. */
  connect_ms?: number;
  packets_received?: number;
  packets_lost?: number;
  /** The mean round trip. */
  round_trip_ms?: number;
  /** Some media has passed through a TURN server. */
  relayed?: boolean;
  /** For how long the quality was poor. The remaining fields are present only if they have made it so. */
  poor_ms?: number;
  /** "waiting", "missing" or "blocked". */
  microphone?: string;
  /** "no_signal" or "system_muted". */
  microphone_silence?: string;
  /** The percentage of the sound to this user that was lost or late. */
  peak_incoming_loss?: number;
  /** In percent of the packets from this user. */
  peak_outgoing_loss?: number;
  peak_round_trip_ms?: number;
}
