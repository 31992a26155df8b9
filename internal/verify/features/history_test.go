package features_test

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// recordsOfUser has at least enough records for a full page at both sizes.
var recordsOfUser = scale{unit: "records of the user", small: 200, large: 10_000}

// historyFeatures are what an app does with the history.
var historyFeatures = []feature{
	{"recent calls", recordsOfUser, func(w *world, size int) func() {
		user := w.userWithRecords(size)
		return func() {
			p := w.login(user)
			w.time(func() {
				page, err := p.RecentCalls(w.ctx, "")
				w.must(err)
				w.want("calls", len(page.Calls), invitation.MaxPastCalls)
			})
		}
	}},
	{"missed calls", recordsOfUser, func(w *world, size int) func() {
		user := w.userWithRecords(size)
		return func() {
			p := w.login(user)
			w.time(func() {
				calls, err := p.MissedCalls(w.ctx)
				w.must(err)
				w.want("calls", len(calls), invitation.MaxMissedCalls)
			})
		}
	}},
	{"calls until the history has them", scale{"calls", 5, 100, true}, func(w *world, size int) func() {
		return func() {
			caller := w.phone()
			w.time(func() {
				var call *client.Call
				for _, callee := range w.newNames("user", size) {
					call = w.ring(caller, invitation.User(callee))
					w.hangUp(call)
				}
				w.awaitRecord(call.ID())
			})
		}
	}},
}

// userWithRecords returns a new user who has missed a number of calls, each from another caller.
func (w *world) userWithRecords(count int) string {
	user, first := w.name("user"), time.Now().Add(-time.Hour)
	var events []*protocol.Event
	for i, name := range w.newNames("caller", count) {
		caller := invitation.User(name)
		events = append(events, &protocol.Event{
			Kind: invitation.EventEnded, ID: invitation.NewID(caller, "phone", "key"),
			At:     first.Add(time.Duration(i) * time.Millisecond).UnixMicro(),
			Caller: caller, CallerDevice: "phone", Callee: invitation.User(user), Outcome: invitation.Unanswered,
		})
	}
	for batch := range slices.Chunk(events, 1_000) {
		w.must(testdb.SQL(w.cluster.Config.Store).AddEvents(w.ctx, batch))
	}
	return user
}

// awaitRecord waits until the history has an invitation.
func (w *world) awaitRecord(id invitation.ID) {
	w.Helper()
	w.until(func() bool {
		return len(w.ask(api.ListHistory, &apipb.ListHistoryRequest{InvitationId: id.String()}).GetRecords()) > 0
	})
}

var historyProcedures = []feature{
	{"ListHistory", recordsOfUser, func(w *world, size int) func() {
		request := &apipb.ListHistoryRequest{User: w.userWithRecords(size), PageSize: 50}
		return func() { w.want("records", len(w.timeAsk(api.ListHistory, request).GetRecords()), 50) }
	}},
	{"EraseUser", scale{"records", 10, 500, true}, func(w *world, size int) func() {
		return func() {
			user := w.userWithRecords(size)
			// The response does not count the records that a node's own cleanup has deleted meanwhile.
			if w.timeAsk(api.EraseUser, &apipb.EraseUserRequest{User: user}).GetUnfinished() {
				w.Fatal("the erasure is unfinished")
			}
			w.want("records", len(w.ask(api.ListHistory, &apipb.ListHistoryRequest{User: user}).GetRecords()), 0)
		}
	}},
	{"Explain", recordsOfUser, func(w *world, size int) func() {
		request := &apipb.ExplainRequest{User: w.userWithRecords(size)}
		return func() { w.want("calls", len(w.timeAsk(api.Explain, request).GetCalls()), 10) }
	}},
}
