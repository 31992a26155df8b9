package homes

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// Drafts is the result of [call.Home.Drafts] for one device.
type Drafts struct {
	Drafts []call.Draft
	Open   bool
	Taken  time.Time
}

// Drafts returns the drafts of each of some devices on this node. An actor must not call it. It fails only when ctx is
// done or the host is closed.
func (h *Host) Drafts(ctx context.Context, devices []facts.Device) ([]Drafts, error) {
	all := make([]Drafts, len(devices))
	replies := inspect[bool]{make(chan *bool, len(devices))}
	asked := 0
	for i, d := range devices {
		read := func(c *call.Home, s *call.Step) bool {
			all[i].Drafts, all[i].Open = c.Drafts(s)
			all[i].Taken = time.Now()
			return true
		}
		if h.options.Calls != nil && h.homes.TellLive(d, changeCall{replies, read}) {
			asked++
		}
	}
	for range asked {
		if _, err := awaitReply(ctx, h, replies.reply); err != nil {
			return nil, err
		}
	}
	return all, nil
}
