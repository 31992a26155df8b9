package sqlstore_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func addressed(address invitation.User, group string, e *protocol.Event) *protocol.Event {
	e.Address, e.Group, e.Team = address, group, true
	return e
}

// addresses describes the records of a user that have no stand-in.
func addresses(t *testing.T, s *sqlstore.Store, user invitation.User) (all string) {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: user})
	must(t, err)
	for _, r := range records {
		if !r.HasStandIn {
			all += fmt.Sprintf("%s>%s ", r.Address, r.Callee)
		}
	}
	return all
}

func testAddresses(t *testing.T, d database) {
	s := d.open(t)
	add(t, s,
		addressed("help", "taken", ended("busy", "ann", "bo", invitation.Refused, 1)),
		addressed("help", "taken", ended("winner", "ann", "cy", invitation.Accepted, 2)),
		addressed("help", "taken", ended("loser", "ann", "di", invitation.Canceled, 3)),
		addressed("ed", "missed", ended("first", "ann", "bo", invitation.Refused, 4)),
		addressed("ed", "missed", ended("last", "ann", "di", invitation.Unanswered, 5)))
	same(t, "one record for each call", addresses(t, s, "ann"), "ed>di help>cy ")

	_, err := s.EraseUser(t.Context(), "ed", after(10))
	must(t, err)
	add(t, s, addressed("ed", "late", ended("late", "ann", "cy", invitation.Refused, 6)))
	same(t, "after an erasure", addresses(t, s, "ann"), ">cy >di >bo help>cy ")
}

// fillSampleAddress adds a record that is in the samples from format 16 on.
func fillSampleAddress(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	e := addressed("support", "g", ended("addressed", "tia", "uma", invitation.Canceled, 0))
	e.At = sampleTime(355).UnixMicro()
	add(t, s, e)
}

func checkSampleAddress(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	same(t, "the call to an address", addresses(t, s, "tia"), "support>uma ")
}
