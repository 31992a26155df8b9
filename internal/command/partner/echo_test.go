package partner_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/partner"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start returns a node with the user echo, and the function that stops that user.
func start(t *testing.T, config ringfleet.Config) (node *ringfleettest.Node, stop func()) {
	t.Helper()
	echo := partner.NewEcho(slog.New(slog.DiscardHandler))
	config.Authenticator = auth.Development{}
	config.OnConnection = func(_ context.Context, e ringfleet.ConnectionEvent) {
		echo.NoteConnection(e.User, e.Connected)
	}
	node = ringfleettest.Start(t, config)
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		echo.Run(ctx, node)
	}()
	stop = func() {
		cancel()
		<-stopped
	}
	t.Cleanup(stop)
	return node, stop
}

// talk returns an answered call to echo.
func talk(t *testing.T, phone *ringfleettest.Phone) *client.Call {
	t.Helper()
	call, err := phone.Call(t.Context(), partner.EchoUser, client.CallOptions{})
	check(t, err)
	if answer, err := call.Answered(t.Context()); err != nil || !answer.Accepted() {
		t.Fatalf("echo answers %+v, %v", answer, err)
	}
	return call
}

func wantText(t *testing.T, call *client.Call, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if m, err := call.Receive(ctx); err != nil || m.Text != want {
		t.Fatalf("received %q, %v, want %q", m.Text, err, want)
	}
}

func wantHangUp(t *testing.T, call *client.Call) {
	t.Helper()
	if end, err := call.Ended(t.Context()); err != nil || end.Reason != invitation.CallHungUp || end.By != client.ByPeer {
		t.Errorf("the call has ended with %+v, %v", end, err)
	}
}

func TestEchoSendsTextsBackAndNoSignals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, stop := start(t, ringfleet.Config{})
		call := talk(t, node.Login(ringfleettest.Login{User: "alice", Groups: true}))
		for _, signal := range []string{`{"webrtc":"ask"}`, ` { "sdp": "v=0", "webrtc": "offer" }`} {
			check(t, call.Send(signal))
		}
		for _, text := range []string{"hello", `{"chat":"webrtc"}`, "null"} {
			check(t, call.Send(text))
			wantText(t, call, text)
		}
		time.Sleep(15 * time.Minute) // longer than the timeout for calls without media
		none := invitation.Inputs{Microphone: invitation.MicrophoneMissing, CameraOff: true}
		if members := call.Members(); len(members) != 1 || members[0].Inputs != none {
			t.Errorf("echo claims to have media: %+v", members)
		}
		stop()
		wantHangUp(t, call)
	})
}

// Together the callers send more texts than one client may send at once.
func TestEchoTalksToSeveralCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, ringfleet.Config{})
		const texts = 400
		var calls []*client.Call
		for _, user := range []invitation.User{"alice", "bob", "carol"} {
			calls = append(calls, talk(t, node.Login(ringfleettest.Login{User: user})))
		}
		for _, call := range calls {
			for i := range texts {
				check(t, call.Send(fmt.Sprint(i)))
			}
			for i := range texts {
				wantText(t, call, fmt.Sprint(i))
			}
		}
	})
}

func TestEchoKeepsNoCallOfAPlainInvitation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, ringfleet.Config{PresenceActivity: true})
		alice := node.Login(ringfleettest.Login{User: "alice"})
		l := alice.NewLocalInvitation(partner.EchoUser)
		check(t, l.Send(t.Context()))
		check(t, l.Wait(t.Context()))
		for _, inCall := range []bool{true, false} {
			time.Sleep(10 * time.Second)
			details, err := alice.PresenceDetails(t.Context(), partner.EchoUser)
			check(t, err)
			if got := details[partner.EchoUser].Activity.InCall; got != inCall {
				t.Errorf("echo is in a call: %t, want %t", got, inCall)
			}
		}
	})
}

func TestEchoStandsBackForAnotherDevice(t *testing.T) {
	for _, single := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			node, _ := start(t, ringfleet.Config{SingleDevice: single})
			alice := node.Login(ringfleettest.Login{User: "alice"})
			earlier := talk(t, alice)

			tab := node.Login(ringfleettest.Login{User: partner.EchoUser})
			_, err := earlier.Ended(t.Context())
			check(t, err)
			time.Sleep(time.Minute)
			outgoing, _ := alice.Talk(tab)
			outgoing.HangUp("")
			check(t, tab.Close())

			call := talk(t, alice)
			check(t, call.Send("again"))
			wantText(t, call, "again")
		})
	}
}
