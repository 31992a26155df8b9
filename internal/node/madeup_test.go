package node_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// slowSender is a node that allows each user 20 sends at once, and six more a minute.
type slowSender struct {
	t         *testing.T
	node      *ringfleet.Node
	backEnd   backEnd
	questions atomic.Int64
}

const sendsInAMinute = 20 + 6

func withSlowSender(t *testing.T, hook bool, config ringfleet.Config, test func(*slowSender)) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowSender{t: t}
		config.UserLimits.SendRate = 0.1
		config.Events = s.backEnd.config()
		if hook {
			config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
				s.questions.Add(1)
				return true, nil
			}
		}
		s.node = testnode.Start(t, config)
		test(s)
	})
}

// deaf is a wire.Receiver that ignores everything.
type deaf struct{}

func (deaf) Receive(protocol.Down) {}
func (deaf) Lost(error)            {}

// device logs a user in, and returns a function that reports a leg of a call that has lasted for a day.
func (s *slowSender) device(user invitation.User, side invitation.Side) func(n int, peer invitation.User, ended bool) {
	link, err := s.node.Dial(s.t.Context(), invitation.Login{User: user, Device: "d"}, deaf{})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = link.Close() })
	synctest.Wait()
	return func(n int, peer invitation.User, ended bool) {
		leg := &protocol.Leg{
			ID: invitation.NewID(user, "d", fmt.Sprint(n)), LegID: uint32(side), Side: side, Peer: peer, PeerDevice: "d",
			Answered: true, Talk: 24 * time.Hour,
		}
		if side == invitation.Callee {
			leg.ID = invitation.NewID(peer, "d", fmt.Sprint(n))
		}
		if ended {
			leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: side}
		}
		if err := wire.LinkOf(link).Say(protocol.Up{Talk: &protocol.Talk{Leg: leg}}); err != nil {
			s.t.Fatal(err)
		}
		synctest.Wait()
	}
}

func (s *slowSender) callsEnded() int { return strings.Count(s.backEnd.kinds(), "call_ended") }

func (s *slowSender) wantAtMost(limit int) {
	s.t.Helper()
	talks := metricOf(s.t, s.node, "ringfleet_call_talk_seconds_count")
	events, questions := s.callsEnded(), int(s.questions.Load())
	if events == 0 || max(events, questions) > limit || talks > 0 {
		s.t.Errorf("%d events, %d questions to the hook and %d talk times in the metrics; want at most %d, %[4]d and 0",
			events, questions, talks, limit)
	}
}

func TestMadeUpLegsCountAsSends(t *testing.T) {
	for _, hook := range []bool{false, true} {
		withSlowSender(t, hook, ringfleet.Config{}, func(s *slowSender) {
			mallory := s.device("mallory", invitation.Callee)
			for n := range 1200 {
				mallory(n, "alice", true)
				time.Sleep(50 * time.Millisecond)
			}
			s.wantAtMost(sendsInAMinute)
			phone := openRaw(s.t, s.node, "mallory", "d")
			phone.request(protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob"})
			if a := phone.answer(); a.Error != invitation.OK {
				s.t.Errorf("the waiting legs have left no room for a send: %v", a.Error)
			}
		})
	}
}

func TestMadeUpPairsOfLegsAreBounded(t *testing.T) {
	const maxLegs = 4 * (2 + 2)
	for _, hook := range []bool{false, true} {
		withSlowSender(t, hook, ringfleet.Config{
			UserLimits: invitation.Limits{MaxIncoming: 2, MaxOutgoing: 2}, MaxIncomingPerCaller: 2,
		}, func(s *slowSender) {
			mallory, eve := s.device("mallory", invitation.Caller), s.device("eve", invitation.Callee)
			for n := range 600 {
				for _, ended := range []bool{false, true} {
					mallory(n, "eve", ended)
					eve(n, "mallory", ended)
				}
				time.Sleep(100 * time.Millisecond)
			}
			s.wantAtMost(2 * (maxLegs + 6 + sendsInAMinute))
		})
	}
}

// Both sides of all calls come from a lost node.
func TestBotRecoversMoreCallsThanItMaySend(t *testing.T) {
	const calls = 2000
	withSlowSender(t, true, ringfleet.Config{UserLimits: invitation.Limits{MaxIncoming: calls}}, func(s *slowSender) {
		bot, dialer := s.device("bot", invitation.Callee), s.device("dialer", invitation.Caller)
		for _, ended := range []bool{false, true} {
			for n := range calls {
				bot(n, "dialer", ended)
				dialer(n, "bot", ended)
			}
			time.Sleep(time.Second)
		}
		if got := strings.Count(s.backEnd.callEnds(), "one-sided false"); got != calls {
			s.t.Errorf("%d of %d calls have their event", got, calls)
		}
	})
}

// The callee uses invitations only, so no leg matches the caller's leg.
func TestCallCostsOnlyItsSend(t *testing.T) {
	withSlowSender(t, true, ringfleet.Config{UserLimits: invitation.Limits{SendBurst: 1}}, func(s *slowSender) {
		ctx := s.t.Context()
		bob := testnode.Dial(s.t, s.node, client.Options{User: "bob"})
		bob.OnRemoteInvitation(func(r *client.RemoteInvitation) { _ = r.Accept(ctx, "") })
		out, err := testnode.Dial(s.t, s.node, client.Options{User: "alice"}).Call(ctx, "bob", client.CallOptions{})
		if err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(time.Second)
		out.HangUp("")
		time.Sleep(3 * time.Second)
		if talks := metricOf(s.t, s.node, "ringfleet_call_talk_seconds_count"); s.callsEnded() != 1 || talks != 1 {
			s.t.Errorf("%d events and %d talk times, want one of each", s.callsEnded(), talks)
		}
	})
}
