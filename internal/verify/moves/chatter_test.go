package moves_test

import (
	"context"
	"time"
)

// chatter keeps the links busy for a time. Up to 40 calls each send 25 texts a second in both directions.
func (w *world) chatter(length time.Duration) {
	ctx, cancel := context.WithTimeout(w.ctx, length)
	w.after(length, cancel)
	talking := 0
	for _, c := range w.calls {
		if talking == 40 || len(c.members) > 2 || !c.isIntact() || c.members[0].node() == c.members[1].node() {
			continue
		}
		talking++
		c.hasChattered.Store(true)
		for _, m := range c.members {
			w.after(time.Duration(talking)*time.Millisecond, func() {
				for sleep(ctx, 40*time.Millisecond) {
					_ = m.side.Send("chatter") // only the load counts
				}
			})
			w.background.Go(func() {
				for range m.side.Messages(ctx) { // the texts must be read, or their sender stops
				}
			})
		}
	}
}
