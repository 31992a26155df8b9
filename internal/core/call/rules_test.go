package call_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The tests are named after the rules of docs/contributors/adr/0018-calls.md.

const (
	caller = invitation.Caller
	callee = invitation.Callee
	hungUp = invitation.CallHungUp
	lost   = invitation.CallLost
	moment = time.Millisecond
)

func loseAll(*call.Envelope) bool { return true }

func TestLegsPairOnlyIfTheyNameEachOther(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.ringing()
	carol := c.online("carol", "phone", 2)
	carol.report()
	carol.send(alice, 1)
	bob.send(alice, 1)
	if !alice.sees(bob) || !bob.sees(alice) || alice.messages() != 1 {
		t.Errorf("alice has %+v and %d messages, bob has %+v", alice.view(), alice.messages(), bob.view())
	}
	if len(alice.view().Peers) != 1 || len(carol.got) > 0 {
		t.Errorf("alice has %+v, carol got %d frames", alice.view(), len(carol.got))
	}
}

func TestCallerPairsOnlyWithTheConfirmedDevice(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.ringing()
	tablet := c.online("bob", "tablet", 2)
	tablet.report()
	if !alice.sees(bob) || !alice.sees(tablet) {
		t.Fatalf("while it rings alice has %+v", alice.view())
	}
	alice.answer()
	tablet.answer()
	tablet.send(alice, 1)
	alice.send(tablet, 1)
	tablet.hangUp()
	c.wait(10 * time.Second)
	alice.wantNoEnd()
	if alice.sees(tablet) || alice.messages()+tablet.messages() > 0 {
		t.Errorf("alice has %+v and %d messages, the tablet %d", alice.view(), alice.messages(), tablet.messages())
	}
}

// Bob's tablet has not won the call. The end of the tablet's leg must not reach bob as if his own side had ended the
// call.
func TestAnsweredLegPairsWithOneDeviceEvenIfItNamesNone(t *testing.T) {
	c := newCluster(t)
	alice, tablet := c.online("alice", "phone", 0), c.online("bob", "tablet", 2)
	alice.report()
	tablet.report()
	bob := c.online("bob", "phone", 1)
	bob.answer()
	alice.leg.Answered = true
	alice.report()
	tablet.hangUp()
	c.wait(2 * grace)
	bob.wantEnd(lost, caller)
}

func TestNewHomesAskMayInvite(t *testing.T) {
	for _, may := range []bool{true, false} {
		c := newCluster(t)
		c.config.Restricted, c.mayInvite = true, may
		alice, bob := c.talking()
		alice.send(bob, 1)
		alice.hangUp()
		c.wait(time.Minute)
		if (bob.messages() == 1) != may || (len(c.events) == 1) != may || c.checks == 0 || c.checks > 2 {
			t.Errorf("permitted: %v; %d messages, %d events, %d checks", may, bob.messages(), len(c.events), c.checks)
		}
	}
}

func TestCallSurvivesAbsenceWithinTheGrace(t *testing.T) {
	for name, leave := range map[string]func(*device){
		"disconnect": (*device).disconnect,
		"lost node":  func(d *device) { d.cluster.kill(1) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.talking()
			leave(bob)
			c.wait(grace - moment)
			if alice.sees(bob) {
				t.Error("alice sees bob as connected")
			}
			bob.connect(2)
			bob.report()
			c.wait(time.Hour)
			alice.wantNoEnd()
			if !alice.sees(bob) || !bob.sees(alice) {
				t.Errorf("alice has %+v, bob %+v", alice.view(), bob.view())
			}
		})
	}
}

func TestOtherHomeDecidesThatDeviceIsLost(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.disconnect()
	c.wait(grace - moment)
	alice.wantNoEnd()
	c.wait(moment)
	alice.wantEnd(lost, callee)
	c.wantEvent(protocol.CallEnd{Reason: lost, By: callee, Talk: 10 * time.Second})
	alice.acknowledge()
	c.wait(c.config.Linger)
	c.wantNoState()
}

func TestOwnHomeWaitsLonger(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.disconnect()
	c.wait(time.Second)
	alice.disconnect()
	c.wait(grace + 14*time.Second - moment)
	if len(c.events) > 0 || !c.busy("bob") {
		t.Fatalf("events: %+v; bob is busy: %v", c.events, c.busy("bob"))
	}
	c.wait(moment)
	c.wantEvent(protocol.CallEnd{Reason: lost, By: callee, Talk: 10 * time.Second})
	if c.busy("alice") || c.busy("bob") {
		t.Error("a user is busy after the end")
	}
}

// The directory cannot reach bob's earlier home, and that home notices only late that its connection has ended.
func TestOnlyTheLatestConnectionCounts(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.loseHome = func(m *facts.Message) bool { return m.To.Node == c.nodes[1].View.Self }
	earlier := *bob
	bob.connect(2)
	bob.report()
	c.wait(20 * time.Second)
	earlier.disconnect()
	if !alice.sees(bob) {
		t.Errorf("alice has %+v", alice.view())
	}
	c.wait(time.Hour)
	alice.wantNoEnd()
	if len(c.events) > 0 {
		t.Errorf("the back end got %+v", c.events)
	}
}

func TestHomeEndsNoCallJustAfterItsDeviceHasConnected(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.disconnect()
	c.wait(30 * time.Second)
	alice.disconnect()
	c.lose = loseAll
	bob.connect(2)
	bob.report()
	c.wait(grace - 25*time.Second)
	alice.connect(0)
	alice.report()
	c.wait(time.Second)
	c.lose = nil
	c.wait(time.Hour)
	alice.wantNoEnd()
}

func TestHomeEndsNoCallJustAfterItsNodeWasCutOff(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.talking()
	c.cutLinks(1)
	c.nodes[0].changeView(func(v *home.View) { v.Quiet = true })
	c.nodes[1].changeView(func(v *home.View) { v.Quiet = true })
	c.wait(3 * grace)
	c.nodes[0].changeView(func(v *home.View) { v.Quiet = false })
	c.wait(5*time.Second - moment)
	alice.wantNoEnd()
	c.wait(moment)
	alice.wantEnd(lost, callee)
}

func TestDeviceIsAwayUntilItReportsTheLeg(t *testing.T) {
	for _, node := range []int{1, 2} {
		t.Run(fmt.Sprint("on node ", node), func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.talking()
			bob.connect(node)
			c.wait(grace)
			alice.wantEnd(lost, callee)
			if c.busy("bob") {
				t.Error("bob is busy")
			}
		})
	}
}

func TestHomeAsksAnOlderNodeEvery30Seconds(t *testing.T) {
	c := newCluster(t, 1)
	alice, _ := c.talking()
	c.envelopes = nil
	c.wait(5 * time.Minute)
	if len(c.envelopes) != 2*10 {
		t.Errorf("the homes sent %d envelopes in 5 minutes, want 10 questions and their answers", len(c.envelopes))
	}
	c.nodes[1].Homes = nil // as after a panic
	c.wait(30*time.Second + grace)
	alice.wantEnd(lost, callee)
}

func TestBusyIsRenewedAndEndsWithItsHome(t *testing.T) {
	c := newCluster(t)
	c.talking()
	for range 100 {
		if c.wait(7 * time.Second); !c.busy("alice") || !c.busy("bob") {
			t.Fatal("a user is not busy during the call")
		}
	}
	c.kill(1)
	if c.wait(time.Minute); c.busy("bob") {
		t.Error("bob is busy a minute after the loss of his node")
	}
}

func TestRestartedAppHasAnotherLeg(t *testing.T) {
	c := newCluster(t)
	alice, first := c.ringing()
	var late []*call.Envelope
	c.lose = func(e *call.Envelope) bool {
		late = append(late, e)
		return true
	}
	c.wait(time.Second)
	second := c.online("bob", "phone", 1)
	c.lose = nil
	second.report()
	for _, e := range late { // the end of the first leg is overtaken
		c.nodes[1].do(func() { c.nodes[1].SendCall(e) })
	}
	alice.send(first, 1)
	alice.send(second, 1)
	if len(late) == 0 || !alice.sees(second) || second.messages() != 1 {
		t.Errorf("alice has %+v, and the new app %d messages", alice.view(), second.messages())
	}
}

// Views are never dropped, so a flood of them would close the connection of a caller that reads slowly.
func TestNewLegNeedsNewConnection(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.ringing()
	alice.got = nil
	for range 10 {
		bob.leg.LegID += 10
		bob.report()
	}
	if len(alice.got) > 0 {
		t.Errorf("alice got %d frames", len(alice.got))
	}
}

func TestHangUpGivesOneEvent(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.hangUp()
	alice.acknowledge()
	want := protocol.CallEnd{Reason: hungUp, By: callee, Talk: 10 * time.Second}
	if a, b := alice.view(), bob.view(); !a.Settled || !b.Settled || *a.End != want || *b.End != want {
		t.Errorf("alice has %+v, bob %+v", a, b)
	}
	c.wantEvent(want)
	c.wantNoState()
}

func TestEndThatWaitsForTheDirectoryIsSentBeforeItsLegIsRemoved(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.loseHome = func(*facts.Message) bool { return true }
	bob.hangUp()
	bob.leg.Answered, bob.leg.Busy, bob.leg.End = false, false, nil
	for i := range c.config.MaxLegs {
		alice.wantNoEnd()
		bob.leg.ID = invitation.NewID("alice", "phone", fmt.Sprint(i))
		bob.report()
	}
	alice.wantEnd(hungUp, callee)
}

func TestHangUpOfTheBackEndDoesNotWaitForTheDirectory(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.loseHome = func(*facts.Message) bool { return true }
	bob.node.do(func() {
		bob.node.AtCalls(bob.Device, func(h *call.Home, s *call.Step) { h.End(s, &call.Order{ID: callID}) })
	})
	alice.wantEnd(hungUp, 0)
}

func TestHangUpOfBothSidesGivesOneEvent(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.leg.End = &protocol.CallEnd{Reason: hungUp, By: callee}
	bob.queue(protocol.Talk{Leg: &bob.leg})
	alice.hangUp()
	c.wantNoState()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestEventSurvivesTheHomeWhereTheCallHasEnded(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.lose = func(e *call.Envelope) bool { return e.From.Device.User == "bob" }
	alice.hangUp()
	bob.acknowledge()
	c.kill(0)
	c.wait(time.Hour)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestHomeEmitsItselfIfTheOtherIsSilent(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.talking()
	c.lose = loseAll
	alice.hangUp()
	c.wait(2 * time.Second)
	c.lose = nil
	c.wait(time.Minute)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestEndThatIsReportedAgainGivesNoSecondEvent(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.disconnect()
	alice.hangUp()
	c.kill(0)
	alice.connect(2)
	alice.report()
	c.wait(time.Minute)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestDeviceCannotForgeWhoHasHungUp(t *testing.T) {
	for _, by := range []invitation.Side{caller, 0} {
		c := newCluster(t)
		alice, bob := c.talking()
		bob.leg.End = &protocol.CallEnd{Reason: hungUp, By: by, Text: "forged"}
		bob.report()
		alice.wantEnd(lost, callee)
		c.wantEvent(protocol.CallEnd{Reason: lost, By: callee, Talk: 10 * time.Second})
	}
}

func TestDeviceCannotForgeTheDurationAtNewHome(t *testing.T) {
	for _, claimed := range []time.Duration{0, 20 * time.Hour} {
		c := newCluster(t)
		_, bob := c.talking()
		c.wait(time.Hour)
		bob.connect(2)
		bob.leg.Talk = claimed
		bob.hangUp()
		c.wait(time.Minute)
		c.wantEvent(protocol.CallEnd{Reason: hungUp, By: callee, Talk: time.Hour + 10*time.Second})
	}
}

func TestShorterReportWinsIfBothHomesWereLost(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.kill(0)
	c.kill(1)
	alice.leg.Talk, bob.leg.Talk = 10*time.Second, 20*time.Hour
	for _, d := range []*device{alice, bob} {
		d.connect(2)
		d.report()
	}
	alice.hangUp()
	bob.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestEventWaitsForMayInvite(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted, c.mayInvite = true, true
	alice := c.online("alice", "phone", 0)
	alice.leg.Answered, alice.leg.PeerDevice, alice.leg.Talk = true, "phone", time.Minute
	alice.hangUp()
	c.wait(time.Minute)
	if len(c.events) != 1 {
		t.Errorf("the back end got %+v, want one event", c.events)
	}
	c.wantNoState()
}

func TestBackEndHangsUp(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.lose = loseAll
	var results []bool
	for range 2 {
		bob.node.do(func() {
			bob.node.AtCalls(bob.Device, func(h *call.Home, s *call.Step) {
				results = append(results, h.End(s, &call.Order{ID: callID, Text: "no credit"}))
			})
		})
	}
	want := protocol.CallEnd{Reason: hungUp, Text: "no credit", Talk: 10 * time.Second}
	bob.wantEnd(hungUp, 0)
	c.wait(2 * time.Second)
	c.wantEvent(want)
	c.lose = nil
	c.wait(time.Minute)
	alice.wantEnd(hungUp, 0)
	c.wantEvent(want)
	if !results[0] || results[1] {
		t.Errorf("HangUp returned %v, want true only the first time", results)
	}
}

func TestPeerWithoutLegIsUnsupported(t *testing.T) {
	c := newCluster(t)
	alice := c.online("alice", "phone", 0)
	c.online("bob", "phone", 1)
	alice.leg.Answered, alice.leg.PeerDevice = true, "phone"
	alice.report()
	c.wait(time.Hour)
	if v := alice.view(); !v.Unsupported || v.End != nil {
		t.Fatalf("alice has %+v", v)
	}
	alice.hangUp()
	if len(c.events) != 1 || !c.events[0].OneSided || c.events[0].End.Talk != time.Hour {
		t.Errorf("the back end got %+v", c.events)
	}
	c.wantNoState()
}

func TestLegsOfDeviceAreLimited(t *testing.T) {
	c := newCluster(t)
	alice := c.online("alice", "phone", 0)
	for i := range c.config.MaxLegs + 1 {
		alice.wantNoEnd()
		alice.leg.ID = invitation.NewID("alice", "phone", fmt.Sprint(i))
		alice.report()
	}
	alice.wantEnd(invitation.CallLimitExceeded, caller)
}

func TestFloodOfPeerMessagesKeepsNoCallMessageOut(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	carol := c.online("carol", "phone", 2)
	bob.got = nil
	for seq := range uint32(1000) {
		carol.say(protocol.Talk{Peer: &protocol.PeerMessage{Peer: "bob", Stream: 1, Seq: seq + 1}})
	}
	alice.send(bob, 1)
	if len(bob.got) != 128+1 || bob.messages() != 1 {
		t.Errorf("bob got %d frames, %d of them in the call", len(bob.got), bob.messages())
	}
}

func TestHomeEndsNoCallWhileItsNodeIsCutOff(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.disconnect()
	c.lose = loseAll
	c.wait(grace - moment)
	c.now = c.now.Add(moment) // the verdict is due in the step that brings the new view
	c.nodes[0].changeView(func(v *home.View) { v.CutOff = true })
	c.wait(grace)
	alice.wantNoEnd()
}

func TestTextNeedsThePairedSender(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.send(alice, 1)
	for _, forge := range []func(*call.Envelope){
		func(e *call.Envelope) { e.From.Device.User = "mallory" },
		func(e *call.Envelope) { e.From.Device.Name = "tablet" },
		func(e *call.Envelope) { e.Text.From++ },
	} {
		e := *c.envelopes[len(c.envelopes)-1]
		e.Text = new(*e.Text)
		forge(&e)
		alice.node.do(func() { alice.node.ReceiveCall(&e) })
	}
	if alice.messages() != 1 {
		t.Errorf("alice got %d messages, want only bob's", alice.messages())
	}
}

// Bob's new home has heard from alice's home, but none of its own Syncs has arrived there.
func TestTextForALostNodeGoesThroughTheDirectory(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.kill(1)
	c.lose = func(e *call.Envelope) bool { return e.From.Device.User == "bob" }
	bob.connect(2)
	bob.report()
	c.wait(20 * time.Second)
	if alice.send(bob, 1); bob.messages() != 1 {
		t.Errorf("bob got %d messages, want 1", bob.messages())
	}
}

// Bob keeps reading, but sends no receipt for the messages that he gets.
func TestHomeAwaitsALimitedNumberOfReceipts(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	receipt := func(seq uint32) {
		bob.say(protocol.Talk{Receipt: &protocol.PeerReceipt{Peer: "alice", Stream: 1, Seq: seq}})
	}
	for seq := range uint32(256 + 1) {
		alice.say(protocol.Talk{Peer: &protocol.PeerMessage{Peer: "bob", Stream: 1, Seq: seq + 1}})
		receipt(0)
	}
	receipt(1)
	receipt(2)
	if len(alice.got) != 1 || alice.got[0].Receipt.Seq != 2 {
		t.Errorf("alice got %d receipts, want only the receipt for the second message", len(alice.got))
	}
}
