package events

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// typePrefix precedes the kind in the type of an event.
const typePrefix = "com.ringfleet.invitation."

// Message is an event as it is delivered: a CloudEvent 1.0 in the JSON format.
type Message struct {
	SpecVersion     string    `json:"specversion"` // "1.0"
	ID              string    `json:"id"`          // ID(kind, invitation), with a suffix in events about a member
	Source          string    `json:"source"`      // the same for all nodes of a deployment
	Type            string    `json:"type"`        // Type(kind)
	Subject         string    `json:"subject"`     // the invitation's id
	Time            time.Time `json:"time"`
	DataContentType string    `json:"datacontenttype"` // "application/json"
	Data            Data      `json:"data"`
}

// Data describes the invitation of an event. Fields that end in Ms are in milliseconds.
type Data struct {
	// Rank is set in ended, group_ended, call_ended and the events about a member. Of two events with one id, keep the
	// event with the higher rank. It is below 2^53, and 0 in the events of nodes up to commit e6f81b6a.
	Rank int64 `json:"rank,omitempty"`

	Invitation   string `json:"invitation"`
	UUID         string `json:"uuid"`      // invitation.ID.UUID; UUID validators reject most of its values
	CallUUID     string `json:"call_uuid"` // invitation.ID.CallUUID, for CallKit; "" from nodes of commit 8a54bfb
	Caller       string `json:"caller"`
	CallerDevice string `json:"caller_device"`
	Callee       string `json:"callee"`
	CalleeDevice string `json:"callee_device,omitempty"` // that answered; "" in the events sent, callee_offline, ringing
	Group        string `json:"group,omitempty"`         // the same in all invitations of one call to several users
	ChannelID    string `json:"channel_id,omitempty"`
	Content      string `json:"content,omitempty"`  // with Config.Content only
	Response     string `json:"response,omitempty"` // with Config.Content only

	// The names, and the URLs of pictures, as far as they are known. A call_ended event has none.
	CallerName    string `json:"caller_name,omitempty"`
	CallerPicture string `json:"caller_picture,omitempty"`
	CalleeName    string `json:"callee_name,omitempty"`
	CalleePicture string `json:"callee_picture,omitempty"`
	// These flags are encoded as strings, like the flags of a push, because apps pass the data of an event to their SDK as
	// a push. The first three are as in [invitation.Notice]. Missed is set in close, ended and group_ended events.
	Video      bool `json:"video,omitempty,string"`
	Separate   bool `json:"separate,omitempty,string"`
	Interrupts bool `json:"interrupts,omitempty,string"`
	Missed     bool `json:"missed,omitempty,string"`
	// Others is the number of users who are in a group call or ring for it, besides the caller and the callee. It is set in
	// the events of an invitation that leads into such a call, and is encoded as a string, too.
	Others int `json:"others,omitempty,string"`

	// RemainingMs is the time until the state times out. It is set in sent, callee_offline, ringing and caller_offline
	// events.
	RemainingMs int64      `json:"remaining_ms,omitempty"`
	ExpiresAt   *time.Time `json:"expires_at,omitempty"`
	// ValidURL is set in callee_offline events, and in sent events if users may have several devices. A GET returns
	// whether the invitation still waits for an answer, without authentication. See [Links].
	ValidURL string `json:"valid_url,omitempty"`
	// DeclineURL is set together with ValidURL. A POST refuses the invitation, without authentication.
	DeclineURL string `json:"decline_url,omitempty"`
	// RingingURL is set together with ValidURL. A POST reports that a device shows the call, which counts as the callee's
	// acknowledgement.
	RingingURL string `json:"ringing_url,omitempty"`

	// In a close event, these fields have the state that the callee's other devices receive, CANCELED or FAILURE, and its
	// reason. In an ended event they have the caller's outcome. In callee_offline and caller_offline events only Reason is
	// set, and says why the device does not answer. docs/codes.md lists the names.
	Outcome string `json:"outcome,omitempty"`
	State   string `json:"state,omitempty"`
	Code    string `json:"code,omitempty"`
	Reason  string `json:"reason,omitempty"`

	// An ended event has three durations: from the send to the first acknowledgement, from then to the answer (or to the
	// outcome if nobody answered), and from the send to the outcome. A duration is missing if its step did not happen. All
	// three are missing if the node that received the send was lost.
	SetUpMs    *int64 `json:"setup_ms,omitempty"`
	RingMs     *int64 `json:"ring_ms,omitempty"`
	DurationMs *int64 `json:"duration_ms,omitempty"`

	// A call_ended event has the Reason HUNG_UP, LOGGED_OUT or LOST. These fields have the time from the accept to the
	// end, who ended the call ("caller", "callee" or "backend"), and the text of the hang-up. The text is included only
	// with Config.Content.
	TalkMs  *int64 `json:"talk_ms,omitempty"`
	EndedBy string `json:"ended_by,omitempty"`
	Text    string `json:"text,omitempty"`
	// OneSided is set in a call_ended event if only one device has reported that the call was answered. Either the other
	// device uses only invitations, it was lost with its node, or the first device made the call up.
	OneSided bool `json:"one_sided,omitempty"`
	// Estimated is set unless the call was ended on purpose, and both devices have confirmed TalkMs.
	Estimated bool `json:"estimated,omitempty"`
	// Correction is set if the event replaces an estimate with the same id.
	Correction bool `json:"correction,omitempty"`
	// UnconfirmedMs is the time beyond TalkMs that only one side has reported.
	UnconfirmedMs int64 `json:"unconfirmed_ms,omitempty"`
	// Media says whether media has ever connected: "connected", "never", or "one_sided" if the apps disagree. It is "" if
	// no app has reported its media.
	Media string `json:"media,omitempty"`
	// TimeLimit is set if the call has reached its time limit.
	TimeLimit bool `json:"time_limit,omitempty"`
	// CallerQuality and CalleeQuality are set in a call_ended event if these users' apps have reported about their media.
	CallerQuality *QualityData `json:"caller_quality,omitempty"`
	CalleeQuality *QualityData `json:"callee_quality,omitempty"`

	// CallID is the id of a group call, in its own events and in the events of an invitation that leads into it. In a
	// group call EndedBy is "member" or "backend".
	CallID string `json:"call_id,omitempty"`
	// These fields are set in member_joined and member_left events; see [invitation.MemberChange]. A member_left event
	// also has Reason, TalkMs, EndedBy, Text, Estimated and TimeLimit, for this stay of the member. Its TalkMs is the
	// length of the stay.
	Member           string  `json:"member,omitempty"`
	MemberDevice     string  `json:"member_device,omitempty"`
	MemberName       string  `json:"member_name,omitempty"`
	MemberInvitation string  `json:"member_invitation,omitempty"`
	Stay             *uint64 `json:"stay,omitempty"`
	Removed          bool    `json:"removed,omitempty"`
	Last             bool    `json:"last,omitempty"`
	// TogetherMs is the talk time in a member_left event: the part of the stay in which at least one other user was in the
	// call. TogetherEstimated, Correction, UnconfirmedMs and Media describe it, as for TalkMs in a call_ended event.
	TogetherMs        *int64 `json:"together_ms,omitempty"`
	TogetherEstimated bool   `json:"together_estimated,omitempty"`
	// MemberQuality is like CallerQuality, in a member_left event.
	MemberQuality *QualityData `json:"member_quality,omitempty"`

	// Callees has the outcome for each callee of a group_ended event, and is nil for other events. The fields above
	// describe the invitation that was accepted or, if none was, the last one to end. It is a pointer, so that Data stays
	// comparable.
	Callees *[]CalleeData `json:"callees,omitempty"`
}

// CalleeData is the outcome of a call to several users for one of them. Its fields have the same meaning as in [Data].
type CalleeData struct {
	Invitation   string `json:"invitation"`
	Callee       string `json:"callee"`
	CalleeDevice string `json:"callee_device,omitempty"`
	Outcome      string `json:"outcome,omitempty"`
	State        string `json:"state,omitempty"`
	Code         string `json:"code,omitempty"`
	Reason       string `json:"reason,omitempty"`
	Missed       bool   `json:"missed,omitempty,string"`
}

// ID returns the id of an invitation's event. It is the same on all nodes.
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
