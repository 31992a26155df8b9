package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/invitation"
)

// The checks of causes.go. Each check is called at the moment of a failure, with the failure's call and phone. It
// reports whether the history shows the situation that the check's comment describes.

// acceptedAlone: a phone of the callee was told "accepted" before the caller got a failure. Its report did not reach
// the caller's last home, and the phone could not repeat it. A restart after the caller's outcome is no evidence.
func (h *history) acceptedAlone(c *call, _ *handset) bool {
	var winners []*handset
	for p, part := range c.parts {
		if accepted(part) {
			winners = append(winners, p)
		}
	}
	if len(winners) != 1 || winners[0] == c.from {
		return false
	}
	p, end := winners[0], c.endedAt[c.from]
	home := h.connectionAt(c.from.device(), end)
	reported := slices.ContainsFunc(h.received, func(r record) bool {
		inTime := r.node == home.node && home.at < r.at && r.at.Add(reaction) < end
		return inTime && r.about(c) && r.reaches(c.from) && r.Sync.Facts.Recipient(p.Device).End == invitation.RemoteAccepted
	})
	// Without faults, the caller's home finds an accept that an earlier home has stored.
	stored := slices.ContainsFunc(h.world.backEnd.ledger(c.id).endings, func(e ending) bool {
		return e.Outcome == invitation.Accepted && e.at.Add(replicaBatch+reaction) < end
	})
	findable := stored && h.world.loss == 0 && !h.world.touched(c)
	if reported || findable || c.endedAt[p] > end {
		return false
	}
	restarted := p.killedAt != 0 && p.killedAt < end
	return restarted || h.outOfReach(c, p)
}

// outOfReach: the caller's side has given up on the confirmed phone, which was away or separated from it until then.
func (h *history) outOfReach(c *call, p *handset) bool {
	if p == c.from || c.parts[c.from].Reason != invitation.CalleeLost {
		return false
	}
	decided := c.endedAt[c.from]
	if events := h.world.backEnd.ledger(c.id).endings; len(events) > 0 {
		decided = min(decided, events[0].at) // the caller may have been away, too
	}
	during := period{decided.Add(-viewsAgree), c.endedAt[c.from]}
	return p.backAt(during) != 0 || h.world.troubled(during, c.from.User, c.to)
}

// endNotTold: the call ended, but the caller's phone had not learned that when it resent the call to another node. The
// invitation on that node asked for the call's state before it made an offer, as it must.
func (h *history) endNotTold(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	told := c.endedAt[c.from] != 0 && c.endedAt[c.from] < offer.sentAt
	conn := h.connectionAt(c.from.device(), offer.sentAt)
	asked := slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.From == offer.From && r.at > conn.at && r.at < offer.sentAt && r.Sync.WantReply && !r.Sync.Ring
	})
	return found && !told && c.overAt != 0 && conn.at > c.overAt && conn.node.View.Self == offer.From.Node && asked
}

// offeredByEarlierHome: the offer came from a home that the caller's phone had left, and that home's node had not
// suspended ringing (see record.quiet).
func (h *history) offeredByEarlierHome(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	if !found || !h.left(c, offer) || slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.Sync.Ring && r.node.View.Self == offer.From.Node && r.at == offer.sentAt && r.quiet
	}) {
		return false
	}
	// The phone is still elsewhere, or has reconnected after it received the outcome.
	last := h.connectionAt(c.from.device(), offer.sentAt)
	return last.node.View.Self != offer.From.Node || c.endedAt[c.from] != 0 && c.endedAt[c.from] < last.at
}

// offerUnderWay: the offer was sent before the call ended, and was still recent enough to make a phone ring.
func (h *history) offerUnderWay(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	return found && offer.sentAt <= c.overAt && offer.at.Sub(offer.sentAt) < 3*time.Second && !h.endArrived(c, p)
}

// endLost: the message with the outcome was lost on its way to the phone's home. The home reached its own deadline
// before the outcome was sent again.
func (h *history) endLost(c *call, p *handset) bool {
	return p != c.from && h.world.now.Sub(c.overAt) < time.Second && !h.endArrived(c, p) &&
		h.lost(func(r record) bool { return r.about(c) && r.reaches(p) && r.hasEnd() })
}

// logoutAtConfirm: the invitation decided "canceled" because of a logout, and then the confirm changed the outcome to
// "accepted".
func (h *history) logoutAtConfirm(c *call, _ *handset) bool {
	toldSo := false
	for _, part := range c.parts {
		toldSo = toldSo || part.Reason == invitation.CallerLoggedOut
	}
	return toldSo && accepted(c.parts[c.from]) && slices.ContainsFunc(h.sent, func(r record) bool {
		return r.about(c) && r.Sync.Facts.Decision.Reason == invitation.CallerLoggedOut &&
			r.Sync.Facts.Decision.Answerer == "" &&
			r.Sync.Facts.CallerEnd == invitation.LocalIdle
	})
}

// silence: the phone that learned its outcome last had reconnected, and messages were lost after that.
func (h *history) silence(c *call, p *handset) bool {
	return p.since > c.sentAt && h.world.now.Sub(p.since) >= time.Second && !h.endArrived(c, p) &&
		h.lost(func(r record) bool {
			return r.at > p.since && (r.about(c) || r.Register != nil && r.From.Device == p.device())
		})
}

// calleeLeft: every phone that rang had seen the call end, and had logged out, before the caller's phone reconnected.
func (h *history) calleeLeft(c *call, p *handset) bool {
	for o, part := range c.parts {
		if o != c.from && (!o.Over || !part.Ended() || c.endedAt[o] > p.since) {
			return false
		}
	}
	return p == c.from && !h.endArrived(c, p)
}

// ringNotHeard: no message that named the phone reached the invitation before the invitation ended.
func (h *history) ringNotHeard(c *call, p *handset) bool {
	namesIt := func(r record) bool {
		return r.about(c) && r.Sync.Side == invitation.Caller && r.Sync.Facts.Find(p.Device) != nil && r.at <= c.overAt
	}
	return p != c.from && h.lost(namesIt) && !slices.ContainsFunc(h.received, namesIt) && !h.endArrived(c, p)
}

// twoDecisions: two nodes have sent different outcomes for the caller.
func (h *history) twoDecisions(c *call, _ *handset) bool {
	decisions := map[facts.Member]invitation.Outcome{}
	for _, r := range h.sent {
		if r.about(c) && r.From.Device == c.from.device() && r.Sync.Facts.Decision.Outcome != invitation.NoOutcome {
			decisions[r.From.Node] = r.Sync.Facts.Decision.Outcome
		}
	}
	return len(slices.Compact(slices.Sorted(maps.Values(decisions)))) > 1 && h.lost(func(r record) bool {
		return r.about(c)
	})
}

// outcomeLost: a home of the caller has answered without an outcome, and the caller's phone had connected to that home
// after the call ended.
func (h *history) outcomeLost(c *call, p *handset) bool {
	return c.overAt != 0 && slices.ContainsFunc(h.received, func(r record) bool {
		if !r.about(c) || !r.reaches(p) || !r.Sync.Settled || r.Sync.Facts.State().Stage == protocol.Ended {
			return false
		}
		conn := h.connectionAt(c.from.device(), r.sentAt)
		return conn.at > c.overAt && conn.node.View.Self == r.From.Node
	})
}

// secondGrace: the caller's phone reconnected after its confirm, and learned the outcome within one grace after that
// reconnect. If the Login had no room for the call, the grace runs from the phone's report.
func (h *history) secondGrace(c *call, p *handset) bool {
	moved := p == c.from && c.confirmedAt != 0 && c.confirmedAt < p.since
	return moved && c.endedAt[p] <= max(p.since, p.reportedAt).Add(config.Timers.Grace+time.Second)
}

// loginTimeLost: a device of the user has resumed a login whose time the directory had not received.
func (h *history) loginTimeLost(_ *call, p *handset) bool {
	home := h.connectionAt(p.device(), h.world.now).node
	i := slices.IndexFunc(h.received, func(r record) bool {
		return r.Registered != nil && r.Registered.End == invitation.EndRemoteLogin && !r.Registered.Raise && r.reaches(p) &&
			r.node == home && r.at > p.since
	})
	if i < 0 {
		return false
	}
	end := h.received[i]
	return slices.ContainsFunc(h.world.phones, func(o *handset) bool {
		conn := h.connectionAt(o.device(), end.sentAt)
		resumed := facts.Place{Number: conn.stamp}.Login()
		return o.User == p.User && resumed != 0 && !slices.ContainsFunc(h.received, func(r record) bool {
			return r.Register != nil && r.From.Device == o.device() && r.To.Node == end.From.Node && r.at <= end.sentAt &&
				r.Register.Place.Login() == resumed && r.Register.LoginAt != 0 && !h.raised(o, resumed, end.sentAt)
		})
	})
}

// raised reports whether the directory had asked a phone's home to increase the epoch of a login. The directory does
// not store the time of such a login.
func (h *history) raised(p *handset, login uint64, before Time) bool {
	return slices.ContainsFunc(h.sent, func(r record) bool {
		m := r.Registered
		return m != nil && m.Raise && m.End == 0 && r.To.Device == p.device() && r.at <= before &&
			facts.Place{Number: m.Number}.Login() == login
	})
}

// registrationsLost: the directory has confirmed no registration of the phone's connection.
func (h *history) registrationsLost(_ *call, p *handset) bool {
	directory := h.received[len(h.received)-1].node // it is handling an offer
	exchange := func(r record) bool {
		return r.Sync == nil && r.sentAt > p.since && (r.From.Device == p.device() || r.To.Device == p.device())
	}
	return h.lost(exchange) && !slices.ContainsFunc(h.sent, func(r record) bool {
		return exchange(r) && r.node == directory && r.Registered != nil && !r.Registered.Raise &&
			r.Registered.Place.Node == p.node.View.Self &&
			!r.Registered.Place.Lost
	})
}

// earlierLoginOutranks: the offer names an earlier login of the phone that has a higher epoch and whose node is lost.
func (h *history) earlierLoginOutranks(_ *call, p *handset) bool {
	offer := h.received[len(h.received)-1] // the directory is handling it
	known := offer.Sync.Facts.Recipient(p.Device).Place
	return known.Login() > facts.Place{Number: p.Stamp}.Login() && !offer.node.View.Members.Has(known.Node)
}

// earlierCallerOutranks: the call was first sent by a login that has a higher epoch and whose node is lost.
func (h *history) earlierCallerOutranks(c *call, _ *handset) bool {
	return slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.Sync.Facts.Caller.Login() > facts.Place{Number: c.from.Stamp}.Login() &&
			!c.from.node.View.Members.Has(r.Sync.Facts.Caller.Node)
	})
}

// offersLost: no offer has reached the phone's home in time.
func (h *history) offersLost(c *call, p *handset) bool {
	offers := func(r record) bool { return r.about(c) && r.Sync.Ring && r.sentAt > p.since }
	answered := slices.ContainsFunc(h.received, func(r record) bool {
		return r.Registered != nil && r.reaches(p) && r.at > p.since
	})
	asked := slices.ContainsFunc(h.sent, func(r record) bool {
		return r.Register != nil && r.Register.FindCallers && r.From.Device == p.device() && r.at > p.since
	})
	waited := p.since > c.sentAt // then the directory's answer makes the home ask for the call
	return h.lost(offers) && (!waited || !answered || asked) && !slices.ContainsFunc(h.received, func(r record) bool {
		return offers(r) && r.reaches(p) && r.at.Sub(r.sentAt) < 500*time.Millisecond
	})
}

// callerNotHeard: no message of the caller's node has reached the phone's home since either phone connected.
func (h *history) callerNotHeard(c *call, p *handset) bool {
	during := func(r record) bool { return r.about(c) && r.at > max(c.from.since, p.since) }
	return p != c.from && h.lost(during) && !slices.ContainsFunc(h.received, func(r record) bool {
		return during(r) && r.reaches(p) && r.From.Node == c.from.node.View.Self
	})
}

// refusalOvertaken: the directory had refused the call, and the refusal arrived after the invitation had sent its
// offer.
func (h *history) refusalOvertaken(c *call, p *handset) bool {
	offer, found := h.offer(c, p)
	return found && slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.From.Device.Name == "" && r.sentAt < offer.sentAt && r.at >= offer.sentAt &&
			slices.ContainsFunc(r.Sync.Facts.Recipients, func(d facts.Recipient) bool {
				return d.HomeReason == invitation.CalleeBusy
			})
	})
}

// endedByCalleeHome: the last event came from a home of the callee, because that home could not reach the node where it
// believed the caller to be.
func (h *history) endedByCalleeHome(c *call, _ *handset) bool {
	last := h.world.backEnd.ledger(c.id).last()
	return last.byHome && !last.afterPause
}

// endedByEarlierHome: the last event came from a home that the caller's phone had left. That home had no reason to
// doubt that it was still the phone's home.
func (h *history) endedByEarlierHome(c *call, _ *handset) bool {
	last := h.world.backEnd.ledger(c.id).last()
	from := record{Message: &facts.Message{From: facts.Address{Node: last.node.View.Self}}, sentAt: last.at}
	// A home may also learn of a later login instead of the later connection. Then it cancels the invitation.
	loggedOut := last.Reason == invitation.CallerLoggedOut && h.connectionAt(c.from.device(), last.at).node != last.node
	return !last.byHome && !last.afterPause && (h.left(c, from) || loggedOut)
}

// returnedToEarlierHome: the caller's phone learned the outcome on another node, and then connected to a home that
// still had the call.
func (h *history) returnedToEarlierHome(c *call, p *handset) bool {
	told := c.endedAt[c.from]
	there := h.connectionAt(p.device(), told).node
	return p == c.from && told != 0 && slices.ContainsFunc(h.connections, func(back connection) bool {
		return back.phone == p && back.at > told && back.node != there && slices.ContainsFunc(h.sent, func(r record) bool {
			return r.about(c) && r.node == back.node && r.From.Device == p.device() && r.at < told
		})
	})
}

// gaveUpApart: a timer has ended the call for one of its phones, and the sides were separated during the grace before
// that. After an earlier fault they would have had the time to agree.
func (h *history) gaveUpApart(c *call, _ *handset) bool {
	for p, part := range c.parts {
		byTimer := part.End == device.Failed || part.Reason == invitation.CallerGone
		lately := period{max(c.sentAt, c.endedAt[p].Add(-config.Timers.Grace)), c.endedAt[p]}
		if byTimer && h.world.separatedDuring(c, lately) {
			return true
		}
	}
	return false
}

// decidedApart: the sides were separated, and two homes of the caller have each ended the call.
func (h *history) decidedApart(c *call, _ *handset) bool {
	return h.world.separated(c) && len(h.world.backEnd.ledger(c.id).deciders) > 1
}

// endedTwice: two homes of the caller have each ended the call. Neither has guessed just after a pause.
func (h *history) endedTwice(c *call, _ *handset) bool {
	l := h.world.backEnd.ledger(c.id)
	last := l.last()
	guessedAfterPause := last.afterPause && last.strength() < strength.Chosen
	return len(l.deciders) > 1 && !guessedAfterPause
}

// keptFromCalleeHome is endedByCalleeHome for the event that the back end keeps.
func (h *history) keptFromCalleeHome(c *call, _ *handset) bool {
	kept := h.world.backEnd.ledger(c.id).kept()
	return kept.byHome && !kept.afterPause
}

// toldAfterPause: the phone learned the outcome soon after its node had continued, or after it had left that node. Or
// the send had waited at a paused node, and the call ended in time after that.
func (h *history) toldAfterPause(c *call, p *handset) bool {
	end, sent := c.endedAt[p], max(c.sentAt, c.againAt)
	sendWaited := h.onTroubledNode(c.from, period{sent, sent.Add(reaction)}) &&
		h.onTroubledNode(c.from, period{end.Add(-c.limit - lateness), end})
	return sendWaited || h.onTroubledNode(p, period{end.Add(-lateness), end})
}

// ownNodeAway: a phone of the call has just been connected to a node that was paused or cut off.
func (h *history) ownNodeAway(c *call, p *handset) bool {
	lately := period{h.world.now.Add(-viewsAgree), h.world.now}
	return slices.ContainsFunc(h.world.phones, func(o *handset) bool {
		return (o == p || c.parts[o] != nil) && h.onTroubledNode(o, lately)
	})
}

// callerNotFound: the phone learned the outcome one grace after it had reconnected, and no message with the outcome
// had reached its home by then.
func (h *history) callerNotFound(c *call, p *handset) bool {
	end := c.endedAt[p]
	conn := h.connectionAt(p.device(), end)
	return p != c.from && conn.at > c.sentAt && end.Sub(conn.at) <= config.Timers.Grace+time.Second &&
		h.world.separated(c) && !slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.reaches(p) && r.node == conn.node && r.at > conn.at && r.at.Add(reaction) < end && r.hasEnd()
	})
}

// onTroubledNode reports whether, at some time of a period, the phone's latest home was on a node that was paused or
// cut off.
func (h *history) onTroubledNode(p *handset, during period) bool {
	return slices.ContainsFunc(h.troubles, func(tr trouble) bool {
		return tr.until.Sub(tr.from) > viewsAgree && slices.ContainsFunc(h.atHome(p, tr), during.overlaps)
	})
}

// reaction is how long a message may take from a home to its invitation or its phone, at most.
const reaction = 100 * time.Millisecond

// offer returns the youngest offer that a phone's home had when the call was last sent to the phone.
func (h *history) offer(c *call, p *handset) (offer record, found bool) {
	shown := c.shownAt[p]
	if c.endedAt[p] != 0 && c.endedAt[p] < h.world.now { // the call is sent to it again
		shown = h.world.now
	}
	for _, r := range h.received {
		if r.about(c) && r.Sync.Ring && r.reaches(p) && r.at <= shown && r.sentAt >= offer.sentAt {
			offer, found = r, true
		}
	}
	return offer, found
}

// left reports whether the caller's phone had left the home that sent m, without any message telling that home about
// the move.
func (h *history) left(c *call, m record) bool {
	home := facts.Address{Node: m.From.Node, Device: c.from.device()}
	var leftAt Time
	for _, conn := range h.connections {
		elsewhere := conn.node.View.Self != home.Node
		if conn.phone.device() == home.Device && elsewhere && conn.at < m.sentAt {
			leftAt = conn.at
		}
	}
	return leftAt != 0 && !slices.ContainsFunc(h.received, func(r record) bool {
		news := r.Registered
		moved := news != nil && !news.Raise && news.Place.Node != home.Node && news.Place.Number >= news.Number
		return moved && r.To == home && r.at > leftAt && r.at.Add(reaction) < m.sentAt &&
			news.Number == h.numberAt(home, r.at)
	})
}

// endArrived reports whether a message with a call's outcome has reached the phone's current home early enough for the
// home to pass it on to the phone.
func (h *history) endArrived(c *call, p *handset) bool {
	return slices.ContainsFunc(h.received, func(r record) bool {
		return r.about(c) && r.reaches(p) && r.node == p.node && r.at > p.since && r.at.Add(reaction) < h.world.now &&
			r.hasEnd()
	})
}
