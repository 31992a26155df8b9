package orders

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// An order of EndCalls is a hang-up under a name that no device can have; see [pseudonym.Ending]. So it is replicated,
// saved and erased like any other hang-up, and nodes of the previous release keep it without applying it.

// End is an order of EndCalls. Either ID or Tag is set.
type End struct {
	ID   invitation.ID
	Tag  string
	Text string
}

// PutEnd remembers an order of EndCalls. awaitCopy is as for [Orders.Put].
func (s *Orders) PutEnd(user invitation.User, e End) (awaitCopy func(context.Context)) {
	return s.hangUps.put(&sqlstore.Order{
		User: user, Device: pseudonym.Ending(user, e.Tag), ID: e.ID, Text: e.Text, At: time.Now(),
	})
}

// FindEnd returns the order of EndCalls that names one of the ids, or else the order for the tag, and its age. It
// returns nil if there is none.
func (s *Orders) FindEnd(user invitation.User, tag string, ids ...invitation.ID) (found *End, age time.Duration) {
	for _, o := range s.hangUps.of(user) {
		switch {
		case o.Device == "":
		case o.ID.IsZero() && pseudonym.Covers(o.Device, user, pseudonym.Ending(user, tag)):
			found, age = &End{Tag: tag, Text: o.Text}, time.Since(o.At)
		case slices.Contains(ids, o.ID) && pseudonym.Covers(o.Device, user, pseudonym.Ending(user, "")):
			return &End{ID: o.ID, Text: o.Text}, time.Since(o.At)
		}
	}
	return found, age
}

// EndsLoaded reports whether this node has no order of EndCalls left to load from the store.
func (s *Orders) EndsLoaded() bool { return s.hangUps.saver.Loaded() }
