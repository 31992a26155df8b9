package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// copyWait is how long a send or a cancel waits for another node to store a replica. After that the request continues
	// without a replica, so that an unresponsive node does not block calls. It is shorter than the client's retry
	// interval.
	copyWait = 700 * time.Millisecond
	// maxHeld bounds the messages of a call that wait for a replica. Further messages are dropped, and the client resends
	// them.
	maxHeld = 4_096
)

// callKey identifies a call of an agent. Invitations and groups have separate keys.
type callKey struct {
	caller invitation.User
	device invitation.Device // for whose Add the agent calls; "": the API has asked for the call
	key    string
	group  bool
}

// id returns the id of a single invitation.
func (k callKey) id() invitation.ID {
	return invitation.NewID(k.caller, cmp.Or(k.device, Device), k.key)
}

// call is an invitation, or a call to several users, that an agent makes.
type call struct {
	agent *agent
	key   callKey
	claim claim
	local *client.LocalInvitation // nil for a group
	group *client.GroupInvitation // nil for a single invitation
	guest *guest                  // nil unless the invitation adds a user to a call
	sent  chan struct{}           // closed when the first Send has returned
	err   error                   // the result of the first Send; it is set before the channel `sent` is closed

	changed  chan struct{} // wakes run
	resuming atomic.Bool   // it was restored, and the node has not answered about it yet

	mu   sync.Mutex
	held []heldMessage // messages that wait until the call is saved
	over bool          // run has returned, so messages are no longer held

	// A callee can be added to a conference after its last invitation has ended, but only until run notices that end.
	adding int  // calls of add in progress; guarded by mu
	ended  bool // guarded by mu

	origins map[invitation.User]rpc.Origin // of the latest request for each callee; guarded by mu
	limits  atomic.Pointer[timeLimits]     // replaced only while saving is held

	tag string // from the request; set before the first send

	saving sync.Mutex
	saved  *Record   // what save has written last; guarded by saving
	until  time.Time // when that record expires; guarded by saving
}

// heldMessage is a message of the agent to its node.
type heldMessage struct {
	link wire.Link
	up   protocol.Up
}

// begin returns the call with a key, and whether it is new. For a new call, create sets its invitation, and the caller
// must call send.
func (a *agents) begin(key callKey, create func(*call)) (c *call, first bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	of, err := a.acquire(key.caller)
	if err != nil {
		return nil, false, err
	}
	known := a.records.get(key)
	c = of.find(key)
	switch {
	case c != nil:
	case known != nil && known.state != ended: // an agent is about to resume it
		err = apierror.Moved()
	case known != nil && known.admitted:
		err = invitation.AlreadyEnd
	default:
		c = of.newCall(key, a.nextClaim(known))
		create(c)
		of.start(c)
		return c, true, nil
	}
	go of.release() // release takes mu, and may log out
	return c, false, err
}

func (of *agent) newCall(key callKey, held claim) *call {
	return &call{agent: of, key: key, claim: held, sent: make(chan struct{}), changed: make(chan struct{}, 1)}
}

// start adds a call to its agent. The call holds a reference to the agent, and releases it when the call ends.
func (of *agent) start(c *call) {
	if wake := func(client.Event) { c.wake() }; c.key.group {
		c.group.OnEvent(wake)
	} else {
		c.local.OnEvent(wake)
		c.guest = startGuest(c)
	}
	invitations := c.invitations()
	of.mu.Lock()
	of.calls[c.key] = c
	of.mu.Unlock()
	for _, l := range invitations {
		if id := l.ID(); !id.IsZero() {
			of.index(id, c)
		}
	}
	of.running.Add(1)
	go func() {
		finished := c.run()
		of.running.Done()
		if finished {
			c.guest.finish()
			of.release()
		}
	}()
}

func (c *call) invitations() []*client.LocalInvitation {
	if c.key.group {
		return c.group.Invitations()
	}
	return []*client.LocalInvitation{c.local}
}

// find returns the call with a key, or nil. of may be nil.
func (of *agent) find(key callKey) *call {
	if of == nil {
		return nil
	}
	of.mu.Lock()
	defer of.mu.Unlock()
	return of.calls[key]
}

// findID returns the call that an invitation belongs to, or nil. of may be nil.
func (of *agent) findID(id invitation.ID) *call {
	if of == nil {
		return nil
	}
	of.mu.Lock()
	defer of.mu.Unlock()
	return of.byID[id]
}

// index notes that an invitation belongs to a call.
func (of *agent) index(id invitation.ID, c *call) {
	of.mu.Lock()
	defer of.mu.Unlock()
	if of.calls[c.key] == c {
		of.byID[id] = c
	}
}

func (of *agent) allCalls() []*call {
	of.mu.Lock()
	defer of.mu.Unlock()
	return slices.Collect(maps.Values(of.calls))
}

// forget removes a call that has ended.
func (of *agent) forget(c *call) {
	of.mu.Lock()
	defer of.mu.Unlock()
	delete(of.calls, c.key)
	maps.DeleteFunc(of.byID, func(_ invitation.ID, known *call) bool { return known == c })
}

// send sends a new call with the Send method of its invitation.
func (c *call) send(ctx context.Context, send func(context.Context) error) {
	select {
	case <-c.agent.ready:
		if c.err = c.agent.err; c.err == nil {
			c.err = send(ctx)
		}
	case <-ctx.Done():
		c.err = context.Cause(ctx)
	}
	close(c.sent)
	c.wake()
}

// awaitSent waits until the first Send has returned. The error is nil if the node has accepted an invitation of the
// call.
func (c *call) awaitSent(ctx context.Context) error {
	awaitClosed(ctx, c.sent)
	select {
	case <-c.sent: // even if ctx is done, too, because the error of the Send says more
	default:
		return context.Cause(ctx)
	}
	switch {
	case c.agent.gate.isShut(): // the next agent answers
		return apierror.Moved()
	case c.admitted():
		return nil
	case c.err == nil: // an earlier agent sent the call, and had not received the answer yet
		return apierror.Moved()
	}
	return refused(c.err)
}

// admitted reports whether the node has accepted the send of one of the call's invitations.
func (c *call) admitted() bool {
	return slices.ContainsFunc(c.invitations(), func(l *client.LocalInvitation) bool { return !l.ID().IsZero() })
}

func (c *call) wake() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// hold keeps a message until the call is saved. It returns false if the call is over.
func (c *call) hold(m heldMessage) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over && len(c.held) < maxHeld {
		c.held = append(c.held, m)
		c.wake()
	}
	return !c.over
}

// takeHeld returns the held messages. If last is set, no further messages are held.
func (c *call) takeHeld(last bool) []heldMessage {
	c.mu.Lock()
	defer c.mu.Unlock()
	held := c.held
	c.held, c.over = nil, last
	return held
}

// run saves each change of the call, and then passes the agent's messages about the call to the node. A node that
// resumes the call therefore knows everything that the agent has sent. run returns true when the call has ended, and
// false if the agent is stopped first.
func (c *call) run() bool {
	of := c.agent
	for {
		select {
		case <-c.changed:
		case <-of.ctx.Done():
			return false
		}
		held, state := c.takeHeld(false), running // first, so that the saved state includes these messages
		if c.hasEnded() {
			if !c.guest.giveBack(of.ctx) {
				return false
			}
			state = ended
		}
		c.save(state)
		c.guest.noteState()
		if state == running && !c.awaitCopy(of.ctx, held) {
			of.agents.stopSoon(of)
			return false
		}
		if state == ended {
			held = append(held, c.takeHeld(true)...)
			c.guest.keepResult()
			of.forget(c)
		}
		for _, m := range held {
			_ = m.link.Say(m.up) // after an error the client reconnects, and repeats the message
		}
		if state == ended {
			return true
		}
	}
}

func (c *call) hasEnded() bool {
	select {
	case <-c.sent:
		c.mu.Lock()
		defer c.mu.Unlock()
		state := c.snapshot()
		c.ended = c.adding == 0 && !state.Live()
		return c.ended
	default:
		return false
	}
}

// add calls one more user of a group. The caller must wake the call afterwards.
func (c *call) add(ctx context.Context, callee invitation.User) error {
	c.noteOrigin(ctx, callee)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return invitation.AlreadyEnd
	}
	c.adding++
	c.mu.Unlock()
	err := c.group.Add(ctx, callee)
	c.mu.Lock()
	c.adding--
	return err
}

func (c *call) snapshot() client.Saved {
	if c.key.group {
		return c.group.Save()
	}
	return c.local.Save()
}

// awaitCopy waits until messages may be sent, and returns false if this node has lost the call. A confirmation is never
// sent before it is replicated, because a node that resumes the call could confirm another accept.
func (c *call) awaitCopy(ctx context.Context, messages []heldMessage) bool {
	if slices.ContainsFunc(messages, func(m heldMessage) bool { return confirms(m.up) }) {
		return c.copied(ctx)
	}
	if slices.ContainsFunc(messages, func(m heldMessage) bool { return m.up.Call != nil }) {
		ctx, cancel := context.WithTimeout(ctx, copyWait)
		defer cancel()
		_ = c.agent.agents.records.await(ctx, c.key) // see copyWait
	}
	c.dropOutdatedSend(ctx)
	return !c.superseded()
}

func confirms(up protocol.Up) bool {
	return up.Word != nil && up.Word.Kind == invitation.WordConfirmed ||
		up.Call != nil && up.Call.Resumed != nil && up.Call.Resumed.Confirmed != ""
}

// copied waits until another node has stored the saved state, if a replica is needed. It reports whether this node
// still has the call.
func (c *call) copied(ctx context.Context) bool {
	a := c.agent.agents
	return a.records.await(ctx, c.key) == nil && !c.superseded() && !a.config.Cluster.CutOff()
}

// superseded reports whether another node has taken the call over.
func (c *call) superseded() bool {
	known := c.agent.agents.records.get(c.key)
	return known != nil && known.claim.compare(c.claim) > 0
}

// save writes the record of the call if it has changed.
func (c *call) save(state recordState) {
	c.saving.Lock()
	defer c.saving.Unlock()
	r := &Record{key: c.key, claim: c.claim, state: state, call: c.snapshot(), limits: c.timeLimits(), tag: c.tag}
	switch {
	case c.saved == nil && len(r.call.Invitations) == 0: // nothing was sent
		return
	case c.saved != nil && c.saved.state != running:
		return
	case state != ended && c.saved != nil && c.guest.mustReturn(): // the next agent must learn the outcome, and return
		r.call.Invitations = c.saved.at(time.Until(c.until)).Invitations
	case state == released && !r.call.Live():
		r.state = ended
	}
	if c.saved != nil && !c.agent.gate.hasConnected.Load() {
		r.unusedEpochs = c.saved.unusedEpochs
	}
	if r.state == ended {
		r.call, r.admitted = client.Saved{}, c.admitted()
	}
	if c.saved == nil || !r.sameState(c.saved) {
		c.saved, c.until = r, c.agent.agents.records.put(r, c.until)
	}
}
