package sim

import (
	"io"
	"testing"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
)

// Nodes of earlier releases neither send observations nor pass them on. The records must be right all the same.
func TestCallsWithoutObservations(t *testing.T) {
	t.Run("pairs", func(t *testing.T) { testWorlds(t, withoutObservations(longCalls), *longWorlds/4) })
	t.Run("groups", func(t *testing.T) { testWorlds(t, withoutObservations(groupCalls), *groupWorlds/4) })
}

// withoutObservations removes the observations from the Syncs of one user, or in every other world from all Syncs.
func withoutObservations(world worldFunc) worldFunc {
	return func(seed uint64, _ Mutant, trace io.Writer) Result {
		return world(seed, changedSync(func(e *legs.Envelope, s *legs.Sync) {
			if seed%2 == 0 && e.From.Device.User != "bob" && e.To.Device.User != "bob" {
				return
			}
			s.Observations = ""
			if s.Group != nil {
				s.Group = new(*s.Group)
				s.Group.Observations = ""
			}
		}), trace)
	}
}
