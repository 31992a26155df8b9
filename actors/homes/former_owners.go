package homes

import (
	"slices"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// maxFormerOwners bounds [home.View.FormerOwners], because each disconnect reads all of it.
const maxFormerOwners = 64

// formerOwners returns [home.View.FormerOwners] for the view that follows another view.
func formerOwners(before, after *home.View, now mono.Time) []home.FormerOwners {
	expired := func(e home.FormerOwners) bool { return e.Until <= now }
	list := slices.DeleteFunc(slices.Clone(before.FormerOwners), expired)
	if before.Placement != 0 && before.Placement != after.Placement {
		list = append(list, home.FormerOwners{Owner: before.Owner, Until: now.Add(directory.PlaceKept)})
	}
	return list[max(len(list)-maxFormerOwners, 0):]
}
