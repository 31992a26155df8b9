package homes

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/cache"
	"github.com/ringfleet/ringfleet/invitation"
)

// The back end can stop an invitation whose send has not arrived yet, because may-invite is still deciding, or because
// the caller's device is between two nodes. The host notes the id first, and then tells the invitation's actor. An
// actor that is created later finds the note.

const (
	// stopTime is how long a note applies. It is the longest time for which an invitation can ring, or wait for its
	// caller's device.
	stopTime = 10 * time.Minute
	// maxStops bounds the notes. Above it the older half is dropped.
	maxStops = 100_000
)

// Stop is the back end's wish that an invitation ends.
type Stop struct {
	ID   invitation.ID   // the id of the invitation, or of the group call into which it leads
	User invitation.User // the caller or the callee; the invitations of other users go on
	// Named is set if the back end has named the id. Otherwise the stop spares a send whose question is asked later,
	// because that is a new call with the same key.
	Named bool
}

// stops are the notes of a host.
type stops struct {
	// askedUntil has the latest [protocol.Call.AskedAt] that each note stops.
	askedUntil cache.Cache[stopKey, int64]
	// expires is the mono.Time at which the newest note expires. After it a send needs no lookup.
	expires atomic.Int64
}

type stopKey struct {
	id   invitation.ID
	user invitation.User
}

// stop is the input of an invitation for [Host.StopInvitation].
type stop struct {
	inspect[bool]

	user invitation.User
}

// StopInvitation cancels an invitation that is on this node, or whose send arrives later. found reports whether the
// invitation is here, and wasLive whether it had neither ended nor been canceled. An actor must not call it. It fails
// only when ctx is done.
func (h *Host) StopInvitation(ctx context.Context, s Stop) (found, wasLive bool, err error) {
	key, askedUntil := stopKey{s.ID, s.User}, h.options.WallClock().UnixMilli()
	if s.Named {
		askedUntil = math.MaxInt64
	}
	if earlier, left := h.stops.askedUntil.Get(key); left > 0 {
		askedUntil = max(askedUntil, earlier)
	}
	h.stops.askedUntil.Put(key, askedUntil, stopTime)
	h.stops.expires.Store(int64(h.Now().Add(stopTime)))

	m := stop{inspect[bool]{make(chan *bool, 1)}, s.User}
	if !h.invitations.TellLive(s.ID, m) {
		return false, false, nil
	}
	live, err := awaitReply(ctx, h, m.reply)
	return live != nil, live != nil && *live, err
}

// Stopped reports whether [Host.StopInvitation] applies to a send of a device.
func (h *Host) Stopped(d facts.Device, send *protocol.Call) bool {
	if !h.hasStops() {
		return false
	}
	askedAt := send.AskedAt
	if send.Continues() { // its first question was asked before any note
		askedAt = 0
	}
	return h.stopApplies(send.Parties(d.User, d.Name), askedAt)
}

func (h *Host) hasStops() bool {
	expires := h.stops.expires.Load()
	return expires != 0 && int64(h.Now()) < expires
}

// stopApplies reports whether a note stops an invitation whose question was asked at a time.
func (h *Host) stopApplies(t *protocol.Terms, askedAt int64) bool {
	for _, id := range t.IDs() {
		for _, user := range []invitation.User{t.Caller, t.Callee} {
			if askedUntil, left := h.stops.askedUntil.Get(stopKey{id, user}); left > 0 && askedAt <= askedUntil {
				return true
			}
		}
	}
	return false
}

// applyStop cancels the invitation, unless it belongs to other users.
func (a *invitationActor) applyStop(m stop) {
	if t := a.machine.Facts().Invite; t != nil && t.Caller != m.user && t.Callee != m.user {
		m.reply <- nil
		return
	}
	m.reply <- new(a.machine.Stop())
}

// applyEarlierStop cancels the invitation if m has a send that was stopped before it arrived.
func (a *invitationActor) applyEarlierStop(m *home.ToInvitation) {
	if m.FromDevice == nil || m.FromDevice.Call == nil {
		return
	}
	if send := m.FromDevice.Call; send.Request == protocol.Send && a.host.Stopped(m.Caller.Device, send) {
		a.machine.Stop()
	}
}

// receiveFacts passes a message of the callee's side to the invitation. After a change of nodes that message can bring
// the terms. The invitation then goes on even if may-invite refuses the repeated send, so it looks for stops here.
func (a *invitationActor) receiveFacts(s *home.Step, m *facts.Message) {
	h, f := a.host, a.machine.Facts()
	lackedTerms := f.Invite == nil
	a.machine.Receive(s, m)
	if !lackedTerms || f.Invite == nil {
		return
	}
	if h.hasStops() && h.stopApplies(f.Invite, 0) && a.machine.Stop() {
		a.machine.Update(s)
	}
	if calls := h.options.Calls; calls != nil && calls.Recovered != nil && f.Invite.Tag != "" {
		var age time.Duration
		if deadline := f.Deadlines[protocol.Offering]; deadline != 0 {
			age = s.Now.Sub(deadline) + f.Invite.Timers.NoResponse
		}
		calls.Recovered(f.Invite, age)
	}
}
