package agent

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// A node that is being cut off may claim the calls of a member that it misses. Its agent cannot connect, and the member
// goes on with the calls. After the cut the unused claim wins, although its record has the state from before the cut.
// So a node remembers the later state that such a record overwrites, and writes it again under a new claim.

// overwritten follows the table's changes. The table removes a record just before it adds the one that replaces it.
type overwritten struct {
	self facts.Member
	by   map[*Record]*Record // for a record in the table: the record with a later state that it has replaced
	last *Record             // the latest state of the call whose record was removed last
}

func (o *overwritten) removed(r *Record) {
	o.last = r
	if later := o.by[r]; later != nil {
		o.last = later
		delete(o.by, r)
	}
}

func (o *overwritten) added(r *Record) {
	if o.last != nil && o.knowsMore(o.last, r) {
		o.by[r] = o.last
	}
	o.last = nil
}

// knowsMore reports whether the record old surely has all that is known to next, which replaces it.
func (o *overwritten) knowsMore(old, next *Record) bool {
	isOnlyCopied := next.unusedEpochs > 0 && next.claim.holder != o.self
	switch {
	case old.key != next.key || !isOnlyCopied:
		return false
	case old.unusedEpochs > 0 || old.claim.epoch < next.claim.epoch-next.unusedEpochs:
		return false
	case old.state == ended:
		return old.admitted
	}
	return !old.expires.IsZero() // this node has written it, whereas a replica may be behind
}

// restoreEnded ends the calls of a user again whose end was overwritten. It does not wait until they are released,
// because their new holder may be about to connect.
func (a *agents) restoreEnded(user invitation.User) {
	for _, known := range a.records.of(user) {
		if later := a.records.overwrittenBy(known); later != nil && later.state == ended {
			a.restore(known)
		}
	}
}

// restore replaces a record with the later state that it has overwritten, if there is one.
func (a *agents) restore(known *Record) {
	later := a.records.overwrittenBy(known)
	if later == nil {
		return
	}
	r := &Record{key: known.key, claim: a.nextClaim(known), state: ended, admitted: later.admitted}
	if later.state != ended {
		r.state = released
		r.limits, r.tag = later.limits, later.tag
		r.call = later.at(time.Until(later.expires))
		r.unusedEpochs = r.claim.epoch - later.claim.epoch
	}
	if e, _ := a.records.table.Get(known.key.tableKey()); e.Value == known {
		a.records.put(r, e.Expires)
	}
}
