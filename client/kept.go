package client

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// keptOffer is an offer that cannot be shown yet, because the application has no handler or the client may have slept.
// The client does not report it as seen, so the caller is not told that it rings. It is dropped with its connection,
// because the node offers it again on the next one.
type keptOffer struct {
	notice protocol.Notice
	at     time.Duration // when it came
}

// over reports whether the offer's time is over.
func (o *keptOffer) over(now time.Duration) bool {
	return o.notice.Remaining > 0 && now-o.at >= o.notice.Remaining
}

// noticeAt returns the offer with the time that remains.
func (o *keptOffer) noticeAt(now time.Duration) *protocol.Notice {
	n := o.notice
	n.Remaining = max(n.Remaining-(now-o.at), 0)
	return &n
}

// mustKeepOffers reports whether offers have to wait.
func (c *Client) mustKeepOffers() bool {
	r := c.readLazy()
	wantsCalls := r.phone != nil && r.phone.onCall != nil
	return c.onRemote == nil && c.onEvent == nil && r.channel == nil && !wantsCalls || r.sleep != nil
}

// keepOffer keeps an offer, unless MaxInvitations offers are already kept. A repeated offer keeps its place in the
// order.
func (c *Client) keepOffer(n *protocol.Notice) {
	r, offer := c.writeLazy(), keptOffer{*n, c.now()}
	if i := c.findKeptOffer(n.ID); i >= 0 {
		r.kept[i] = offer
		return
	}
	r.kept = slices.DeleteFunc(r.kept, func(o keptOffer) bool { return o.over(offer.at) })
	if len(r.kept) < c.options.MaxInvitations {
		r.kept = append(r.kept, offer)
	}
}

func (c *Client) findKeptOffer(id invitation.ID) int {
	return slices.IndexFunc(c.readLazy().kept, func(o keptOffer) bool { return o.notice.ID == id })
}

// dropKeptOffer drops an offer, and reports whether it was kept.
func (c *Client) dropKeptOffer(id invitation.ID) bool {
	i := c.findKeptOffer(id)
	if i < 0 {
		return false
	}
	if c.lazy.kept = slices.Delete(c.lazy.kept, i, i+1); len(c.lazy.kept) == 0 {
		c.lazy.kept = nil
		c.freeLazy()
	}
	return true
}

// showKeptOffers shows the kept offers with the time that remains, unless they still have to wait.
func (c *Client) showKeptOffers() {
	if c.readLazy().kept == nil {
		return
	}
	if c.checkClock(); c.mustKeepOffers() {
		return
	}
	kept, now := c.lazy.kept, c.now()
	c.lazy.kept = nil
	c.freeLazy()
	for i := range kept {
		if o := &kept[i]; !o.over(now) {
			c.receiveOffer(o.noticeAt(now))
		}
	}
}

// showKeptOffer shows a kept offer for which the application has asked, even if other offers still have to wait.
func (c *Client) showKeptOffer(id invitation.ID) {
	i := c.findKeptOffer(id)
	if i < 0 {
		return
	}
	offer, now := c.lazy.kept[i], c.now()
	c.dropKeptOffer(id)
	if !offer.over(now) {
		c.admitOffer(offer.noticeAt(now), false)
	}
}

// showLate queues a call of OnRemoteInvitation's function for an invitation that rings and was not passed to it.
func (c *Client) showLate(r *RemoteInvitation) {
	if !r.withheld && !r.shown && r.unanswered() {
		eventBatches.add(&c.events, Event{Kind: shownLate, Remote: r})
	}
}
