package conformance

import (
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file has the ways in which a scenario waits for events and checks them. A pattern is an event with only some
// fields set. It matches every event that has the same values in those fields.

// sends is the pattern of a frame from the client.
func sends(kind string) event { return event{Event: "sends", State: kind} }

// gets is the pattern of a frame from the node.
func gets(kind string) event { return event{Event: "gets", State: kind} }

func connection(state string) event { return event{Event: "connection", State: state} }

// difference describes the first field in which an event does not match a pattern. It is empty if the event matches.
func difference(e, pattern event) string {
	got, want := reflect.ValueOf(e), reflect.ValueOf(pattern)
	for i := range want.NumField() {
		if !want.Field(i).IsZero() && !reflect.DeepEqual(got.Field(i).Interface(), want.Field(i).Interface()) {
			return fmt.Sprintf("%s is %s, want %s", want.Type().Field(i).Name,
				shorten(fmt.Sprintf("%#v", got.Field(i))), shorten(fmt.Sprintf("%#v", want.Field(i))))
		}
	}
	return ""
}

func matcher(patterns ...event) func(event) bool {
	return func(e event) bool {
		return slices.ContainsFunc(patterns, func(p event) bool { return e.Event == p.Event && difference(e, p) == "" })
	}
}

func describe(pattern event) string {
	if pattern.Event == "sends" || pattern.Event == "gets" {
		return fmt.Sprintf("a frame %s that the client %s", pattern.State, pattern.Event)
	}
	return "the event " + shorten(pattern.String())
}

// mark returns the position of the phone's next event.
func (p *phone) mark() int { return len(p.log.Events()) }

func (p *phone) awaitFunc(from int, what string, match func(event) bool) event {
	ctx, cancel := p.s.patience()
	defer cancel()
	e, _, err := p.log.Wait(ctx, from, what, match)
	p.s.require(err == nil, "%s: %w", p.name, err)
	return e
}

// awaitFrom returns the first event after a mark that matches one of the patterns.
func (p *phone) awaitFrom(mark int, patterns ...event) event {
	what := describe(patterns[0])
	for _, pattern := range patterns[1:] {
		what += " or " + describe(pattern)
	}
	return p.awaitFunc(mark, what, matcher(patterns...))
}

// await returns the first event that matches one of the patterns, which may have come already.
func (p *phone) await(patterns ...event) event { return p.awaitFrom(0, patterns...) }

// awaitCount returns the events that match a pattern, as soon as there are at least n.
func (p *phone) awaitCount(n int, pattern event) []event {
	count, match := 0, matcher(pattern)
	p.awaitFunc(0, fmt.Sprintf("%d times %s", n, describe(pattern)), func(e event) bool {
		if match(e) {
			count++
		}
		return count >= n
	})
	return p.seen(0, pattern)
}

// seen returns the events since a mark that match a pattern.
func (p *phone) seen(mark int, pattern event) (found []event) {
	match := matcher(pattern)
	for _, e := range p.log.Events()[mark:] {
		if match(e) {
			found = append(found, e)
		}
	}
	return found
}

// never requires that no event since a mark matches a pattern.
func (p *phone) never(mark int, pattern event) {
	if found := p.seen(mark, pattern); len(found) > 0 {
		p.s.require(false, "%s: did not want %s: %s", p.name, describe(pattern), shorten(found[0].String()))
	}
}

// same requires that an event matches a pattern, and has no error.
func (p *phone) same(e, pattern event) event {
	diff := difference(e, pattern)
	if e.Error != nil {
		diff = "it has an error"
	}
	p.s.require(diff == "", "%s: %s in %s", p.name, diff, shorten(e.String()))
	return e
}

// outcome waits for the outcome of a ref, and compares it with a pattern.
func (p *phone) outcome(ref string, pattern event) event {
	return p.same(p.await(event{Event: "outcome", Ref: ref}), pattern)
}

// ended waits for the end of a call, and compares it with a pattern.
func (p *phone) ended(ref string, pattern event) event {
	return p.same(p.await(event{Event: "ended", Ref: ref}), pattern)
}

// rings waits until the phone's outgoing call or invitation rings at the other side, and returns its id.
func (p *phone) rings(ref string) string {
	e := p.await(event{Event: "state", Ref: ref, State: "ringing"}, event{Event: "outcome", Ref: ref})
	p.s.require(e.Event == "state" && e.ID != "", "%s: %s must ring and have an id, but got %v", p.name, ref, e)
	return e.ID
}

// shown waits until the phone shows the invitation with an id, and returns the event.
func (p *phone) shown(id string) event {
	return p.same(p.await(event{Event: "incoming", ID: id}), event{Ref: "in:" + id})
}

// roundTrip sends a request, and waits for the node's answer. By then the client has handled the node's earlier frames,
// and the node has read the client's earlier frames.
func (p *phone) roundTrip() { p.do(command{Do: "doNotDisturb"}) }

// clientFrame decodes a frame that matches [sends].
func (p *phone) clientFrame(e event) *clientpb.ClientFrame {
	frame := new(clientpb.ClientFrame)
	p.s.check(protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal([]byte(e.Text), frame))
	return frame
}

// resumes waits until the client has logged in again after a mark, and requires that it has resumed its session.
func (p *phone) resumes(mark int) {
	login := p.clientFrame(p.awaitFrom(mark, sends("login"))).GetLogin()
	p.s.require(login.GetResume() && login.GetStamp() != 0 && login.GetDevice() == p.device && login.GetUser() == p.user,
		"%s: the Login must resume with the stamp, the device and the user, but it is %v", p.name, login)
	p.awaitFrom(mark, gets("welcome"))
}

// invite sends an invitation, and returns the callee's ref when it rings.
func (p *phone) invite(ref string, callee *phone) string {
	p.do(command{Do: "invite", Ref: ref, Callee: callee.user})
	return callee.shown(p.rings(ref)).Ref
}

// call makes a call, and returns the callee's ref when it rings.
func (p *phone) call(ref string, callee *phone) string {
	p.do(command{Do: "call", Ref: ref, Callees: []string{callee.user}})
	return callee.shown(p.rings(ref)).Ref
}

// A line is a call or an invitation between two phones, with the ref by which each phone knows it.
type line struct{ caller, callee lineEnd }

type lineEnd struct {
	*phone
	ref string
}

func between(caller *phone, out string, callee *phone, in string) line {
	return line{lineEnd{caller, out}, lineEnd{callee, in}}
}

// dial makes a call that rings.
func dial(caller *phone, ref string, callee *phone) line {
	return between(caller, ref, callee, caller.call(ref, callee))
}

// sides returns the tested SDK's end of the line, and the other end.
func (l line) sides() (tested, other lineEnd) {
	if l.caller.s.role == asCaller {
		return l.caller, l.callee
	}
	return l.callee, l.caller
}

// outcomes waits for both outcomes, and compares them with a pattern.
func (l line) outcomes(pattern event) {
	l.caller.outcome(l.caller.ref, pattern)
	l.callee.outcome(l.callee.ref, pattern)
}

var (
	accepted = event{Outcome: "accepted"}
	refused  = event{Outcome: "refused"}
	busy     = event{Outcome: "refused", Reason: "CALLEE_BUSY"}
	canceled = event{Outcome: "canceled", Reason: "CALLER_CANCELED"}
)

// accept has the callee accept, and waits until both sides know the outcome.
func (l line) accept() line {
	l.callee.do(command{Do: "accept", Ref: l.callee.ref})
	l.outcomes(accepted)
	return l
}

// say sends a message, and waits until the other end has it.
func (e lineEnd) say(to lineEnd, text string) {
	mark := to.mark()
	e.same(e.do(command{Do: "send", Ref: e.ref, Text: text}), event{Delivered: true})
	to.same(to.awaitFrom(mark, event{Event: "message", Ref: to.ref}), event{Text: text, From: e.user})
}

// hangUp hangs up, and waits for the end on both sides.
func (e lineEnd) hangUp(other lineEnd, text string) {
	e.do(command{Do: "hangUp", Ref: e.ref, Text: text})
	e.ended(e.ref, event{Reason: "HUNG_UP", By: "self", Text: text})
	other.ended(other.ref, event{Reason: "HUNG_UP", By: "peer", Text: text})
}

// talk sends a message in each direction of an accepted call, and hangs up.
func (l line) talk() {
	l.caller.say(l.callee, "hello")
	l.callee.say(l.caller, "hello to you")
	l.caller.hangUp(l.callee, "bye")
}
