package outcomes

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Outcomes that are added while others are being sent, or wait for a retry, reach their owners once.
func TestSyncSendsEachOutcomeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		arrived, start := map[Outcome]int{}, time.Now()
		s := NewSync(nil, SyncConfig{
			Owner: func(u invitation.User) (string, bool) { return string(u), false },
			Send: func(_ context.Context, node string, list []Outcome) error {
				time.Sleep(30 * time.Millisecond)
				if node == "bob" && time.Since(start) < time.Second {
					return errors.New("unreachable")
				}
				mu.Lock()
				defer mu.Unlock()
				for _, o := range list {
					if arrived[o]++; arrived[o] > 1 || string(o.User()) != node {
						t.Errorf("%s got %+v, arrival %d", node, o, arrived[o])
					}
				}
				return nil
			},
			WallClock: time.Now, Logger: slog.New(slog.DiscardHandler),
		})
		defer s.Close()
		const calls = 2_000
		for i := range int64(calls) {
			s.Add(Outcome{Side: invitation.Caller, Caller: "alice", Callee: "bob", Ended: i})
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(arrived) != 2*calls {
			t.Errorf("%d outcomes arrived, want %d", len(arrived), 2*calls)
		}
	})
}
