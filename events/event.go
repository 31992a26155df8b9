package events

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// typePrefix precedes the kind in the type of an event.
const typePrefix = "com.ringfleet.invitation."

// Message is an event as it is delivered: a CloudEvent 1.0 in the JSON format.
type Message struct {
	// SpecVersion is the version of CloudEvents, which is `1.0`.
	SpecVersion string `json:"specversion"`
	// ID is the invitation's id, a dot and the kind of the event. A `call_ended` can also have a suffix that depends on
	// `record_id`, and an event about a member has one that depends on the call, the user and `stay`. A repeated or
	// corrected event has the same id.
	ID string `json:"id"` // see [ID]
	// Source is the value of `--events-source`, which is the same for all nodes of a deployment.
	Source string `json:"source"`
	// Type is `com.ringfleet.invitation.` followed by the kind of the event.
	Type string `json:"type"` // see [Type]
	// Subject is the invitation's id.
	Subject string `json:"subject"`
	// Time is the time of the event.
	Time time.Time `json:"time"`
	// DataContentType is always `application/json`.
	DataContentType string `json:"datacontenttype"`
	// Data describes the invitation or the call.
	Data Data `json:"data"`
}

// Data describes the invitation of an event. Fields that end in Ms are in milliseconds. Video, Separate,
// Interrupts, Missed and Others are encoded as strings, like the fields of a push, because apps pass the data of an
// event to their SDK as a push.
//
// docs/backends/event-fields.md is generated from the comments of the fields. A line that begins with "In" lists the
// kinds of event that can have the field, and its text after a colon applies only to those kinds. The events of an
// invitation are sent, callee_offline, ringing, close, caller_offline and ended.
type Data struct {
	// Rank decides between two events with one id: keep the event with the higher rank. It is positive and below 2^53.
	// See docs/backends/events.md#which-event-to-keep.
	// In ended, group_ended, call_ended, member_joined, member_left.
	Rank int64 `json:"rank,omitempty"`

	// Invitation is the id of the invitation. For the events of a group call itself, it is the call's id.
	// In every event.
	Invitation string `json:"invitation"`

	// UUID is the invitation's id in the form of a UUID. UUID validators reject most of its values. See
	// docs/clients/protocol.md#the-uuid-of-an-invitation.
	// In every event.
	UUID string `json:"uuid"`

	// CallUUID is the invitation's UUID for CallKit and other call screens. It cannot be converted back to the id.
	// In every event.
	CallUUID string `json:"call_uuid"`

	// Caller is the user who calls. For the events of a group call itself, it is the user who began the call.
	// In every event.
	Caller string `json:"caller"`

	// CallerDevice is the caller's device. It is empty in the events of a group call itself.
	// In every event.
	CallerDevice string `json:"caller_device"`

	// Callee is the user who is called. For the events of a group call itself, it is the call's second user, or empty
	// for an open call.
	// In every event.
	Callee string `json:"callee"`

	// CalleeDevice is the callee's device that has answered, if any.
	// In close: This device has accepted, so it needs no push that removes the notification.
	// In caller_offline, ended, group_ended, call_ended.
	CalleeDevice string `json:"callee_device,omitempty"`

	// Group is the same in all invitations of one call to a team. It is absent in other calls. See
	// docs/clients/protocol.md#a-call-to-several-users.
	// In the events of an invitation, group_ended.
	Group string `json:"group,omitempty"`

	// ChannelID is the channel id, if the caller has set one.
	// In the events of an invitation, group_ended, call_ended, member_joined, member_left.
	ChannelID string `json:"channel_id,omitempty"`

	// Address is what the caller has dialed, if the callee rings for an address.
	// In the events of an invitation, group_ended.
	Address string `json:"address,omitempty"`

	// Tag is the text that may-invite or the request to the API has given the call. Do not pass it on to a device.
	// In the events of an invitation, group_ended, call_ended, member_joined, member_left.
	Tag string `json:"tag,omitempty"`

	// Content is the text that the caller has sent with the invitation. It is included only with `--events-content`.
	// In the events of an invitation.
	Content string `json:"content,omitempty"` // see [Config.Content]

	// Response is the text that the callee has sent with the answer. It is included only with `--events-content`.
	// In ended.
	Response string `json:"response,omitempty"`

	// CallerName is the caller's display name, if it is known.
	// In the events of an invitation, group_ended.
	CallerName string `json:"caller_name,omitempty"`

	// CallerPicture is the URL of the caller's picture, if it is known.
	// In the events of an invitation, group_ended.
	CallerPicture string `json:"caller_picture,omitempty"`

	// CalleeName is the callee's display name, if it is known.
	// In the events of an invitation, group_ended.
	CalleeName string `json:"callee_name,omitempty"`

	// CalleePicture is the URL of the callee's picture, if it is known.
	// In the events of an invitation, group_ended.
	CalleePicture string `json:"callee_picture,omitempty"`

	// Video is set for a video call.
	// In the events of an invitation, group_ended, member_joined, member_left.
	Video bool `json:"video,omitempty,string"`

	// Separate is set if the call never merges with a call in the opposite direction.
	// In the events of an invitation.
	Separate bool `json:"separate,omitempty,string"`

	// Interrupts is set if the call rings even during another call.
	// In the events of an invitation.
	Interrupts bool `json:"interrupts,omitempty,string"`

	// Missed is set if the callee has missed the call. See docs/backends/call-log.md.
	// In close, ended, group_ended.
	Missed bool `json:"missed,omitempty,string"`

	// Others is the number of users who are in a group call or ring for it, besides the caller and the callee. Only an
	// invitation into a group call has it.
	// In the events of an invitation.
	Others int `json:"others,omitempty,string"`

	// ReturnReason is set if the invitation brings a transfer back to the user who has made it. It is `declined`, `busy`,
	// `unanswered`, `unreachable` or `taken_back`. See docs/apps/groups.md#a-transfer-that-returns.
	// In the events of an invitation.
	ReturnReason string `json:"return_reason,omitempty"`

	// RemainingMs is the time left until the invitation's current state times out.
	// In sent, callee_offline, ringing, caller_offline.
	RemainingMs int64 `json:"remaining_ms,omitempty"`

	// ExpiresAt is the time at which the invitation's current state times out.
	// In sent, callee_offline, ringing, caller_offline.
	ExpiresAt *time.Time `json:"expires_at,omitempty"`

	// ValidURL is a signed link that needs no login. A GET returns whether the invitation still waits for an answer.
	// See docs/backends/events.md#waking-phones.
	// In callee_offline.
	// In sent: It is present only with `--device-policy multi`, and not if the call has already ended.
	ValidURL string `json:"valid_url,omitempty"` // see [Links]

	// DeclineURL is a signed link that needs no login. A POST refuses the invitation.
	// In callee_offline.
	// In sent: It is present only with `--device-policy multi`, and not if the call has already ended.
	DeclineURL string `json:"decline_url,omitempty"`

	// RingingURL is a signed link that needs no login. A POST reports that a device shows the call, which counts as the
	// callee's acknowledgement.
	// In callee_offline.
	// In sent: It is present only with `--device-policy multi`, and not if the call has already ended.
	RingingURL string `json:"ringing_url,omitempty"`

	// Outcome says how the invitation ended: `accepted`, `refused`, `canceled`, `undelivered`, `expired`,
	// `unconfirmed`, `callee_lost` or `forgotten`.
	// In ended, group_ended.
	Outcome string `json:"outcome,omitempty"`

	// State is one of the states in docs/codes.md.
	// In close: It is the state that the callee's other devices receive, `CANCELED` or `FAILURE`.
	// In ended, group_ended: It is the caller's final state.
	State string `json:"state,omitempty"`

	// Code is the caller's error code, or `OK`. See docs/codes.md.
	// In ended, group_ended.
	Code string `json:"code,omitempty"`

	// Reason is one of the reasons in docs/codes.md.
	// In callee_offline: It is `CALLEE_OFFLINE` if no device is connected, or `NO_RESPONSE` if a connected device does
	// not acknowledge.
	// In caller_offline: It says why the caller's device does not respond.
	// In close, ended, group_ended: It explains `state`.
	// In call_ended, member_left: It is `HUNG_UP`, `LOGGED_OUT` or `LOST`.
	Reason string `json:"reason,omitempty"`

	// SetUpMs is the time from the send until the first device rang, if a device did ring. It is absent if it was lost
	// with a node, or if the caller changed nodes during the accept.
	// In ended.
	SetUpMs *int64 `json:"setup_ms,omitempty"`

	// RingMs is the time from the first ring to the answer, or to the outcome if nobody answered. An invitation that
	// never rang has no such time. It is absent if it was lost with a node, or if the caller changed nodes during the
	// accept.
	// In ended.
	RingMs *int64 `json:"ring_ms,omitempty"`

	// DurationMs is the total time from the send to the outcome, and is not a talk time. It is absent if it was lost
	// with a node, or if the caller changed nodes during the accept.
	// In ended.
	DurationMs *int64 `json:"duration_ms,omitempty"`

	// RecordID is the id that the nodes have given to the answered call. Unlike `invitation`, it is new even if the
	// caller has used a key again.
	// In call_ended, member_joined, member_left.
	RecordID string `json:"record_id,omitempty"`

	// Bills says how long each user has talked. See docs/backends/events.md#billing.
	// In call_ended: It has both users of a call of two, or only the caller if the callee is the API or uses invitations
	// alone. It is absent for a group call, and if a device may have made the call up.
	// In member_left: It has the member.
	Bills *[]Bill `json:"bills,omitempty"` // a pointer, so that Data stays comparable

	// TalkMs is the time spent in the call.
	// In call_ended: It runs from the accept to the end. For a group call, it is the time in which at
	// least two members were in the call.
	// In member_left: It runs from entering to leaving, and includes any time that the member has waited alone.
	TalkMs *int64 `json:"talk_ms,omitempty"`

	// EndedBy names the side that hung up or was lost.
	// In call_ended: It is `caller`, `callee` or `backend`. For a group call it is `member` or `backend`.
	// In member_left: It is `member` or `backend`.
	EndedBy string `json:"ended_by,omitempty"`

	// Text is the text of the hang-up. It is included only with `--events-content`.
	// In call_ended, member_left.
	Text string `json:"text,omitempty"`

	// OneSided is set if only one device has reported that the call was answered. Either the other side is the API or
	// uses only invitations, or it was lost with its node, or the first device made the call up. If no node can rule that
	// out, the event has no `bills`. If that node has not even seen the invitation, the time is in `unconfirmed_ms`.
	// In call_ended.
	OneSided bool `json:"one_sided,omitempty"`

	// Estimated is set if `talk_ms` is an estimate.
	// In call_ended: That happens if the call was lost, or if a device has not confirmed the time.
	// In member_left: That happens if no node has seen the member both enter and leave.
	Estimated bool `json:"estimated,omitempty"`

	// Correction is set if a missing device has returned, and this event replaces an estimate with the same id.
	// In call_ended.
	// In member_left: It refers to `together_ms`.
	Correction bool `json:"correction,omitempty"`

	// UnconfirmedMs is further talk time that only one side claims.
	// In call_ended: It is not included in `talk_ms`.
	// In member_left: It is not included in `together_ms`.
	UnconfirmedMs int64 `json:"unconfirmed_ms,omitempty"`

	// Media says whether media has ever connected: `connected`, `never`, or `one_sided` if the apps disagree. It is
	// absent if no app reports its media.
	// In call_ended.
	// In member_left: It refers to the time in `together_ms`.
	Media string `json:"media,omitempty"`

	// CallerMediaMs is the part of `talk_ms` in which the caller's app has reported connected media. Hold counts as
	// connected. It is absent if that app does not report its media, and for a group call.
	// In call_ended.
	CallerMediaMs *int64 `json:"caller_media_ms,omitempty"`

	// CalleeMediaMs is the part of `talk_ms` in which the callee's app has reported connected media. Hold counts as
	// connected. It is absent if that app does not report its media, and for a group call.
	// In call_ended.
	CalleeMediaMs *int64 `json:"callee_media_ms,omitempty"`

	// TimeLimit is set if a time limit was reached. Then `reason` is `HUNG_UP`, and `ended_by` is `backend`.
	// In call_ended, member_left.
	TimeLimit bool `json:"time_limit,omitempty"`

	// NoMedia is set if the nodes have ended the call, because no member had media for
	// `--no-media-timeout`. Then `reason` is `HUNG_UP`, and `ended_by` is `backend`.
	// In call_ended, member_left.
	NoMedia bool `json:"no_media,omitempty"`

	// CallerQuality is the summary of the media that the caller's app has reported, if any: loss, delay and trouble
	// with the microphone.
	// In call_ended.
	CallerQuality *QualityData `json:"caller_quality,omitempty"`

	// CalleeQuality is the summary of the media that the callee's app has reported, if any: loss, delay and trouble
	// with the microphone.
	// In call_ended.
	CalleeQuality *QualityData `json:"callee_quality,omitempty"`

	// CallID is the id of a group call.
	// In the events of an invitation: Only an invitation into a group call has it.
	// In call_ended: It is absent unless the call has become a group call.
	// In member_joined, member_left.
	CallID string `json:"call_id,omitempty"`

	// Member is the user who has entered or left the call.
	// In member_joined, member_left.
	Member string `json:"member,omitempty"`

	// MemberDevice is the member's device.
	// In member_joined, member_left.
	MemberDevice string `json:"member_device,omitempty"`

	// MemberName is the member's display name, if it is known.
	// In member_joined, member_left.
	MemberName string `json:"member_name,omitempty"`

	// MemberInvitation is the id of the call in the member's app.
	// In member_joined, member_left.
	MemberInvitation string `json:"member_invitation,omitempty"`

	// Stay is a 64-bit number that is higher each time that the same user enters the call.
	// In member_joined, member_left.
	Stay *uint64 `json:"stay,omitempty"`

	// Removed is set if the back end has removed the member, and keeps that user out of the call.
	// In member_left.
	Removed bool `json:"removed,omitempty"`

	// Last is set if the member's call has ended because all others had left.
	// In member_left.
	Last bool `json:"last,omitempty"`

	// TogetherMs is the member's talk time: the time in which this member and at least one other were in the call.
	// In member_left.
	TogetherMs *int64 `json:"together_ms,omitempty"`

	// TogetherEstimated is set if `together_ms` is an estimate. See
	// docs/apps/long-calls.md#records-that-you-can-bill-by.
	// In member_left.
	TogetherEstimated bool `json:"together_estimated,omitempty"`

	// MemberMediaMs is the part of `together_ms` in which the member's app has reported connected media from at least
	// one other member. Hold counts as connected. It is absent if that app does not report its media.
	// In member_left.
	MemberMediaMs *int64 `json:"member_media_ms,omitempty"`

	// MemberQuality is the summary of the media that the member's app has reported, if any: loss, delay and trouble
	// with the microphone.
	// In member_left.
	MemberQuality *QualityData `json:"member_quality,omitempty"`

	// Callees has the outcome for each callee. The other fields of the event describe the callee who accepted or, if
	// nobody accepted, the invitation that ended last.
	// In group_ended.
	Callees *[]CalleeData `json:"callees,omitempty"` // a pointer, so that Data stays comparable
}

// Bill is the talk time of one user in one call. A user who enters a call twice has two bills.
type Bill struct {
	// ID names the bill. A repeated or corrected bill has the same id, even if another kind of event has it.
	ID string `json:"id"`
	// Rank decides between two bills with one id: keep the bill with the higher rank. It is positive and below 2^53.
	Rank int64 `json:"rank"`
	// User is the user who has talked.
	User string `json:"user"`
	// TalkMs is the time in which this user and at least one other were in the call.
	TalkMs int64 `json:"talk_ms"`
	// Estimated is set if `talk_ms` is an estimate. See docs/apps/long-calls.md#records-that-you-can-bill-by.
	Estimated bool `json:"estimated,omitempty"`
	// Tag is the tag of the call, if it has one.
	Tag string `json:"tag,omitempty"`
}

// AllBills returns [Data.Bills], or nil if the event has none.
func (d *Data) AllBills() []Bill {
	if d.Bills == nil {
		return nil
	}
	return *d.Bills
}

// CalleeData is the outcome of a call to a team for one callee. Its fields have the same meaning as in [Data].
type CalleeData struct {
	// Invitation is the id of this callee's invitation.
	Invitation string `json:"invitation"`
	// Callee is the user who was called.
	Callee string `json:"callee"`
	// CalleeDevice is this callee's device that has answered, if any.
	CalleeDevice string `json:"callee_device,omitempty"`
	// Outcome says how this invitation ended, with the same values as in an `ended` event.
	Outcome string `json:"outcome,omitempty"`
	// State is the caller's final state for this invitation.
	State string `json:"state,omitempty"`
	// Code is the caller's error code for this invitation, or `OK`.
	Code string `json:"code,omitempty"`
	// Reason explains `state`. See docs/codes.md.
	Reason string `json:"reason,omitempty"`
	// Missed is set if this callee has missed the call.
	Missed bool `json:"missed,omitempty,string"`
}

// ID returns the id of an invitation's event. It is the same on all nodes. The ids of call_ended and of the events about
// members begin with it.
func ID(kind invitation.EventKind, id invitation.ID) string { return id.String() + "." + kind.String() }

// Type returns the type of the events of a kind.
func Type(kind invitation.EventKind) string { return typePrefix + kind.String() }

// Encoded is an event on its way to a sink.
type Encoded struct {
	ID      string // see [ID]
	Type    string
	Subject string // the invitation's id
	Body    []byte // a CloudEvent 1.0 in the JSON format
	// Revision is a hash of the outcome in ended, group_ended, call_ended and the events about a member, "" in others.
	// Such an event may be sent again with the same ID and a corrected outcome, and then has another Revision.
	// docs/backends/events.md says which of them to keep.
	Revision string
}

// DeliveryID returns an id by which a broker or a receiver may drop duplicates. It is the same for a repeated event, but
// differs for an event with a corrected outcome.
func (e Encoded) DeliveryID() string {
	if e.Revision == "" {
		return e.ID
	}
	return e.ID + "." + e.Revision
}
