package call_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	renewal = 5 * time.Second       // the interval at which nodes renew their leases
	ackWait = 50 * time.Millisecond // by which the last Sync follows the answer
)

// resting is like talking, but for a call with tickets that has been quiet for two minutes.
func (c *cluster) resting() (alice, bob *device) {
	alice, bob = c.ringing()
	alice.leg.KeepsTicket, bob.leg.KeepsTicket = true, true
	bob.answer()
	alice.answer()
	c.wait(2 * time.Minute)
	c.envelopes = nil
	return alice, bob
}

// takeTickets returns how many tickets the device has got, and forgets its frames.
func (d *device) takeTickets() (count int) {
	for _, t := range d.got {
		if t.View != nil && t.View.Ticket != "" {
			count++
		}
	}
	d.got = nil
	return count
}

func (d *device) panicAtHome() { d.node.do(func() { d.node.DropHome(d.node.Home(d.Device)) }) }

func (c *cluster) findings() (count uint64) {
	for _, n := range c.nodes {
		count += n.Leases.Stats().Findings
	}
	return count
}

// cutLinks loses all messages from and to a node that stays a member.
func (c *cluster) cutLinks(i int) {
	cut := c.nodes[i].View.Self
	c.lose = func(e *call.Envelope) bool { return e.From.Node == cut || e.To.Node == cut }
	c.loseHome = func(m *facts.Message) bool { return m.From.Node == cut || m.To.Node == cut }
	c.loseLease = func(to facts.Member, m *lease.Message) bool { return m.From == cut || to == cut }
}

func (c *cluster) moveDirectory(to int) {
	for _, n := range c.nodes {
		n.changeView(func(v *home.View) {
			v.Owner = func(invitation.User) facts.Member { return c.nodes[to].View.Self }
		})
	}
}

func TestAQuietCallSendsOnlyItsAudit(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	alice.takeTickets()
	registers := 0
	c.loseHome = func(m *facts.Message) bool {
		if m.Register != nil {
			registers++
		}
		return false
	}
	for range 3600 {
		c.wait(time.Second)
		if !c.busy("alice") || !c.busy("bob") {
			t.Fatal("a user is not busy")
		}
	}
	if len(c.envelopes) != 2*6 || registers != 2*6 {
		t.Errorf("an hour took %d Syncs and %d Registers, want 12 of each", len(c.envelopes), registers)
	}
	if tickets := alice.takeTickets(); tickets != 60 {
		t.Errorf("alice got %d tickets in an hour, want 60", tickets)
	}
	if c.findings() != 0 {
		t.Error("the audit has found something")
	}
	c.loseLease = func(_ facts.Member, m *lease.Message) bool {
		if len(m.Revocations) > 0 {
			t.Errorf("an ordinary end revokes %+v", m.Revocations)
		}
		return false
	}
	alice.hangUp()
	bob.acknowledge()
	c.wait(time.Minute)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 62 * time.Minute})
}

func TestAVanishedHomeIsRevoked(t *testing.T) {
	for _, node := range []int{0, 1, 3} {
		t.Run(fmt.Sprint("on node ", node), func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.resting()
			bob.connect(node)
			bob.report()
			c.wait(2 * time.Minute)
			bob.panicAtHome()
			c.wait(renewal)
			if c.busy("bob") {
				t.Error("bob is busy")
			}
			c.wait(grace)
			alice.wantEnd(lost, callee)
			if c.findings() != 0 {
				t.Error("the audit has found something")
			}
		})
	}
}

func TestADelayedSyncDoesNotUndoARevocation(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	var delayed *call.Envelope
	c.lose = func(e *call.Envelope) bool {
		delayed = e
		return true
	}
	bob.leg.Hold = true
	bob.report()
	c.lose = nil
	bob.panicAtHome()
	c.wait(renewal)
	alice.node.do(func() { alice.node.ReceiveCall(delayed) })
	c.wait(time.Second + grace)
	alice.wantEnd(lost, callee)
}

func TestTheAuditFindsAForgottenRevocation(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.resting()
	c.nodes[1].Homes = nil
	c.wait(8*time.Minute + ackWait + grace)
	alice.wantEnd(lost, callee)
	if c.findings() != 1 {
		t.Errorf("the audit has %d findings, want 1", c.findings())
	}
}

// A connection between two nodes breaks and loses the question, but the next connection renews the lease in time.
func TestALostQuestionIsNoFinding(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	c.lose = func(*call.Envelope) bool { return true }
	c.wait(8*time.Minute + ackWait + 20*time.Second)
	if alice.sees(bob) {
		t.Fatal("the audit's question was not lost")
	}
	c.lose = nil
	c.wait(grace)
	if !alice.sees(bob) || c.findings() != 0 {
		t.Errorf("alice sees %+v, and the audit has %d findings, want none", alice.view().Peers, c.findings())
	}
}

func TestALeaseLapsesWithItsLink(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.resting()
	c.cutLinks(1)
	c.wait(time.Minute - moment)
	if !c.busy("bob") {
		t.Error("bob is free too early")
	}
	c.wait(moment)
	if c.busy("bob") {
		t.Error("bob is still busy")
	}
	c.wait(20 * time.Second)
	alice.wantEnd(lost, callee)
	if talk := alice.view().End.Talk; talk != 2*time.Minute {
		t.Errorf("the call has lasted %v, want the time until the last renewal", talk)
	}
}

func TestNoTicketIsRenewedWithoutTheOtherNode(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	for _, d := range []*device{alice, bob} {
		d.leg.Media = protocol.MediaConnected
		d.report()
	}
	c.cutLinks(1)
	c.wait(time.Minute)
	alice.takeTickets()
	c.wait(20 * time.Minute)
	alice.wantNoEnd()
	if tickets := alice.takeTickets(); tickets != 0 {
		t.Errorf("alice got %d tickets", tickets)
	}
}

func TestACallOutlastsItsLease(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	c.loseLease = func(facts.Member, *lease.Message) bool { return true }
	c.wait(5 * time.Minute)
	if !alice.sees(bob) || len(c.envelopes) < 2*9 {
		t.Errorf("alice has the view %+v after %d envelopes", alice.view(), len(c.envelopes))
	}
	c.loseLease = nil
	c.wait(renewal)
	c.envelopes = nil
	c.wait(5 * time.Minute)
	if len(c.envelopes) != 0 {
		t.Errorf("the homes sent %d envelopes after the renewal", len(c.envelopes))
	}
}

func TestANodeDoesNotVouchForASilentDevice(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	bob.silentAt = c.now
	c.wait(35 * time.Second)
	bob.node.do(func() { bob.node.AtCalls(bob.Device, (*call.Home).Silent) })
	c.wait(20 * time.Second)
	c.kill(1)
	c.wait(grace)
	alice.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: lost, By: callee, Talk: 2 * time.Minute})
}

func TestAReconnectDoesNotShowARestingDeviceAsAway(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	bob.connect(1)
	c.wait(time.Second)
	if !alice.sees(bob) {
		t.Error("alice sees the reconnect")
	}
	c.wait(grace)
	alice.wantEnd(lost, callee) // because bob has not reported his leg again
}

func TestAFormerOwnerLearnsThatAUserIsFree(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	c.moveDirectory(2)
	alice.hangUp()
	bob.acknowledge()
	c.wait(renewal)
	if c.busy("alice") || c.busy("bob") {
		t.Error("the former owner keeps a user busy")
	}
}

func TestAnOlderOwnerGetsRenewals(t *testing.T) {
	c := newCluster(t, 3)
	c.moveDirectory(2)
	c.resting()
	c.moveDirectory(3)
	for range 300 {
		c.wait(time.Second)
		if !c.busy("bob") {
			t.Fatal("bob is not busy")
		}
	}
}

func TestALeaseUndoesTheReleaseOfABusyDeviceThatStays(t *testing.T) {
	for stays, want := range map[time.Duration]bool{20 * time.Second: false, 40 * time.Second: true} {
		c := newCluster(t)
		_, bob := c.resting()
		c.nodes[3].Directory.ReleaseBusy("bob", func(invitation.Device) bool { return true })
		c.wait(stays)
		bob.disconnect()
		c.wait(30 * time.Second)
		if c.busy("bob") != want {
			t.Errorf("bob has disconnected %v after the release, and is busy: %v", stays, !want)
		}
	}
}

func TestNewFiguresInterruptTheRest(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.resting()
	bob.leg.Quality = &invitation.Quality{PacketsReceived: 3000}
	bob.report()
	c.wait(35 * time.Second)
	c.kill(1)
	c.wait(grace)
	alice.acknowledge()
	if q := c.events[0].CalleeQuality; q == nil || q.PacketsReceived != 3000 {
		t.Errorf("the event has the quality %+v", q)
	}
}

func TestADelayedRegisterDoesNotUndoARevocation(t *testing.T) {
	c := newCluster(t)
	var last *facts.Message
	c.loseHome = func(m *facts.Message) bool {
		if m.Register != nil && m.From.Device.User == "bob" {
			last = m
		}
		return false
	}
	_, bob := c.talking()
	bob.panicAtHome()
	c.wait(renewal)
	c.nodes[3].do(func() { c.nodes[3].Receive(last) })
	if c.busy("bob") {
		t.Error("bob is busy")
	}
}
