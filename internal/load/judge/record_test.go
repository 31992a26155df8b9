package judge

import (
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestEveryReasonIsInATable: every reason must be in a table, because an outcome with any other reason counts as a
// broken promise.
func TestEveryReasonIsInATable(t *testing.T) {
	known := map[invitation.Reason]bool{}
	for _, table := range []map[outcomeRow]bool{localRows, remoteRows} {
		for m := range table {
			known[m.reason] = true
		}
	}
	for r := range invitation.Reason(invitation.Reasons) {
		if !known[r] {
			t.Errorf("%v is neither in localRows nor in remoteRows", r)
		}
	}
}
