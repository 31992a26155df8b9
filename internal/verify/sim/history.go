package sim

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// history records the messages and connections of a world, so that the causes of its failures can be checked. All its
// times are on the world's clock. A nil *history records nothing.
type history struct {
	world          *World
	sent, received []record
	connections    []connection
	troubles       []trouble
	serves         map[service]Time
	findings       []Finding
}

// record is a message that a node has sent or received.
type record struct {
	*facts.Message
	node   *node
	at     Time
	sentAt Time // by its first sender, if it was forwarded
	quiet  bool // the node was cut off, or had just been suspended
}

func newRecord(n *node, m *facts.Message) record {
	return record{m, n, n.world.now, m.SentAt.Add(-n.clock), n.cutOff || n.Now() < n.quietUntil}
}

// about reports whether the message is about a call.
func (r *record) about(c *call) bool { return r.Sync != nil && r.Sync.ID == c.id }

// reaches reports whether the message is addressed to a phone's home or to one of that phone's invitations. Lookups in
// the directory do not count.
func (r *record) reaches(p *handset) bool {
	return r.To.Device == p.device() && r.Route != facts.Lookup
}

// hasEnd reports whether the message carries the outcome of its call.
func (r *record) hasEnd() bool {
	return r.Sync.Settled || r.Sync.Facts.State().Stage == protocol.Ended
}

// connection is the start of a phone's connection.
type connection struct {
	phone *handset
	node  *node
	at    Time
	stamp uint64 // the stamp of the last Welcome that the phone had received
}

// Finding is a failure with its cause.
type Finding struct {
	Failure
	Cause Cause // "": none is known

	call  *call
	phone *handset
}

func (h *history) noteSent(n *node, m *facts.Message) {
	if h != nil {
		h.noteService(m.To.Node.Name(), m.To.Device.User)
		h.sent = append(h.sent, newRecord(n, m))
	}
}

func (h *history) noteReceived(n *node, m *facts.Message) {
	if h != nil {
		h.received = append(h.received, newRecord(n, m))
	}
}

func (h *history) noteConnected(p *handset, n *node) {
	if h != nil {
		h.noteService(n.name(), p.User)
		h.connections = append(h.connections, connection{p, n, h.world.now, p.Stamp})
	}
}

// connectionAt returns the last connection of a device before a time.
func (h *history) connectionAt(d facts.Device, at Time) (last connection) {
	for _, c := range h.connections {
		if c.phone.device() == d && c.at <= at {
			last = c
		}
	}
	return last
}

// numberAt returns the epoch of a home's location at a time.
func (h *history) numberAt(home facts.Address, at Time) (number uint64) {
	for _, r := range h.sent {
		if r.Register != nil && r.From == home && r.at < at {
			number = r.Register.Place.Number
		}
	}
	return number
}

// lost reports whether a message that matches was sent and has not arrived.
func (h *history) lost(matches func(record) bool) bool {
	return slices.ContainsFunc(h.sent, func(s record) bool {
		return matches(s) && !slices.ContainsFunc(h.received, func(r record) bool {
			return r.From == s.From && r.To == s.To && r.sentAt == s.sentAt && matches(r)
		})
	})
}

// has reports whether a failure of this kind was already recorded for the same call. If c is nil, it looks for the same
// phone instead.
func (h *history) has(k Kind, c *call, p *handset) bool {
	return slices.ContainsFunc(h.findings, func(f Finding) bool {
		samePhones := f.phone == p || k == OtherKind || k == OneSided
		return f.Kind == k && f.call == c && samePhones
	})
}

// add records a failure that has just happened. c and p may be nil.
func (h *history) add(f Failure, c *call, p *handset) {
	found := Finding{Failure: f, call: c, phone: p}
	if p != nil {
		found.Cause = h.explain(f.Kind, c, p)
	}
	if c == nil {
		h.world.log("    cause: %q", found.Cause)
	} else {
		h.world.log("    cause: %q, of %s %s %s", found.Cause, shortID(c.id), c.from.User, c.to)
	}
	h.findings = append(h.findings, found)
}
