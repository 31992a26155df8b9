package engine

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/invitation"
)

// perCPU reports how many operations a core does per second, based on the CPU time used since `start`. On a shared
// machine CPU time is steadier than the wall clock.
func perCPU(b *testing.B, start time.Duration) {
	b.ReportMetric(float64(b.N)/(osproc.CPUTime()-start).Seconds(), "op/cpu-s")
}

func idOf(n uint64) (id invitation.ID) {
	binary.LittleEndian.PutUint64(id[2:], n*0x9e3779b97f4a7c15)
	return id
}

func hashID(id invitation.ID) uint64 { return binary.LittleEndian.Uint64(id[2:]) }

// silent is a behavior without state.
type silent struct{}

func (silent) Receive(*Context, any) {}

func (silent) OnPanic(*Context, any, []byte, any) {}

// leaver leaves at its first message.
type leaver struct{ left *sync.WaitGroup }

func (l leaver) Receive(c *Context, _ any) { c.Leave(); l.left.Done() }

func (leaver) OnPanic(*Context, any, []byte, any) {}

// BenchmarkChurn measures the life of an actor, which is created by a message, handles it, and leaves.
func BenchmarkChurn(b *testing.B) {
	for _, live := range []int{0, 1_000_000} {
		b.Run(fmt.Sprintf("live=%d", live), func(b *testing.B) {
			sys := newSystem(b, Options{})
			var left sync.WaitGroup
			dir := NewDirectory(sys, DirectoryOptions[invitation.ID]{
				Activate: func(_ invitation.ID, msg any) Behavior {
					if msg == "stay" {
						return silent{}
					}
					return leaver{&left}
				}, Hash: hashID,
			})
			for i := range live {
				_ = dir.Tell(idOf(uint64(i)), "stay")
			}
			runtime.GC()
			b.ReportAllocs()
			b.ResetTimer()
			start := osproc.CPUTime()
			left.Add(b.N)
			for i := range b.N {
				_ = dir.Tell(idOf(uint64(i+live)), "go")
			}
			left.Wait()
			perCPU(b, start)
		})
	}
}

// counter counts its messages.
type counter struct{ got *sync.WaitGroup }

func (c counter) Receive(*Context, any) { c.got.Done() }

func (counter) OnPanic(*Context, any, []byte, any) {}

// BenchmarkTell sends to live actors, from each core.
func BenchmarkTell(b *testing.B) {
	for _, live := range []int{1, 1_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprintf("actors=%d", live), func(b *testing.B) {
			sys := newSystem(b, Options{})
			var got sync.WaitGroup
			dir := NewDirectory(sys, DirectoryOptions[invitation.ID]{
				Activate: func(invitation.ID, any) Behavior { return counter{&got} }, Hash: hashID, Mailbox: 1 << 30,
			})
			got.Add(live)
			for i := range live {
				_ = dir.Tell(idOf(uint64(i)), "hello")
			}
			got.Wait()
			runtime.GC()
			b.ReportAllocs()
			b.ResetTimer()
			start := osproc.CPUTime()
			got.Add(b.N)
			var next atomic.Uint64
			b.RunParallel(func(pb *testing.PB) {
				n := next.Add(1) * 7919
				for pb.Next() {
					_ = dir.Tell(idOf(n%uint64(live)), "hello")
					n++
				}
			})
			got.Wait()
			perCPU(b, start)
		})
	}
}

// heap returns the bytes and objects that are live.
func heap() (uint64, uint64) {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc, m.HeapObjects
}

// BenchmarkIdle measures the cost of an idle actor, including its entry in the directory.
func BenchmarkIdle(b *testing.B) {
	for _, armed := range []bool{false, true} {
		b.Run(fmt.Sprintf("armed=%v", armed), func(b *testing.B) {
			for b.Loop() {
				measureIdle(b, armed)
			}
		})
	}
}

func measureIdle(b *testing.B, armed bool) {
	const actors = 1_000_000
	sys := New(Options{})
	defer stop(b, sys)
	var got sync.WaitGroup
	one := &funcs{receive: func(c *Context, _ any) { // without state, so that it is not counted
		if armed {
			c.Arm(c.Now().Add(time.Hour))
		}
		got.Done()
	}}
	dir := NewDirectory(sys, DirectoryOptions[invitation.ID]{
		Activate: func(invitation.ID, any) Behavior { return one }, Hash: hashID,
	})
	bytes, objects := heap()
	got.Add(actors)
	for i := range uint64(actors) {
		_ = dir.Tell(idOf(i), "hello")
	}
	got.Wait()
	bytesNow, objectsNow := heap()
	b.ReportMetric(float64(bytesNow-bytes)/actors, "B/actor")
	b.ReportMetric(float64(objectsNow-objects)/actors, "objects/actor")
	start := osproc.CPUTime()
	runtime.GC()
	b.ReportMetric((osproc.CPUTime() - start).Seconds(), "gc-cpu-s")
	start, now := osproc.CPUTime(), time.Now()
	time.Sleep(2 * time.Second)
	b.ReportMetric(100*(osproc.CPUTime()-start).Seconds()/time.Since(now).Seconds(), "%cpu-idle")
}

// parts runs f with bare actors, without a directory: on protoactor's own mailbox and dispatcher, and
// on this package's mailbox and dispatcher.
func parts(b *testing.B, f func(b *testing.B, sys *System, configure ...actor.PropsOption)) {
	b.Run("own=none", func(b *testing.B) { f(b, newSystem(b, Options{})) })
	b.Run("own=pool", func(b *testing.B) {
		sys := newSystem(b, Options{})
		f(b, sys, actor.WithDispatcher(sys.pool))
	})
	b.Run("own=pool+mailbox", func(b *testing.B) {
		sys := newSystem(b, Options{})
		f(b, sys, actor.WithDispatcher(sys.pool), actor.WithMailbox(func() actor.Mailbox { return new(mailbox) }))
	})
}

// BenchmarkPartsChurn spawns an actor, sends it one message, and stops it.
func BenchmarkPartsChurn(b *testing.B) {
	parts(b, func(b *testing.B, sys *System, configure ...actor.PropsOption) {
		var left sync.WaitGroup
		props := actor.PropsFromFunc(func(ctx actor.Context) {
			switch ctx.Message().(type) {
			case string:
				ctx.Stop(ctx.Self())
			case *actor.Stopped:
				left.Done()
			}
		}, configure...)
		b.ReportAllocs()
		b.ResetTimer()
		start := osproc.CPUTime()
		left.Add(b.N)
		for range b.N {
			sys.actors.Root.Send(sys.actors.Root.Spawn(props), "go")
		}
		left.Wait()
		perCPU(b, start)
	})
}

// BenchmarkPartsSend sends messages to a thousand actors in turn.
func BenchmarkPartsSend(b *testing.B) {
	parts(b, func(b *testing.B, sys *System, configure ...actor.PropsOption) {
		var got sync.WaitGroup
		props := actor.PropsFromFunc(func(ctx actor.Context) {
			if _, ok := ctx.Message().(string); ok {
				got.Done()
			}
		}, configure...)
		pids := make([]*actor.PID, 1_000)
		for i := range pids {
			pids[i] = sys.actors.Root.Spawn(props)
		}
		b.ReportAllocs()
		b.ResetTimer()
		start := osproc.CPUTime()
		got.Add(b.N)
		for i := range b.N {
			sys.actors.Root.Send(pids[i%len(pids)], "go")
		}
		got.Wait()
		perCPU(b, start)
	})
}

const million = 1_000_000

// BenchmarkWheelFire fires a million timers: spread over two seconds, and all at once.
func BenchmarkWheelFire(b *testing.B) {
	for _, spread := range []time.Duration{2 * time.Second, time.Nanosecond} {
		b.Run("spread="+spread.String(), func(b *testing.B) {
			for b.Loop() {
				fireMillion(b, spread)
			}
		})
	}
}

func fireMillion(b *testing.B, spread time.Duration) {
	sys := New(Options{})
	defer stop(b, sys)
	var armed, fired sync.WaitGroup
	var worst atomic.Int64
	activate := func(_ uint64, _ any) Behavior {
		var due mono.Time
		return &funcs{receive: func(c *Context, msg any) {
			if at, ok := msg.(mono.Time); ok {
				due = at
				c.Arm(at)
				armed.Done()
				return
			}
			late := int64(c.Now().Sub(due))
			for old := worst.Load(); late > old && !worst.CompareAndSwap(old, late); old = worst.Load() {
			}
			fired.Done()
		}}
	}
	dir := NewDirectory(sys, DirectoryOptions[uint64]{Activate: activate})
	armed.Add(million)
	fired.Add(million)
	first := sys.Now().Add(6 * time.Second)
	for i := range uint64(million) {
		_ = dir.Tell(i, first.Add(time.Duration(i)*spread/million))
	}
	armed.Wait()
	runtime.GC()
	if sys.Now() > first {
		b.Skip("this machine is too busy to arm the timers in the time that the benchmark allows")
	}
	start := osproc.CPUTime()
	fired.Wait()
	if n := sys.Stats().Panics; n != 0 {
		b.Errorf("%d panics", n)
	}
	b.ReportMetric(float64((osproc.CPUTime()-start).Nanoseconds())/million, "cpu-ns/fire")
	b.ReportMetric(float64(worst.Load())/1e6, "worst-late-ms")
	b.ReportMetric(float64(sys.Stats().Overflow), "overflow")
}
