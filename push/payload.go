package push

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Kind is the purpose of a push.
type Kind string

// The kinds of pushes.
const (
	// Ring announces an invitation.
	Ring Kind = "ring"
	// Close says that an invitation no longer waits for this device. It is never sent as a VoIP push.
	Close Kind = "close"
	// Test is sent by an operator, and belongs to no invitation.
	Test Kind = "test"
)

// Payload is what an app receives. With every provider it is a flat JSON object of strings, without the empty fields.
// With [APNs.ReactNative] that object is in incomingCall.metadata.
type Payload struct {
	Kind Kind `json:"kind"`
	// Invitation is the invitation's id, and CallUUID its [invitation.ID.CallUUID], for CallKit.
	Invitation string          `json:"invitation,omitempty"`
	CallUUID   string          `json:"call_uuid,omitempty"`
	Caller     invitation.User `json:"caller,omitempty"`
	Callee     invitation.User `json:"callee,omitempty"`
	ChannelID  string          `json:"channel_id,omitempty"`
	// ExpiresAt is when the app stops ringing by itself, in the format of RFC 3339. Providers discard a ring then.
	ExpiresAt time.Time `json:"expires_at,omitzero"`

	// Content is the invitation's content, which is never truncated. ContentOmitted means that the invitation has content
	// which the push lacks.
	Content        string `json:"content,omitempty"`
	ContentOmitted bool   `json:"content_omitted,omitempty,string"`

	// The signed links need no login. A GET of ValidURL returns whether the invitation still waits. A POST to RingingURL
	// reports that the device shows the call, a POST to DeclineURL refuses it, and a POST to UnregisterURL removes the
	// registration.
	ValidURL      string `json:"valid_url,omitempty"`
	RingingURL    string `json:"ringing_url,omitempty"`
	DeclineURL    string `json:"decline_url,omitempty"`
	UnregisterURL string `json:"unregister_url,omitempty"`

	// Reason is why a close was sent: the name of an [invitation.Reason].
	Reason string `json:"reason,omitempty"`
	// Missed is set in a close if nobody has answered or declined for the user, so the app shows a missed call.
	Missed bool `json:"missed,omitempty,string"`

	// CallerName and CallerPicture are the caller's [invitation.Profile].
	CallerName    string `json:"caller_name,omitempty"`
	CallerPicture string `json:"caller_picture,omitempty"`
	// Video, Separate and Interrupts are as in [protocol.Notice]. A close has only Video.
	Video      bool `json:"video,omitempty,string"`
	Separate   bool `json:"separate,omitempty,string"`
	Interrupts bool `json:"interrupts,omitempty,string"`
	// Others is the number of users who are in a group call or ring for it, besides the caller and the callee.
	Others int `json:"others,omitempty,string"`
	// Transferred is the user whom the caller hands over with a transfer, and TransferredName is that user's name.
	Transferred     invitation.User `json:"transferred,omitempty"`
	TransferredName string          `json:"transferred_name,omitempty"`
	// ReturnReason is set if the call is a transfer that comes back to the user who has made it.
	ReturnReason invitation.ReturnReason `json:"return_reason,omitempty"`
}
