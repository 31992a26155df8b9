package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// unlimited starts a node whose limits are too high to matter.
func unlimited(b *testing.B, config ringfleet.Config) *ringfleet.Node {
	b.Helper()
	config.LoginRate, config.LoginRatePerUser = 1e6, ringfleet.Off
	config.UserLimits.PairRate = ringfleet.Off
	config.UserLimits.SendRate, config.UserLimits.SendBurst = 1e9, 1e9
	node := testnode.StartWithoutCleanup(b, config)
	b.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // for millions of actors
		defer cancel()
		if err := node.Shutdown(ctx); err != nil {
			b.Error(err)
		}
	})
	return node
}

// BenchmarkInProcessCall makes accepted calls by the embedding API: all four steps of the handshake
// between two SDK clients in this process, 256 pairs at once. cpu-µs/op is the CPU time of the process,
// node and both clients, per call.
func BenchmarkInProcessCall(b *testing.B) {
	const pairs = 256
	node := unlimited(b, ringfleet.Config{})
	type pair struct{ caller, callee *client.Client }
	var all [pairs]pair
	content := strings.Repeat("c", 64)
	for i := range all {
		for _, side := range []struct {
			c    **client.Client
			name string
		}{{&all[i].caller, "caller"}, {&all[i].callee, "callee"}} {
			c, err := client.Dial(b.Context(), node, client.Options{
				User: invitation.User(side.name + strconv.Itoa(i)), Device: "d",
			})
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() { c.Close() })
			*side.c = c
		}
		all[i].callee.OnRemoteInvitation(func(r *client.RemoteInvitation) { _ = r.Accept(context.Background(), "ok") })
	}
	var left, accepted atomic.Int64
	left.Store(int64(b.N))
	b.ReportAllocs()
	before := osproc.CPUTime()
	b.ResetTimer()
	var workers sync.WaitGroup
	for _, p := range all {
		callee := p.callee.User()
		workers.Go(func() {
			for left.Add(-1) >= 0 {
				call := p.caller.NewLocalInvitation(callee)
				_ = call.SetContent(content)
				if call.Send(context.Background()) == nil && call.Wait(context.Background()) == nil &&
					call.State() == invitation.LocalAcceptedByRemote {
					accepted.Add(1)
				}
			}
		})
	}
	workers.Wait()
	b.StopTimer()
	b.ReportMetric(float64((osproc.CPUTime()-before).Microseconds())/float64(b.N), "cpu-µs/op")
	if accepted.Load() != int64(b.N) {
		b.Errorf("%d of %d calls were accepted", accepted.Load(), b.N)
	}
}

// BenchmarkGrowing measures what a call costs as the number of live actors grows. Users log in, in process, and random
// pairs of them make accepted calls, 256 at once. Run it with -benchtime 1x. ACTORS limits the number of live actors,
// by default to 1,000,000. cpu-µs/at-1000 is the CPU time of node and clients per call while 1,000 users are logged in,
// and so on. ratio is the last of these figures divided by the first. gc-ms/at-1000 is the CPU time of one garbage
// collection at that size. A collection runs whenever twice the live heap has been allocated (at GOGC=200), or after
// two minutes.
func BenchmarkGrowing(b *testing.B) {
	most := 1_000_000
	if n, err := strconv.Atoi(os.Getenv("ACTORS")); err == nil {
		most = n
	}
	const calls, atOnce = 50_000, 256
	for range b.N {
		node := unlimited(b, ringfleet.Config{})
		clients := make([]*client.Client, 0, most)
		accept := func(r *client.RemoteInvitation) { _ = r.Accept(context.Background(), "ok") }
		var first, last float64
		for live := 1_000; live <= most; live *= 10 {
			for i := len(clients); i < live; i++ {
				c, err := client.Dial(b.Context(), node, client.Options{
					User: invitation.User("user" + strconv.Itoa(i)), Device: "d", OnRemoteInvitation: accept,
				})
				if err != nil {
					b.Fatal(err)
				}
				clients = append(clients, c)
			}
			callRandomly(b, clients, calls/10, atOnce) // warms up
			before := osproc.CPUTime()
			runtime.GC()
			b.ReportMetric(float64((osproc.CPUTime()-before).Microseconds())/1000, fmt.Sprintf("gc-ms/at-%d", live))
			before = osproc.CPUTime()
			callRandomly(b, clients, calls, atOnce)
			last = float64((osproc.CPUTime() - before).Microseconds()) / calls
			if first == 0 {
				first = last
			}
			b.ReportMetric(last, fmt.Sprintf("cpu-µs/at-%d", live))
		}
		b.ReportMetric(last/first, "ratio")
		for _, c := range clients {
			c.Close()
		}
	}
}

// callRandomly makes accepted calls between random clients, atOnce at a time.
func callRandomly(b *testing.B, clients []*client.Client, calls, atOnce int) {
	b.Helper()
	var left, failed atomic.Int64
	left.Store(int64(calls))
	var workers sync.WaitGroup
	for worker := range atOnce {
		random := rand.New(rand.NewPCG(uint64(worker), uint64(len(clients))))
		workers.Go(func() {
			for left.Add(-1) >= 0 {
				caller, callee := clients[random.IntN(len(clients))], clients[random.IntN(len(clients))]
				if caller == callee {
					continue
				}
				call := caller.NewLocalInvitation(callee.User())
				_ = call.SetContent(strings.Repeat("c", 64))
				if call.Send(context.Background()) != nil || call.Wait(context.Background()) != nil ||
					call.State() != invitation.LocalAcceptedByRemote {
					failed.Add(1)
				}
			}
		})
	}
	workers.Wait()
	if n := failed.Load(); n != 0 {
		b.Errorf("%d of %d calls failed", n, calls)
	}
}

// memory returns the live heap and the resident memory of this process, in bytes.
func memory() (heap, resident float64) {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc), float64(residentMemory(os.Getpid()))
}

// residentMemory returns the resident memory of a process, in bytes; 0 where it cannot be read.
func residentMemory(pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	var size, resident int64
	if _, err := fmt.Sscan(string(text), &size, &resident); err != nil {
		return 0
	}
	return resident * int64(os.Getpagesize())
}
