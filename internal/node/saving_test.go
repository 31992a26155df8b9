package node_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

func TestNoCallIsSavedWhileAMemberCannotSave(t *testing.T) {
	for without, wantEnds := range map[string]int{"": 1, "c": 0} {
		var log testnode.Log
		adjust := func(c *ringfleet.Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			if c.Name == without {
				c.Store, c.HistoryRetention = nil, 0
			}
		}
		runLasting(t, "without a history: "+without, adjust, func(w *lasting) {
			w.talk(true)
			w.wait(time.Minute)
			w.alice.reconnectTo("")
			w.bob.reconnectTo("")
			without = ""
			w.restartAll()
			w.wait(40 * time.Minute)
			if ends := w.backEnd.callEnds(); strings.Count(ends, "one-sided") != wantEnds {
				w.t.Errorf("want %d ends, got %s", wantEnds, ends)
			}
			if warned := strings.Contains(log.String(), "calls in progress are not saved"); warned != (wantEnds == 0) {
				w.t.Errorf("the log has a warning: %t", warned)
			}
		})
	}
}
