package call

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

func TestFullTableOfClaims(t *testing.T) {
	var table Claims
	now := Time(time.Hour)
	charter := func(number uint32) *ticket.Charter {
		c := &ticket.Charter{Caller: "alice"}
		binary.BigEndian.PutUint32(c.ID[:], number)
		return c
	}
	members := []ticket.Member{{User: "alice", LegID: 1, Status: ticket.Seated}}
	granted := func(number uint32, started uint64) bool {
		g := &ticket.Group{Charter: *charter(number), Members: members}
		g.Started = started
		e := &Envelope{To: facts.Address{Device: facts.Device{User: "alice"}}, Claim: &Claim{Group: g}}
		answer, _ := table.Receive(now, e)
		if answer == nil {
			t.Fatalf("the claim of call %d has no answer", number)
		}
		return !answer.Rejects
	}
	stored := func(number uint32) bool { return table.Find(now, charter(number)) != nil }

	const renewed, last, extra = 0, maxClaims - 1, maxClaims
	for number := range uint32(maxClaims) {
		granted(number, 1000)
	}
	if !stored(last) {
		t.Fatal("the table does not store the last claim for which it has room")
	}

	now = now.Add(renewClaim)
	if !granted(extra, 1000) {
		t.Error("the full table rejects a new call")
	}
	if stored(extra) || len(table.all) != maxClaims {
		t.Errorf("the full table has stored another claim, and has %d claims", len(table.all))
	}
	if granted(renewed, 2000) {
		t.Error("the full table grants a second call with a claimed charter")
	}
	if !granted(renewed, 1000) {
		t.Error("the full table rejects a renewal")
	}

	now = now.Add(claimTime - renewClaim) // all claims expire, except the renewed claim
	if !granted(extra, 1000) || !stored(extra) {
		t.Error("the new call gets no claim after the other claims have expired")
	}
	if !stored(renewed) {
		t.Error("the full table has not stored the renewal")
	}
	if len(table.all) != 2 {
		t.Errorf("the table has %d claims, want 2", len(table.all))
	}
}
