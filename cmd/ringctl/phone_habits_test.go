package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
)

// robot is a phone without input, on the fake clock.
type robot struct {
	interrupt context.CancelFunc
	exited    chan error
	out       strings.Builder // read it only after the exit
}

// withRobot runs a test with the phone of bob, which has the given flags, and with alice.
func withRobot(t *testing.T, flags string, test func(t *testing.T, bob *robot, alice *ringfleettest.Phone)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		node := ringfleettest.Start(t, ringfleet.Config{Authenticator: auth.Development{}})
		alice := node.Login(ringfleettest.Login{User: "alice"})
		_, o, err := parse(strings.Fields(flags + " phone --user bob"))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		bob := &robot{interrupt: cancel, exited: make(chan error, 1)}
		go func() { bob.exited <- runPhoneOn(ctx, node, o, strings.NewReader(""), &bob.out) }()
		test(t, bob, alice)
	})
}

func (r *robot) wantOutput(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(r.out.String(), line) {
			t.Errorf("the phone does not show %q, but\n%s", line, &r.out)
		}
	}
}

func callBob(t *testing.T, alice *ringfleettest.Phone) *client.Call {
	t.Helper()
	call, err := alice.Call(t.Context(), "bob", client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return call
}

func wantHangUp(t *testing.T, call *client.Call, after time.Duration) {
	t.Helper()
	end, err := call.Ended(t.Context())
	byBob := end.Reason == invitation.CallHungUp && end.By == client.ByPeer
	if err != nil || !byBob || end.Talk.Round(time.Second) != after {
		t.Errorf("the call has ended with %+v, %v, want bob's hang-up after %v", end, err, after)
	}
}

func TestPhoneAnswersEachCall(t *testing.T) {
	const flags = "--answer --say one --say two --hang-up-after 30s"
	withRobot(t, flags, func(t *testing.T, bob *robot, alice *ringfleettest.Phone) {
		// The phone must not stay busy after an invitation, whose sender never hangs up.
		plain := alice.NewLocalInvitation("bob")
		if err := errors.Join(plain.Send(t.Context()), plain.Wait(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)

		call := callBob(t, alice)
		if err := errors.Join(call.Send(`{"webrtc":"ask"}`), call.Send("hello\nbob")); err != nil {
			t.Fatal(err)
		}
		wantHangUp(t, call, 30*time.Second)
		var texts []string
		for m := range call.Messages(t.Context()) {
			texts = append(texts, m.Text)
		}
		if got := strings.Join(texts, " "); got != "one two" {
			t.Errorf("alice has received %q", got)
		}

		call = callBob(t, alice)
		time.Sleep(5 * time.Second)
		bob.interrupt()
		wantHangUp(t, call, 5*time.Second)
		if err := <-bob.exited; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("the phone has exited with %v", err)
		}
		bob.wantOutput(t, "call 1: ended, because the other side knows only invitations",
			`call 2: alice says "hello\nbob"`, "call 2: ended after 30s: HUNG_UP by self", "call 3: ended after 5s")
		if strings.Contains(bob.out.String(), "webrtc") {
			t.Errorf("the phone shows signaling:\n%s", &bob.out)
		}
	})
}

func TestPhoneDialsAndExits(t *testing.T) {
	withRobot(t, "--call alice --hang-up-after 1m", func(t *testing.T, bob *robot, alice *ringfleettest.Phone) {
		call := alice.NextCall()
		time.Sleep(10 * time.Second)
		if err := call.Accept(t.Context(), "hi"); err != nil {
			t.Fatal(err)
		}
		wantHangUp(t, call, time.Minute)
		if err := <-bob.exited; err != nil {
			t.Error(err)
		}
		bob.wantOutput(t, `call 1: accepted; talking to alice, with "hi"`, "call 1: ended after 1m0s")
	})
}

func TestPhoneFailsUnlessItsCallIsAcceptedAndHungUp(t *testing.T) {
	for want, step := range map[string]func(*testing.T, *ringfleettest.Phone){
		`not accepted: refused, with "later"`: func(_ *testing.T, alice *ringfleettest.Phone) {
			alice.NextCall().HangUp("later")
		},
		"EXPIRED": func(*testing.T, *ringfleettest.Phone) {},
		"LOGGED_OUT by peer": func(t *testing.T, alice *ringfleettest.Phone) {
			_ = alice.NextCall().Accept(t.Context(), "") // the phone's error shows a failure
			time.Sleep(time.Second)
			_ = alice.Logout(t.Context())
		},
	} {
		withRobot(t, "--call alice", func(t *testing.T, bob *robot, alice *ringfleettest.Phone) {
			step(t, alice)
			if err := <-bob.exited; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the phone exits with %v, want %q", err, want)
			}
		})
	}
}

func TestAnInterruptedPhoneSucceedsOnlyIfItsCallWasAccepted(t *testing.T) {
	withRobot(t, "--call alice", func(t *testing.T, bob *robot, alice *ringfleettest.Phone) {
		alice.NextCall()
		time.Sleep(time.Second)
		bob.interrupt()
		if err := <-bob.exited; err == nil || !strings.Contains(err.Error(), "not accepted") {
			t.Errorf("during the ring the phone exits with %v", err)
		}
	})
	withRobot(t, "--call alice", func(t *testing.T, bob *robot, alice *ringfleettest.Phone) {
		if err := alice.NextCall().Accept(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		bob.interrupt()
		if err := <-bob.exited; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("during the call the phone exits with %v", err)
		}
	})
}
