package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// BenchmarkPush has callers that each send an invitation to a sleeping phone, wait until the provider has the ring, and
// cancel. The node reads the registrations from SQLite. The providers' servers run in the same process, with TLS, and
// verify each request. The delay is from the send until the provider has the ring.
func BenchmarkPush(b *testing.B) {
	for _, app := range []string{pushmock.VoIP, pushmock.FCM, pushmock.Web} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%s/callers=%d", app, callers), func(b *testing.B) { benchmarkPush(b, app, callers) })
		}
	}
}

func benchmarkPush(b *testing.B, app string, callers int) {
	mock, store := pushmock.Start(b), testdb.SQLite(b)
	node := testnode.Start(b, ringfleet.Config{
		Store: store, Push: push.Config{Apps: []push.App{mock.App(app)}},
		UserLimits: invitation.Limits{SendRate: 1_000_000, SendBurst: 1_000_000},
		Events:     events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
	})
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	rung := map[invitation.User]chan time.Time{}
	phones := map[invitation.User]*client.Client{} // the caller of each callee
	for i := range callers {
		r := mock.NewRegistration(app)
		r.User, r.Device, r.Registered = invitation.User(fmt.Sprint("callee", i)), "phone", time.Now()
		if err := testdb.SQL(store).PutRegistration(ctx, r); err != nil {
			b.Fatal(err)
		}
		rung[r.User] = make(chan time.Time, 1)
		phones[r.User] = testnode.Dial(b, node, client.Options{User: "caller-of-" + r.User})
	}
	var pushes, calls atomic.Int64
	mock.Observe(func(r pushmock.Request) {
		if pushes.Add(1); r.Payload.Kind == push.Ring {
			select {
			case rung[r.Payload.Callee] <- r.Time:
			default: // a repeated ring
			}
		}
	})
	call := func(callee invitation.User) time.Duration {
		local, start := phones[callee].NewLocalInvitation(callee), time.Now()
		// An important call is exempt from the limit of rings a minute.
		if err := errors.Join(local.SetImportant(), local.Send(ctx)); err != nil {
			b.Error(err)
			return 0
		}
		defer func() { _ = local.Cancel(ctx) }()
		select {
		case at := <-rung[callee]:
			return at.Sub(start)
		case <-ctx.Done():
			b.Error("no ring has arrived")
			return 0
		}
	}
	call("callee0") // opens the connection
	delays := make([]time.Duration, b.N)
	before, cpu := pushes.Load(), osproc.CPUTime()
	b.ResetTimer()
	var group sync.WaitGroup
	for callee := range phones {
		group.Go(func() {
			for i := calls.Add(1); i <= int64(b.N) && !b.Failed(); i = calls.Add(1) {
				delays[i-1] = call(callee)
			}
		})
	}
	group.Wait()
	b.StopTimer()
	slices.Sort(delays)
	sent := float64(pushes.Load() - before)
	b.ReportMetric(sent/b.Elapsed().Seconds(), "pushes/s")
	b.ReportMetric(float64((osproc.CPUTime()-cpu).Microseconds())/sent, "cpu-µs/push")
	b.ReportMetric(delays[b.N/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(delays[b.N*99/100].Seconds()*1000, "p99-ms")
}
