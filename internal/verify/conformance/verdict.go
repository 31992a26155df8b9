package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// A history has the commands and events of one client, in their order.
type history struct {
	name    string
	records []record
	killed  bool // the app was killed, so its calls need not end
}

// A record is a command or an event.
type record struct {
	at      time.Time
	command *command
	event   *event
}

// A side is what one client has seen of one invitation or call.
type side struct {
	name     string // of the client and the ref
	id       string
	killed   bool
	started  string // the command that started it; empty if it came in
	several  bool   // a group or a team, whose outcome may belong to an invitation with another id
	during   period
	grouped  bool // the call has had a third user, so its scenario checks its messages
	shown    int
	outcome  *event
	ended    *event
	sent     []*message
	received []string
}

type message struct {
	text                string
	rejected, delivered bool
}

// verdict checks what clients have seen against the promises of docs/spec.md and docs/apps/calls.md. It returns the
// first few violations. If complete is true, every call must have ended on both sides. hadOutage reports whether a node
// was missing, in which case the two sides may have different kinds of outcome.
func verdict(histories []history, complete bool, hadOutage func(period) bool) error {
	var (
		faults []error
		ids    []string
		byID   = map[string][]*side{}
	)
	for _, h := range histories {
		sides, err := h.sides()
		faults = append(faults, err)
		for _, s := range sides {
			faults = append(faults, s.checkEnd(complete))
			if s.id == "" || s.started == "inviteGroup" {
				continue
			}
			if byID[s.id] == nil {
				ids = append(ids, s.id)
			}
			byID[s.id] = append(byID[s.id], s)
		}
	}
	for _, id := range ids {
		if err := checkSides(byID[id], complete, hadOutage); err != nil {
			faults = append(faults, fmt.Errorf("invitation %s: %w", id, err))
		}
	}
	faults = slices.DeleteFunc(faults, func(err error) bool { return err == nil })
	return errors.Join(faults[:min(len(faults), 5)]...)
}

// sides groups a history by ref. The error names the first event that came twice or too early.
func (h history) sides() (all []*side, err error) {
	byRef, bySend := map[string]*side{}, map[int]*message{}
	sideOf := func(ref string, at time.Time) *side {
		if byRef[ref] == nil {
			byRef[ref] = &side{name: h.name + " " + ref, killed: h.killed, during: period{at, at}}
			all = append(all, byRef[ref])
		}
		return byRef[ref]
	}
	// A new leg has no handshake, and its messages begin again. The scenarios with joins check these themselves.
	joined, peerJoined := map[string]bool{}, map[string]bool{}
	for _, r := range h.records {
		switch c, e := r.command, r.event; {
		case c != nil && c.Do == "join":
			joined[c.Ref] = true
		case e != nil && e.Event == "peerJoined":
			peerJoined[e.Ref] = true
		case c != nil && (joined[c.Ref] || peerJoined[c.Ref]):
		case e != nil && (joined[e.Ref] || peerJoined[e.Ref] && e.Event == "message"):
		case c != nil && (c.Do == "invite" || c.Do == "call" || c.Do == "inviteGroup"):
			s := sideOf(c.Ref, r.at)
			s.started, s.several = c.Do, len(c.Callees) > 1
		case c != nil && c.Do == "send":
			s := sideOf(c.Ref, r.at)
			bySend[c.N] = &message{text: c.Text}
			s.sent = append(s.sent, bySend[c.N])
		case c != nil:
		case e.Event == "result":
			if m := bySend[e.N]; m != nil {
				m.rejected, m.delivered = e.Error != nil, e.Delivered
			}
		case e.Ref != "":
			err = cmp.Or(err, sideOf(e.Ref, r.at).observe(e, r.at))
		}
	}
	return all, err
}

func (s *side) observe(e *event, at time.Time) error {
	if e.ID != "" && s.outcome == nil {
		s.id = e.ID
	}
	switch e.Event {
	case "incoming":
		if s.shown++; s.shown > 1 {
			return fmt.Errorf("%s: %s: it was shown twice", s.name, judge.P3)
		}
	case "outcome":
		if s.outcome != nil {
			return fmt.Errorf("%s: %s: it has a second outcome, %v after %v", s.name, judge.P1, e, s.outcome)
		}
		s.outcome, s.during.to = e, at
	case "ended":
		if s.ended != nil || s.outcome == nil {
			return fmt.Errorf("%s: a call ends once, after its outcome, but got %v", s.name, e)
		}
		s.ended = e
	case "members":
		s.grouped = true
	case "message":
		s.received = append(s.received, e.Text)
	}
	return nil
}

// checkEnd checks that a side has ended if it must have, and that its end fits its outcome.
func (s *side) checkEnd(complete bool) error {
	switch {
	case s.ended != nil && (s.outcome.Outcome == "accepted") == (s.ended.Reason == "NOT_ACCEPTED"):
		return fmt.Errorf("%s: the outcome is %s, but the call has ended as %s", s.name, s.outcome.Outcome, s.ended.Reason)
	case complete && !s.killed && s.ended == nil:
		return fmt.Errorf("%s: %s: the call has not ended", s.name, judge.P2)
	}
	return nil
}

// checkSides compares all sides of one invitation.
func checkSides(sides []*side, complete bool, hadOutage func(period) bool) error {
	var (
		caller       *side
		callerRecord *judge.Record
		callees      []*side
		records      []*judge.Record
		excuse       judge.Excuse
		open         bool
	)
	for _, s := range sides {
		if s.outcome == nil {
			open = true
			continue
		}
		r, err := s.judged()
		if err != nil {
			return err
		}
		excuse.Partitioned = excuse.Partitioned || s.several || hadOutage(s.during)
		if r.Side == invitation.Caller {
			caller, callerRecord = s, r
		} else {
			callees, records = append(callees, s), append(records, r)
		}
	}
	if caller == nil || open || len(callees) == 0 && !complete {
		return nil
	}
	if v := judge.CheckAgreement(callerRecord, records, excuse); v != nil {
		return fmt.Errorf("%s: %w", caller.name, v)
	}
	if len(callees) != 1 || caller.several || caller.grouped {
		return nil
	}
	final := complete && callerRecord.End == device.Accepted
	return errors.Join(checkMessages(caller, callees[0], final), checkMessages(callees[0], caller, final))
}

// checkMessages checks that messages have arrived in order, once and without gaps. If final is true, each message that
// was reported as delivered must have arrived.
func checkMessages(from, to *side, final bool) error {
	sent := slices.DeleteFunc(slices.Clone(from.sent), func(m *message) bool { return m.rejected })
	for i, text := range to.received {
		if i >= len(sent) || sent[i].text != text {
			return fmt.Errorf("%s: message %d is %q, which is not message %d of %s", to.name, i+1, shorten(text), i+1, from.name)
		}
	}
	missing := sent[len(to.received):]
	if i := slices.IndexFunc(missing, func(m *message) bool { return m.delivered }); final && i >= 0 {
		return fmt.Errorf("%s: %q was reported as delivered, but %s lacks it", from.name, shorten(missing[i].text), to.name)
	}
	return nil
}

// outcomeKinds translates the outcomes of the adapter protocol.
var outcomeKinds = map[string]struct {
	event  device.Event
	local  invitation.LocalState
	remote invitation.RemoteState
}{
	"accepted": {device.Accepted, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted},
	"refused":  {device.Refused, invitation.LocalRefusedByRemote, invitation.RemoteRefused},
	"canceled": {device.Canceled, invitation.LocalCanceled, invitation.RemoteCanceled},
	"failed":   {device.Failed, invitation.LocalFailure, invitation.RemoteFailure},
}

// judged checks a side's outcome against the contract's table, and returns it for the comparison with the other side.
func (s *side) judged() (*judge.Record, error) {
	o := s.outcome
	kind, knownKind := outcomeKinds[o.Outcome]
	reason, knownReason := numberOf[invitation.Reason](o.Reason, invitation.Reasons)
	e := judge.Event{Event: kind.event, Reason: invitation.Reason(reason)}
	var knownCode bool
	switch o.Direction {
	case "outgoing":
		e.Side, e.State = invitation.Caller, uint8(kind.local)
		e.Code, knownCode = numberOf[invitation.LocalError](cmp.Or(o.Code, "OK"), invitation.LocalErrors)
	case "incoming":
		e.Side, e.State = invitation.Callee, uint8(kind.remote)
		e.Code, knownCode = numberOf[invitation.RemoteError](cmp.Or(o.Code, "OK"), invitation.RemoteErrors)
	}
	if !knownKind || !knownReason || !knownCode {
		return nil, fmt.Errorf("%s: the contract has no such direction, outcome, reason or code: %v", s.name, o)
	}
	r := &judge.Record{Side: e.Side, Involved: true}
	if v := r.Observe(e); v != nil {
		return nil, fmt.Errorf("%s: %w", s.name, v)
	}
	return r, nil
}

// numberOf returns the number of the value with a name, in an enumeration that has count values.
func numberOf[T interface {
	~uint8
	String() string
}](name string, count uint8) (uint8, bool) {
	for n := range count {
		if T(n).String() == name {
			return n, true
		}
	}
	return 0, false
}
