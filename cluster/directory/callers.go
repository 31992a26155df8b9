package directory

import "github.com/ringfleet/ringfleet/invitation"

// Caller is an invitation that was offered to a user. It may have ended since.
type Caller struct {
	ID      invitation.ID
	Node    string // the node that has sent the last offer
	Waiting bool   // no device of the user was connected then
}

// Callers returns the recent invitations to a user.
func (t *Table) Callers(u invitation.User) (all []Caller) {
	e := t.users[u].entry
	if e == nil {
		return nil
	}
	for _, c := range e.callers {
		all = append(all, Caller{ID: c.id, Node: c.home.Node.Name(), Waiting: c.waiting})
	}
	return all
}

// maxLinear is the largest number of callers that are searched without an index.
const maxLinear = 16

// callerIndex is an index of callers.
type callerIndex struct {
	byID    map[invitation.ID]*caller
	counted map[invitation.User]int // the number of callers that count for the user's limits, by user
}

// add appends a new caller.
func (e *entry) add(c *caller) {
	e.callers = append(e.callers, c)
	switch {
	case e.index != nil:
		e.index.byID[c.id] = c
	case len(e.callers) > maxLinear:
		e.index = &callerIndex{map[invitation.ID]*caller{}, map[invitation.User]int{}}
		for _, c := range e.callers {
			e.index.byID[c.id] = c
			if c.counts {
				e.index.counted[c.home.Device.User]++
			}
		}
	}
}

// caller returns the caller with an invitation's id, or nil.
func (e *entry) caller(id invitation.ID) *caller {
	if e.index != nil {
		return e.index.byID[id]
	}
	for _, c := range e.callers {
		if c.id == id {
			return c
		}
	}
	return nil
}

// countedFrom returns how many invitations of one user count for the callee's limits.
func (e *entry) countedFrom(u invitation.User) (n int) {
	if e.index != nil {
		return e.index.counted[u]
	}
	for _, c := range e.callers {
		if c.counts && c.home.Device.User == u {
			n++
		}
	}
	return n
}

// setCounts sets whether a caller counts for the user's limits.
func (e *entry) setCounts(c *caller, counts bool) {
	if counts == c.counts {
		return
	}
	by := 1
	if !counts {
		by = -1
	}
	c.counts = counts
	e.count += int32(by)
	if e.index != nil {
		from := c.home.Device.User
		if e.index.counted[from] += by; e.index.counted[from] == 0 {
			delete(e.index.counted, from)
		}
	}
}

// forget removes a caller from the index and the counts, but not from e.callers.
func (e *entry) forget(c *caller) {
	e.setCounts(c, false)
	if e.index != nil {
		delete(e.index.byID, c.id)
	}
}
