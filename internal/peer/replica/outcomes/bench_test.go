package outcomes_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// BenchmarkFullStore measures the heap of a store with the default number of outcomes. Each call is between two new
// users, and all names have the length of a UUID.
func BenchmarkFullStore(b *testing.B) {
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	before, store := heap(), outcomes.New(outcomes.Config{})
	for i := range outcomes.DefaultMax {
		name := func(kind string) string { return fmt.Sprintf("%s%035d", kind, i) }
		o := outcomes.Outcome{
			Caller: invitation.User(name("a")), CallerDevice: invitation.Device(name("b")), Callee: invitation.User(name("c")),
			CalleeDevice: invitation.Device(name("d")), ChannelID: name("e"), Outcome: invitation.Accepted,
			Ended: time.Now().UnixMicro(),
		}
		o.ID = invitation.NewID(o.Caller, o.CallerDevice, "key")
		store.Add(o)
	}
	b.ReportMetric((heap()-before)/float64(store.Len()), "B/outcome")
}
