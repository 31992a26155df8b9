package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/invitation"
)

// An invitation may have ended on another node, and the devices that saw the end may be gone. But the owner of the
// caller's shard stores the outcomes of all nodes. So a machine asks for the stored outcome before it guesses one.

const (
	// StoredTimeout is how long a machine waits for the answer to a [Question]. It is longer than the round trip between
	// distant nodes, and shorter than the second by which an outcome may be late (P2).
	StoredTimeout = 750 * time.Millisecond
	// storedValid is how old an answer may be when a machine guesses an outcome. It is shorter than QuietAfterPause, so
	// that a node asks again after a pause.
	storedValid = 250 * time.Millisecond
	// storedInterval is the time between two questions while the other side of an invitation stays silent.
	storedInterval = 5 * time.Second
)

// Question asks the owner of the caller's shard for the stored outcome of an invitation.
type Question struct {
	ID   invitation.ID
	Home facts.Device // the callee's home that asks; the zero value: the invitation asks
}

// Stored is the answer to a [Question].
type Stored struct {
	Question

	Callee    invitation.User
	ChannelID string
	Outcome   invitation.Outcome // NoOutcome: none is stored
	Reason    invitation.Reason
	Answerer  invitation.Device
}

// isAbout reports whether the outcome can belong to these terms. A send key that is used again gives the same id to
// another call.
func (a *Stored) isAbout(t *protocol.Terms) bool {
	return t != nil && a.Callee == t.Callee && a.ChannelID == t.ChannelID
}

// inquiry is the state of a machine's questions. It is nil until the first question.
type inquiry struct {
	until   Time // the timeout of the open question; 0: none is open
	overAt  Time // when the last question was answered or timed out
	found   facts.Decision
	adopted bool // the invitation has taken its outcome from found
}

// ask sends a question, unless one is open or the last one is at most maxAge old. It returns the inquiry to keep.
func (q *inquiry) ask(s *Step, question Question, maxAge time.Duration) *inquiry {
	switch {
	case !s.View.StoresOutcomes:
		return q
	case q == nil:
		q = new(inquiry)
	case q.open() || s.Now.Sub(q.overAt) <= maxAge:
		return q
	}
	q.until = s.Now.Add(StoredTimeout)
	s.Out = append(s.Out, Effect{Ask: new(question)})
	return q
}

// deadline returns the timeout of the open question, or 0.
func (q *inquiry) deadline() Time {
	if q == nil {
		return 0
	}
	return q.until
}

func (q *inquiry) open() bool { return q.deadline() != 0 }

// expire closes a question that has timed out.
func (q *inquiry) expire(now Time) {
	if q.open() && q.until <= now {
		q.until, q.overAt = 0, now
	}
}

// receive closes the question. It keeps the outcome if the outcome applies to the machine's invitation.
func (q *inquiry) receive(now Time, a *Stored, applies bool) {
	q.until, q.overAt = 0, now
	d := facts.Decision{Answerer: a.Answerer, Outcome: a.Outcome, Reason: a.Reason}
	if applies && strengthOf(d) > max(strengthOf(q.found), strength.Forgotten) {
		q.found = d
	}
}

// stored returns the strongest outcome that an answer has brought, or the zero value.
func (q *inquiry) stored() facts.Decision {
	if q == nil {
		return facts.Decision{}
	}
	return q.found
}

func strengthOf(d facts.Decision) strength.Level { return strength.Of(d.Outcome, d.Reason) }

// ReceiveStored handles the answer to a [Question] of the invitation.
func (v *Invitation) ReceiveStored(s *Step, a *Stored) {
	if v.inquiry != nil {
		mayBeOwn := v.endedAt != 0 && a.Outcome != invitation.Accepted
		v.inquiry.receive(s.Now, a, a.isAbout(v.facts.Invite) && !mayBeOwn)
	}
	v.update(s, nil)
}

// inquire asks for the stored outcome while the invitation asks the callee's side, and adopts a stored accept.
func (v *Invitation) inquire(s *Step) {
	v.inquiry.expire(s.Now)
	if v.asking() && s.Now < v.askUntil {
		v.inquiry = v.inquiry.ask(s, Question{ID: v.id}, storedInterval)
	}
	if stored := v.inquiry.stored(); stored.Outcome == invitation.Accepted {
		v.adoptAccept(s, stored.Answerer)
	}
}

// adoptAccept restores the report "accepted" of a device that cannot repeat it, because its app has restarted or is
// unreachable. The caller's device must still say itself that it has confirmed this device.
func (v *Invitation) adoptAccept(s *Step, name invitation.Device) {
	r := v.facts.Recipient(name)
	confirmed := v.facts.Confirmed == name || v.readClaims().confirmed == name
	if name == "" || !confirmed || r.End == invitation.RemoteAccepted {
		return
	}
	// A device that knows the invitation speaks for itself. The stored accept may belong to an earlier use of the key.
	hasEnd := r.End != invitation.RemoteIdle
	switch {
	case r.Reply == protocol.Refuse, r.Reply == protocol.Accept && hasEnd:
		return
	case r.Seen && !hasEnd && s.View.Members.Reach(r.Place):
		return
	}
	r.End = invitation.RemoteAccepted
	v.facts.Set(r)
	v.inquiry.adopted = true
	v.checkClaims(s) // the report supports a claimed confirm
}

// awaitsStored asks for the stored outcome if the decision d is a guess that another node may know to be wrong. It
// reports whether the decision must wait for the answer.
func (v *Invitation) awaitsStored(s *Step, d facts.Decision) bool {
	ends := d.GaveUp || d.Outcome != invitation.NoOutcome
	callerWasAway := !v.sentHere || v.facts.Caller.Lost || v.caller.Since > v.begun
	mayHaveTwin := callerWasAway || s.View.ResumedAt > v.begun
	if !ends || !mayHaveTwin || strengthOf(d) >= strength.Chosen {
		return false
	}
	v.inquiry = v.inquiry.ask(s, Question{ID: v.id}, storedValid)
	return v.inquiry.open()
}

// prefersStored reports whether the stored outcome replaces the invitation's own decision, which may be the zero value.
func (v *Invitation) prefersStored(own facts.Decision) bool {
	stored := v.inquiry.stored()
	switch {
	case stored.Outcome == invitation.NoOutcome, stored.Outcome == invitation.Accepted:
		return false
	case v.facts.Confirmed != "" || v.readClaims().confirmed != "": // only the confirmed device knows the outcome
		return false
	case stored.Outcome == own.Outcome && stored.Reason == own.Reason:
		return false
	}
	knows := func(r facts.Recipient) bool { return r.Seen && !r.Skipped }
	if !slices.ContainsFunc(v.facts.Recipients, knows) {
		return true
	}
	if own.Outcome == invitation.NoOutcome { // the call rings, and the guess of a node that the caller had left is wrong
		return strengthOf(stored) >= strength.Chosen
	}
	return strengthOf(stored) > strengthOf(own)
}

// endedElsewhere reports whether another node has stored the outcome s or a stronger outcome, and so reports it.
func (v *Invitation) endedElsewhere(s *facts.State) bool {
	q := v.inquiry
	if q == nil || s.Stage != protocol.Ended {
		return false
	}
	same := q.adopted && q.found.Outcome == s.Outcome
	return same || strengthOf(q.found) > strength.Of(s.Outcome, s.Reason)
}

// ReceiveStored handles the answer to a [Question] of the home.
func (h *Home) ReceiveStored(s *Step, a *Stored) {
	if c := h.find(a.ID); c != nil && c.inquiry != nil {
		// A device can report any id, but must not learn the outcomes of other users.
		reportedOnly := c.facts.Invite == nil && a.Callee == h.device.User
		c.inquiry.receive(s.Now, a, reportedOnly || a.isAbout(c.facts.Invite))
		c.update(s, nil)
	}
	h.finish(s)
}

// inquire asks for the stored outcome if the home is due to end the invitation by itself, or if the caller's side has
// been silent for a while. It returns the stored outcome, if an answer has brought one.
func (c *incoming) inquire(s *Step, due bool, silentSince Time) (stored facts.Decision, known bool) {
	question := Question{ID: c.id, Home: c.home.device}
	switch stored = c.inquiry.stored(); {
	case stored.Outcome != invitation.NoOutcome:
		return stored, true
	case due:
		c.inquiry = c.inquiry.ask(s, question, storedValid)
	case silentSince != 0 && s.Now.Sub(silentSince) >= storedInterval:
		c.inquiry = c.inquiry.ask(s, question, storedInterval)
	}
	return stored, false
}

// adopt ends the invitation for the device with a stored outcome, and reports whether it could. It cannot if this
// device has accepted, because only a message of the invitation may commit an accept.
func (c *incoming) adopt(stored facts.Decision) bool {
	switch r := c.recipient(); {
	case stored.Outcome != invitation.Accepted:
		stored.Number = c.facts.Caller.Number
		c.facts.Decision = stored
	case stored.Answerer == r.Name:
		return false
	default:
		r.HomeReason = invitation.AnsweredElsewhere
		c.facts.Set(r)
	}
	c.deriveState()
	return true
}

// closeWithStored is adopt for an invitation without a caller's side, which needs no report of the device.
func (c *incoming) closeWithStored(s *Step, stored facts.Decision) bool {
	f := facts.Facts{Decision: stored}
	why := endReason(f.State(), c.home.device.Name)
	n := endedNotice(c.id, why)
	switch {
	case why != invitation.NoReason:
	case stored.Outcome == invitation.Refused: // by this device
		n.Remote, n.Code = invitation.RemoteRefused, 0
	default:
		return false
	}
	c.close(s, n)
	return true
}
