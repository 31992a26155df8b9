package homes

import (
	"slices"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// When a device with thousands of calls reconnects, it and the other sides of all its calls write to its home at once.
// They repeat each message that stays unanswered for about a second, so a slow home would fall ever further behind.
//
// A home that is behind therefore moves these messages from its mailbox to a backlog. There a repetition replaces the
// message that waits, and accepts overtake offers and queries. The device gets its answers at the pace of the home. The
// gateway keeps reading meanwhile, because the device's accepts and pings would otherwise wait in the socket.

const (
	// behindAt is the number of messages in the mailbox at which a home starts a backlog.
	behindAt = 128
	// textMailbox is the number of messages in the mailbox at which texts are rejected.
	textMailbox = 1024
	// messagesPerCall is the further room in the mailbox for each invitation that a user may have.
	messagesPerCall = 8
)

// mailbox returns how many messages may wait in a home's mailbox. As many may wait in its backlog.
func (h *Host) mailbox() int {
	return textMailbox + messagesPerCall*(h.config.MaxIncoming+h.config.MaxOutgoing)
}

// A lane is one of the queues of a backlog.
type lane uint8

const (
	urgentLane lane = iota // accepts, and the other actions of the device, which must keep their order
	usualLane              // other messages about invitations from other nodes
	queryLane
	lanes
)

// laneShares is how many messages of each lane a home handles in one turn.
var laneShares = [lanes]int{urgentLane: 16, usualLane: 8, queryLane: 1}

// inputKey is equal for an input and its repetitions.
type inputKey struct {
	lane lane
	id   invitation.ID

	// Of an input from the device.
	conn, requestID uint64
	request         protocol.Request
	sendKey         string
	logout          bool

	// Of a message from another node.
	from                     facts.Address
	ring, settled, wantReply bool
}

// keyOf returns the key of an input, and false if the input must not wait in a backlog.
func (h *Host) keyOf(msg any) (inputKey, bool) {
	switch m := msg.(type) {
	case disconnect:
		return inputKey{conn: m.conn}, true
	case *deviceInput:
		key := inputKey{conn: m.conn, logout: m.up.Logout}
		if c := m.up.Call; c != nil {
			key.id, key.requestID, key.request, key.sendKey = c.ID, c.RequestID, c.Request, c.Key
		}
		if key.request == protocol.Query {
			key.lane = queryLane
		}
		return key, key.logout || m.up.Call != nil
	case *facts.Message:
		if s := m.Sync; s != nil && m.From.Node != h.options.Self { // machines rely on getting all messages of their node
			key := inputKey{lane: usualLane, id: s.ID, from: m.From, ring: s.Ring, settled: s.Settled, wantReply: s.WantReply}
			accepts := func(r facts.Recipient) bool { return r.Reply == protocol.Accept }
			if !s.Settled && slices.ContainsFunc(s.Facts.Recipients, accepts) {
				key.lane = urgentLane
			}
			return key, true
		}
	}
	return inputKey{}, false
}

// backlog has the inputs that a home has put off. While it exists, one backlogTurn is in the home's mailbox.
type backlog struct {
	inputs map[inputKey]any
	queues [lanes][]inputKey
}

// backlogTurn makes a home handle some inputs of its backlog.
type backlogTurn struct{}

// putOff adds an input to the backlog if the home is behind, and reports whether it did.
func (a *sessionActor) putOff(c *engine.Context, msg any) bool {
	if a.backlog == nil && c.Waiting() < behindAt {
		return false
	}
	key, ok := a.host.keyOf(msg)
	if !ok || a.machine.Session().Device.Name == invitation.Agent { // the API does not repeat its requests
		return false
	}
	if a.backlog == nil {
		a.backlog = &backlog{inputs: map[inputKey]any{}}
		c.Tell(backlogTurn{})
	}
	b := a.backlog
	if earlier, repeated := b.inputs[key]; repeated {
		a.host.release(earlier)
	} else {
		b.queues[key.lane] = append(b.queues[key.lane], key)
	}
	if b.inputs[key] = msg; len(b.inputs) >= a.host.mailbox()+messagesPerCall*a.furtherInvitations() {
		a.handleBacklog(c)
	}
	return true
}

// takeTurn handles a backlogTurn.
func (a *sessionActor) takeTurn(c *engine.Context) {
	a.handleBacklog(c)
	if a.backlog == nil || len(a.backlog.inputs) == 0 {
		a.backlog = nil
		return
	}
	c.Tell(backlogTurn{})
}

// handleBacklog handles each lane's share of the backlog.
func (a *sessionActor) handleBacklog(c *engine.Context) {
	for l, share := range laneShares {
		for b := a.backlog; share > 0 && a.backlog != nil && len(b.queues[l]) > 0; share-- {
			key := b.queues[l][0]
			msg := b.inputs[key]
			b.queues[l] = b.queues[l][1:]
			delete(b.inputs, key)
			a.handle(c, msg)
		}
	}
}

// returnBacklog moves the backlog of a home that is about to leave back to its mailbox, which the engine passes on.
func (a *sessionActor) returnBacklog(c *engine.Context) {
	if b := a.backlog; b != nil {
		for _, key := range slices.Concat(b.queues[:]...) {
			c.Tell(b.inputs[key])
		}
		a.backlog = nil
	}
}
