package apihandlers

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/emptypb"

	homecall "github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The members of a call hold a copy of the record of each ring into that call. A copy may come from an old ticket, so
// all that the nodes know outranks it, and it resumes only an invitation that a device of the callee still shows.
// The one exception is a return that has not reached the adder yet, because nothing else would end the members' wait.

// ring returns the copy for the members. Its record changes only with the state, because each change costs a ticket.
func (g *guest) ring() homecall.Ring {
	c := g.call
	r := &Record{key: c.key, state: released, call: c.snapshot(), limits: c.timeLimits()}
	if len(r.call.Invitations) == 0 {
		return homecall.Ring{}
	}
	left := r.call.Invitations[0].Remaining
	r.call.Invitations[0].Remaining = 0
	if left > 0 || g.failed() {
		left += r.overtime()
	}
	data, _ := EncodeRecord(r) // without a copy the members only wait
	return homecall.Ring{Record: string(data), For: left}
}

// overtime returns how long the members hold a ring past its deadline.
func (r *Record) overtime() time.Duration {
	if adds := r.call.Addition; adds != nil && adds.For.Returns {
		return returnTime
	}
	return 0
}

func (r *Record) ringTerms() *invitation.Terms {
	callee := r.call.Invitations[0].Callee
	return &invitation.Terms{ID: r.key.id(), Caller: r.key.caller, Callee: callee, Adds: r.call.Addition}
}

// isUndeliveredReturn reports whether the ring is the return of a transfer that no device has received.
func (r *Record) isUndeliveredReturn() bool {
	return r.call.Addition.For.Returned.From != "" && r.call.Invitations[0].State == invitation.LocalSentToRemote
}

// outlastsNodes reports whether a reminder can resume or return the call after all nodes have stopped.
func (c *call) outlastsNodes() bool {
	if c.guest == nil {
		return false
	}
	state, how := c.local.State(), c.guest.terms.Adds.For
	if state == invitation.LocalSentToRemote {
		return how.Returns || how.Returned.From != ""
	}
	return state == invitation.LocalReceivedByRemote
}

// remindOfRing handles [rpc.RemindOfRing].
func (h *Handlers) remindOfRing(ctx context.Context, m *peerpb.RingReminder) (*emptypb.Empty, error) {
	r, err := DecodeRecord(m.GetRing())
	if err != nil || r.call.Addition == nil || len(m.GetMembers()) == 0 {
		return nil, apierror.Call(invitation.InvalidArgument, "the reminder of a ring is malformed")
	}
	switch c := h.agents.agentOf(r.key.caller).find(r.key); {
	case c == nil || c.guest == nil:
		err = h.remindWithoutAgent(ctx, r, m)
	case m.GetCancel():
		err = canceled(c.local.Cancel(ctx))
	default:
		c.guest.remind(m.GetMembers())
	}
	return new(emptypb.Empty), err
}

// remindWithoutAgent ends the member's wait if the invitation is over, and resumes the invitation if it was lost.
// A lost transfer returns at its deadline.
func (h *Handlers) remindWithoutAgent(ctx context.Context, r *Record, m *peerpb.RingReminder) error {
	id := r.key.id()
	if h.agents.records.has(id) { // an agent is about to resume it
		return nil
	}
	if ended := h.agents.endedAdds.get(id); ended.result != nil {
		awaitClosed(ctx, ended.concluded)
	}
	found, err := h.findHere(ctx, id)
	if err != nil && connect.CodeOf(err) != connect.CodeNotFound {
		return err
	}
	over := found.GetStage() == apipb.Stage_STAGE_ENDED || h.config.Users.Forgotten(id)
	if known := h.agents.records.get(r.key); known != nil && known.state == ended {
		over = true
	}
	if !over {
		if cluster := h.config.Cluster; !cluster.Serves() || cluster.MayBeSplit() {
			return nil
		}
		left := time.Duration(max(m.GetRingMs(), 1))*time.Millisecond - r.overtime()
		if left > 0 {
			return h.resumeRing(ctx, r, left, m.GetCancel())
		}
		if !m.GetCancel() && !h.agents.returnLost(ctx, r, m.GetMembers()) {
			return nil // the member repeats its reminder
		}
	}
	var wait time.Duration
	if invitation.LocalState(found.GetLocalState()) == invitation.LocalAcceptedByRemote {
		wait = guestLease
	}
	_, err = h.config.Users.ExpectGuest(ctx, invitation.User(m.GetMembers()[0]), r.ringTerms(), wait, homecall.Ring{})
	return err
}

// resumeRing puts a member's copy into the table of records, from where an agent resumes it.
func (h *Handlers) resumeRing(ctx context.Context, r *Record, left time.Duration, cancel bool) error {
	a, saved := &h.agents, &r.call.Invitations[0]
	if !r.isUndeliveredReturn() {
		if seeks, err := h.config.Users.SeeksCaller(ctx, saved.Callee, r.key.id()); !seeks {
			return err
		}
	}
	saved.Remaining = left
	if cancel {
		saved.Cancel = invitation.CallerCanceled
	}
	r.claim = a.nextClaim(nil)
	r.claim.epoch = 0 // the original record wins, if a node still has it
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.records.get(r.key) == nil {
		a.records.put(r, time.Time{})
		a.records.mark(r.key.caller)
	}
	return nil
}
