package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the messages from an invitation to the homes of its recipients. A home gets a message when there is
// news for it, and again while it has not answered. Repetitions also go to the directory, because a device may have
// changed nodes.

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

// sentTopic is the last message that was sent to a home.
type sentTopic struct {
	number   uint64 // the epoch of the device's location
	topic    topic
	answered bool // the home has sent its facts
}

// topic returns the subject of the next message to a recipient's home.
func (v *Invitation) topic(r *facts.Recipient, mayRing bool) topic {
	switch {
	case v.asking():
		return aboutQuestion
	case v.settled:
		return aboutSettled
	case v.state.Stage == protocol.Ended:
		return aboutEnd
	case v.state.Stage >= protocol.Accepting && v.state.Answerer != r.Name:
		return aboutElsewhere
	case v.state.Stage == protocol.Confirmed:
		return aboutConfirm
	case v.state.Stage == protocol.Accepting:
		return aboutNothing
	case r.Seen || !mayRing:
		return aboutNothing
	}
	return aboutOffer
}

// awaited reports whether a recipient has yet to answer a message with the given topic.
func (v *Invitation) awaited(s *Step, t topic, r *facts.Recipient) bool {
	switch t {
	case aboutQuestion:
		return v.silent(s, r) || v.awaitsAccept() && r.Name == v.claims.confirmed
	case aboutOffer:
		return !r.Seen && !r.Skipped && !r.Place.Empty
	case aboutElsewhere, aboutConfirm, aboutEnd:
		mayShow := r.Seen || !r.Place.Empty
		return mayShow && r.End == invitation.RemoteIdle && !r.Skipped
	default:
		return false
	}
}

// silent reports whether a reachable home of a recipient has not answered the request for its facts.
func (v *Invitation) silent(s *Step, r *facts.Recipient) bool {
	return !r.Place.Empty && !v.informed.get(r.Name).answered && s.View.Members.Has(r.Place.Node)
}

// finishAsking stops asking for facts when the directory has returned the homes and each of them has answered, or at
// askUntil. It also waits for the stored outcome.
func (v *Invitation) finishAsking(s *Step) {
	if v.awaitsAccept() {
		return
	}
	silent := slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return v.silent(s, &r) })
	ownerSilent := v.callee.unconfirmed || v.inquiry.open()
	awaitsOwner := ownerSilent && !v.withdrawn()
	allAnswered := !silent && !awaitsOwner
	if allAnswered || s.Now >= v.askUntil {
		v.askUntil = 0
	}
}

// withdrawn reports whether a back end has canceled its call before any phone rang. The back end waits for the answer
// to its cancel, and the directory's answer could not change the outcome.
func (v *Invitation) withdrawn() bool {
	return v.caller.Device.Name == invitation.Agent &&
		v.facts.Cancel != invitation.NoReason &&
		v.facts.Deadlines[protocol.Ringing] == 0
}

// mayRing reports whether phones may ring: the caller's device is connected to this node, the send rate allows the
// call, its time is not over, and no decision to end it is waiting.
func (v *Invitation) mayRing(s *Step) bool {
	over := v.heldUntil != 0 || v.resumedTooLate(s.Now)
	return !v.facts.Caller.Lost && !s.View.Quiet && !v.uncounted() && !over
}

// resumedTooLate reports whether the invitation was resumed with no time left. A device reports "no time left" as one
// millisecond. Without this check, that millisecond would be long enough for an offer to reach a home on the same node.
func (v *Invitation) resumedTooLate(now Time) bool {
	if v.sentHere {
		return false
	}
	return v.state.Stage <= protocol.Ringing && v.state.Deadline <= now.Add(time.Millisecond)
}

// allReported reports whether every device has reported its outcome, so that the invitation can be removed everywhere.
func (v *Invitation) allReported(s *Step) bool {
	f := &v.facts
	if f.CallerEnd == invitation.LocalIdle || v.state.Stage != protocol.Ended {
		return false
	}
	rang := f.Deadlines[protocol.Ringing] != 0 && !v.rangByPush
	reported := func(r facts.Recipient) bool { return r.Seen || r.Skipped || r.End != invitation.RemoteIdle }
	if rang && !slices.ContainsFunc(f.Recipients, reported) {
		return false // the device that shows the invitation has not reconnected yet
	}
	if v.calleeSilent() {
		return false
	}
	return !slices.ContainsFunc(f.Recipients, func(r facts.Recipient) bool { return v.awaited(s, aboutEnd, &r) })
}

// inform sends the new facts to the callee's side, and repeats what was not answered. `in` is the message that caused
// this call, or nil.
func (v *Invitation) inform(s *Step, in *facts.Message) {
	mayRing := v.mayRing(s)
	offers := v.state.Stage <= protocol.Ringing && !v.asking()
	v.followDirectory(s, offers)
	sentBefore := v.retry.repeats()
	repeat := v.repeatDue(s, mayRing)
	if repeat && sentBefore {
		repeat = s.MayRepeat(v.calleeNode(s), v.callee.directory)
		if !repeat && v.state.Reason == invitation.Expired { // the callee's home has that deadline, too
			v.retry.giveWay(s, v.calleeNode(s))
		}
	}
	sync := facts.Sync{
		ID:        v.id,
		Side:      invitation.Callee,
		Facts:     v.supportedFacts(),
		WantReply: repeat || v.asking(),
		Ring:      offers && mayRing,
		Settled:   v.settled,
	}
	for i := range v.facts.Recipients {
		r := &v.facts.Recipients[i]
		v.informHome(s, r, v.topic(r, mayRing), &sync, repeat, wantsReply(in, r.Name))
	}
	if offers && !mayRing {
		return // the directory would forward an offer that makes no phone ring
	}
	v.informDirectory(s, &sync, repeat)
}

// calleeNode returns the node of the first connected device of the callee; zero: none is known.
func (v *Invitation) calleeNode(s *Step) facts.Member {
	for i := range v.facts.Recipients {
		if place := v.facts.Recipients[i].Place; s.View.Members.Reach(place) {
			return place.Node
		}
	}
	return facts.Member{}
}

// wantsReply reports whether the received message `in` asks for a reply to a recipient's home. A request from the
// directory asks for a reply to all recipients. The message may be nil.
func wantsReply(in *facts.Message, recipient invitation.Device) bool {
	return in != nil && in.Sync.WantReply && (in.From.Device.Name == recipient || fromDirectory(in))
}

// informHome sends sync to a recipient's home if that home needs it. repeat is set if it is time to repeat unanswered
// messages, and asked if the home or the directory has asked for this message.
func (v *Invitation) informHome(s *Step, r *facts.Recipient, t topic, sync *facts.Sync, repeat, asked bool) {
	if !s.View.Members.Reach(r.Place) || r.Skipped && !asked {
		return
	}
	was := v.informed.get(r.Name)
	awaited := v.awaited(s, t, r)
	v.informed.set(r.Name, sentTopic{number: r.Place.Number, topic: t, answered: was.answered})

	reconnected := r.Place.Number != was.number
	news := t != was.topic && (awaited || t == aboutSettled)
	unanswered := repeat && awaited
	if !asked && !reconnected && !news && !unanswered {
		return
	}
	theirs := *sync
	theirs.Facts = sync.Facts.For(r.Name)
	theirs.LeaseTerm = v.grantLease(s, r)
	if knowsTerms := was.answered && !reconnected; knowsTerms && !repeat && !asked {
		theirs.Facts.Invite = nil
	}
	to := facts.Address{Node: r.Place.Node, Device: facts.Device{User: v.facts.Invite.Callee, Name: r.Name}}
	s.sendSync(v.address(s), to, &theirs)
}

// informDirectory sends sync to the callee's part of the directory: the first offer, each repetition, and the outcome
// of an invitation that the directory counts toward the callee's limit. The directory also gets the outcome if the
// caller's device has missed it, because that device may resume the invitation on another node.
func (v *Invitation) informDirectory(s *Step, sync *facts.Sync, repeat bool) {
	c := &v.callee
	directory := s.directory(v.facts.Invite.Callee)
	firstOffer := v.state.Stage <= protocol.Ringing && c.directory == (facts.Member{})
	callerMissed := v.facts.Caller.Lost && v.facts.CallerEnd == invitation.LocalIdle
	release := v.state.Stage == protocol.Ended && (c.counted || callerMissed) && !c.released
	if firstOffer || repeat || release {
		s.sendSync(v.address(s), directory, sync)
	}
	c.released = c.released || release
	c.directory = directory.Node
}

// followDirectory restarts the exchange with the directory if another member now owns the callee's part of the
// directory. It also restarts the exchange if an offline callee is being called while ringing is suspended
// (View.Quiet), because the node may have missed that the callee has connected.
func (v *Invitation) followDirectory(s *Step, offers bool) {
	c := &v.callee
	moved := c.directory != (facts.Member{}) && c.directory != s.View.Owner(v.facts.Invite.Callee)
	mayHaveMissedLogin := offers && c.offline && s.View.Quiet
	if !c.unconfirmed && (moved || mayHaveMissedLogin) {
		c.unconfirmed = true
		v.retry = retry{at: s.Now}
	}
}

// repeatDue reports whether it is time to repeat what was not answered, and sets the timer of the next repetition. The
// interval depends on whose answer is missing.
func (v *Invitation) repeatDue(s *Step, mayRing bool) bool {
	if !v.awaitsAnswer(s, mayRing) {
		v.retry = retry{}
		return false
	}
	c := &v.callee
	live := v.state.Stage < protocol.Ended
	silent := v.calleeSilent() // a home answers only when its phone does
	urgent := live || c.unconfirmed || silent
	for i := range v.facts.Recipients {
		r := &v.facts.Recipients[i]
		urgent = urgent || v.awaited(s, v.topic(r, mayRing), r) && s.View.Members.Reach(r.Place)
	}
	awaitsNode := v.asking() || c.unconfirmed // a home or the directory should answer at once
	switch {
	case !urgent:
		return v.retry.due(s.Now, retrySettled)
	case awaitsNode:
		return v.retry.due(s.Now, backoff)
	case silent || v.reached(s): // probably only phones are slow
		return v.retry.due(s.Now, retryPhone)
	case live && c.offline: // the directory reports when a device connects
		return v.retry.due(s.Now, retryRinging)
	}
	return v.retry.due(s.Now, backoff)
}

// awaitsAnswer reports whether an answer of the callee's side is missing.
func (v *Invitation) awaitsAnswer(s *Step, mayRing bool) bool {
	f, c := &v.facts, &v.callee
	for i := range f.Recipients {
		if r := &f.Recipients[i]; v.awaited(s, v.topic(r, mayRing), r) {
			return true
		}
	}
	switch {
	case v.state.Stage < protocol.Ended && c.unconfirmed:
		return true
	case v.awaitsAccept():
		return true
	case v.state.Stage <= protocol.Ringing && !v.reached(s): // devices that connect must ring, too
		return true
	case len(f.Recipients) == 0 && (!c.offline || v.state.Stage < protocol.Ended): // no device is known yet
		return true
	}
	// Only the confirmed device knows how a confirmed invitation ends, wherever it is connected.
	return v.state.Stage == protocol.Confirmed && !s.View.Members.Reach(f.Recipient(f.Confirmed).Place)
}
