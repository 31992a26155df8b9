package call_test

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

// Devices report nonsense. No home may panic, flood the others, or keep a leg after the devices have gone.
func TestDevicesThatReportNonsense(t *testing.T) {
	failed := 0
	for seed := uint64(0); seed < testmain.Pick[uint64](20, 300) && failed < 3; seed++ {
		if why := randomReports(t, seed); why != "" {
			failed++
			t.Errorf("seed %d: %.1800s", seed, why)
		}
	}
}

func randomReports(t *testing.T, seed uint64) (why string) {
	defer func() {
		if p := recover(); p != nil {
			why = fmt.Sprint(p, string(debug.Stack()))
		}
	}()
	r := rand.New(rand.NewPCG(seed, 1))
	var c *cluster
	if seed%2 == 0 {
		c = newTrio(t, 0).cluster
	} else {
		c = newCluster(t)
		c.config.Restricted, c.mayInvite = seed%4 == 1, true
		for _, n := range c.nodes {
			n.MemberEvent = func(*call.MemberEvent) {}
		}
		c.lasting()
		c.online("carol", "phone", 2)
	}
	c.online("bob", "tablet", 2)
	c.lose = func(*call.Envelope) bool {
		if len(c.envelopes) > 100_000 {
			panic("a flood of envelopes")
		}
		return r.IntN(20) == 0
	}
	users := []invitation.User{"alice", "bob", "carol"}
	some := func() (out []invitation.User) {
		for range r.IntN(3) {
			out = append(out, users[r.IntN(3)])
		}
		return out
	}
	for range 50 {
		d := c.devices[r.IntN(len(c.devices))]
		l := &d.leg
		switch r.IntN(16) {
		case 0:
			d.connect(r.IntN(4))
		case 1:
			d.stamp = 0
			d.connect(r.IntN(4))
		case 2:
			d.disconnect()
		case 3:
			l.Replaces, l.LegID = l.LegID, uint32(1+r.IntN(9))
			l.Answered, l.End = r.IntN(2) == 0, nil
		case 4:
			l.Replaces, l.End = 0, nil
		case 5:
			l.Group = &protocol.LegGroup{ID: callID, Users: some(), Hears: some()}
		case 6:
			l.Group = []*protocol.LegGroup{nil, {Name: "key"}}[r.IntN(2)]
		case 7:
			callee := []invitation.User{"", "bob", "carol"}[r.IntN(3)]
			d.forge(ticket.Charter{ID: callID, Caller: "alice", Callee: callee}, time.Minute, r.Uint64N(3)-1, some()...)
		case 8:
			l.End = &protocol.CallEnd{
				Reason: invitation.CallEndReason(1 + r.IntN(3)), By: invitation.Side(r.IntN(3)), Moved: r.IntN(5) == 0,
			}
		case 9:
			l.Ticket = d.view().Ticket
		case 10:
			l.Talk, l.Media = time.Duration(r.IntN(300))*time.Second, protocol.Media(r.IntN(4))
		case 11:
			l.Joinable, l.Answered = r.IntN(4) > 0, r.IntN(4) > 0
		case 12:
			n := d.node
			n.do(func() {
				n.AtCalls(d.Device, func(h *call.Home, s *call.Step) { h.Remove(s, callID, users[r.IntN(3)], "") })
			})
		default:
			c.wait(time.Duration(r.Int64N(1 << (28 + r.IntN(9)))))
		}
		d.report()
		d.room()
	}
	for _, d := range c.devices {
		for _, n := range c.nodes {
			for conn := range c.conns {
				n.do(func() { n.Disconnect(d.Device, conn+1) })
			}
		}
	}
	c.wait(3 * time.Hour)
	for _, n := range c.nodes {
		for _, h := range n.Homes {
			if h.Calls != nil {
				return fmt.Sprint("a home keeps calls of ", h.Key)
			}
		}
	}
	return ""
}
