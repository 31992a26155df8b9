package homes

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateAnswer is the carrier of a device whose reports of an answered call do not reach the node by themselves.
type lateAnswer struct {
	*conn

	node    *node
	reports chan protocol.Up
}

func (l *lateAnswer) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	link, err := l.node.Dial(ctx, login, to)
	l.conn = link.(*conn)
	return l, err
}

func (l *lateAnswer) Say(up protocol.Up) error {
	if up.Talk != nil && up.Talk.Leg != nil && up.Talk.Leg.Answered {
		l.reports <- up
		return nil
	}
	return l.conn.Say(up)
}

// After a device's own logout a joinable call waits 15 s for the app. After the back end's logout it does not,
// whether the device's report of the answer is in the mailbox before or behind the logout.
func TestLogOutEndsACallThatIsJustBeingAnswered(t *testing.T) {
	for name, reportIsFirst := range map[string]bool{"the report is first": true, "the logout is first": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { logOutDuringAnswer(t, reportIsFirst) })
		})
	}
}

func logOutDuringAnswer(t *testing.T, reportIsFirst bool) {
	t.Helper()
	w := newWorldWithCalls(t)
	defer w.end()
	n := w.nodes[0]
	link, incoming := &lateAnswer{node: n, reports: make(chan protocol.Up, 100)}, make(chan *client.Call, 1)
	bob, err := client.Dial(t.Context(), link, client.Options{
		User: "bob", Joinable: true, OnCall: func(c *client.Call) { incoming <- c },
	})
	must(t, err)
	defer bob.Close()
	alice, err := client.Dial(t.Context(), n, client.Options{User: "alice", Joinable: true})
	must(t, err)
	defer alice.Close()
	out, err := alice.Call(t.Context(), "bob", client.CallOptions{})
	must(t, err)
	must(t, (<-incoming).Accept(t.Context(), ""))
	report := <-link.reports

	resume := n.block(link.device)
	if reportIsFirst {
		must(t, link.conn.Say(report))
	}
	done := make(chan error)
	go func() { done <- n.host.LogOut(t.Context(), link.device, link.number) }()
	synctest.Wait()
	if !reportIsFirst {
		must(t, link.conn.Say(report))
	}
	resume()
	must(t, <-done)

	start, want := time.Now(), time.Duration(0)
	if !reportIsFirst {
		want = 5 * time.Second // alice's home waits for bob's device to report its answer
	}
	end, err := out.Ended(t.Context())
	must(t, err)
	synctest.Wait()
	if took := time.Since(start); end.Reason != invitation.CallLoggedOut || took != want {
		t.Errorf("alice's call has ended as %v after %v, want LOGGED_OUT after %v", end.Reason, took, want)
	}
	if bob.Connected() {
		t.Error("bob is still connected")
	}
}

// The back end has looked up the device's connection just before the device has logged in again.
func TestLogOutSparesTheCallOfALaterLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithCalls(t)
		defer w.end()
		n, incoming := w.nodes[0], make(chan *client.Call, 1)
		earlier := &lateAnswer{node: n}
		bob, err := client.Dial(t.Context(), earlier, client.Options{User: "bob", Device: "b"})
		must(t, err)
		sleep(time.Second)
		must(t, bob.Close())

		bob, err = client.Dial(t.Context(), n, client.Options{
			User: "bob", Device: "b", OnCall: func(c *client.Call) { incoming <- c },
		})
		must(t, err)
		alice := n.phone("alice", "a")
		defer closeAll(t, alice, &phone{Client: bob})
		out, err := alice.Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		must(t, (<-incoming).Accept(t.Context(), ""))
		sleep(time.Second)

		must(t, n.host.LogOut(t.Context(), earlier.device, earlier.number))
		sleep(time.Second)
		if out.State() != client.CallActive || !bob.Connected() {
			t.Errorf("the call is %v, and bob is connected: %t", out.State(), bob.Connected())
		}
	})
}

func TestLogOutOfADeviceWithoutAHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithCalls(t)
		defer w.end()
		host := w.nodes[0].host
		must(t, host.LogOut(t.Context(), facts.Device{User: "bob", Name: "b"}, 0))
		if homes, _ := host.Live(); homes != 0 {
			t.Errorf("the logout has made %d homes", homes)
		}
	})
}
