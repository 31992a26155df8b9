package homesim

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Cause is a known way in which faults and lost messages break a promise. docs/verification.md has how often each occurs.
type Cause string

// The known causes.
const (
	EarlierHome      Cause = "an earlier home of the caller has not learned of the later one"
	EndNotTold       Cause = "the caller's phone left its node before it was told the end"
	OfferUnderWay    Cause = "the offer was on its way at the end, and the end did not arrive"
	Silence          Cause = "a phone reconnected, and no message with the other side's end arrived for 5 s"
	CalleeLeft       Cause = "the caller's phone came back after the callee's had been told the end and logged out"
	LogoutAtConfirm  Cause = "the caller logged out while it confirmed the accept of another device"
	TwoDecisions     Cause = "the caller's phone changed nodes, a message was lost, and the two nodes decided differently"
	SecondGrace      Cause = "the caller's phone changed nodes after its confirm, so that the grace for a lost callee began again"
	MissedWelcome    Cause = "a phone missed a Welcome, so that its homes have different logins"
	LoginTimeLost    Cause = "the time of a login had not reached the directory, so wall clocks decided"
	NeverArrived     Cause = "every message that could have prevented it was lost"
	RefusalOvertaken Cause = "a later message of the directory overtook its refusal"
)

// causes lists which cause can explain which kind of failure. Each check looks for the evidence in the history, at the moment
// of the failure. The first one that finds it counts.
var causes = []struct {
	kind  Kind
	cause Cause
	check func(h *history, c *call, p *handset) bool
}{
	{Ghost, EndNotTold, (*history).endNotTold},
	{Ghost, EarlierHome, (*history).offeredByEarlierHome},
	{Ghost, OfferUnderWay, (*history).offerUnderWay},
	{Ghost, MissedWelcome, (*history).missedWelcome},
	{Again, EndNotTold, (*history).endNotTold},
	{Again, EarlierHome, (*history).offeredByEarlierHome},
	{Again, OfferUnderWay, (*history).offerUnderWay},
	{Again, MissedWelcome, (*history).missedWelcome},
	{OtherKind, LogoutAtConfirm, (*history).logoutAtConfirm},
	{OtherKind, MissedWelcome, (*history).missedWelcome},
	{OtherKind, Silence, (*history).silence},
	{OtherKind, CalleeLeft, (*history).calleeLeft},
	{OtherKind, NeverArrived, (*history).ringNotHeard},
	{OtherKind, TwoDecisions, (*history).twoDecisions},
	{Late, SecondGrace, (*history).secondGrace},
	{OldLogin, MissedWelcome, (*history).missedRaise},
	{OldLogin, LoginTimeLost, (*history).loginTimeLost},
	{Needless, NeverArrived, (*history).registrationsLost},
	{Needless, LoginTimeLost, (*history).earlierLoginOutranks},
	{NotRung, EarlierHome, (*history).settledByEarlierHome},
	{NotRung, LoginTimeLost, (*history).earlierCallerOutranks},
	{NotRung, NeverArrived, (*history).offersLost},
	{Abandoned, MissedWelcome, (*history).missedWelcome},
	{Abandoned, NeverArrived, (*history).callerNotHeard},
	{Disturbed, RefusalOvertaken, (*history).refusalOvertaken},
}

// explain returns the cause of a failure that has just happened to a phone; "": none is known.
func (h *history) explain(k Kind, c *call, p *handset) Cause {
	for _, known := range causes {
		if known.kind == k && known.check(h, c, p) {
			return known.cause
		}
	}
	return ""
}

// reaction is how long a message may take from a home to its invitation or its phone, at most.
const reaction = 100 * time.Millisecond

// offer returns the youngest offer that a phone's home had when the phone was last sent the call.
func (h *history) offer(c *call, p *handset) (offer record, found bool) {
	shown := c.shownAt[p]
	if c.endedAt[p] != 0 && c.endedAt[p] < h.world.now { // it is sent the call again
		shown = h.world.now
	}
	for _, r := range h.received {
		if r.about(c) && r.Sync.Ring && r.reaches(p) && r.at <= shown && r.sentAt >= offer.sentAt {
			offer, found = r, true
		}
	}
	return offer, found
}

// left reports whether the caller's phone has left the home that sent a message, and no message had told the home so.
func (h *history) left(c *call, m record) bool {
	home := facts.Address{Node: m.From.Node, Device: c.from.device()}
	var leftAt Time
	for _, conn := range h.connections {
		elsewhere := conn.node.view.Self != home.Node
		if conn.phone.device() == home.Device && elsewhere && conn.at < m.sentAt {
			leftAt = conn.at
		}
	}
	return leftAt != 0 && !slices.ContainsFunc(h.received, func(r record) bool {
		moved := r.Registered != nil && !r.Registered.Raise && r.Registered.Place.Node != home.Node && r.Registered.Place.Number >= r.Registered.Number
		return moved && r.To == home && r.at > leftAt && r.at.Add(reaction) < m.sentAt && r.Registered.Number == h.numberAt(home, r.at)
	})
}

func (h *history) offeredByEarlierHome(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	if !found || !h.left(c, offer) || slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.Sync.Ring && r.node.view.Self == offer.From.Node && r.at == offer.sentAt && r.quiet
	}) {
		return false
	}
	// The phone is still elsewhere, or has come back after it was told the end.
	last := h.connectionAt(c.from.device(), offer.sentAt)
	return last.node.view.Self != offer.From.Node || c.endedAt[c.from] != 0 && c.endedAt[c.from] < last.at
}

func (h *history) settledByEarlierHome(c *call, p *handset) bool {
	return slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.Sync.Settled && r.reaches(p) && h.left(c, r)
	})
}

func (h *history) endNotTold(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	told := c.endedAt[c.from] != 0 && c.endedAt[c.from] < offer.sentAt
	conn := h.connectionAt(c.from.device(), offer.sentAt)
	asked := slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.From == offer.From && r.at > conn.at && r.at < offer.sentAt && r.Sync.WantReply && !r.Sync.Ring
	})
	return found && !told && c.overAt != 0 && conn.at > c.overAt && conn.node.view.Self == offer.From.Node && asked
}

func (h *history) offerUnderWay(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	return found && offer.sentAt <= c.overAt && offer.at.Sub(offer.sentAt) < 3*time.Second && !h.endArrived(c, p)
}

// endArrived reports whether a message with the end of a call has reached the home of a phone's connection, in time for the
// phone to be told.
func (h *history) endArrived(c *call, p *handset) bool {
	return slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.reaches(p) && r.node == p.node && r.at > p.since && r.at.Add(reaction) < h.world.now && r.hasEnd()
	})
}

func (h *history) silence(c *call, p *handset) bool {
	return p.since > c.sentAt && h.world.now.Sub(p.since) >= time.Second && !h.endArrived(c, p) &&
		h.lost(func(r record) bool {
			return r.at > p.since && (r.about(c) || r.Register != nil && r.From.Device == p.device())
		})
}

func (h *history) missedWelcome(c *call, _ *handset) bool {
	return !c.unknown && slices.ContainsFunc(h.sent, func(r record) bool {
		if !r.about(c) || r.From.Device != c.from.device() {
			return false
		}
		f := &r.Sync.Facts // as a home cancels what an earlier login has sent
		return f.Cancel == invitation.CallerLoggedOut && f.CallerEnd == invitation.LocalFailure &&
			f.Caller.Login() != facts.Place{Number: c.from.Stamp}.Login()
	})
}

func (h *history) missedRaise(_ *call, p *handset) bool {
	return slices.ContainsFunc(h.connections, func(conn connection) bool {
		o := conn.phone
		return o != p && o.User == p.User && conn.stamp != 0 && slices.ContainsFunc(h.sent, func(r record) bool {
			return r.Register != nil && r.From.Device == o.device() && r.at > o.loggedInAt && r.at < conn.at &&
				r.Register.Place.Login() > facts.Place{Number: conn.stamp}.Login()
		})
	})
}

func (h *history) calleeLeft(c *call, p *handset) bool {
	for o, part := range c.parts {
		if o != c.from && (!o.Over || !part.Ended() || c.endedAt[o] > p.since) {
			return false
		}
	}
	return p == c.from && !h.endArrived(c, p)
}

func (h *history) logoutAtConfirm(c *call, _ *handset) bool {
	return accepted(c.parts[c.from]) && !c.unknown && slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.Sync.Facts.Decision.Reason == invitation.CallerLoggedOut && r.Sync.Facts.Decision.Answerer == "" &&
			r.Sync.Facts.CallerEnd == invitation.LocalIdle
	})
}

func (h *history) ringNotHeard(c *call, p *handset) bool {
	namesIt := func(r record) bool {
		return r.about(c) && r.Sync.Side == invitation.Caller && r.Sync.Facts.Find(p.Device) != nil && r.at <= c.overAt
	}
	return p != c.from && h.lost(namesIt) && !slices.ContainsFunc(h.received, namesIt) && !h.endArrived(c, p)
}

func (h *history) earlierCallerOutranks(c *call, _ *handset) bool {
	return slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.Sync.Facts.Caller.Login() > facts.Place{Number: c.from.Stamp}.Login() &&
			!c.from.node.view.Members.Has(r.Sync.Facts.Caller.Node)
	})
}

func (h *history) twoDecisions(c *call, _ *handset) bool {
	decisions := map[facts.Member]invitation.Outcome{}
	for _, r := range h.sent {
		if r.about(c) && r.From.Device == c.from.device() && r.Sync.Facts.Decision.Outcome != invitation.NoOutcome {
			decisions[r.From.Node] = r.Sync.Facts.Decision.Outcome
		}
	}
	return len(slices.Compact(slices.Sorted(maps.Values(decisions)))) > 1 && h.lost(func(r record) bool { return r.about(c) })
}

func (h *history) secondGrace(c *call, p *handset) bool {
	return p == c.from && c.endedAt[p] <= p.since.Add(config.Timers.Grace+time.Second) && slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.Sync.Facts.Confirmed != "" && r.at < p.since
	})
}

func (h *history) loginTimeLost(_ *call, p *handset) bool {
	i := slices.IndexFunc(h.received, func(r record) bool {
		return r.Registered != nil && r.Registered.End == invitation.EndRemoteLogin && !r.Registered.Raise && r.reaches(p) && r.at > p.loggedInAt
	})
	if i < 0 {
		return false
	}
	end := h.received[i]
	return slices.ContainsFunc(h.world.phones, func(o *handset) bool {
		resumed := facts.Place{Number: h.connectionAt(o.device(), end.sentAt).stamp}.Login()
		return o.User == p.User && resumed != 0 && !slices.ContainsFunc(h.received, func(r record) bool {
			return r.Register != nil && r.From.Device == o.device() && r.To.Node == end.From.Node && r.at <= end.sentAt &&
				r.Register.Place.Login() == resumed && r.Register.LoginAt != 0
		})
	})
}

func (h *history) earlierLoginOutranks(_ *call, p *handset) bool {
	offer := h.received[len(h.received)-1] // the directory is handling it
	known := offer.Sync.Facts.Recipient(p.Device).Place
	return known.Login() > facts.Place{Number: p.Stamp}.Login() && !offer.node.view.Members.Has(known.Node)
}

func (h *history) registrationsLost(_ *call, p *handset) bool {
	directory := h.received[len(h.received)-1].node // it is handling an offer
	exchange := func(r record) bool {
		return r.Sync == nil && r.sentAt > p.since && (r.From.Device == p.device() || r.To.Device == p.device())
	}
	return h.lost(exchange) && !slices.ContainsFunc(h.sent, func(r record) bool {
		return exchange(r) && r.node == directory && r.Registered != nil && !r.Registered.Raise && r.Registered.Place.Node == p.node.view.Self &&
			!r.Registered.Place.Lost
	})
}

func (h *history) offersLost(c *call, p *handset) bool {
	offers := func(r record) bool { return r.about(c) && r.Sync.Ring && r.sentAt > p.since }
	answered := slices.ContainsFunc(h.received, func(r record) bool { return r.Registered != nil && r.reaches(p) && r.at > p.since })
	asked := slices.ContainsFunc(h.sent, func(r record) bool {
		return r.Register != nil && r.Register.FindCallers && r.From.Device == p.device() && r.at > p.since
	})
	waited := p.since > c.sentAt // then the directory's answer makes the home ask for the call
	return h.lost(offers) && (!waited || !answered || asked) && !slices.ContainsFunc(h.received, func(r record) bool {
		return offers(r) && r.reaches(p) && r.at.Sub(r.sentAt) < 500*time.Millisecond
	})
}

func (h *history) callerNotHeard(c *call, p *handset) bool {
	during := func(r record) bool { return r.about(c) && r.at > max(c.from.since, p.since) }
	return p != c.from && h.lost(during) && !slices.ContainsFunc(h.received, func(r record) bool {
		return during(r) && r.reaches(p) && r.From.Node == c.from.node.view.Self
	})
}

func (h *history) refusalOvertaken(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	return found && slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.From.Device.Name == "" && r.sentAt < offer.sentAt && r.at >= offer.sentAt &&
			slices.ContainsFunc(r.Sync.Facts.Recipients, func(d facts.Recipient) bool { return d.HomeReason == invitation.CalleeBusy })
	})
}
