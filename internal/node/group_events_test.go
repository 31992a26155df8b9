package node_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// groupEnds describes how groups have ended: the deciding callee, the group's outcome, and each callee's outcome.
func (b *backEnd) groupEnds() (list []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.taken {
		if m.Type != events.Type(invitation.EventGroupEnded) {
			continue
		}
		text := fmt.Sprint(m.Data.Group, ": ", m.Data.Callee, " ", m.Data.Outcome)
		for _, c := range *m.Data.Callees {
			text += fmt.Sprint(", ", c.Callee, " ", c.Outcome, " ", c.Reason)
		}
		list = append(list, text)
	}
	return list
}

// TestGroupEnded: the back end gets one event when a call to several users is over for all of them. The node
// has no API, like a node with --auth jwt and without API tokens.
func TestGroupEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, b := t.Context(), &backEnd{}
		team := newTeam(t, start(t, ringfleet.Config{Events: b.config()}), 2)
		call := func(name string, open bool) *client.GroupInvitation {
			t.Helper()
			g := team.alice.NewGroupInvitation(team.users...)
			if open {
				_ = g.SetOpen() // it is not sent yet
			}
			if err := errors.Join(g.SetKey(name), g.Send(ctx)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			return g
		}
		call("first", false)
		if err := team.call("member 1").Accept(ctx, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		want := []string{"first: member 1 accepted, member 0 canceled ANSWERED_ELSEWHERE, member 1 accepted "}
		if got := b.groupEnds(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		call("all", true)
		if err := team.call("member 0").Accept(ctx, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if got := b.groupEnds(); len(got) != 1 {
			t.Errorf("while one callee may still join: %q", got)
		}
		if err := team.call("member 1").Refuse(ctx, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		want = append(want, "all: member 0 accepted, member 0 accepted , member 1 refused ")
		if got := b.groupEnds(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// TestGroupEndedWithoutCaller: the caller's device and its node are lost while the call rings. The other nodes send the
// outcome.
func TestGroupEndedWithoutCaller(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		b := &backEnd{}
		f.Config.Events = b.config()
		f.Adjust = func(c *ringfleet.Config) { c.API = nil }
		a, lost := f.Start("a"), f.Start("b")
		f.Start("c")
		time.Sleep(10 * time.Second)
		team := newTeam(t, a, 2)
		caller := dial(t, lost, client.Options{User: "caller"})
		g := caller.NewGroupInvitation(team.users...)
		if err := errors.Join(g.SetKey("lost"), g.Send(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		_ = caller.Close()
		f.Kill("b")
		time.Sleep(2 * time.Minute)
		got := b.groupEnds()
		if len(got) == 0 ||
			got[len(got)-1] != "lost: member 0 canceled, member 0 canceled CALLER_GONE, member 1 canceled CALLER_GONE" &&
				got[len(got)-1] != "lost: member 1 canceled, member 0 canceled CALLER_GONE, member 1 canceled CALLER_GONE" {
			t.Errorf("got %q", got)
		}
		_ = team.alice.Close()
		synctest.Wait()
		f.StopAll()
	})
}

// TestGroupEndedJustBeforeShutdown: the caller's node stops before it has looked the group up.
func TestGroupEndedJustBeforeShutdown(t *testing.T) {
	for _, names := range [][]string{{"a"}, {"a", "b", "c"}, {"b", "c", "a"}, {"c", "a", "b"}} {
		inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
			b := &backEnd{}
			f.Config.Events = b.config()
			f.Adjust = func(c *ringfleet.Config) { c.API = nil }
			stops := f.Start(names[0])
			for _, name := range names[1:] {
				f.Start(name)
			}
			time.Sleep(time.Minute)
			team := newTeam(t, stops, 2)
			g := team.alice.NewGroupInvitation(team.users...)
			if err := errors.Join(g.SetKey("last"), g.Send(t.Context())); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if err := team.call("member 1").Accept(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
			_ = team.alice.Logout(t.Context()) // so that the node does not wait for the caller to reconnect
			f.Stop(names[0])
			time.Sleep(2 * time.Minute)
			want := []string{"last: member 1 accepted, member 0 canceled ANSWERED_ELSEWHERE, member 1 accepted "}
			if got := b.groupEnds(); !slices.Equal(got, want) {
				t.Errorf("nodes %v: got %q, want %q", names, got, want)
			}
			f.StopAll()
		})
	}
}
