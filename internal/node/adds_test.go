package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// office is a cluster in which the patient has been talking to the desk for 10 s. The desk is on node a, and has call
// waiting. Node c has the desk in its part of the directory.
type office struct {
	*lasting
	desk, patient, doctor *extension
	atDesk, atPatient     *client.Call
}

// extension is an app in the node's process.
type extension struct {
	*client.Client
	rings     chan *client.Call
	dismissed chan struct{}
}

func runOffice(t *testing.T, name string, adjust func(*ringfleet.Config), test func(*office)) {
	runLasting(t, name, adjust, func(w *lasting) {
		o := &office{lasting: w}
		desk := userOn(w.t, w.Nodes()[0], "c", w.alice.User())
		o.desk = o.plugIn(0, client.Options{User: desk, Device: "desk", CallWaiting: true})
		o.patient = o.plugIn(1, client.Options{User: "patient", Device: "phone"})
		o.doctor = o.plugIn(1, client.Options{User: "doctor", Device: "phone"})
		o.atPatient, o.atDesk = o.connect(o.patient, o.desk)
		o.wait(10 * time.Second)
		test(o)
	})
}

func (o *office) plugIn(node int, options client.Options) *extension {
	e := &extension{rings: make(chan *client.Call, 4), dismissed: make(chan struct{})}
	options.Groups, options.OnCall = true, func(c *client.Call) { e.rings <- c }
	options.OnEvent = func(event client.Event) {
		if event.Kind == client.SessionEnded {
			close(e.dismissed)
		}
	}
	e.Client = testnode.Dial(o.t, o.Nodes()[node], options)
	return e
}

func (o *office) ringing(e *extension) *client.Call {
	o.t.Helper()
	select {
	case c := <-e.rings:
		return c
	case <-time.After(time.Second):
		o.t.Fatalf("%s does not ring", e.User())
		return nil
	}
}

func (o *office) connect(caller, callee *extension) (out, in *client.Call) {
	o.t.Helper()
	out, err := caller.Call(o.t.Context(), callee.User(), client.CallOptions{})
	o.must(err)
	in = o.ringing(callee)
	o.must(in.Accept(o.t.Context(), ""))
	o.wait(time.Second)
	return out, in
}

// add lets the desk add a user, and returns a function that waits for the result.
func (o *office) add(user invitation.User, options client.CallOptions) func() string {
	result := make(chan string, 1)
	go func() {
		answer, err := o.atDesk.Add(o.t.Context(), user, options)
		result <- fmt.Sprintf("%v %v %q %v", answer.Outcome, answer.Reason, answer.Response, causeOf(err))
	}()
	return func() string { return <-result }
}

func causeOf(err error) invitation.Cause {
	if why, ok := errors.AsType[*invitation.Refusal](err); ok {
		return why.Cause
	}
	if err != nil {
		return invitation.Cause(err.Error())
	}
	return ""
}

func (o *office) same(what string, got, want any) {
	o.t.Helper()
	if got != want {
		o.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (o *office) expectTalk(a, b *client.Call, users ...invitation.User) {
	o.t.Helper()
	for i, c := range []*client.Call{a, b} {
		connected := func(m invitation.Member) bool { return m.User == users[1-i] && m.State == invitation.MemberConnected }
		if c.State() != client.CallActive || !slices.ContainsFunc(c.Members(), connected) {
			o.t.Errorf("the call of %s is %v, with %v", users[i], c.State(), c.Members())
		}
	}
}

func TestAskFirstAndThenConnect(t *testing.T) {
	for _, waiting := range []bool{false, true} {
		runOffice(t, fmt.Sprint("a transfer, call waiting ", waiting), nil, func(o *office) {
			o.doctor = o.plugIn(1, client.Options{User: "surgeon", Device: "phone", CallWaiting: waiting})
			second, asked := o.connect(o.desk, o.doctor)
			o.must(o.atDesk.Transfer(o.t.Context(), "surgeon", client.CallOptions{}))
			atDoctor := o.ringing(o.doctor)
			o.wait(10 * time.Second)
			o.expectTalk(second, asked, o.desk.User(), "surgeon")
			o.must(atDoctor.Accept(o.t.Context(), ""))
			o.expectEnd(second, time.Second, invitation.CallHungUp)
			o.expectEnd(asked, time.Second, invitation.CallHungUp)
			o.wait(time.Second)
			o.expectTalk(o.atPatient, atDoctor, "patient", "surgeon")
		})
	}
	runOffice(t, "a transfer replaces the call that still rings", nil, func(o *office) {
		_, err := o.desk.Call(o.t.Context(), "doctor", client.CallOptions{})
		o.must(err)
		asked := o.ringing(o.doctor)
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		o.expectEnd(asked, time.Second, invitation.CallNotAccepted)
		atDoctor := o.ringing(o.doctor)
		o.must(atDoctor.Accept(o.t.Context(), ""))
		o.wait(time.Second)
		o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
	})
	runOffice(t, "an add needs the option", nil, func(o *office) {
		second, asked := o.connect(o.desk, o.doctor)
		o.same("a plain add", o.add("doctor", client.CallOptions{})(), `refused CALLEE_BUSY "" `)
		result := o.add("doctor", client.CallOptions{Consulted: true})
		o.ringing(o.doctor).HangUp("not now")
		o.same("a declined add", result(), `refused  "not now" `)
		o.expectTalk(second, asked, o.desk.User(), "doctor")

		result = o.add("doctor", client.CallOptions{Consulted: true})
		atDoctor := o.ringing(o.doctor)
		o.must(atDoctor.Accept(o.t.Context(), "coming"))
		o.same("an accepted add", result(), `accepted  "coming" `)
		o.expectEnd(second, time.Second, invitation.CallHungUp)
		o.expectTalk(o.atDesk, atDoctor, o.desk.User(), "doctor")
	})
	for name, occupy := range map[string]func(*office){
		"in a call with somebody else": func(o *office) {
			o.connect(o.plugIn(0, client.Options{User: "nurse", Device: "phone"}), o.doctor)
		},
		"with the desk and a third user": func(o *office) {
			_, asked := o.connect(o.desk, o.doctor)
			nurse := o.plugIn(0, client.Options{User: "nurse", Device: "phone"})
			go func() { _, _ = asked.Add(o.t.Context(), "nurse", client.CallOptions{}) }()
			o.must(o.ringing(nurse).Accept(o.t.Context(), ""))
		},
		"with the desk and do-not-disturb": func(o *office) {
			o.connect(o.desk, o.doctor)
			o.must(o.doctor.SetDoNotDisturb(o.t.Context(), time.Hour, ""))
		},
	} {
		runOffice(t, "a doctor "+name+" is busy", nil, func(o *office) {
			occupy(o)
			o.wait(time.Second)
			err := o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{})
			o.same("the transfer", causeOf(err), invitation.MemberBusy)
			o.wait(time.Second)
			o.expectTalk(o.atDesk, o.atPatient, o.desk.User(), "patient")
		})
	}
}

func TestTheNodeRingsForAnAdd(t *testing.T) {
	runOffice(t, "with the device's name", nil, func(o *office) {
		result := o.add("doctor", client.CallOptions{})
		id := o.ringing(o.doctor).ID().String()
		cancel := &apipb.CancelInvitationRequest{InvitationId: id}
		var canceled apipb.CancelInvitationResponse
		o.same("a cancel", call(o.t, o.Nodes()[0], "InvitationService/CancelInvitation", cancel, &canceled).Code,
			"permission_denied")
		cancel.AnyDevice = true
		must(o.t, o.Nodes()[0], "InvitationService/CancelInvitation", cancel, &canceled)
		o.same("the API's caller_device", canceled.GetInvitation().GetCallerDevice(), "desk")
		o.same("the add", result(), `canceled CALLER_CANCELED "" `)
		o.wait(5 * time.Second)
		o.backEnd.mu.Lock()
		defer o.backEnd.mu.Unlock()
		i := slices.IndexFunc(o.backEnd.taken, func(e events.Message) bool { return e.Data.Invitation == id })
		o.same("the event's caller_device", o.backEnd.taken[i].Data.CallerDevice, "desk")
	})
	runOffice(t, "after the loss of the ring's node", nil, func(o *office) {
		result := o.add("doctor", client.CallOptions{})
		atDoctor := o.ringing(o.doctor)
		o.wait(time.Second)
		o.Kill("c")
		o.wait(25 * time.Second)
		o.must(atDoctor.Accept(o.t.Context(), "coming"))
		o.same("the add", result(), `accepted  "coming" `)
		o.wait(time.Second)
		o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
	})
	runOffice(t, "until the context is done", nil, func(o *office) {
		ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
		defer cancel()
		_, err := o.atDesk.Add(ctx, "doctor", client.CallOptions{})
		o.same("the error", err, context.DeadlineExceeded)
		o.must(o.desk.Close())
		o.expectEnd(o.ringing(o.doctor), time.Second, invitation.CallNotAccepted)
	})
	runOffice(t, "and no other member cancels it", nil, func(o *office) {
		o.add("doctor", client.CallOptions{})
		atDoctor := o.ringing(o.doctor)
		o.wait(time.Second)
		cancelable := func(m invitation.Member) bool { return m.Cancelable }
		o.same("at the desk", slices.ContainsFunc(o.atDesk.Members(), cancelable), true)
		o.same("at the patient", slices.ContainsFunc(o.atPatient.Members(), cancelable), false)
		o.atPatient.CancelAdd("doctor")
		o.wait(5 * time.Second)
		o.same("the ring", atDoctor.State(), client.CallRinging)
	})
	runOffice(t, "and its error says why it has not begun", nil, func(o *office) {
		o.hook.Lock()
		o.hookFails = true
		o.hook.Unlock()
		ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
		defer cancel()
		_, err := o.atDesk.Add(ctx, "doctor", client.CallOptions{})
		o.same("the cause", causeOf(err), invitation.HookUndecided)
	})
	runOffice(t, "after a slow may-invite", nil, func(o *office) {
		o.hookTakes.Store(int64(3500 * time.Millisecond))
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		atDoctor := o.ringing(o.doctor)
		o.wait(10 * time.Second)
		o.must(atDoctor.Accept(o.t.Context(), ""))
		o.wait(time.Second)
		o.expectTalk(o.atPatient, atDoctor, "patient", "doctor")
	})
	runOffice(t, "unless it is canceled during a slow may-invite", nil, func(o *office) {
		o.hookTakes.Store(int64(4 * time.Second))
		ctx, cancel := context.WithTimeout(o.t.Context(), 2700*time.Millisecond)
		defer cancel()
		o.same("the transfer fails", o.atDesk.Transfer(ctx, "doctor", client.CallOptions{}) != nil, true)
		o.wait(10 * time.Second)
		o.same("the doctor's calls", len(o.doctor.Calls()), 0)
	})
	slow := func(c *ringfleet.Config) { c.UserLimits.SendRate, c.UserLimits.SendBurst = 1, 2 }
	runOffice(t, "within the send rate", slow, func(o *office) {
		var results []func() string
		for i := range 5 {
			results = append(results, o.add(invitation.User(fmt.Sprint("guest", i)), client.CallOptions{}))
		}
		limited := func(result func() string) bool { return result() == `none  "" SEND_RATE` }
		o.same("an add is rejected", slices.ContainsFunc(results, limited), true)
	})
	runOffice(t, "if may-invite allows it", nil, func(o *office) {
		o.answerWith(invitation.Decision{})
		err := o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{})
		o.same("the transfer is forbidden", errors.Is(err, invitation.Forbidden), true)
		o.expectTalk(o.atDesk, o.atPatient, o.desk.User(), "patient")
	})
}

// The home of the crashed app still has its leg, so the next invitation waits for that app's report.
func TestALoginEndsAtOnceAfterACrashAndAJoin(t *testing.T) {
	for name, end := range map[string]func(*office){
		"by a logout": func(o *office) { o.must(o.patient.Logout(o.t.Context())) },
		"by another login": func(o *office) {
			o.plugIn(0, client.Options{User: "patient", Device: "tablet"})
			<-o.patient.dismissed
		},
	} {
		runOffice(t, name, func(c *ringfleet.Config) { c.SingleDevice = true }, func(o *office) {
			o.must(o.patient.Close())
			o.wait(time.Second)
			o.patient = o.plugIn(1, client.Options{User: "patient", Device: "second-tab"})
			joined, err := o.patient.Join(o.t.Context(), o.atPatient.ID())
			o.must(err)
			joined.HangUp("")
			o.wait(time.Second)
			o.connect(o.doctor, o.patient)
			o.wait(2 * time.Second)
			began := time.Now()
			end(o)
			if took := time.Since(began); took > time.Second {
				o.t.Errorf("the end of the login takes %v", took)
			}
		})
	}
}
