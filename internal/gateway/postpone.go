package gateway

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxPostponed is how long a frame that only frees memory may wait for another frame to the same device, so that both
// go out in one write. It is well below the 2 s after which a client with an unsettled invitation pings.
const maxPostponed = 250 * time.Millisecond

// onlyFreesMemory reports whether a frame tells a device nothing except that it may forget an invitation or a leg. Of
// invitations that holds only for an accepted one, which is settled after both devices have reported their outcome. For
// any other outcome, the notice may be the first that the device learns of it.
func onlyFreesMemory(down *protocol.Down) bool {
	if t := down.Talk; t != nil {
		return t.View != nil && t.View.OnlySettles
	}
	n := down.Notice
	return n != nil && n.Settled &&
		(n.Local == invitation.LocalAcceptedByRemote || n.Remote == invitation.RemoteAccepted)
}

// postponed lists the connections that have a frame that only frees memory. Each connection is listed at most once.
type postponed struct {
	mu    sync.Mutex
	conns []*conn
}

// addLocked makes sure that the queue of c is written within maxPostponed. The caller holds c.mu.
func (p *postponed) addLocked(c *conn) {
	if c.postponed {
		return
	}
	c.postponed = true
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns = append(p.conns, c); len(p.conns) == 1 {
		time.AfterFunc(maxPostponed, p.write)
	}
}

// write hands the connections whose frames still wait to their flushers.
func (p *postponed) write() {
	p.mu.Lock()
	conns := p.conns
	p.conns = nil
	p.mu.Unlock()
	for _, c := range conns {
		c.mu.Lock()
		if c.postponed = false; c.out != nil {
			c.queueLocked()
		}
		c.mu.Unlock()
	}
}
