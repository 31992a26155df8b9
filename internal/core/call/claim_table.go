package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the directory's part of the claims, which claim.go explains.

const (
	// claimTime is how long the directory keeps a claim that is not renewed. It covers the time that the members need to
	// notice that the home which renews the claim is gone. Nobody withdraws a claim, because a member who is cut off may
	// wrongly believe that the call is over.
	claimTime = renewClaim + askIdle + 3*settleTime
	// reclaimTime is how long the claims take to reach a node that has got more users.
	reclaimTime = 2 * time.Second
	// maxClaims bounds the claims on one node. Further calls go on without a claim. A user has no bound, because the
	// user could fill it to keep a claim out.
	maxClaims = 400_000
)

// Claims are the group calls in progress that the users in one part of the directory have begun. The zero value is
// empty.
type Claims struct {
	Linger time.Duration // see [Config.Linger]

	all        map[claimKey]claimEntry
	sweepAt    Time
	completeAt Time // before this time, claims may be missing
}

// claimKey is a user of this part of the directory, and the fields that identify a call.
type claimKey struct {
	user           invitation.User
	id             invitation.ID
	caller, callee invitation.User
}

func keyOf(user invitation.User, c *ticket.Charter) claimKey {
	return claimKey{user, c.ID, c.Caller, c.Callee}
}

type claimEntry struct {
	Claim

	since Time // when the first claim with this key has arrived
	until Time
	// closed is set if a home has said that the call is over. That home may be wrong, so this only stops the founder's
	// sends and the members who return too late, and only until a member renews the claim.
	closed bool
	// answersUntil is until when a closed claim tells returning legs that the call is over. That can be later than the
	// field until, after which the entry no longer blocks a send or a new claim.
	answersUntil Time
	// doubtedUntil is set when a member renews a closed claim. That member may have returned too late, and will then
	// close the claim again (see givenUpAt). So a leg that asks before this time is still told that the call is over.
	doubtedUntil Time
}

// answers reports whether a leg that asks for the claim gets it.
func (c *claimEntry) answers(now Time) bool {
	if c.closed && now < c.answersUntil {
		return true
	}
	return now < c.until
}

// MembersChanged must be called when this part of the directory may have got more users.
func (t *Claims) MembersChanged(now Time) { t.completeAt = now.Add(reclaimTime) }

// ClusterStarted notes that no other node can have had claims.
func (t *Claims) ClusterStarted() { t.completeAt = 0 }

// Find returns the claim on a charter of a caller in this part of the directory, or nil. If the call is over, nobody
// has a seat in the result.
func (t *Claims) Find(now Time, c *ticket.Charter) *Claim {
	t.sweep(now)
	known := t.all[keyOf(c.Caller, c)]
	if now >= known.until {
		return nil
	}
	return known.answer()
}

// answer returns the claim for somebody who asks for it.
func (c *claimEntry) answer() *Claim {
	if c.closed {
		return &Claim{Group: withoutSeats(c.Group)}
	}
	return &Claim{Group: c.Group}
}

// Receive handles an envelope with the route Lookup. It returns a claim for the sender's home, and a claim for the
// homes of the user e.To. Either may be nil. [ClaimEnvelopes] addresses them.
func (t *Claims) Receive(now Time, e *Envelope) (forSender, forReceiver *Claim) {
	t.sweep(now)
	switch {
	case e.Claim != nil:
		return t.receiveClaim(now, e)
	case e.Sync != nil && len(t.all) > 0:
		return t.receiveSync(now, e)
	}
	return nil, nil
}

func (t *Claims) receiveClaim(now Time, e *Envelope) (forSender, forReceiver *Claim) {
	user, g := e.To.Device.User, e.Claim.Group
	key := keyOf(user, &g.Charter)
	known, exists := t.all[key]
	if known.closed && isLaterCall(g, known.Group) {
		known = claimEntry{}
	}
	live := now < known.until
	if len(g.Members) == 0 {
		if known.answers(now) {
			known.closed = known.closed || now < known.doubtedUntil
			return known.answer(), nil
		}
		return nil, nil
	}
	if live && known.rejects(now, g) {
		return &Claim{Group: known.Group, Rejects: true}, nil
	}
	if now >= t.completeAt { // before that, the claim of an earlier call may be on its way
		forSender = grantOf(g)
	}
	noRoom := !exists && len(t.all) >= maxClaims
	wasClosed := known.closed && known.answers(now)
	known.closed = g.Count(ticket.Seated)+g.Count(ticket.Lost) == 0
	switch {
	case live && known.closed:
		known.until = now.Add(claimTime) // a device notices the loss of its connection later than its home
		known.answersUntil = now.Add(t.closedTime())
		t.all[key] = known
		return forSender, nil
	case noRoom, !seatedOrLost(&g.Members[0]): // a leg that has ended claims nothing
		return forSender, nil
	case !live:
		known = claimEntry{since: now}
	case known.Group.Rebuilt == g.Rebuilt && oneCall(known.Group, g):
		g = withDepartures(g, known.Group)
	}
	known.Group, known.until = g, now.Add(claimTime)
	if wasClosed {
		known.doubtedUntil = now.Add(2 * matchTime)
	}
	t.all[key] = known

	// The first two users may have made up their call a second time before it became a group.
	if m := g.Find(user); m != nil && !g.Open() && !seatedOrLost(m) {
		forReceiver = &Claim{Group: g}
	}
	return forSender, forReceiver
}

// isLaterCall reports whether a group has grown from a later invitation than another one with its charter. Its caller
// has then used a key again.
func isLaterCall(g, earlier *ticket.Group) bool {
	isProvenCallOfTwo := !g.Open() && !g.Rebuilt && len(g.Members) > 0
	return isProvenCallOfTwo && earlier.Serial != 0 && g.Serial > earlier.Serial
}

// closedTime returns how long a claim that is closed now answers questions. After the linger a leg can tell from the
// age of its ticket that the call may be over. Closed claims must leave room for the claims of calls in progress.
func (t *Claims) closedTime() time.Duration {
	if len(t.all) >= maxClaims/2 {
		return claimTime
	}
	return t.Linger
}

// rejects reports whether a group may not replace the claim. Of two calls the one that has the claim wins, because an
// earlier start can come from an old ticket or from a device's word. The start decides only if the claim has just
// arrived, as all claims do when the directory moves.
func (c *claimEntry) rejects(now Time, g *ticket.Group) bool {
	switch sender := &g.Members[0]; {
	case !seatedOrLost(sender):
		return !oneCall(c.Group, g)
	case g.Rebuilt != c.Group.Rebuilt: // a proven call wins
		return g.Rebuilt
	case oneCall(c.Group, g):
		return c.outlasts(sender.User, occupantOf(sender))
	}
	return g.Started > c.Group.Started || now >= c.since.Add(settleTime)
}

// oneCall reports whether two rosters with one charter describe the same call. Their starts can differ, because two
// members can add guests at once, and two callees can answer at once. Then the stays decide, even those that are over.
// A guest's stay is a time that a node has chosen, so one is enough. A first user can bring the same leg id to any
// call, so it takes both of them.
func oneCall(a, b *ticket.Group) bool {
	if a.Started == b.Started {
		return true
	}
	firstUsers := 0
	for i := range a.Members {
		m := &a.Members[i]
		other := b.Find(m.User)
		switch {
		case other == nil, other.Stay != m.Stay:
		case m.Stay != 0:
			return true
		case sameFirstSeat(m, other):
			firstUsers++
		}
	}
	return firstUsers >= 2
}

// sameFirstSeat reports whether two entries of a first user have the same leg, or a seat that has moved to another leg.
func sameFirstSeat(a, b *ticket.Member) bool {
	if a.LegID == 0 || b.LegID == 0 {
		return false
	}
	return a.LegID == b.LegID || a.Rank != b.Rank
}

// withDepartures returns a copy of g that has the ends of stays from an earlier claim. The sender of g may not know
// them yet.
func withDepartures(g, earlier *ticket.Group) *ticket.Group {
	out := new(*g)
	out.Members = slices.Clone(g.Members)
	for _, gone := range earlier.Members {
		if gone.Status < ticket.Left {
			continue
		}
		gone.Covered = 0 // it names members by their positions in the earlier claim
		switch m := out.Find(gone.User); {
		case m == nil:
			if len(out.Members) < invitation.MaxRoster {
				out.Members = append(out.Members, gone)
			}
		case gone.Status == ticket.Removed, m.Status != ticket.Removed && m.Stay <= gone.Stay:
			*m = gone
		}
	}
	return out
}

// receiveSync checks a Sync of a call of two. Both sides get a claim that excludes the sender, or that shows that their
// call goes on as a group. If that group is over, only the sender gets the claim.
func (t *Claims) receiveSync(now Time, e *Envelope) (forSender, forReceiver *Claim) {
	in, from, to := e.Sync, e.From.Device.User, e.To.Device.User
	if in.Group != nil || in.Replaces != 0 || in.Gone {
		return nil, nil
	}
	key := claimKey{user: to, id: in.ID, caller: from, callee: to}
	if in.Side == invitation.Callee {
		key.caller, key.callee = to, from
	}
	switch known := t.all[key]; {
	case known.closed && known.answers(now) && in.End == nil && known.seats(from, &in.Own.Occupant):
		// A home of an earlier release drops a leg that a claim lists without a seat, even if the leg has media.
		return &Claim{Group: &ticket.Group{Charter: known.Group.Charter}}, nil
	case now >= known.until:
	case known.excludesPair(from, &in.Own.Occupant), !known.closed:
		claim := &Claim{Group: known.Group}
		return claim, claim
	case in.End != nil:
		return &Claim{Group: known.Group}, nil
	}
	return nil, nil
}

func (t *Claims) sweep(now Time) {
	if t.all == nil {
		t.all = map[claimKey]claimEntry{}
	}
	if now < t.sweepAt {
		return
	}
	for key, c := range t.all {
		if !c.answers(now) {
			delete(t.all, key)
		}
	}
	t.sweepAt = now.Add(claimTime)
}

// ClaimEnvelopes returns the envelopes for the results of [Claims.Receive]. places lists the homes of the user
// in e.To.
func ClaimEnvelopes(view *home.View, places []facts.Recipient, e *Envelope, forSender, forReceiver *Claim) []*Envelope {
	var out []*Envelope
	user := facts.Address{Node: view.Self, Device: facts.Device{User: e.To.Device.User}}
	if forSender != nil {
		// With the route Direct, an envelope without a home would go to the directory, and count as a member's claim.
		out = append(out, &Envelope{From: user, To: e.From, Route: facts.Forwarded, Claim: forSender})
	}
	if forReceiver != nil {
		toAll := &Envelope{From: user, To: user, Claim: forReceiver}
		out = append(out, Forward(view, places, invitation.PresenceUnknown, toAll)...)
	}
	return out
}
