package users

import (
	"math"
	"slices"

	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// page names the invitations that a query needs: the first size ones whose ids follow after. Each invitation is an
// actor that has to be asked, and a dispatcher can have thousands of them.
type page struct {
	after invitation.ID
	size  int
}

var everything = page{size: math.MaxInt}

// collect looks up the invitations of the page among ids, which it reorders. An invitation may be gone by now, so
// collect goes on until the page is full. The result is never nil.
func (p page) collect(
	ids []invitation.ID, lookUp func([]invitation.ID) (*peerwire.Known, error),
) (*peerwire.Known, error) {
	ids = slices.DeleteFunc(ids, func(id invitation.ID) bool { return id.Compare(p.after) <= 0 })
	slices.SortFunc(ids, invitation.ID.Compare)
	all := new(peerwire.Known)
	for len(ids) > 0 && len(all.Invitations) < p.size {
		n := min(len(ids), p.size-len(all.Invitations))
		found, err := lookUp(ids[:n])
		if err != nil {
			return all, err
		}
		all.Add(found)
		ids = ids[n:]
	}
	return all, nil
}
