package node_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// After a change of owners, the directory says nothing about a user without devices for 5 s. A call that stays on its
// node wakes the phone after 1 s of that silence.
func TestACallThatHasMovedWakesThePhoneInTime(t *testing.T) {
	for name, change := range map[string]func(*fleet){
		"a drain": func(f *fleet) { f.Stop("c") },
		"a join":  func(f *fleet) { f.Start("d") },
		"a kill":  func(f *fleet) { f.Kill("c") },
	} {
		t.Run(name, func(t *testing.T) {
			withDispatch(t, func(t *testing.T, d *dispatch) {
				callee := userOn(t, d.node(), "c")
				change(d.f)
				time.Sleep(300 * time.Millisecond)
				if name == "a join" {
					callee = userOn(t, d.node(), "d")
				}
				phone := &roaming{node: d.f.Nodes()[0]}
				call := testnode.Dial(t, phone, client.Options{User: "alice"}).NewLocalInvitation(callee)
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				phone.moveTo(d.f.Nodes()[1])
				time.Sleep(10 * time.Second)
				arrival := d.events.last(t, invitation.EventSent)
				within(t, d.events.last(t, invitation.EventCalleeOffline), arrival, 1100*time.Millisecond)
			})
		})
	}
}

func TestACallThatIsCanceledAfterItsMoveWakesNoPhone(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		phone := &roaming{node: d.f.Nodes()[1]}
		call := testnode.Dial(t, phone, client.Options{User: "alice"}).NewLocalInvitation(userOn(t, d.node(), "c"))
		d.f.Stop("c")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		phone.fallSilent()
		d.f.Kill("b")
		phone.moveTo(d.node())
		if err := call.Cancel(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		if got := d.events.kinds(); strings.Contains(got, "callee_offline") {
			t.Errorf("the events are %q", got)
		}
	})
}

// The phone rings, but the caller's new node cannot find it yet, because the callee's owner is lost.
func TestARingingCallThatHasMovedWakesNoPhone(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		callee := userOn(t, d.node(), "c")
		d.connect(d.node(), callee)
		time.Sleep(time.Second)
		phone := &roaming{node: d.f.Nodes()[2]}
		call := testnode.Dial(t, phone, client.Options{User: "alice"}).NewLocalInvitation(callee)
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		phone.fallSilent()
		d.f.Kill("c")
		phone.moveTo(d.f.Nodes()[1])
		time.Sleep(15 * time.Second)
		if got := d.events.kinds(); strings.Contains(got, "callee_offline") {
			t.Errorf("the events are %q", got)
		}
	})
}

// The callee's shard leaves node b just before the call begins there, and the caller follows soon after.
func TestACallOnADrainingNodeWakesThePhoneInTime(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		b := d.f.Nodes()[1]
		phone := &roaming{node: b}
		call := testnode.Dial(t, phone, client.Options{User: "alice"}).NewLocalInvitation(userOn(t, b, "b"))
		phone.mu.Lock()
		phone.node = d.node()
		phone.mu.Unlock()
		go d.f.Stop("b")
		for serving(d.node()) != "a c" {
			time.Sleep(10 * time.Millisecond)
		}
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second) // until b has stopped
		arrival := d.events.last(t, invitation.EventSent)
		within(t, d.events.last(t, invitation.EventCalleeOffline), arrival, 1100*time.Millisecond)
	})
}

func TestACallOfTheBackEndThatHasMovedWakesThePhoneInTime(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		callee := userOn(t, d.node(), "c")
		d.f.Stop("c")
		d.call(string(callee))
		d.f.Stop("b")
		time.Sleep(10 * time.Second)
		arrival := d.events.last(t, invitation.EventSent)
		within(t, d.events.last(t, invitation.EventCalleeOffline), arrival, 1100*time.Millisecond)
	})
}
