package client

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// machine is what [device.Local] and [device.Remote] have in common.
type machine interface {
	ID() invitation.ID
	Word() invitation.Word
	Settled() bool
	Notice(n *protocol.Notice) device.Output
	Current(n *protocol.Notice) bool
	Rejected(err invitation.CallError) device.Output
	Forget() device.Output
}

// common is what a [LocalInvitation] and a [RemoteInvitation] have in common. The client's mutex guards its fields,
// except those that are set once, before the invitation is shared.
type common struct {
	c      *Client           // set once
	local  *LocalInvitation  // set once: the invitation, if this device sent it
	remote *RemoteInvitation // set once: the invitation, if this device received it
	peer   invitation.User   // set once

	content     string
	channelID   string
	peerProfile *invitation.Profile // nil: unknown
	branch      *branch             // nil: it does not belong to a Call
	on          func(Event)
	done        chan struct{} // made by Done; closed at the end
	deadline    time.Duration // when the current state times out, on the client's clock; 0: unknown

	list            *list // the list that has it
	next, prev      *common
	endedAt         time.Duration
	recoveringSince time.Duration // when the node last asked for it after losing it; 0: never
	checkAt         time.Duration // when to check it; 0: never
	slept           time.Duration // how long the client may have slept since it last had a working connection

	reportedAt      time.Duration       // when the last report was sent
	reportedOn      uint32              // on which connection (Client.dials)
	reported        invitation.WordKind // the last report
	side            invitation.Side     // set once
	checks          uint8               // how often checkAt was set
	registered      bool                // it is in Client.byID
	endedLocally    bool                // the client ended it, not the node
	awaitsNotice    bool                // to be queried if no notice comes
	keySet          bool                // LocalInvitation: SetKey was called
	mayRingAgain    bool                // it rang when the session ended: it may ring again after another login
	offline         bool                // LocalInvitation: the callee has no connected device, by the last notice
	offlineQueued   bool                // a calleeOffline event is queued
	offlineReported bool                // the value of the last calleeOffline event
	video           bool
	relayOnly       bool // the media must go through TURN
}

func (inv *common) machine() machine {
	if inv.local != nil {
		return &inv.local.machine
	}
	return &inv.remote.machine
}

// id returns the invitation's id; zero before the node has accepted the send.
func (inv *common) id() invitation.ID {
	if inv.local != nil {
		return inv.local.machine.ID()
	}
	return inv.remote.machine.ID()
}

func (inv *common) indexKey() invitation.ID { return inv.id() }

func (inv *common) terminal() bool {
	if inv.local != nil {
		return inv.local.machine.State().Terminal()
	}
	return inv.remote.machine.State().Terminal()
}

// list is a linked list of invitations. An invitation is in one list at most.
type list struct {
	first *common // its prev is the last one, whose next is nil
	n     int
}

func (l *list) push(inv *common) {
	inv.list, inv.next = l, nil
	if l.first == nil {
		l.first = inv
	} else {
		inv.prev = l.first.prev
		inv.prev.next = inv
	}
	l.first.prev = inv
	l.n++
}

func (l *list) remove(inv *common) {
	cmp.Or(inv.next, l.first).prev = inv.prev
	if inv == l.first {
		l.first = inv.next
	} else {
		inv.prev.next = inv.next
	}
	inv.list, inv.prev, inv.next = nil, nil, nil
	l.n--
}

// maxFinalReports is how many settled invitations a client remembers, so that a late offer of one does not ring.
const maxFinalReports = 128

// finalReports is a ring buffer of the final reports on settled invitations.
type finalReports struct {
	reports []finalReport
	next    int
}

type finalReport struct {
	id     invitation.ID
	side   invitation.Side
	local  invitation.LocalState
	remote invitation.RemoteState
}

// rememberReport keeps a final report.
func (c *Client) rememberReport(w invitation.Word) {
	if c.finalReports == nil {
		c.finalReports = new(finalReports)
	}
	c.finalReports.add(w)
}

func (m *finalReports) add(w invitation.Word) {
	last := finalReport{w.ID, w.Side, w.Local, w.Remote}
	if len(m.reports) < maxFinalReports {
		m.reports = append(m.reports, last)
		return
	}
	m.reports[m.next] = last
	m.next = (m.next + 1) % maxFinalReports
}

func (m *finalReports) find(id invitation.ID, side invitation.Side) (invitation.Word, bool) {
	if m == nil {
		return invitation.Word{}, false
	}
	for i := range m.reports {
		if w := &m.reports[i]; w.id == id && w.side == side {
			return invitation.Word{ID: id, Side: side, Kind: invitation.WordDone, Local: w.local, Remote: w.remote}, true
		}
	}
	return invitation.Word{}, false
}

// hasRoom reports whether one more invitation may begin. It bounds the live invitations, and with them the undelivered
// events, because an invitation has at most three events.
func (c *Client) hasRoom() bool {
	return c.live.n < c.options.MaxInvitations && c.backlog() < c.options.MaxInvitations
}

// register adds inv to byID, once it has an id.
func (c *Client) register(inv *common) {
	if inv.registered || inv.list == nil || inv.id().IsZero() {
		return
	}
	inv.registered = true
	c.byID.put(inv)
}

// moveToEnded moves an invitation from the live list to the ended list.
func (c *Client) moveToEnded(inv *common) {
	c.live.remove(inv)
	inv.endedAt = c.now()
	c.ended.push(inv)
	c.trimEnded()
}

// trimEnded drops ended invitations above MaxEnded, and invitations older than the linger. If the oldest invitation is
// one that this device has accepted, the limit is higher by MaxInvitations, because the caller's outcome depends on
// this device's report.
func (c *Client) trimEnded() {
	for inv := c.ended.first; inv != nil; inv = c.ended.first {
		limit := c.options.MaxEnded
		if inv.remote != nil && inv.remote.machine.State() == invitation.RemoteAccepted {
			limit += c.options.MaxInvitations
		}
		if c.ended.n <= limit && inv.endedAt+c.options.Linger > c.now() {
			return
		}
		c.forget(inv)
	}
}

// forget drops an ended invitation, and remembers its final report.
func (c *Client) forget(inv *common) {
	c.ended.remove(inv)
	id := inv.id()
	if id.IsZero() || c.byID.get(id) != inv {
		return
	}
	c.byID.remove(id)
	if !inv.mayRingAgain {
		c.rememberReport(inv.machine().Word())
	}
}

// endAll ends every live invitation on this side alone, by calling end. Unanswered requests about them return err.
func (c *Client) endAll(err error, end func(*common) device.Output) {
	c.endWhere(err, end, func(*common) bool { return true })
}

// endWhere is endAll for the invitations that match.
func (c *Client) endWhere(err error, end func(*common) device.Output, matches func(*common) bool) {
	var ending []*common
	for inv := c.live.first; inv != nil; inv = inv.next {
		if matches(inv) {
			inv.endedLocally = true
			ending = append(ending, inv)
		}
	}
	if len(ending) == 0 {
		return
	}
	for _, p := range c.sortedPending() {
		if p.inv != nil && p.inv.list == &c.live && p.inv.endedLocally {
			c.resolve(p, err)
		}
	}
	for _, inv := range ending {
		c.applyOutput(inv, end(inv))
	}
}

// endForgotten ends an invitation whose outcome the client cannot learn.
func endForgotten(inv *common) device.Output { return inv.machine().Forget() }

// endAbandoned ends an invitation of a session that is over. The node cancels the invitations that were not confirmed.
func endAbandoned(reason invitation.Reason) func(*common) device.Output {
	return func(inv *common) device.Output {
		if inv.remote != nil {
			inv.mayRingAgain = inv.remote.machine.State() == invitation.RemoteInvitationReceived
			return inv.machine().Forget()
		}
		if inv.local.machine.Confirmed() != "" {
			return inv.machine().Forget()
		}
		return inv.machine().Notice(&protocol.Notice{
			ID: inv.id(), Side: invitation.Caller, Peer: inv.peer, Local: invitation.LocalCanceled,
			Reason: reason, Verdict: true, Settled: true,
		})
	}
}
