package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Call is an invitation and what follows it: messages between the two devices, until one of them hangs up or is lost.
// [Client.Call] makes one, and [Client.OnCall] receives one. docs/apps/calls.md has the promises.
//
// A call that was answered lasts, and keeps its user busy, until it is hung up. All methods are safe for concurrent
// use, and may be called from callbacks. A method that waits returns the error of ctx or [ErrClosed], unless its
// documentation names other errors.
type Call struct {
	c *Client // its mutex guards the other fields

	branches []*branch // one for each invitation that may still be accepted; after the answer only main
	main     *branch   // the branch of the user who accepted; until an accept, the first branch
	decider  *branch   // the branch whose invitation gives the Answer; nil: the call is not answered yet
	crossing *branch   // the other user's invitation, which replaces the branches once they are canceled; nil: none
	// successor is like crossing, but a push has given the application a call of its own for that invitation. This call
	// ends, and then the successor is accepted.
	successor *Call
	address   invitation.User // what the user has dialed, if the branches ring for an address

	inbox    []received
	changed  chan struct{} // closed by wake; nil: no method waits
	done     chan struct{} // made by Done; closed at the end
	onPeer   func(PeerState)
	onChange func()

	adds         []*LocalInvitation // the invitations of an open call, and those for which Add waits
	transfer     *protocol.Add      // the request with which this device has transferred the call; nil: it has not
	onMembers    func([]invitation.Member)
	shownMembers []invitation.Member // the last ones that were passed to onMembers
	membersDue   bool                // they may have changed

	shownPeer  PeerState // the last one that was passed to onPeer
	peerJoins  int32
	unseen     bool // onChange has not been told of a change
	queued     bool // an event callChanged is queued
	audioOnly  bool // this side has dialed without video
	wasEngaged bool
	hungUp     bool
	ended      bool
}

// CallOptions are the terms of a call. The zero value is valid.
type CallOptions struct {
	Content   string            // see [LocalInvitation.SetContent]
	ChannelID string            // see [LocalInvitation.SetChannelID]
	Timers    invitation.Timers // see [LocalInvitation.SetTimers]
	Video     bool              // see [LocalInvitation.SetVideo]
	// Consulted lets [Call.Add] reach a user who is busy only with a second call of this user. The accept ends that call.
	Consulted bool
}

// CallState is the state of a [Call].
type CallState uint8

// The states.
const (
	CallSending   CallState = iota // no device of the callee rings yet
	CallRinging                    // the call rings on this device or on a device of the callee
	CallAccepting                  // this device has accepted, and waits for the caller to confirm
	CallActive                     // both sides have accepted
	CallEnding                     // this side has hung up, and waits for the node
	CallEnded
)

// String returns the name of the state.
func (s CallState) String() string {
	return [...]string{"sending", "ringing", "accepting", "active", "ending", "ended"}[s]
}

// PeerState is what this side knows of the other side of an active [Call].
type PeerState uint8

// The states of the other side.
const (
	// PeerUnknown lasts until the call is answered and the node has found the other side.
	PeerUnknown   = PeerState(side.PeerUnknown)
	PeerConnected = PeerState(side.PeerConnected)
	// PeerReconnecting lasts for the call grace at most, unless the media is connected. Messages wait meanwhile.
	PeerReconnecting = PeerState(side.PeerReconnecting)
	// PeerUnsupported means that the other side, or the node, knows only invitations. Messages do not arrive, and the
	// call lasts until this side hangs up.
	PeerUnsupported = PeerState(side.PeerUnsupported)
)

// String returns the name of the state.
func (s PeerState) String() string {
	return [...]string{"unknown", "connected", "reconnecting", "unsupported"}[s]
}

// Answer is how the invitation of a [Call] has ended. For a team that nobody has answered, it describes the invitation
// that ended last.
type Answer struct {
	Outcome  invitation.Outcome // NoOutcome if the node has rejected the invitation
	Reason   invitation.Reason  // such as CalleeBusy
	Response string             // the callee's response
}

// Accepted reports whether both sides have accepted.
func (a Answer) Accepted() bool { return a.Outcome == invitation.Accepted }

// Party identifies who ended a call.
type Party uint8

// The parties.
const (
	BySelf   Party = iota + 1
	ByPeer         // the other side
	ByServer       // the back end, a time limit of the invitation, or an answer on another device
)

// String returns the name of the party.
func (p Party) String() string { return [...]string{"none", "self", "peer", "server"}[p] }

// CallEnd is how a [Call] has ended.
type CallEnd struct {
	Reason invitation.CallEndReason // with CallNotAccepted, [Call.Answered] has the details
	By     Party                    // who has hung up, has logged out or was lost
	Text   string                   // of the hang-up or the refusal
	Talk   time.Duration            // in which this user and at least one other were in the call

	Moved     bool // with CallHungUp and BySelf: the call continues on another device of this user
	TimeLimit bool // with CallHungUp and ByServer: the call has reached [Call.EndsAt]
	// NobodyCame is set if the user has waited alone for somebody who rang, as after a transfer, and nobody came.
	NobodyCame bool
	// NoMedia is set with CallHungUp and ByServer if no member had media for the nodes' no-media timeout.
	NoMedia bool
}

// Message is a text from another user.
type Message struct {
	From invitation.User
	Text string
}

// ID returns the id of the invitation with [Call.Peer].
func (call *Call) ID() invitation.ID {
	return read(call, func() invitation.ID { return call.main.id() })
}

// Peer returns the other user. In a call to a team that is the first member until one has accepted. In a call
// to an address it is that address until then.
func (call *Call) Peer() invitation.User {
	return read(call, func() invitation.User {
		if call.showsAddress() {
			return call.address
		}
		return call.main.inv.peer
	})
}

// Address returns what the user has dialed if that is an address, such as "support". Otherwise it returns "".
func (call *Call) Address() invitation.User {
	return read(call, func() invitation.User { return call.address })
}

// PeerProfile returns the name and the picture of [Call.Peer], as far as they are known. A caller learns them when a
// connected device of the callee rings.
func (call *Call) PeerProfile() invitation.Profile {
	return read(call, func() invitation.Profile { return call.main.inv.peerProfile.OrZero() })
}

// Video reports whether this is a video call. A call that this side has dialed without video never becomes one, even
// if it merges with a video call of the other user.
func (call *Call) Video() bool {
	return read(call, func() bool { return call.main.inv.video && !call.audioOnly })
}

// Content returns the text that the caller has set.
func (call *Call) Content() string { return read(call, func() string { return call.main.inv.content }) }

// ChannelID returns the name of the media channel that the caller has set.
func (call *Call) ChannelID() string {
	return read(call, func() string { return call.main.inv.channelID })
}

// Side returns this device's role. The two sides of an answered call always have different roles. Before the answer, a
// caller becomes the callee if the two users call each other and the other user's call is the one that continues.
func (call *Call) Side() invitation.Side {
	return read(call, func() invitation.Side { return call.main.inv.side })
}

// Invitations returns the invitations of a caller. There is one for each member of a team, and after the answer only
// the accepted one remains. A callee has none.
func (call *Call) Invitations() []*LocalInvitation {
	return read(call, func() (all []*LocalInvitation) {
		for _, b := range call.branches {
			if b.inv.local != nil {
				all = append(all, b.inv.local)
			}
		}
		return all
	})
}

// State returns the state of the call.
func (call *Call) State() CallState { return read(call, call.state) }

// PeerState returns the state of the other side. It does not change after the end.
func (call *Call) PeerState() PeerState { return read(call, call.peerState) }

// Talk returns the time since the answer: 0 before the answer, and CallEnd.Talk after the end.
func (call *Call) Talk() time.Duration {
	return read(call, func() time.Duration { return call.main.leg.Talk(call.phone().now()) })
}

// read returns a property of the call.
func read[T any](call *Call, get func() T) T {
	call.c.mu.Lock()
	defer call.c.mu.Unlock()
	return get()
}

// OnPeer sets the function that is called with each new [Call.PeerState], beginning with the current one unless that is
// PeerUnknown. It is called like the other callbacks. If the state changes faster than f handles it, f gets only the
// latest state.
func (call *Call) OnPeer(f func(PeerState)) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	call.onPeer, call.shownPeer = f, PeerUnknown
	call.queueChange()
}

// Accept accepts a call that rings here. It works like [RemoteInvitation.Accept] and returns the same errors.
// [Call.Answered] tells whether the caller has confirmed it. For a caller the error is NOT_FOUND.
func (call *Call) Accept(ctx context.Context, response string) error {
	r := read(call, func() *RemoteInvitation { return call.main.inv.remote })
	if r == nil {
		return fmt.Errorf("client: only the callee accepts a call, on a device that rings: %w", invitation.NotFound)
	}
	return r.Accept(ctx, response)
}

// Answered waits until the invitation has ended, whether or not it was accepted.
func (call *Call) Answered(ctx context.Context) (Answer, error) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	if err := call.wait(ctx, func() bool { return call.decider != nil }); err != nil {
		return Answer{}, err
	}
	return call.decider.answer(), nil
}

// Send sends a text to the other side, also while the call rings. It does not wait: see [Call.Flush]. Texts arrive in
// order and once, across reconnects and lost nodes. A caller's texts reach each device that rings.
//
// After an error the text is not sent. The errors:
//   - INVALID_ARGUMENT for a text that has more than [invitation.MaxMessage] bytes, is not UTF-8 or has U+0000.
//   - LIMIT_EXCEEDED with the cause MESSAGE_BACKLOG if 512 texts or 256 KB wait for the other side.
//   - LIMIT_EXCEEDED as a [*RetryError] if the client sends more than 50 texts a second, after a burst of 1,000.
//   - [errors.ErrUnsupported] if the other side is [PeerUnsupported]; [ErrCallEnded]; [ErrClosed].
//   - NOT_FOUND in a group that has no other member now. Otherwise the text goes to all members.
func (call *Call) Send(text string) error { return call.send("", text) }

func (call *Call) send(to invitation.User, text string) error {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	switch err := call.sendError(); {
	case err != nil:
		return err
	case call.main.leg.InGroup():
		return call.sendInGroup(to, text)
	case to != "" && (to != call.main.inv.peer || len(call.branches) > 1):
		return errNoReceiver
	}
	legs := make([]*side.Leg, 0, 2)
	for _, b := range call.branches {
		legs = append(legs, b.leg)
	}
	if call.crossing != nil {
		legs = append(legs, call.crossing.leg)
	}
	if !slices.ContainsFunc(legs, func(l *side.Leg) bool { return !l.Over() }) {
		return ErrCallEnded
	}
	p := call.phone()
	s := p.newStep()
	why := p.device.Send(s, text, legs...)
	p.apply(s)
	return p.rejected(why)
}

// sendError returns the reason why a text could not arrive, or nil.
func (call *Call) sendError() error {
	switch {
	case call.c.phase == closed:
		return ErrClosed
	case call.ended, call.hungUp:
		return ErrCallEnded
	case call.main.leg.Peer() == side.PeerUnsupported:
		return fmt.Errorf("client: the other side or the node knows only invitations: %w", errors.ErrUnsupported)
	}
	return nil
}

// Flush waits until the texts that were sent so far have arrived: at one device while the call rings, and afterwards at
// the device in the call. Call it before [Call.HangUp] if the last texts matter. After [ErrCallEnded] they may or may
// not have arrived. The error is [errors.ErrUnsupported] if the other side is [PeerUnsupported], and
// [ErrPeerJoined] if a new leg has replaced it before the last text was acknowledged.
//
// In a group it waits for all members. [ErrMemberMissed] is about any text since the last Flush.
func (call *Call) Flush(ctx context.Context) error {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	if call.main.leg.InGroup() {
		return call.flushGroup(ctx)
	}
	var last uint32
	for _, b := range append(slices.Clip(call.branches), call.crossing) {
		if b != nil {
			last = max(last, b.leg.Sent())
		}
	}
	arrived := func() bool {
		return slices.ContainsFunc(call.branches, func(b *branch) bool { return b.leg.Acknowledged() >= last })
	}
	err := call.wait(ctx, func() bool { return arrived() || call.ended || call.peerState() == PeerUnsupported })
	if err == nil && call.main.leg.Dropped(last) {
		return ErrPeerJoined
	}
	if err != nil || arrived() {
		return err
	}
	return call.sendError()
}

// Receive waits for the next text from the other side. Until the answer a caller may get texts from each device that
// rings. After the call has ended, Receive returns the texts that are left, and then [ErrCallEnded].
//
// The client keeps 512 texts or 256 KB for Receive. Beyond that the other side's texts wait at the sender.
func (call *Call) Receive(ctx context.Context) (Message, error) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	if err := call.wait(ctx, func() bool { return len(call.inbox) > 0 || call.ended }); err != nil {
		return Message{}, err
	}
	if len(call.inbox) == 0 {
		return Message{}, ErrCallEnded
	}
	next := pop(&call.inbox)
	next.from.leg.Read(next.text)
	return Message{From: next.user, Text: next.text}, nil
}

// Messages yields the results of [Call.Receive] until Receive returns an error.
func (call *Call) Messages(ctx context.Context) iter.Seq[Message] {
	return func(yield func(Message) bool) {
		for {
			if m, err := call.Receive(ctx); err != nil || !yield(m) {
				return
			}
		}
	}
}

// HangUp cancels, refuses or hangs up, depending on the state of the call. It does not wait, and does nothing after the
// end. The other side gets the first [invitation.MaxEndText] bytes of text, unless the call is canceled.
//
// An active call ends within a second, even without a connection. An invitation ends when the node has answered.
func (call *Call) HangUp(text string) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	call.hangUp(repairText(text, invitation.MaxEndText))
}

// Ended waits until the call has ended. Each call ends once, after its answer.
func (call *Call) Ended(ctx context.Context) (CallEnd, error) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	if err := call.wait(ctx, func() bool { return call.ended }); err != nil {
		return CallEnd{}, err
	}
	return call.decider.end(), nil
}

// Done returns a channel that is closed when the call has ended. It stays open if the client is closed first.
func (call *Call) Done() <-chan struct{} {
	call.c.mu.Lock()
	defer call.c.mu.Unlock()
	switch {
	case call.ended:
		return closedChan
	case call.done == nil:
		call.done = make(chan struct{})
	}
	return call.done
}

// wait waits until ready returns true. It is called with the mutex held, and releases it while it waits.
func (call *Call) wait(ctx context.Context, ready func() bool) error {
	for c := call.c; !ready(); {
		if c.phase == closed {
			return ErrClosed
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if call.changed == nil {
			call.changed = make(chan struct{})
		}
		changed := call.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	return nil
}

// wake makes the methods that wait check their conditions.
func (call *Call) wake() {
	if call.changed != nil {
		close(call.changed)
		call.changed = nil
	}
}

// pop removes the first element of a queue, and frees the queue with its last one.
func pop[T any](queue *[]T) T {
	first := (*queue)[0]
	clear((*queue)[:1])
	if *queue = (*queue)[1:]; len(*queue) == 0 {
		*queue = nil
	}
	return first
}
