package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestCallOutlastsAllNodes: all nodes are down for three minutes, and then the hook says no.
func TestCallOutlastsAllNodes(t *testing.T) {
	outlast := func(before func(*lasting)) func(*lasting) {
		return func(w *lasting) {
			answered := w.talk(true)
			before(w)
			w.answerWith(invitation.Decision{})
			w.restartAll()
			w.wait(2 * time.Minute)
			w.expectActive()
			talk := time.Since(answered)
			w.out.HangUp("")
			w.expectEnd(w.in, time.Second, invitation.CallHungUp)
			if e := w.expectRecord(1, talk, false); e.Media != "connected" {
				w.t.Errorf("the media is %q", e.Media)
			}
		}
	}
	keys := keysOf("o")
	runLasting(t, "rotated keys", func(c *ringfleet.Config) { c.TicketKeys = keys },
		outlast(func(*lasting) { keys = keysOf("n", "o") }))
	runLasting(t, "the key of links", func(c *ringfleet.Config) {
		c.TicketKeys, c.Events.Links = nil, &events.Links{Base: "https://ring.example", Key: keysOf("l")[0]}
	}, outlast(func(*lasting) {}))
	keys = keysOf("o", "n")
	runLasting(t, "rotated gossip keys", func(c *ringfleet.Config) { c.TicketKeys, c.Cluster.GossipKeys = nil, keys },
		outlast(func(w *lasting) {
			keys = keysOf("n")
			for _, n := range w.Nodes() {
				w.must(n.SetGossipKeys(keys))
			}
			w.wait(2 * time.Minute)
		}))
	runLasting(t, "without a key the hook decides", func(c *ringfleet.Config) { c.TicketKeys = nil }, func(w *lasting) {
		w.talk(true)
		w.answerWith(invitation.Decision{Allow: true, MaxTalk: 5 * time.Minute})
		w.restartAll()
		end := w.expectEnd(w.in, 2*time.Minute, invitation.CallHungUp)
		if asked := w.answerWith(invitation.Decision{}); !end.TimeLimit || asked == 0 {
			w.t.Errorf("the end is %+v after %d questions", end, asked)
		}
	})
}

func TestCallLimits(t *testing.T) {
	minute := invitation.Decision{Allow: true, MaxTalk: time.Minute}
	limit := func(w *lasting, ms *uint32, want string) {
		w.t.Helper()
		r := &apipb.SetCallLimitRequest{User: string(w.alice.User()), InvitationId: w.in.ID().UUID(), MaxTalkMs: ms}
		if f := call(w.t, w.Nodes()[1], "CallLimitService/SetCallLimit", r, new(apipb.SetCallLimitResponse)); f.Code != want {
			w.t.Fatalf("got %+v, want %q", f, want)
		}
	}
	runLasting(t, "extended", nil, func(w *lasting) {
		w.answerWith(minute)
		answered := w.talk(false)
		for _, c := range []*client.Call{w.in, w.out} {
			if got := c.EndsAt().Sub(answered).Round(time.Second); got != time.Minute {
				w.t.Errorf("the %v shows a limit of %v", c.Side(), got)
			}
		}
		w.expectWhy("The media has not connected for bob.")
		limit(w, nil, "invalid_argument")
		limit(w, new(uint32(90_000)), "")
		w.expectEnd(w.in, 81*time.Second, invitation.CallHungUp)
		w.expectRecord(1, 90*time.Second, false)
		w.expectWhy("reached its time limit after 1m30s.")
		w.expectWhy("The media never connected")
		limit(w, new(uint32(120_000)), "not_found")
	})
	runLasting(t, "removed", nil, func(w *lasting) {
		w.answerWith(minute)
		w.talk(true)
		limit(w, new(uint32(0)), "")
		w.wait(time.Second)
		w.restartAll()
		w.expectActive()
	})
	runLasting(t, "invalid", func(c *ringfleet.Config) { c.AllowUndecided = true }, func(w *lasting) {
		w.answerWith(invitation.Decision{Allow: true, MaxTalk: -1})
		if _, err := w.alice.Call(w.t.Context(), "bob", client.CallOptions{}); !errors.Is(err, invitation.Forbidden) {
			w.t.Errorf("got %v", err)
		}
	})
	runLasting(t, "a call of the API that another node resumes", nil, func(w *lasting) {
		w.answerWith(minute)
		must(w.t, w.Nodes()[0], "InvitationService/SendInvitation", &apipb.SendInvitationRequest{
			Caller: string(w.alice.User()), Callee: "carol", Key: "k",
		}, new(apipb.SendInvitationResponse))
		w.Kill("c")
		w.wait(20 * time.Second)
		in := <-w.login("carol", "b").rings
		w.must(in.Accept(w.t.Context(), ""))
		w.expectEnd(in, 61*time.Second, invitation.CallHungUp)
	})
}

// TestEstimateIsCorrected: bob hangs up while alice has no node. If her app claims to have heard him for more than 10 s
// after that, the two sides disagree, and the corrected record stays an estimate.
func TestEstimateIsCorrected(t *testing.T) {
	for name, disputed := range map[string]bool{"her media stops": false, "her media goes on": true} {
		runLasting(t, name, nil, func(w *lasting) {
			w.talk(true)
			w.Kill("a")
			w.wait(2 * time.Minute)
			w.in.HangUp("")
			if e := w.expectRecord(1, 10*time.Second, true); e.UnconfirmedMs < 100_000 {
				w.t.Errorf("%d ms are unconfirmed", e.UnconfirmedMs)
			}
			w.expectWhy("This time is an estimate.")
			w.out.ReportMedia(disputed)
			w.wait(10 * time.Second)
			w.alice.reconnectTo("c")
			w.expectEnd(w.out, 15*time.Second, invitation.CallHungUp)
			if !w.expectRecord(2, 130*time.Second, disputed).Correction {
				w.t.Error("the second event is no correction")
			}
		})
	}
}

func TestBackEndEndsCalls(t *testing.T) {
	t.Parallel()
	type order func(*lasting) invitation.CallEndReason
	hangUp := func(w *lasting, id string) invitation.CallEndReason {
		must(w.t, w.Nodes()[0], "CallService/HangUp", &apipb.HangUpRequest{User: string(w.alice.User()), InvitationId: id},
			new(apipb.HangUpResponse))
		return invitation.CallHungUp
	}
	endDevice := func(w *lasting, device string) invitation.CallEndReason {
		r := &apipb.EndDeviceRequest{User: string(w.alice.User()), Device: device}
		f := call(w.t, w.Nodes()[0], "UserService/EndDevice", r, new(apipb.EndDeviceResponse))
		if f.Code != "" && f.Code != "not_found" {
			w.t.Fatal(f)
		}
		return invitation.CallLoggedOut
	}
	for name, give := range map[string]order{
		"HangUp":        func(w *lasting) invitation.CallEndReason { return hangUp(w, "") },
		"HangUp of one": func(w *lasting) invitation.CallEndReason { return hangUp(w, w.in.ID().String()) },
		"EndDevice":     func(w *lasting) invitation.CallEndReason { return endDevice(w, "phone") },
		"EndSession": func(w *lasting) invitation.CallEndReason {
			must(w.t, w.Nodes()[0], "UserService/EndSession", &apipb.EndSessionRequest{User: string(w.alice.User())},
				new(apipb.EndSessionResponse))
			return invitation.CallLoggedOut
		},
	} {
		runLasting(t, name+"/connected, and a later call", nil, func(w *lasting) {
			w.talk(true)
			w.expectEnd(w.in, time.Second, give(w))
			_ = w.alice.Close()
			w.alice = w.login(w.alice.User(), "a")
			w.wait(100 * time.Millisecond)
			w.talk(true)
			endDevice(w, "tablet")
			w.wait(time.Second)
			w.restartAll()
			w.wait(time.Minute)
			w.expectActive()
		})
		runLasting(t, name+"/vacant seat", nil, func(w *lasting) {
			w.talk(true)
			testnode.Dial(w.t, w.Nodes()[1], client.Options{User: w.alice.User(), Device: "desk"})
			w.wait(time.Second)
			if w.in.State() != client.CallActive {
				w.t.Fatal("the new login has ended the call")
			}
			w.expectEnd(w.in, time.Second, give(w))
		})
		runLasting(t, name+"/lost home", nil, func(w *lasting) {
			w.talk(true)
			w.Kill("a")
			w.wait(30 * time.Second)
			w.expectActive()
			w.expectEnd(w.in, 11*time.Second, give(w))
		})
		unreachable := func(fault func(*lasting)) func(*lasting) {
			return func(w *lasting) {
				w.talk(true)
				w.alice.reconnectTo("")
				w.bob.reconnectTo("")
				w.restartAll()
				why := give(w)
				w.wait(time.Second)
				fault(w)
				w.expectActive()
				w.alice.reconnectTo("a")
				w.bob.reconnectTo("b")
				w.expectEnd(w.in, 25*time.Second, why)
				w.expectEnd(w.out, 25*time.Second, why)
			}
		}
		runLasting(t, name+"/from the store", nil, unreachable((*lasting).restartAll))
		runLasting(t, name+"/from a replica", func(c *ringfleet.Config) { c.Store, c.HistoryRetention = nil, 0 },
			unreachable(func(w *lasting) { w.Kill("c") }))
	}
}
