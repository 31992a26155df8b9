package sim

import (
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
)

// This file has the scripted scenes in which the wall clocks of nodes are far apart.

// TestExpiredTickets: a member loses its seat while it is offline, and then all nodes restart. Their clocks are so far
// ahead that only that member's ticket is valid, so it vouches for the others. It must not get its seat back, because
// their devices have given up its messages.
func TestExpiredTickets(t *testing.T) {
	t.Run("its call has moved", func(t *testing.T) { testWorlds(t, movedWithExpiredTickets, 10) })
	t.Run("it was removed", func(t *testing.T) { testWorlds(t, removedWithExpiredTickets, 10) })
}

var (
	movedWithExpiredTickets   = withExpiredTickets(func(p *party, m *talker) { p.move(m) })
	removedWithExpiredTickets = withExpiredTickets(func(p *party, m *talker) {
		user := m.phone.User
		p.removed[user] = true
		p.atHomes(p.talkers()[0].phone.User, func(h *legs.Home, s *legs.Step) { h.Remove(s, p.id, user, "") })
	})
)

func withExpiredTickets(loseSeat func(*party, *talker)) worldFunc {
	const ahead = 5 * time.Hour
	return inParty(func(p *party) {
		p.liar = ""
		p.setClocks(ahead)
		p.begin()
		all := p.talkers()
		absent := all[len(all)-1]
		absent.block()
		p.setClocks(0)
		loseSeat(p, absent)
		p.wait(10 * time.Second) // the others get new tickets
		p.require(absent.inCall(), "%v has given up too early", absent)

		p.lossless = false
		delete(p.in, absent.phone.User)
		p.restartAll(time.Second)
		p.setClocks(ahead)
		absent.phone.blocked = false
		p.judgeRound()
		p.require(!absent.inCall(), "%v has its seat again", absent)
	})
}

// TestShiftedClocks: when no node knows a call, only a valid ticket keeps it if the back end no longer permits it.
func TestShiftedClocks(t *testing.T) {
	for _, shift := range []time.Duration{-5 * time.Hour, -time.Minute, time.Minute, 5 * time.Hour} {
		t.Run("pair "+shift.String(), func(t *testing.T) { testWorlds(t, shiftedPair(shift), 1) })
		t.Run("group "+shift.String(), func(t *testing.T) { testWorlds(t, shiftedGroup(shift), 1) })
	}
}

func shiftedPair(shift time.Duration) worldFunc {
	return inLongCall(func(w *longCall) {
		w.kinds["alice"], w.kinds["bob"] = modernApp, modernApp
		w.aliceLies = false
		w.setClocks(0)
		w.answer()
		w.hook = hookForbids
		w.shiftClocks(shift)
	})
}

func shiftedGroup(shift time.Duration) worldFunc {
	return inParty(func(p *party) {
		p.liar = ""
		p.setClocks(0)
		p.begin()
		p.hook = hookForbids
		p.shiftClocks(shift)
	})
}

// shiftClocks restarts all nodes with other clocks. The call must survive exactly if the shift is small.
func (w *longCall) shiftClocks(shift time.Duration) {
	w.restartAll(time.Second)
	w.setClocks(shift)
	w.wait(4 * callGrace)
	valid, talkers := shift.Abs() < time.Hour, len(w.talkers())
	w.require(valid == (talkers > 0), "clocks shifted by %v: %d apps talk", shift, talkers)
	w.require(!valid || w.apps[0].inCall(), "clocks shifted by %v: alice has lost the call", shift)
}

// TestSkewedClocks: a user who has left can be added again, although the new node's clock is behind.
func TestSkewedClocks(t *testing.T) { testWorlds(t, addedAgainWithSkewedClocks, 10) }

var addedAgainWithSkewedClocks = inParty(func(p *party) {
	p.maxSkew, p.liar = 5*time.Hour, ""
	p.begin()
	for i, n := range p.nodes {
		n.callSkew = time.Duration(i) * time.Hour
	}
	for range 4 {
		all := p.talkers()
		last := all[len(all)-1]
		p.leaves(last.phone.User)
		last.leave()
		p.judgeRound()
		last.drop(0) // the app connects to a random node
		p.wait(5 * time.Second)
		p.in[last.phone.User] = true
		all[0].add(last.phone.User)
		p.judgeRound()
	}
})
