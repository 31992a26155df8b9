package node_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// These tests are about a transfer that comes back to the desk.

// expectReturn checks that the desk rings with only the patient, and lets the two talk again.
func (o *office) expectReturn(want invitation.Return) {
	o.t.Helper()
	back := o.ringing(o.desk)
	why, _ := back.Returned()
	o.same("the return", why, want)
	for range 2 { // the invitation's roster, and a later roster
		members := back.Members()
		if len(members) != 1 || members[0].User != "patient" {
			o.t.Errorf("the return shows %v", members)
		}
		o.wait(4 * time.Second)
	}
	o.must(back.Accept(o.t.Context(), ""))
	o.wait(time.Second)
	o.expectTalk(o.atPatient, back, "patient", o.desk.User())
}

// deciding returns a change of the settings that sets may-invite.
func deciding(allows func(context.Context, invitation.Question) (bool, error)) func(*ringfleet.Config) {
	return func(c *ringfleet.Config) {
		c.Decide = func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
			allow, err := allows(ctx, q)
			return invitation.Decision{Allow: allow}, err
		}
	}
}

func (o *office) takeBackFails(want error) {
	o.t.Helper()
	if err := o.atDesk.TakeBack(o.t.Context()); !errors.Is(err, want) {
		o.t.Errorf("the take-back: got %v, want %v", err, want)
	}
}

func TestTakeBack(t *testing.T) {
	runOffice(t, "while it rings", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		atDoctor := o.ringing(o.doctor)
		for range 2 { // as if the first answer was lost
			o.must(o.atDesk.TakeBack(o.t.Context()))
		}
		o.expectEnd(atDoctor, time.Second, invitation.CallNotAccepted)
		o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnTakenBack})
		o.same("further rings", len(o.desk.rings), 0)
	})
	runOffice(t, "after a mistyped id", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "docter", client.CallOptions{}))
		o.wait(3 * time.Second)
		began := time.Now()
		o.must(o.atDesk.TakeBack(o.t.Context()))
		if took := time.Since(began); took > time.Second/4 {
			o.t.Errorf("it takes %v", took)
		}
		o.expectReturn(invitation.Return{From: "docter", Reason: invitation.ReturnTakenBack})
	})
	runOffice(t, "just after a decline", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.ringing(o.doctor).HangUp("")
		o.wait(time.Second)
		o.must(o.atDesk.TakeBack(o.t.Context()))
		o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnDeclined})
	})
	runOffice(t, "after the loss of the transfer's node", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.wait(time.Second)
		o.Kill("c")
		o.must(o.atDesk.TakeBack(o.t.Context()))
		o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnTakenBack})
	})
}

func TestTakeBackFails(t *testing.T) {
	runOffice(t, "without a transfer", nil, func(o *office) { o.takeBackFails(invitation.NotFound) })
	runOffice(t, "the doctor has answered", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		atDoctor := o.ringing(o.doctor)
		o.must(atDoctor.Accept(o.t.Context(), ""))
		o.takeBackFails(invitation.AlreadyAccept)
		o.wait(2 * time.Minute)
		o.takeBackFails(invitation.AlreadyAccept)
		o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
		o.same("rings of the desk", len(o.desk.rings), 0)
	})
	runOffice(t, "the patient has hung up", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.atPatient.HangUp("")
		o.takeBackFails(invitation.AlreadyEnd)
		o.same("rings of the desk", len(o.desk.rings), 0)
	})
	runOffice(t, "the desk has declined the return", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.must(o.atDesk.TakeBack(o.t.Context()))
		o.ringing(o.desk).HangUp("")
		o.wait(time.Second)
		o.takeBackFails(invitation.AlreadyEnd)
	})
	noReturns := deciding(func(_ context.Context, q invitation.Question) (bool, error) { return !q.Returned, nil })
	runOffice(t, "may-invite refuses the return", noReturns, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.takeBackFails(invitation.Forbidden)
		o.expectDoctorTakesOver()
	})
}

// The doctor accepts while may-invite is asked about the return.
func TestATakeBackCrossesAnAccept(t *testing.T) {
	for _, takes := range []time.Duration{200 * time.Millisecond, 1500 * time.Millisecond, 2500 * time.Millisecond} {
		slow := deciding(func(_ context.Context, q invitation.Question) (bool, error) {
			if q.Returned {
				<-time.After(takes) // on the fake clock of runOffice
			}
			return true, nil
		})
		runOffice(t, takes.String(), slow, func(o *office) {
			o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
			atDoctor := o.ringing(o.doctor)
			o.wait(time.Second)
			time.AfterFunc(takes-150*time.Millisecond, func() { _ = atDoctor.Accept(o.t.Context(), "") })
			o.takeBackFails(invitation.AlreadyAccept)
			o.wait(5 * time.Second)
			o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
			for len(o.desk.rings) > 0 {
				o.same("the return", (<-o.desk.rings).State(), client.CallEnded)
			}
		})
	}
}

func (o *office) expectDoctorTakesOver() {
	o.t.Helper()
	atDoctor := o.ringing(o.doctor)
	o.wait(10 * time.Second)
	o.must(atDoctor.Accept(o.t.Context(), ""))
	o.wait(time.Second)
	o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
}

func TestAReturnSaysThatItIsOne(t *testing.T) {
	runOffice(t, "in events", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.ringing(o.doctor).HangUp("")
		o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnDeclined})
		o.backEnd.mu.Lock()
		defer o.backEnd.mu.Unlock()
		var got []string
		for _, e := range o.backEnd.taken {
			if e.Data.ReturnReason != "" {
				got = append(got, fmt.Sprint(path.Ext(e.Type), " ", e.Data.Caller, " ", e.Data.ReturnReason, " ", e.Data.Others))
			}
		}
		const want = "[.sent patient declined 0 .ringing patient declined 0 .ended patient declined 0]"
		o.same("the events", fmt.Sprint(got), want)
	})
}

func TestAReturnWaitsForMayInvite(t *testing.T) {
	for _, outage := range []time.Duration{40 * time.Second, 100 * time.Second} {
		for _, hangs := range []bool{false, true} {
			var down atomic.Bool
			failsWhileDown := deciding(func(ctx context.Context, _ invitation.Question) (bool, error) {
				if !down.Load() {
					return true, nil
				}
				if hangs {
					<-ctx.Done()
				}
				return false, errors.New("down")
			})
			runOffice(t, fmt.Sprint(outage, ", hangs ", hangs), failsWhileDown, func(o *office) {
				o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
				down.Store(true)
				o.ringing(o.doctor).HangUp("")
				o.wait(outage)
				down.Store(false)
				o.wait(13 * time.Second) // a question times out after 5 s, and the longest pause before the next is 8 s
				o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnDeclined})
			})
		}
	}
}

// May-invite hangs for the first question, and would allow a repetition of the send.
func TestARetryRingsAfterMayInviteHasHung(t *testing.T) {
	var down atomic.Bool
	hangsOnce := deciding(func(ctx context.Context, _ invitation.Question) (bool, error) {
		if down.Swap(false) {
			<-ctx.Done()
		}
		return true, context.Cause(ctx)
	})
	runOffice(t, "a transfer", hangsOnce, func(o *office) {
		down.Store(true)
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.expectDoctorTakesOver()
	})
}

func TestTheAPICannotAcceptARingIntoACall(t *testing.T) {
	runOffice(t, "the ring goes on", nil, func(o *office) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.wait(time.Second)
		request := &apipb.AcceptInvitationRequest{
			InvitationId: o.backEnd.last(o.t, invitation.EventSent).Data.Invitation, Missed: true,
		}
		f := call(o.t, o.Nodes()[1], "AnswerService/AcceptInvitation", request, new(apipb.AcceptInvitationResponse))
		o.same("the error", f.Code, "permission_denied")
		o.expectDoctorTakesOver()
		o.same("rings of the desk", len(o.desk.rings), 0)
	})
}

func TestTheMembersLearnTheNameOfAUserWhoRings(t *testing.T) {
	runOffice(t, "a transfer", nil, func(o *office) {
		nurse := o.plugIn(0, client.Options{User: "u_8f3a2c", Device: "phone", Profile: invitation.Profile{Name: "Kim"}})
		o.must(o.atDesk.Transfer(o.t.Context(), nurse.User(), client.CallOptions{}))
		o.ringing(nurse)
		o.wait(100 * time.Millisecond)
		var names []string
		for _, m := range o.atPatient.Members() {
			if m.State == invitation.MemberRinging {
				names = append(names, m.Profile.Name)
			}
		}
		o.same("who rings", fmt.Sprint(names), "[Kim]")
	})
}
