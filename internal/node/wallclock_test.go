package node_test

import (
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// welcomed records the stamps of logins.
type welcomed struct{ stamps []uint64 }

// Receive implements wire.Receiver.
func (w *welcomed) Receive(down protocol.Down) {
	if down.Welcome != nil {
		w.stamps = append(w.stamps, down.Welcome.Stamp)
	}
}

// Lost implements wire.Receiver.
func (*welcomed) Lost(error) {}

// TestLoginsCountByTheNodesWallClock: the stamps of logins are from the configured clock only.
func TestLoginsCountByTheNodesWallClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func() time.Time { return time.Now().Add(-30 * time.Second) }
		node := start(t, ringfleet.Config{WallClock: slow})
		var got welcomed
		if _, err := node.Dial(t.Context(), invitation.Login{User: "alice", Device: "phone"}, &got); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if want := []uint64{facts.LoginNumber(uint64(slow().UnixMilli()))}; !slices.Equal(got.stamps, want) {
			t.Errorf("logins are numbered %d, want %d", got.stamps, want)
		}
	})
}

// TestLoginWhereTheClockIsBehind: the later of two logins has the higher stamp although the clock of its node is
// behind. The device sends its stamp to the next node.
func TestLoginWhereTheClockIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var behind atomic.Int64
		node := start(t, ringfleet.Config{SingleDevice: true, WallClock: func() time.Time {
			return time.Now().Add(-time.Duration(behind.Load()))
		}})
		var devices [2]welcomed
		for i := range devices {
			login := invitation.Login{User: "alice", Device: invitation.Device(strconv.Itoa(i))}
			if _, err := node.Dial(t.Context(), login, &devices[i]); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			synctest.Wait()
			behind.Store(int64(time.Minute))
		}
		earlier, later := devices[0].stamps, devices[1].stamps
		if len(earlier) != 1 || len(later) == 0 || later[len(later)-1] <= earlier[0] {
			t.Errorf("the earlier device has %d, the later one %d", earlier, later)
		}
	})
}
