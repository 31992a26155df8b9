package ticket_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
)

func TestASealerFollowsTheKey(t *testing.T) {
	var sealer ticket.Sealer
	for i, key := range []string{"old", "old", "new", "new", "old"} {
		keys, holder := ticket.Keys{[]byte(key)}, ticket.Holder{User: "alice", LegID: uint32(i)}
		content := &ticket.Ticket{IssuedAt: uint64(i), Others: []ticket.Seat{{User: "bob"}}}
		if got, want := sealer.Seal(keys, holder, content), keys.Seal(holder, content); got != want {
			t.Errorf("ticket %d is %q, want %q", i, got, want)
		}
	}
}
