package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestVoicemail follows docs/apps/recipes.md: 20 s after the event "sent" the back end accepts for the callee. The
// cases are that the callee's phone is ringing, is not connected, or has already answered.
func TestVoicemail(t *testing.T) {
	for name, c := range map[string]struct {
		online bool
		answer time.Duration // 0: nobody answers
		want   string        // the response that the caller gets
	}{
		"nobody answers": {true, 0, "record a message"},
		"no phone":       {false, 0, "record a message"},
		"in time":        {true, 19 * time.Second, "hello"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backEnd{}
				node := start(t, ringfleet.Config{API: &ringfleet.APIConfig{}, Events: b.config()})
				phone := make(chan *client.RemoteInvitation, 1)
				if c.online {
					dial(t, node, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) { phone <- r }})
				}
				l := dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("bob")
				if err := l.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(c.answer)
				if c.answer > 0 {
					if err := (<-phone).Accept(t.Context(), "hello"); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(20*time.Second - c.answer)
				f := call(t, node, "AnswerService/AcceptInvitation", &apipb.AcceptInvitationRequest{
					InvitationId: b.last(t, invitation.EventSent).Data.Invitation, Response: "record a message",
				}, new(apipb.AcceptInvitationResponse))
				if late := f.Code == "failed_precondition" &&
					f.Details[0].Debug.Code == "INVITATION_API_CALL_ERROR_ALREADY_END"; late != (c.answer > 0) {
					t.Errorf("the back end's accept: %+v", f)
				}
				time.Sleep(time.Second)
				if l.State() != invitation.LocalAcceptedByRemote || l.Response() != c.want {
					t.Errorf("the caller was told %v %q", l.State(), l.Response())
				}
				if c.online && c.answer == 0 {
					if r := <-phone; r.Reason() != invitation.AnsweredElsewhere {
						t.Errorf("the phone was told %v %v", r.State(), r.Reason())
					}
				}
				if d := b.last(t, invitation.EventEnded).Data; d.Outcome != "accepted" || d.Response != c.want {
					t.Errorf("the back end was told %+v", d)
				}
			})
		})
	}
}
