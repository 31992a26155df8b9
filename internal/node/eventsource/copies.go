package eventsource

import (
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

// ackDelay is how long acknowledgements of copies are collected, because each copy comes in a message of its own.
const ackDelay = 100 * time.Millisecond

// copies connects the stream's copies of outcomes to the other nodes. It implements delivery.Peers.
type copies struct {
	*Source
	group *replication.Group
	table replica.Endpoint[*protocol.Undelivered]
	link  *replication.Link[*protocol.Undelivered]
}

// Replicate is called by delivery.New with the stream's table. It returns the function that sends entries.
func (c *copies) Replicate(
	table replica.Endpoint[*protocol.Undelivered],
) func(string, []replica.Entry[*protocol.Undelivered]) {
	c.table = table
	return func(node string, entries []replica.Entry[*protocol.Undelivered]) { c.link.Send(node, entries) }
}

func (c *copies) connect(g *replication.Group) {
	c.group = g
	c.link = replication.NewLink(g, replication.Spec[*protocol.Undelivered]{
		Name: "events", Encode: peerwire.EncodeEvent, Decode: decodeEvent, AckDelay: ackDelay,
	})
	c.link.Attach(c.table)
}

func decodeEvent(data []byte, age time.Duration) (*protocol.Undelivered, error) {
	e, err := peerwire.DecodeEvent(data)
	if err == nil {
		e.Age += age
	}
	return e, err
}

// Backup implements delivery.Peers. It prefers a node in another zone.
func (c *copies) Backup(e *protocol.Event) string {
	if c.group.HasZone() {
		if name := c.choose(e, func(name string) bool { return c.group.Apart(c.config.Self, name) }); name != "" {
			return name
		}
	}
	return c.choose(e, func(name string) bool { return name != "" && name != c.config.Self })
}

// choose returns a node that suits, or "". It prefers the callee's owner, which receives the outcome anyway.
func (c *copies) choose(e *protocol.Event, suits func(name string) bool) string {
	if name, _ := c.peers.Owner(e.Callee); suits(name) {
		return name
	}
	members := c.peers.Owners()
	first := int(binary.LittleEndian.Uint32(e.ID[len(e.ID)-4:]) % uint32(max(len(members), 1)))
	for i := range members {
		if name := members[(first+i)%len(members)]; suits(name) {
			return name
		}
	}
	return ""
}
