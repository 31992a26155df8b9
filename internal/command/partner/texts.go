// Package partner has what the commands need to be the other side of a call, with texts and without media.
package partner

import (
	"context"
	"encoding/json"
	"iter"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// WithoutMedia prepares a call of a program that has no media.
//
// It reports that there is no microphone and no camera, so that the other side's screen can explain the silence. It
// also hangs up if the other side knows only invitations, because that side never hangs up.
func WithoutMedia(call *client.Call) {
	call.ReportMicrophone(invitation.MicrophoneMissing)
	call.SetCameraOff(true)
	call.OnPeer(func(state client.PeerState) {
		if state == client.PeerUnsupported {
			call.HangUp("")
		}
	})
}

// Texts yields the messages of a call until its end. It skips the WebRTC signaling of the SDKs.
func Texts(ctx context.Context, call *client.Call) iter.Seq[client.Message] {
	return func(yield func(client.Message) bool) {
		for m := range call.Messages(ctx) {
			if !isSignal(m.Text) && !yield(m) {
				return
			}
		}
	}
}

// isSignal reports whether a text is a JSON object with the key "webrtc"; see docs/clients/protocol-media.md.
func isSignal(text string) bool {
	var object map[string]json.RawMessage
	return json.Unmarshal([]byte(text), &object) == nil && object["webrtc"] != nil
}
