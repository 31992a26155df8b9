package eventsource

import (
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ackDelay is how long acknowledgements of copies are collected, because each copy comes in a message of its own.
const ackDelay = 100 * time.Millisecond

// copies connects the stream's copies of outcomes to the other nodes. It implements events.Peers with the messages that
// older members understand.
type copies struct {
	*Source
	group   *replication.Group
	table   replica.Endpoint[*events.Undelivered]
	toOlder func(node string, entries []replica.Entry[*events.Undelivered])
	link    *replication.Link[*events.Undelivered]
}

// Replicate is called by events.New with the stream's table, and with its adapter for older members. It returns the
// function that sends entries.
func (c *copies) Replicate(
	table replica.Endpoint[*events.Undelivered], toOlder func(string, []replica.Entry[*events.Undelivered]),
) func(string, []replica.Entry[*events.Undelivered]) {
	c.table, c.toOlder = table, toOlder
	return func(node string, entries []replica.Entry[*events.Undelivered]) { c.link.Send(node, entries) }
}

func (c *copies) connect(g *replication.Group) {
	c.group = g
	c.link = replication.NewLink(g, replication.Spec[*events.Undelivered]{
		Name: "events", Encode: peerwire.EncodeEvent, Decode: decodeEvent, AckDelay: ackDelay, Older: c.toOlder,
	})
	c.link.Attach(c.table)
}

func decodeEvent(data []byte, age time.Duration) (*events.Undelivered, error) {
	e, err := peerwire.DecodeEvent(data)
	if err == nil {
		e.Age += age
	}
	return e, err
}

// Backup implements events.Peers. It prefers a node in another zone. Older members cannot decode the end of a call, or
// the events of a group call.
func (c *copies) Backup(e *invitation.Event) string {
	suits := func(name string) bool {
		return name != "" && name != c.config.Self &&
			(e.GroupCall == nil || c.peers.Supports(name, cluster.FeatureGroups)) &&
			(e.Kind != invitation.EventCallEnded || c.peers.Supports(name, cluster.FeatureCalls))
	}
	if c.group.HasZone() {
		if name := c.choose(e, func(name string) bool { return c.group.Apart(c.config.Self, name) }); name != "" {
			return name
		}
	}
	return c.choose(e, suits)
}

// choose returns a node that suits, or "". It prefers the callee's owner, which receives the outcome anyway.
func (c *copies) choose(e *invitation.Event, suits func(name string) bool) string {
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

// Copy implements events.Peers.
func (c *copies) Copy(node string, e *events.Undelivered) { c.send(node, &peerwire.Events{Copy: e}) }

// Held implements events.Peers.
func (c *copies) Held(node string, ids []invitation.ID) { c.send(node, &peerwire.Events{Held: ids}) }

// Delivered implements events.Peers.
func (c *copies) Delivered(node string, ids []invitation.ID) {
	c.send(node, &peerwire.Events{Delivered: ids})
}

// send sends a message about copies to a node. If it is lost, package events retries.
func (c *copies) send(node string, msg *peerwire.Events) {
	msg.From = c.config.Self
	_ = c.peers.Send(node, peerwire.KindEvents, msg) // Peers counts the errors
}

// Receive handles a message from an older member about copies.
func (s *Source) Receive(msg *peerwire.Events) {
	switch {
	case s == nil: // this node was started without sinks
	case msg.Copy != nil:
		s.stream.Keep(msg.From, msg.Copy)
	case msg.Held != nil:
		s.stream.Held(msg.From, msg.Held)
	case msg.Delivered != nil:
		s.stream.Delivered(msg.From, msg.Delivered)
	}
}
