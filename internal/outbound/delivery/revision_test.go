package delivery

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCorrectionIsNoDuplicate: a broker drops an event whose id and revision it has seen.
func TestCorrectionIsNoDuplicate(t *testing.T) {
	revision := func(talk int, estimated, correction bool) string {
		return new(Settings).encode(&protocol.Event{
			Kind: invitation.EventCallEnded, Estimated: estimated, Correction: correction,
			CallEnd: &protocol.CallEnd{Reason: invitation.CallHungUp, Talk: time.Duration(talk) * time.Second},
		}).Revision
	}
	all := map[string]bool{
		revision(5, true, false): true, revision(9, true, false): true, revision(9, true, true): true,
		revision(9, false, true): true, revision(9, false, false): true, revision(10, false, false): true,
	}
	if len(all) != 6 {
		t.Errorf("the revisions are %v", all)
	}
}
