package side

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

const (
	// MaxBacklog bounds the texts of a leg that wait for the other side, and the texts that wait for the app.
	MaxBacklog = 512
	// MaxBacklogBytes bounds the size of these texts.
	MaxBacklogBytes = 256 << 10

	firstRepeat     = time.Second // doubles with each repeat
	repeatDoublings = 3
)

// Backlog counts texts that wait. The zero value is empty.
type Backlog struct{ texts, bytes int32 }

// Fits reports whether there is room for one more text.
func (b Backlog) Fits(text string) bool {
	return b.texts < MaxBacklog && int(b.bytes)+len(text) <= MaxBacklogBytes
}

// Add counts a text.
func (b *Backlog) Add(text string) { b.texts, b.bytes = b.texts+1, b.bytes+int32(len(text)) }

// Remove undoes Add.
func (b *Backlog) Remove(text string) { b.texts, b.bytes = b.texts-1, b.bytes-int32(len(text)) }

// textFrames is half the default frame rate of a node, which leaves room for repeats and other frames.
var textFrames = ratelimit.Limit{PerSecond: 50, Burst: 1000}

// pace counts frames of texts and returns 0, or returns how long the device must wait before it sends them.
func (d *Device) pace(now Time, frames int) time.Duration {
	return d.frames.Take(time.Duration(now), min(frames, textFrames.Burst), textFrames)
}

// repeater has the time when frames that are not acknowledged are sent again.
type repeater struct {
	at        Time // 0: never
	doublings uint8
}

func (r *repeater) start(now Time) { *r = repeater{at: now.Add(firstRepeat)} }

func (r *repeater) stop() { *r = repeater{} }

// due reports whether it is time to repeat, and schedules the next repeat if so.
func (r *repeater) due(now Time) bool {
	if r.at == 0 || r.at > now {
		return false
	}
	r.doublings = min(r.doublings+1, repeatDoublings)
	r.at = now.Add(firstRepeat << r.doublings)
	return true
}

// postpone moves a scheduled repeat to the time `until`, if it is scheduled earlier than that.
func (r *repeater) postpone(until Time) {
	if r.at != 0 {
		r.at = max(r.at, until)
	}
}
