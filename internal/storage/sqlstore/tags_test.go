package sqlstore_test

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func tagged(tag string, e *protocol.Event) *protocol.Event {
	e.Tag = tag
	return e
}

func testTags(t *testing.T, d database) {
	s := d.open(t)
	const trip = "行程 'x' 100%"
	late := ended("late", "ann", "cy", invitation.Accepted, 3)
	first := tagged(trip, ended("first", "ann", "bo", invitation.Accepted, 1))
	add(t, s, first, late, ended("none", "ann", "bo", invitation.Canceled, 4),
		tagged(trip, ended("back", "bo", "ann", invitation.Canceled, 2)),
		tagged(trip+"0", ended("other", "ann", "bo", invitation.Canceled, 5)))
	add(t, s, tagged(trip, callEnded(late, 9, false)), callEnded(first, 9, false)) // only one event of each has the tag

	same(t, "by the tag", names(t, s, sqlstore.Query{Tag: trip}), "late back first")
	same(t, "with a user", names(t, s, sqlstore.Query{Tag: trip, User: "bo"}), "back first")
	same(t, "in capitals", names(t, s, sqlstore.Query{Tag: strings.ToUpper(trip)}), "")
	page, err := s.History(t.Context(), sqlstore.Query{Tag: trip, Limit: 1})
	must(t, err)
	same(t, "the tag of a record", page[0].Tag, trip)
	same(t, "the next page", names(t, s, sqlstore.Query{Tag: trip, After: page[0].Position()}), "back first")

	_, err = s.EraseUser(t.Context(), "bo", after(10))
	must(t, err)
	same(t, "after an erasure", names(t, s, sqlstore.Query{Tag: trip}), "late")
}

func TestAListByTagUsesItsIndex(t *testing.T) {
	d := newFile(t)
	s := d.open(t)
	fillSampleTag(t, s)
	query, args := sqlstore.Query{Tag: "trip"}.SQL(s.Dialect())
	var step string
	row := d.raw(t).QueryRowContext(t.Context(), "EXPLAIN QUERY PLAN "+query, args...)
	must(t, row.Scan(new(int), new(int), new(int), &step))
	if !strings.Contains(step, "ringfleet_history_tag") {
		t.Errorf("the plan begins with %q", step)
	}
}

// fillSampleTag adds a record that is in the samples from format 14 on.
func fillSampleTag(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	e := tagged("行程-7", ended("tagged", "rae", "sam", invitation.Canceled, 0))
	e.At = sampleTime(354).UnixMicro()
	add(t, s, e)
}

func checkSampleTag(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	same(t, "the calls with a tag", names(t, s, sqlstore.Query{Tag: "行程-7"}), "tagged")
}
