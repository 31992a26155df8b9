package calllog

import (
	"slices"
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// OpenCalls has the callees of the open calls whose first invitations are on this node. A device sends these invitations
// one by one, so the roster in each of them lacks the later callees. The zero value is ready for concurrent use.
type OpenCalls struct {
	mu    sync.Mutex
	calls map[openKey]*openCall
}

type openKey struct {
	id     invitation.ID
	caller invitation.User
}

type openCall struct {
	callees []invitation.User          // in the order of their invitations; at most invitation.MaxRoster
	here    map[invitation.ID]struct{} // the invitations on this node
}

// openKeyOf returns the open call that an invitation begins, and reports whether there is one.
func openKeyOf(t *protocol.Terms) (openKey, bool) {
	if t.Group == "" || t.Adds == nil || t.Adds.Roster == nil {
		return openKey{}, false
	}
	return openKey{t.Adds.Roster.ID, t.Caller}, true
}

// Add notes an invitation on this node. It may be called again for the same invitation.
func (o *OpenCalls) Add(t *protocol.Terms) {
	key, ok := openKeyOf(t)
	if !ok {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.calls == nil {
		o.calls = map[openKey]*openCall{}
	}
	c := o.calls[key]
	if c == nil {
		c = &openCall{here: map[invitation.ID]struct{}{}}
		o.calls[key] = c
	}
	c.here[t.ID] = struct{}{}
	if !slices.Contains(c.callees, t.Callee) && len(c.callees) < invitation.MaxRoster {
		c.callees = append(c.callees, t.Callee)
	}
}

// Remove notes that an invitation has left this node.
func (o *OpenCalls) Remove(t *protocol.Terms) {
	key, ok := openKeyOf(t)
	if !ok {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.calls[key]; c != nil {
		if delete(c.here, t.ID); len(c.here) == 0 {
			delete(o.calls, key)
		}
	}
}

// Complete returns t, or a copy whose roster also has the other callees of its open call.
func (o *OpenCalls) Complete(t *protocol.Terms) *protocol.Terms {
	key, ok := openKeyOf(t)
	if !ok {
		return t
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	c := o.calls[key]
	if c == nil {
		return t
	}
	terms, adds, roster := *t, *t.Adds, *t.Adds.Roster
	terms.Adds, adds.Roster = &adds, &roster
	roster.Members = slices.Clip(roster.Members)
	for _, user := range c.callees {
		listed := slices.ContainsFunc(roster.Members, func(m invitation.Member) bool { return m.User == user })
		if !listed && user != t.Callee && len(roster.Members) < invitation.MaxRoster {
			roster.Members = append(roster.Members, invitation.Member{User: user, State: invitation.MemberRinging})
		}
	}
	return &terms
}
