package e2e

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	audioSection = "m=audio 9 UDP/TLS/RTP/SAVPF 111\r\nc=IN IP4 0.0.0.0\r\na=rtcp:9 IN IP4 0.0.0.0\r\na=mid:0\r\n"
	// plainOffer is an offer as a browser makes it before it has gathered.
	plainOffer = "v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\n" + audioSection
)

// clusterBubble is like bubble, with one world for each of three nodes.
func clusterBubble(t *testing.T, f func(a, b, c *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{Authenticator: auth.Development{}}
		var worlds []*world
		for _, node := range testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b", "c") {
			server, w := testnode.Serve(t, node), newWorld(t, config, 20*time.Minute)
			t.Cleanup(server.Close)
			w.node, w.dial = node, server.Dial
			worlds = append(worlds, w)
		}
		time.Sleep(invitation.DefaultTimers.Grace)
		f(worlds[0], worlds[1], worlds[2])
	})
}

// ringing returns the paired sides of a call to bob that rings. Bob's leg takes an early offer.
func ringing(from invitation.User, caller, bob *device) (_, _ *side) {
	id := caller.send("bob")
	bob.notice(func(n *protocol.Notice) bool { return n.ID == id })
	bob.seen(id)
	sides := []*side{
		{device: caller, leg: protocol.Leg{ID: id, LegID: 1, Side: invitation.Caller, Peer: "bob"}},
		{device: bob, leg: protocol.Leg{ID: id, LegID: 2, Side: invitation.Callee, Peer: from, TakesEarlyOffer: true}},
	}
	for _, s := range sides {
		s.report()
	}
	for _, s := range sides {
		s.awaitPeer(true)
	}
	return sides[0], sides[1]
}

func (s *side) offer(sdp string) {
	s.talk(protocol.Talk{Message: &protocol.CallMessage{ID: s.leg.ID, PeerLegID: s.peer, EarlyOffer: sdp}})
}

// wantOffers checks which early offers the device has received since its last frame was read.
func (d *device) wantOffers(want ...string) {
	d.w.t.Helper()
	time.Sleep(100 * time.Millisecond)
	var got []string
	for len(d.frames) > 0 {
		if t := d.next().Down.Talk; t != nil && t.Message != nil && t.Message.EarlyOffer != "" {
			got = append(got, t.Message.EarlyOffer)
		}
	}
	if !slices.Equal(got, want) {
		d.w.t.Fatalf("the early offers are %q, want %q", got, want)
	}
}

func TestAnEarlyOfferReachesALegThatTakesItOnce(t *testing.T) {
	clusterBubble(t, func(a, b, _ *world) {
		alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
		bob.leg.TakesEarlyOffer = false
		bob.report()
		synctest.Wait()
		alice.offer(plainOffer)
		bob.wantOffers()

		bob.leg.TakesEarlyOffer = true
		bob.report()
		synctest.Wait()
		alice.offer(plainOffer)
		alice.offer(plainOffer + audioSection)
		bob.wantOffers(plainOffer)
	})
}

func TestADeviceGetsAnEarlyOfferForOneRingingCallAtATime(t *testing.T) {
	clusterBubble(t, func(a, b, c *world) {
		phone := b.online("bob", "phone")
		alice, bobForAlice := ringing("alice", a.online("alice", "phone"), phone)
		carol, _ := ringing("carol", c.online("carol", "phone"), phone)
		alice.offer(plainOffer)
		phone.wantOffers(plainOffer)
		carol.offer(plainOffer)
		phone.wantOffers()

		phone.request(protocol.Call{Request: protocol.Refuse, ID: alice.leg.ID})
		bobForAlice.leg.End = &protocol.CallEnd{Reason: invitation.CallNotAccepted, By: invitation.Callee}
		bobForAlice.report()
		synctest.Wait()
		carol.offer(plainOffer)
		phone.wantOffers(plainOffer)
	})
}

func TestNoEarlyOfferAfterAnAnswer(t *testing.T) {
	for _, answered := range []invitation.Side{invitation.Caller, invitation.Callee} {
		clusterBubble(t, func(a, b, _ *world) {
			alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
			for _, s := range []*side{alice, bob} {
				s.leg.Answered = s.leg.Side == answered
				s.report()
			}
			synctest.Wait()
			alice.offer(plainOffer)
			bob.wantOffers()
		})
	}
}

func TestHarmfulEarlyOffersAreDropped(t *testing.T) {
	const candidate = "a=candidate:1 1 udp 2130706431 192.0.2.1 5000 typ host\r\n"
	clusterBubble(t, func(a, b, _ *world) {
		alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
		for _, more := range []string{
			candidate,
			strings.ToUpper(candidate),
			"a=CanDidate:1 1 udp 1 192.0.2.1 5000 typ host\r\n",
			"c=IN IP4 192.0.2.1\r\n",
			" C=IN IP6 2001:db8::1\r\n",
			"c=IN IP4 0.0.0.0.example.com\r\n",
			"a=rtcp:5000 IN IP4 192.0.2.1\r\n",
			"a=identity:eyJpZHAiOnt9fQ==\r\n",
			strings.Repeat(audioSection, 3),
		} {
			for _, lineEnd := range []string{"\r\n", "\n", "\r"} {
				alice.offer(strings.ReplaceAll(plainOffer+more, "\r\n", lineEnd))
				bob.wantOffers()
			}
		}
		largest := plainOffer + strings.Repeat(audioSection, 2)
		alice.offer(largest)
		bob.wantOffers(largest)
	})
}

func TestATextCannotCarryAnEarlyOffer(t *testing.T) {
	clusterBubble(t, func(a, b, _ *world) {
		alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
		alice.talk(protocol.Talk{Message: &protocol.CallMessage{
			ID: alice.leg.ID, PeerLegID: alice.peer, Seq: 1, Text: "hello", EarlyOffer: "c=IN IP4 192.0.2.1",
		}})
		if m := bob.message(); m.Text != "hello" || m.EarlyOffer != "" {
			t.Errorf("bob has received %+v, want only the text", m)
		}
	})
}

func TestACalleeCannotSendAnEarlyOffer(t *testing.T) {
	clusterBubble(t, func(a, b, _ *world) {
		alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
		alice.leg.TakesEarlyOffer = true
		alice.report()
		synctest.Wait()
		bob.offer(plainOffer)
		alice.wantOffers()
	})
}

func TestAnOversizedEarlyOfferIsRejected(t *testing.T) {
	clusterBubble(t, func(a, b, _ *world) {
		alice, bob := ringing("alice", a.online("alice", "phone"), b.online("bob", "phone"))
		largest := plainOffer + strings.Repeat("x", invitation.MaxMessage-len(plainOffer))
		alice.offer(largest + "x")
		if e := alice.rejection(); e.ID != alice.leg.ID || e.Error != invitation.InvalidArgument {
			t.Errorf("the rejection is %+v", e)
		}
		bob.wantOffers()
		alice.offer(largest)
		bob.wantOffers(largest)
	})
}

func TestNoSamePathsAfterANewConnection(t *testing.T) {
	for _, c := range []struct {
		name      string
		returns   int // 0: the caller, 1: the callee
		relocates bool
	}{
		{"the caller reconnects", 0, false},
		{"the callee reconnects", 1, false},
		{"the caller relocates", 0, true},
		{"the callee relocates", 1, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			clusterBubble(t, func(a, b, third *world) {
				logins := []invitation.Login{{User: "alice", Device: "phone"}, {User: "bob", Device: "phone"}}
				devices := []*device{a.connect(wire.Binary), b.connect(wire.Binary)}
				for i, d := range devices {
					logins[i].Stamp, logins[i].Resume = d.login(logins[i]).Stamp, true
				}
				alice, bob := ringing("alice", devices[0], devices[1])
				sides := []*side{alice, bob}
				listsConnected := func(v *protocol.LegView) bool { return v.Peers[0].Connected }
				wantSamePaths := func(want bool) {
					t.Helper()
					for _, s := range sides {
						if v := s.view(listsConnected); v.SamePaths != want {
							t.Errorf("the %v's view is %+v, want SamePaths %t", s.leg.Side, v, want)
						}
					}
				}
				for _, s := range sides { // the answer brings a view with a ticket
					s.leg.Answered, s.leg.KeepsTicket = true, true
					s.report()
				}
				wantSamePaths(true)
				alice.wantOffers() // drops the further views
				bob.wantOffers()

				// The old connection stays open, so the other side sees the device as disconnected for a moment at most.
				s := sides[c.returns]
				next := s.w
				if c.relocates {
					next = third
				}
				s.device = next.connect(wire.Binary)
				s.login(logins[c.returns])
				s.report()
				wantSamePaths(false)
			})
		})
	}
}
