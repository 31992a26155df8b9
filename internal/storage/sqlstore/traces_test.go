package sqlstore_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// tracesFormat is the first format with traces.
const tracesFormat = 15

func trace(caller, callee invitation.User, second int) sqlstore.Trace {
	name := fmt.Sprintf("%s>%s@%d", caller, callee, second)
	return sqlstore.Trace{
		Kind: sqlstore.TraceAttempt, At: sampleTime(0).Add(time.Duration(second) * time.Second), Invitation: name,
		Caller: caller, Callee: callee, Data: []byte(name),
	}
}

func attempts(t *testing.T, s *sqlstore.Store, q sqlstore.TraceQuery) string {
	t.Helper()
	q.Kind, q.Limit = sqlstore.TraceAttempt, 1_000
	data, err := s.Traces(t.Context(), q)
	must(t, err)
	return string(bytes.Join(data, []byte(" ")))
}

func gapOf(t *testing.T, s *sqlstore.Store, user invitation.User) int64 {
	t.Helper()
	until, err := s.TraceGap(t.Context(), user, time.Time{})
	must(t, err)
	return max(until.UnixMilli(), 0)
}

func testTracesOfACallerAreBounded(t *testing.T, d database) {
	s := d.open(t)
	first, push := trace("ann", "bob", 1), trace("ann", "bob", 0)
	push.Kind = sqlstore.TracePush
	all := []sqlstore.Trace{first, push, trace("eve", "bob", 2)}
	for i := range sqlstore.MaxAttempts - 1 {
		all = append(all, trace("ann", "cat", 10+i))
	}
	for range 2 {
		must(t, s.AddTraces(t.Context(), all, nil))
	}
	same(t, "at the bound", attempts(t, s, sqlstore.TraceQuery{Callee: "bob"}), "eve>bob@2 ann>bob@1")
	same(t, "the gap at the bound", gapOf(t, s, "bob"), 0)
	same(t, "a period", attempts(t, s, sqlstore.TraceQuery{Caller: "ann", Since: all[3].At, Until: all[5].At}),
		"ann>cat@11 ann>cat@10")

	must(t, s.AddTraces(t.Context(), []sqlstore.Trace{trace("ann", "cat", 200)}, nil))
	same(t, "above the bound", attempts(t, s, sqlstore.TraceQuery{Callee: "bob"}), "eve>bob@2")
	same(t, "the rows", d.count(t, "ringfleet_traces"), sqlstore.MaxAttempts+2)
	same(t, "the gaps", []int64{gapOf(t, s, "ann"), gapOf(t, s, "bob"), gapOf(t, s, "cat")},
		[]int64{first.At.UnixMilli(), first.At.UnixMilli(), 0})
}

func testTracesAreErased(t *testing.T, d database) {
	s := d.open(t)
	before := []sqlstore.Trace{trace("ann", "bob", 1), trace("bob", "cat", 2), trace("ann", "cat", 3)}
	must(t, s.AddTraces(t.Context(), before, nil))
	_, err := s.EraseUser(t.Context(), "bob", before[2].At)
	must(t, err)
	same(t, "the rows after the erasure", d.count(t, "ringfleet_traces"), 1)
	must(t, s.AddTraces(t.Context(), append(before, trace("bob", "cat", 4)), nil))
	same(t, "the rows after a late write", d.count(t, "ringfleet_traces"), 2)

	// An earlier version records an erasure, but leaves the traces behind.
	d.exec(t, `UPDATE ringfleet_erasures SET erased_at = erased_at + 5000`)
	same(t, "after an erasure by an earlier version", attempts(t, s, sqlstore.TraceQuery{}), "ann>cat@3")
	must(t, s.Expire(t.Context(), before[2].At.Add(2*day), 0))
	same(t, "the rows after that erasure has expired", d.count(t, "ringfleet_traces"), 1)
}

func testTracesExpire(t *testing.T, d database) {
	s := d.open(t)
	old, young := trace("ann", "bob", 1), trace("ann", "bob", 3)
	must(t, s.AddTraces(t.Context(), []sqlstore.Trace{old, young}, sqlstore.Gaps{sqlstore.EverySlot: old.At}))
	same(t, "the gap of any user", gapOf(t, s, "cat"), old.At.UnixMilli())
	must(t, s.Expire(t.Context(), old.At.Add(day+time.Second), day))
	same(t, "the traces", attempts(t, s, sqlstore.TraceQuery{}), "ann>bob@3")
	same(t, "the gap", gapOf(t, s, "cat"), 0)
}

var sampleTraces = map[sqlstore.TraceKind]proto.Message{
	sqlstore.TraceAttempt: &peerpb.Attempt{
		TimeMs: 1, InvitationId: "traced", Caller: "rae", CallerDevice: "phone", Callee: "sam", Purpose: "add", Error: 102,
		Cause: "BLOCKED", Message: "not now",
	},
	sqlstore.TracePush: &apipb.PushRecord{TimeMs: 2, Kind: "ring", Caller: "rae", User: "sam", Status: 400},
}

func fillTraces(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	for kind, message := range sampleTraces {
		data, err := proto.Marshal(message)
		must(t, err)
		must(t, s.AddTraces(t.Context(), []sqlstore.Trace{{
			Kind: kind, At: sampleTime(360), Invitation: "traced", Caller: "rae", Callee: "sam", Data: data,
		}}, sqlstore.Gaps{sqlstore.SlotOf("sam"): sampleTime(361)}))
	}
}

func checkSampleTraces(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	for kind, want := range sampleTraces {
		data, err := s.Traces(t.Context(), sqlstore.TraceQuery{
			Kind: kind, Caller: "rae", Callee: "sam", Invitations: []string{"traced"}, Limit: 2,
		})
		must(t, err)
		got := want.ProtoReflect().New().Interface()
		if len(data) != 1 || proto.Unmarshal(data[0], got) != nil || !proto.Equal(got, want) {
			t.Errorf("the traces of kind %d are %q, want %v", kind, data, want)
		}
	}
	same(t, "a gap in the traces", gapOf(t, s, "sam"), sampleTime(361).UnixMilli())
}
