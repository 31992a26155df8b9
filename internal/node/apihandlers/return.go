package apihandlers

import (
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// A transfer that nobody takes can return to its adder. The return is a further ring into the call, in the name of a
// user who waits. So the adder sees who waits, and has a missed call from that user if the return is not answered.

const (
	// returnTime bounds the attempts to begin a return. They can fail while a node is lost, and until the adder's hang-up
	// has arrived.
	returnTime  = 30 * time.Second
	returnRetry = 250 * time.Millisecond
)

// leaving notes whether the adder's device may have learned that its transfer rings, and so hangs up.
type leaving struct {
	mu       sync.Mutex // held while the state of the invitation is read for that device
	reported bool
}

// report returns the state of the invitation for the adder's device.
func (g *guest) report() *apipb.Invitation {
	g.leaving.mu.Lock()
	defer g.leaving.mu.Unlock()
	found := fromClient(&g.terms, g.call.local)
	g.leaving.reported = g.leaving.reported || found.GetStage() != apipb.Stage_STAGE_ENDED
	return found
}

// mustReturn reports whether the invitation is a transfer that has failed after its adder has left.
func (g *guest) mustReturn() bool {
	if g == nil || !g.terms.Adds.For.Returns || !g.failed() {
		return false
	}
	g.leaving.mu.Lock()
	defer g.leaving.mu.Unlock()
	return g.leaving.reported && g.call.local.Reason() != invitation.CallerCanceled
}

// giveBack rings the adder if the transfer must return. Call it before the call is saved as ended, so that the next
// agent repeats it if this agent stops. It returns false in that case.
func (g *guest) giveBack(ofAgent context.Context) bool {
	if !g.mustReturn() {
		return true
	}
	ctx, cancel := context.WithTimeout(ofAgent, returnTime)
	defer cancel()
	for !g.tryReturn(ctx) && ctx.Err() == nil {
		time.Sleep(returnRetry)
	}
	return ofAgent.Err() == nil
}

// tryReturn reports whether the return has begun, or cannot begin at all.
func (g *guest) tryReturn(ctx context.Context) (done bool) {
	t, l := &g.terms, g.call.local
	returned := invitation.Return{From: t.Callee, Reason: returnReason(l.State(), l.Reason())}
	for _, m := range t.Adds.Roster.Members {
		if m.User == t.Caller {
			continue
		}
		_, _ = g.tell(ctx, m.User, guestLease) // the member must wait while the attempts go on
		_, err := g.call.agent.agents.config.Nodes.Follow(ctx, invitation.ShardOf(m.User), rpc.ReturnTransfer,
			&peerpb.DeviceAdd{
				User: string(m.User), CallId: t.Adds.Roster.ID[:], Member: string(t.Caller), Key: t.ID.String(),
				Content: l.Content(), Adder: peerwire.AdderMessage(invitation.Adder{Returned: returned}),
			})
		if connect.CodeOf(err) != connect.CodeNotFound {
			return !mayPass(err)
		}
	}
	return false // a member may be between two nodes
}

// mayPass reports whether the error of a return may be gone at the next attempt.
func mayPass(err error) bool {
	detail, _ := apierror.Detail(err)
	adderIsStillThere := detail.GetCause() == string(invitation.AlreadyMember)
	passing := []connect.Code{connect.CodeUnavailable, connect.CodeDeadlineExceeded, connect.CodeResourceExhausted}
	return adderIsStillThere || slices.Contains(passing, connect.CodeOf(err))
}

func returnReason(state invitation.LocalState, why invitation.Reason) invitation.ReturnReason {
	switch {
	case why == invitation.CalleeBusy:
		return invitation.ReturnBusy
	case state == invitation.LocalRefusedByRemote:
		return invitation.ReturnDeclined
	case why == invitation.Expired:
		return invitation.ReturnUnanswered
	}
	return invitation.ReturnUnreachable
}

// returnTransfer handles [rpc.ReturnTransfer].
func (h *Handlers) returnTransfer(ctx context.Context, r *peerpb.DeviceAdd) (*apipb.AddMemberResponse, error) {
	var callID invitation.ID
	copy(callID[:], r.GetCallId())
	return h.ringMember(ctx, &apipb.AddMemberRequest{
		User: r.GetUser(), CallId: callID.String(), Member: r.GetMember(), Key: r.GetKey(), Content: r.GetContent(),
	}, peerwire.AdderOf(r.GetAdder()).Returned)
}
