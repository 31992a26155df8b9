package client

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestSetKey: SetKey sets the key of a send and of its repetitions, and fails once the invitation is sent.
func TestSetKey(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.client.NewLocalInvitation("bob")
		f.wantErr(l.SetKey("order-17"), nil)
		result := make(chan error, 1)
		go func() { result <- l.Send(f.Context()) }()
		first := f.wantRequest(protocol.Send)
		if first.Key != "order-17" {
			f.Errorf("sent with the key %q", first.Key)
		}
		f.wantErr(l.SetKey("other"), invitation.AlreadySent)
		f.link().answer(protocol.Answer{RequestID: first.RequestID, Error: invitation.LimitExceeded})
		f.wantErr(<-result, invitation.LimitExceeded)
		go func() { result <- l.Send(f.Context()) }()
		again := f.wantRequest(protocol.Send)
		if again.Key != "order-17" {
			f.Errorf("sent again with the key %q", again.Key)
		}
		f.link().answer(protocol.Answer{RequestID: again.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
	})
}

// TestKeyOfAnotherInvitation: a send is answered with the invitation that has the same key and another callee. That
// answer must not count for the new invitation.
func TestKeyOfAnotherInvitation(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.client.NewLocalInvitation("carol")
		f.wantErr(l.SetKey("room-42"), nil)
		result := make(chan error, 1)
		go func() { result <- l.Send(f.Context()) }()
		f.link().answer(protocol.Answer{
			RequestID: f.wantRequest(protocol.Send).RequestID, ID: invitation.ID{1}, Notice: &protocol.Notice{
				ID: invitation.ID{1}, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalAcceptedByRemote,
				Response: "yes", Verdict: true,
			},
		})
		f.wantErr(<-result, invitation.AlreadySent)
		if l.State() != invitation.LocalIdle || l.Response() != "" {
			f.Errorf("the invitation to carol is %v: %q", l.State(), l.Response())
		}
		f.wantEvents()
	})
}
