package moves_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// parting is how a user has really left a call.
type parting string

const (
	hungUp    parting = "hung up"
	died      parting = "died"
	loggedOut parting = "logged out"
)

const (
	// mediaStopsAfter is the time that an app needs to notice that another user's media has stopped.
	mediaStopsAfter = time.Second
	// lostWithin is the time in which the other side must see the end of a call whose app has died. It has a few seconds
	// for the messages.
	lostWithin = mediaStopsAfter + invitation.DefaultCallGrace + 4*time.Second
)

// call is a call of two or a group that was answered before the cluster began to change.
type call struct {
	world      *world
	media      bool
	answeredAt time.Time
	members    []*member // the caller is first

	hasChattered atomic.Bool

	// The world's mutex guards these fields. They describe the first parting; the times are zero before it.
	how parting
	// The talk has ended between these two times. They differ if a device had no connection at the parting.
	lastSignAt, partedAt time.Time
	// claimedUntil is when the other user has left, if that was during the grace and the call has no media. That user's
	// app claims the wait as talk time. It is zero in all other cases.
	claimedUntil time.Time
}

// member is a device with its side of a call.
type member struct {
	*device
	side *client.Call

	// The world's mutex guards these fields.
	parted  bool
	endedAt time.Time // when the app saw the end
}

// hold sets up a call, and leaves it in progress. It has a new user on each of the nodes. For an empty name the load
// balancer chooses the node.
func (w *world) hold(media bool, nodes ...string) *call {
	c := &call{world: w, media: media}
	ringing := make(chan *client.Call, 1)
	for _, node := range nodes {
		o := client.Options{Groups: len(nodes) > 2, OnCall: func(side *client.Call) {
			_ = side.Accept(w.ctx, "") // the caller sees the result
			ringing <- side
		}}
		d := w.connect("talker", node, o)
		d.call = c
		c.members = append(c.members, &member{device: d})
	}
	caller := c.members[0]
	for i, m := range c.members[1:] {
		var answer client.Answer
		var err error
		if i > 0 {
			answer, err = caller.side.Add(w.ctx, m.User(), client.CallOptions{})
		} else if caller.side, err = caller.Call(w.ctx, m.User(), client.CallOptions{}); err == nil {
			answer, err = caller.side.Answered(w.ctx)
			c.answeredAt = time.Now()
		}
		if err != nil || !answer.Accepted() {
			w.t.Fatalf("a call before the changes has the answer %+v: %v", answer, err)
		}
		m.side = <-ringing
		time.Sleep(time.Millisecond) // until each member knows the others
	}
	for _, m := range c.members {
		for _, other := range c.members {
			if media && other != m {
				m.side.ReportMemberMedia(other.User(), true)
			}
		}
		w.background.Go(m.awaitEnd)
	}
	w.calls = append(w.calls, c)
	return c
}

// holdMany sets up calls of two on any nodes, evenly within 30 s. The given share of them has media.
func (w *world) holdMany(count int, withMedia float64) {
	for i := range count {
		w.hold(float64(i) < withMedia*float64(count), "", "")
		time.Sleep(30 * time.Second / time.Duration(count))
	}
}

func (m *member) awaitEnd() {
	if _, err := m.side.Ended(m.world.ctx); err == nil {
		m.world.locked(func() { m.endedAt = time.Now() })
	}
}

func (m *member) hangUp() {
	m.call.noteParting(m.device, hungUp)
	m.side.HangUp("")
}

// noteParting notes that a user has left. The other apps lose that user's media.
func (c *call) noteParting(d *device, how parting) {
	w, now, first := c.world, time.Now(), false
	w.locked(func() {
		first = c.how == ""
		if first {
			c.how, c.lastSignAt, c.partedAt = how, now, now
		}
		for _, m := range c.members {
			unaware := !c.media && m.endedAt.IsZero() && now.Sub(c.partedAt) < lostWithin
			if !first && m.device == d && unaware {
				c.claimedUntil = now
			}
			m.parted = m.parted || m.device == d
			if first && m.conn.since.IsZero() && m.lostAt.Before(c.lastSignAt) {
				c.lastSignAt = m.lostAt
			}
		}
	})
	if c.media {
		w.after(mediaStopsAfter, func() {
			for _, m := range c.staying() {
				m.side.ReportMemberMedia(d.User(), false)
			}
		})
	}
	if first && how == died && len(c.members) == 2 {
		w.after(lostWithin, func() { c.checkLossNoticed(now) })
	}
}

// checkLossNoticed checks that the call of a dead app has ended in time, unless the nodes had a reason to wait.
func (c *call) checkLossNoticed(diedAt time.Time) {
	for _, m := range c.staying() {
		excused := !m.isOnlineSince(diedAt) || c.world.wasBehindSince(diedAt)
		if m.side.State() != client.CallEnded && !excused {
			c.world.faultf(noticed, "a call goes on %v after the other app has died: %v", lostWithin, c)
		}
	}
}

// staying returns the members who have not left.
func (c *call) staying() []*member {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m.parted })
}

// isIntact reports whether nobody has left the call, and every app still has it.
func (c *call) isIntact() bool {
	ended := func(m *member) bool { return m.side.State() != client.CallActive }
	return len(c.staying()) == len(c.members) && !slices.ContainsFunc(c.members, ended)
}

// firstEnd returns the member whose app saw the end first, without the members who have left on purpose; nil: none.
func (c *call) firstEnd() (first *member, at time.Time) {
	staying := c.staying()
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	for _, m := range staying {
		earliest := first == nil || m.endedAt.Before(at)
		if !m.endedAt.IsZero() && earliest {
			first, at = m, m.endedAt
		}
	}
	return first, at
}

// wasLost reports whether the call has ended on a device while two users still wanted it.
func (c *call) wasLost() bool {
	m, at := c.firstEnd()
	var partedAt time.Time
	c.world.locked(func() { partedAt = c.partedAt })
	wasWanted := len(c.staying()) > 1 || at.Before(partedAt)
	return m != nil && wasWanted
}

// checkCalls checks that each call goes on if two of its users have stayed, and has ended otherwise.
func (w *world) checkCalls() {
	for _, c := range w.calls {
		staying := c.staying()
		switch {
		case c.wasLost() && slices.ContainsFunc(c.members, (*member).wasStranded):
		case c.wasLost():
			m, at := c.firstEnd()
			end, _ := m.side.Ended(context.Background())
			w.faultf(callKept, "%s saw the end %v by %v at %s: %v", m.User(), end.Reason, end.By, w.clock(at), c)
		case len(staying) == 1 && staying[0].side.State() != client.CallEnded:
			w.faultf(noticed, "%s is still alone in the call: %v", staying[0].User(), c)
		case len(staying) > 1:
			for _, m := range staying {
				if seen := m.connectedPeers(); seen != len(staying)-1 {
					w.faultf(callKept, "%s sees %d connected members: %v", m.User(), seen, c)
				}
			}
		}
	}
}

func (m *member) connectedPeers() (count int) {
	for _, other := range m.side.Members() {
		if other.State == invitation.MemberConnected {
			count++
		}
	}
	return count
}

// String describes the call and its devices.
func (c *call) String() string {
	text := fmt.Sprintf("media %t", c.media)
	for _, m := range c.members {
		text += "; " + m.device.String()
	}
	return text
}
