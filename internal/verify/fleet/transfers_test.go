package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestTransfersRingOn: transfers ring while nodes without a store stop, and the desks have closed their apps. Each
// patient must then talk to the doctor.
func TestTransfersRingOn(t *testing.T) {
	transfers := pick(requireSize(t), 200, 20)
	for name, nodes := range map[string]int{"server": 1, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startCluster(t, fleet.Config{Args: ticketArgs(t)}, numbered("node-", nodes)...)
			start := func(n *fleet.Node) error { return n.Start(within(t, limit), fleet.StartOptions{}) }
			b.transferDuring("rolling-restart", transfers, func() {
				for _, n := range b.Nodes() {
					_, err := n.Term(within(t, time.Minute))
					if err = errors.Join(err, start(n)); err != nil {
						t.Fatal(err)
					}
					b.settled()
				}
			})
			b.transferDuring("kill", transfers, func() {
				n := b.Nodes()[0]
				if err := errors.Join(n.Kill(), start(n)); err != nil {
					t.Fatal(err)
				}
			})
			if nodes > 1 {
				b.transferDuring("kill-of-all", transfers, func() {
					b.each((*fleet.Node).Kill)
					b.each(start)
				})
			}
		})
	}
}

// transferDuring makes transfers that ring throughout a fault. In each meeting the first user is the patient, the
// second is the desk, and the third is the doctor.
func (b *testCluster) transferDuring(name string, transfers int, fault func()) {
	b.Helper()
	options := client.CallOptions{Timers: invitation.Timers{Expire: 5 * time.Minute}}
	meetings := make([]*meeting, transfers)
	for i := range meetings {
		m := b.newMeeting(fmt.Sprint(name, "-", i), b.Nodes()...)
		m.beginPair()
		m.must("transfer", m.calls[m.second].Transfer(within(b.T, limit), m.third, options))
		m.awaitEnd(m.second)
		m.must("close", m.phones[m.second].Close())
		m.must("ring", fleet.Until(within(b.T, limit), func(context.Context) error {
			if m.id = m.calls[m.first].GroupID(); m.id.IsZero() || len(m.rings[m.third]) == 0 {
				return errors.New("the patient or the doctor does not know of the transfer")
			}
			// The desk's app is closed, so after a kill nobody could tell the patient that it has left.
			for _, member := range m.calls[m.first].Members() {
				if member.User == m.second && member.State != invitation.MemberLeft {
					return errors.New("the patient does not know that the desk has left")
				}
			}
			return nil
		}))
		meetings[i] = m
	}
	fault()
	b.settled()
	for _, m := range meetings {
		m.accept(m.third)
	}
	for _, m := range meetings {
		m.check(name)
		m.leave(m.third)
		m.awaitEnd(m.first)
		m.must("close", errors.Join(m.phones[m.first].Close(), m.phones[m.third].Close()))
	}
	b.Logf("%s: all %d patients have talked to their doctors", name, transfers)
}
