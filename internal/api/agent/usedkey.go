package agent

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// historyWait is how long a new request waits for the history in total. It is short, because the ring waits, too.
const historyWait = 500 * time.Millisecond

// checkUnused returns ALREADY_END if the nodes have forgotten a call with this key, but the history has it. A second
// call would have the same id, and so it could not have a record of its own. callees is used only for a group.
//
// If the history fails or is slow, the key counts as unused, because calls must ring during an outage of the store.
func (h *Handlers) checkUnused(ctx context.Context, key callKey, callees ...invitation.User) error {
	if h.awaitsOutcome(key) {
		return apierror.Moved()
	}
	if h.agents.knows(key) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, historyWait)
	defer cancel()
	recorded := slices.ContainsFunc(key.firstIDs(callees), func(id invitation.ID) bool {
		if ctx.Err() != nil {
			return false
		}
		state, _, _ := h.config.Recorded(ctx, id)
		return state.Terminal()
	})
	if !recorded || h.agents.knows(key) { // a concurrent request may have made the call during the lookup
		return nil
	}
	return keyInHistory()
}

func keyInHistory() error {
	return apierror.Call(invitation.AlreadyEnd, "the history has a call with this key: use another key for a new call")
}

// awaitsOutcome reports whether a call has ended on a node that was just lost. A repeated request must wait for its
// outcome, and must not be told that the outcome has expired.
func (h *Handlers) awaitsOutcome(key callKey) bool {
	record := h.agents.records.get(key)
	hasEnded := record != nil && record.state == ended && record.admitted
	return hasEnded && h.config.Users.OutcomesAreMoving()
}

// knows reports whether begin can answer for a key from memory, because its call goes on or has recently ended.
func (a *agents) knows(key callKey) bool {
	if a.agentOf(key.caller).find(key) != nil {
		return true
	}
	record := a.records.get(key)
	if record == nil {
		return false
	}
	return record.state != ended || record.admitted
}

// firstIDs returns the ids of the invitations with which a call begins.
func (k callKey) firstIDs(callees []invitation.User) []invitation.ID {
	if !k.group {
		return []invitation.ID{k.id()}
	}
	ids := make([]invitation.ID, len(callees))
	for i, callee := range callees {
		ids[i] = invitation.NewID(k.caller, Device, wire.TeamKey(k.key, callee, 0))
	}
	return ids
}
