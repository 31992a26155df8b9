package embedded_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// reception has a call between a patient and the desk. Patients may not call the desk.
type reception struct {
	phones            map[invitation.User]*client.Client
	rings             map[invitation.User]chan *client.Call
	ofDesk, ofPatient *client.Call
}

func atReception(t *testing.T, test func(*testing.T, *reception)) {
	t.Helper()
	config := ringfleet.Config{Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
		mayCall := q.Caller != "patient" || q.Returned || q.Purpose == invitation.PurposeMeet
		return invitation.Decision{Allow: mayCall && !q.ByAPI}, nil
	}}
	synctest.Test(t, func(t *testing.T) {
		nodes := testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b", "c")
		r := &reception{phones: map[invitation.User]*client.Client{}, rings: map[invitation.User]chan *client.Call{}}
		for i, user := range []invitation.User{"patient", "desk", "doctor", "next"} {
			rings := make(chan *client.Call, 4)
			options := client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { rings <- c }}
			r.rings[user], r.phones[user] = rings, dialWith(t, nodes[i%3], invitation.Limits{}, options)
		}
		r.ofDesk, r.ofPatient = r.talk(t, "desk", "patient")
		test(t, r)
	})
}

func (r *reception) ring(t *testing.T, user invitation.User) *client.Call {
	t.Helper()
	select {
	case c := <-r.rings[user]:
		return c
	case <-time.After(2 * time.Minute):
		t.Fatalf("%s does not ring", user)
		return nil
	}
}

func (r *reception) talk(t *testing.T, caller, callee invitation.User) (out, in *client.Call) {
	t.Helper()
	out, err := r.phones[caller].Call(t.Context(), callee, client.CallOptions{})
	must(t, err)
	in = r.ring(t, callee)
	must(t, in.Accept(t.Context(), ""))
	pass(time.Second)
	return out, in
}

func (r *reception) transfer(t *testing.T, to invitation.User) error {
	t.Helper()
	return r.ofDesk.Transfer(t.Context(), to, client.CallOptions{Content: "note"})
}

func TestATransferReturns(t *testing.T) {
	for _, want := range []invitation.Return{
		{From: "doctor", Reason: invitation.ReturnDeclined},
		{From: "doctor", Reason: invitation.ReturnUnanswered},
		{From: "dotcor", Reason: invitation.ReturnUnreachable},
	} {
		atReception(t, func(t *testing.T, r *reception) {
			must(t, r.transfer(t, want.From))
			if want.Reason == invitation.ReturnDeclined {
				r.ring(t, "doctor").HangUp("")
			} else {
				pass(time.Second)
				r.talk(t, "next", "desk")
			}
			back := r.ring(t, "desk")
			if why, _ := back.Returned(); why != want || back.Peer() != "patient" || back.Content() != "note" {
				t.Errorf("%s rings with %+v and %q, want %+v", back.Peer(), why, back.Content(), want)
			}
			pass(40 * time.Second)
			must(t, back.Accept(t.Context(), ""))
			pass(2 * time.Minute)
			must(t, back.Send("sorry"))
			_, err := r.ofPatient.Receive(t.Context())
			must(t, err)
		})
	}
}

func TestAReturnThatNobodyAnswersIsAMissedCall(t *testing.T) {
	atReception(t, func(t *testing.T, r *reception) {
		must(t, r.transfer(t, "doctor"))
		end, err := r.ofPatient.Ended(t.Context())
		must(t, err)
		pass(time.Second)
		missed, err := r.phones["desk"].MissedCalls(t.Context())
		must(t, err)
		if !end.NobodyCame || len(missed) != 1 || missed[0].Caller != "patient" {
			t.Errorf("the call ends with %+v, and the desk has missed %+v", end, missed)
		}
	})
}

func TestATransferThatDoesNotReturn(t *testing.T) {
	for name, play := range map[string]func(*testing.T, *reception) error{
		"accepted": func(t *testing.T, r *reception) error {
			t.Helper()
			must(t, r.transfer(t, "doctor"))
			return r.ring(t, "doctor").Accept(t.Context(), "")
		},
		"the patient has left": func(t *testing.T, r *reception) error {
			t.Helper()
			defer r.ofPatient.HangUp("")
			return r.transfer(t, "doctor")
		},
		"rejected": func(t *testing.T, r *reception) error {
			t.Helper()
			r.talk(t, "next", "doctor")
			if err := r.transfer(t, "doctor"); causeOf(err) != invitation.MemberBusy {
				t.Errorf("the transfer has got %v", err)
			}
			r.ofDesk.HangUp("")
			return nil
		},
	} {
		atReception(t, func(t *testing.T, r *reception) {
			must(t, play(t, r))
			if pass(3 * time.Minute); len(r.rings["desk"]) > 0 {
				t.Errorf("%s: the desk rings", name)
			}
		})
	}
}
