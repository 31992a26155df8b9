package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Envelope is a message between the homes of two devices. It may be lost, duplicated, delayed and reordered, and it
// does not change after it was sent. It has durations instead of times, so the clocks of nodes need not agree. One of
// the last nine fields is set.
type Envelope struct {
	From  facts.Address
	To    facts.Address // with the route Lookup and without a device name: all devices of the user
	Route facts.Route

	Sync     *Sync
	Text     *Text
	Peer     *PeerText
	Receipt  *Receipt
	Order    *Ordered
	Listing  *Listing
	Claim    *Claim
	Limit    *OrderedLimit
	Standing *StandingOrders
}

// Version orders the states of a leg: by the device's connection, then by the changes that the home has made.
type Version struct {
	Number uint64 // the epoch of the connection on which the device last reported the leg
	Round  uint32
}

// Sync is the state of a leg, for the home of the other side.
type Sync struct {
	ID        invitation.ID
	Side      invitation.Side // the sender's side
	Version   Version
	Seen      Version // the acknowledgement: the latest version of the receiver's leg that the sender has
	WantReply bool
	Permitted bool // the caller may invite the callee
	// Gone is the answer of a home whose device has no such leg. If it is set, the only other fields that are set are ID,
	// Side and Version.Number.
	Gone bool

	Own       Seat   // the sender's seat
	Yours     Seat   // what the sender knows about the seat of the receiver's user
	Replaces  uint32 // not 0: the sender's leg has no seat yet, and asks for the seat of this leg
	Away      bool   // the sender's device is not connected
	AwayFor   time.Duration
	VacantFor time.Duration // with Own.Vacated
	Limit     Limit

	End     *protocol.CallEnd // nil: the leg goes on
	Done    bool              // the sender's device knows the end, or its login is over
	Follows bool              // the sender has its end from the receiver
	Doubted bool              // the call may have ended elsewhere while the sender was paused or cut off
	Event   Event

	Identity ticket.Identity // zero in a group, whose charter has it
	// Direction is what may-invite has directed for a call of two, or nil.
	Direction *protocol.Direction
	// TagAskedAgain is set if the tag in Identity is from a repeated question to may-invite (tag.go).
	TagAskedAgain bool
	// Observations is the encoded log of an answered call of two. Nodes of earlier releases send none.
	Observations string
	// LeaseTerm is the term of the lease under which the sender's node vouches for the leg (rest.go); 0: it does not.
	LeaseTerm uint32
	// NoOrders says that the leg has missed no order of the back end for the sender's user (order_check.go).
	NoOrders bool
	// Inquiry is set if the Sync only asks the directory for orders, so that it need not be forwarded.
	Inquiry bool

	Group *GroupSync // nil: the call has two users, or the sender has no seat in it
}

// Text is an [protocol.CallMessage] on its way between two legs.
type Text struct {
	ID       invitation.ID
	From, To uint32 // leg ids
	Seq, Ack uint32
	Text     string
	More     []string

	AckMayWait bool
	EarlyOffer string
}

// NewText returns an envelope with a text. It allocates both at once, because most envelopes are texts.
func NewText(from, to facts.Address, t Text) *Envelope {
	both := &struct {
		envelope Envelope
		text     Text
	}{Envelope{From: from, To: to}, t}
	both.envelope.Text = &both.text
	return &both.envelope
}

// Unbundle returns an envelope for each text of e, for a node that takes no bundles.
func (e *Envelope) Unbundle() (singles []*Envelope) {
	t := *e.Text
	bundle := protocol.CallMessage{Seq: t.Seq, Text: t.Text, More: t.More, AckMayWait: t.AckMayWait}
	t.More = nil
	for m := range bundle.Singles() {
		t.Seq, t.Text = m.Seq, m.Text
		t.AckMayWait = m.AckMayWait
		single := NewText(e.From, e.To, t)
		single.Route = e.Route
		singles = append(singles, single)
	}
	return singles
}

// PeerText is an [protocol.PeerMessage] on its way to a user.
type PeerText struct {
	Stream, Seq uint32
	Text        string
}

// Receipt is an [protocol.PeerReceipt] on its way to the device that has sent the text.
type Receipt struct {
	Stream, Seq uint32
	Offline     bool
}

// lookup returns a copy of e for the directory, which forwards it to the device or devices that e.To names.
func lookup(view *home.View, e Envelope) *Envelope {
	e.Route, e.To.Node = facts.Lookup, view.Owner(e.To.Device.User)
	return &e
}

// Forward is the directory's part: it returns the envelopes to send for an envelope with the route Lookup. places and
// presence are what the directory has about the user e.To.
func Forward(view *home.View, places []facts.Recipient, presence invitation.Presence, e *Envelope) []*Envelope {
	if e.Claim != nil && e.Route == facts.Lookup { // it is for [Claims]
		return nil
	}
	if e.Sync != nil && e.Sync.Inquiry { // it is for [Enforce] and [EnforceLimit]
		return nil
	}
	if e.Peer != nil && presence == invitation.PresenceOffline && view.Owner(e.To.Device.User) == view.Self {
		return []*Envelope{{From: e.To, To: e.From, Receipt: &Receipt{e.Peer.Stream, e.Peer.Seq, true}}}
	}
	var out []*Envelope
	for _, d := range places {
		named := e.To.Device.Name == "" || e.To.Device.Name == d.Name
		keepsLegs := e.Sync != nil && !d.Place.Empty && view.Members.Has(d.Place.Node)
		reachable := view.Members.Reach(d.Place) || keepsLegs
		if named && reachable {
			next := *e
			next.Route, next.To.Node, next.To.Device.Name = facts.Forwarded, d.Place.Node, d.Name
			out = append(out, &next)
		}
	}
	return out
}

// WithoutHome returns what to send for an envelope to a device that has no home on this node, or nil. The device may be
// connected to another node. An abridged Sync is not forwarded, because only the leg that it was written for can read it.
func WithoutHome(view *home.View, e *Envelope) *Envelope {
	if e.Route != facts.Direct || e.Sync.abridged() {
		return nil
	}
	return lookup(view, *e)
}
