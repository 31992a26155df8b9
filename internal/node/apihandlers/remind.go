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

// ring returns the copy for the members. Its record changes only with the state, because each change costs a ticket.
func (g *guest) ring() homecall.Ring {
	c := g.call
	r := &Record{key: c.key, state: released, call: c.snapshot(), limits: c.timeLimits()}
	if len(r.call.Invitations) == 0 {
		return homecall.Ring{}
	}
	left := r.call.Invitations[0].Remaining
	r.call.Invitations[0].Remaining = 0
	data, _ := EncodeRecord(r) // without a copy the members only wait
	return homecall.Ring{Record: string(data), For: left}
}

// outlastsNodes reports whether a reminder can resume the call after all nodes have stopped.
func (c *call) outlastsNodes() bool {
	return c.guest != nil && c.local.State() == invitation.LocalReceivedByRemote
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
		return h.resumeRing(ctx, r, m)
	}
	var wait time.Duration
	if invitation.LocalState(found.GetLocalState()) == invitation.LocalAcceptedByRemote {
		wait = guestLease
	}
	terms := &invitation.Terms{ID: id, Callee: r.call.Invitations[0].Callee, Adds: r.call.Addition}
	_, err = h.config.Users.ExpectGuest(ctx, invitation.User(m.GetMembers()[0]), terms, wait, homecall.Ring{})
	return err
}

// resumeRing puts a member's copy into the table of records, from where an agent resumes it.
func (h *Handlers) resumeRing(ctx context.Context, r *Record, m *peerpb.RingReminder) error {
	a, cluster, saved := &h.agents, h.config.Cluster, &r.call.Invitations[0]
	if !cluster.Serves() || cluster.MayBeSplit() {
		return nil
	}
	if seeks, err := h.config.Users.SeeksCaller(ctx, saved.Callee, r.key.id()); !seeks {
		return err
	}
	saved.Remaining = time.Duration(max(m.GetRingMs(), 1)) * time.Millisecond
	if m.GetCancel() {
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
