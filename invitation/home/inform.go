package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The messages of an invitation to the homes of its recipients. Each home is sent what is new to it, and again what it
// has not answered. Repeated messages go to the directory, too, because a device may have connected to another node.

// topic is the subject of a message to a recipient's home.
type topic uint8

const (
	aboutNothing   topic = iota
	aboutQuestion        // a question: which facts does the home have?
	aboutOffer           // the device may show the invitation
	aboutElsewhere       // another device has answered
	aboutConfirm         // the accept is confirmed
	aboutEnd
	aboutSettled
)

// sentTopic is the last message that a home was sent.
type sentTopic struct {
	number   uint64 // the number of the device's place
	topic    topic
	answered bool // the home has sent its facts
}

// topic returns the subject of the next message to a recipient's home.
func (v *Invitation) topic(r *facts.Recipient, mayRing bool) topic {
	switch {
	case v.askUntil != 0:
		return aboutQuestion
	case v.settled:
		return aboutSettled
	case v.state.Stage == invitation.Ended:
		return aboutEnd
	case v.state.Stage >= invitation.Accepting && v.state.Answerer != r.Name:
		return aboutElsewhere
	case v.state.Stage == invitation.Confirmed:
		return aboutConfirm
	case v.state.Stage == invitation.Accepting:
		return aboutNothing
	case r.Seen || !mayRing:
		return aboutNothing
	}
	return aboutOffer
}

// awaited reports whether the answer of a recipient to a topic is missing.
func (v *Invitation) awaited(s *Step, t topic, r *facts.Recipient) bool {
	switch t {
	case aboutQuestion:
		return v.silent(s, r) || v.awaitsAccept() && r.Name == v.claims.confirmed
	case aboutOffer:
		return !r.Seen && !r.Skipped && !r.Place.Empty
	case aboutElsewhere, aboutConfirm, aboutEnd:
		return r.End == invitation.RemoteIdle && !r.Skipped && (r.Seen || !r.Place.Empty)
	default:
		return false
	}
}

// silent reports whether a reachable home of a recipient has not answered the question for its facts.
func (v *Invitation) silent(s *Step, r *facts.Recipient) bool {
	return !r.Place.Empty && !v.informed.get(r.Name).answered && s.View.Members.Has(r.Place.Node)
}

// finishAsking ends the question for facts when the directory has returned the homes and each of them has answered, or
// at askUntil.
func (v *Invitation) finishAsking(s *Step) {
	if v.awaitsAccept() {
		return
	}
	silent := slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return v.silent(s, &r) })
	// A back end waits for the answer to its cancel. If its call has never rung, the directory's answer cannot change
	// that.
	withdrawn := v.caller.Device.Name == invitation.Agent && v.facts.Cancel != invitation.NoReason &&
		v.facts.Deadlines[invitation.Ringing] == 0
	if !silent && (!v.callee.unconfirmed || withdrawn) || s.Now >= v.askUntil {
		v.askUntil = 0
	}
}

// mayRing reports whether phones may ring: the caller's device is connected to this node, the send rate allows the
// call, and its time is not over.
func (v *Invitation) mayRing(s *Step) bool {
	return !v.facts.Caller.Lost && !s.View.Quiet && !v.uncounted() && !v.resumedTooLate(s.Now)
}

// resumedTooLate reports whether the invitation was resumed with its time over. A device reports that as one
// millisecond, which is long enough for an offer to reach a home on the same node.
func (v *Invitation) resumedTooLate(now Time) bool {
	if v.sentHere {
		return false
	}
	return v.state.Stage <= invitation.Ringing && v.state.Deadline <= now.Add(time.Millisecond)
}

// allReported reports whether every device has reported its end, so that the invitation can be removed everywhere.
func (v *Invitation) allReported(s *Step) bool {
	f := &v.facts
	if f.CallerEnd == invitation.LocalIdle || v.state.Stage != invitation.Ended {
		return false
	}
	seen := f.Deadlines[invitation.Ringing] != 0
	if seen && !slices.ContainsFunc(f.Recipients, func(r facts.Recipient) bool {
		return r.Seen || r.Skipped || r.End != invitation.RemoteIdle
	}) {
		return false // a device that shows the invitation is yet to connect
	}
	if !v.callee.offline && len(f.Recipients) == 0 {
		return false
	}
	return !slices.ContainsFunc(f.Recipients, func(r facts.Recipient) bool { return v.awaited(s, aboutEnd, &r) })
}

// inform sends the recipients what is new, and repeats what was not answered. in is the message that caused it, or nil.
func (v *Invitation) inform(s *Step, in *facts.Message) {
	f, mayRing := v.supportedFacts(), v.mayRing(s)
	ringing, asking := v.state.Stage <= invitation.Ringing, v.askUntil != 0
	v.followDirectory(s, ringing && !asking)
	due := v.due(s, mayRing)
	sync := facts.Sync{
		ID: v.id, Side: invitation.Callee, WantReply: due || asking, Ring: ringing && !asking && mayRing, Settled: v.settled,
	}
	for i := range f.Recipients {
		r := &f.Recipients[i]
		was := v.informed.get(r.Name)
		now := sentTopic{r.Place.Number, v.topic(r, mayRing), was.answered}
		awaited := v.awaited(s, now.topic, r)
		wants := in != nil && in.Sync.WantReply && (in.From.Device.Name == r.Name || in.From.Device.Name == "")
		if !s.View.Members.Reach(r.Place) || r.Skipped && !wants {
			continue
		}
		v.informed.set(r.Name, now)
		news := now.topic != was.topic && (awaited || now.topic == aboutSettled)
		if wants || due && awaited || now.number != was.number || news {
			theirs := sync
			theirs.Facts = f.For(r.Name)
			if was.answered && now.number == was.number && !due && !wants { // the home knows the terms
				theirs.Facts.Invite = nil
			}
			s.sendSync(v.address(s), facts.Address{
				Node: r.Place.Node, Device: facts.Device{User: f.Invite.Callee, Name: r.Name},
			}, &theirs)
		}
	}
	if ringing && !asking && !mayRing {
		return // the directory would forward an offer that makes no phone ring
	}
	c, directory := &v.callee, s.directory(f.Invite.Callee)
	release := v.state.Stage == invitation.Ended && c.counted && !c.released
	c.released = c.released || release
	if due || release || ringing && c.directory == (facts.Member{}) {
		sync.Facts = f
		s.sendSync(v.address(s), directory, &sync)
	}
	c.directory = directory.Node
}

// followDirectory starts again with the directory if another member owns the callee's part of it. It also does if an
// offline callee is being called and the node is quiet: the node may have missed that the callee has connected.
func (v *Invitation) followDirectory(s *Step, offers bool) {
	c := &v.callee
	moved := c.directory != (facts.Member{}) && c.directory != s.View.Owner(v.facts.Invite.Callee)
	if (moved || offers && c.offline && s.View.Quiet) && !c.unconfirmed {
		c.unconfirmed, v.retry = true, retry{at: s.Now}
	}
}

// due reports whether to repeat what was not answered.
func (v *Invitation) due(s *Step, mayRing bool) bool {
	if !v.awaits(s, mayRing) {
		v.retry = retry{}
		return false
	}
	c := &v.callee
	unanswered := len(v.facts.Recipients) == 0 && !c.offline // a home answers only when its phone does
	urgent := v.state.Stage < invitation.Ended || c.unconfirmed || unanswered
	for i := range v.facts.Recipients {
		r := &v.facts.Recipients[i]
		urgent = urgent || v.awaited(s, v.topic(r, mayRing), r) && s.View.Members.Reach(r.Place)
	}
	switch {
	case urgent && v.askUntil == 0 && !c.unconfirmed && (unanswered || v.reached(s)): // probably only phones are slow
		return v.retry.due(s.Now, retryPhone)
	case c.offline && !c.unconfirmed && v.state.Stage < invitation.Ended && v.askUntil == 0:
		// the directory reports when a device connects
		return v.retry.due(s.Now, retryRinging)
	case urgent:
		return v.retry.due(s.Now, 0)
	}
	return v.retry.due(s.Now, retrySettled)
}

// awaits reports whether an answer of the callee's side is missing.
func (v *Invitation) awaits(s *Step, mayRing bool) bool {
	f, c := &v.facts, &v.callee
	for i := range f.Recipients {
		if r := &f.Recipients[i]; v.awaited(s, v.topic(r, mayRing), r) {
			return true
		}
	}
	switch {
	case v.state.Stage < invitation.Ended && c.unconfirmed:
		return true
	case v.awaitsAccept():
		return true
	case v.state.Stage <= invitation.Ringing && !v.reached(s): // devices that connect must ring, too
		return true
	case len(f.Recipients) == 0 && !(c.offline && v.state.Stage == invitation.Ended):
		return true
	}
	// Only the confirmed device knows how a confirmed invitation ends, wherever it is connected.
	return v.state.Stage == invitation.Confirmed && !s.View.Members.Reach(f.Recipient(f.Confirmed).Place)
}
