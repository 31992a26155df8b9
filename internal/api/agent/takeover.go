package agent

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The calls of an agent follow their user to the node that has the user in its part of the directory. That node logs in
// the same device and resumes the session, like a phone that reconnects. See docs/contributors/adr/0014-backend-api.md.

// Cluster is what agents need to know of the other nodes.
type Cluster interface {
	// Replicate returns the table of records. It completes the configuration with the holders and the transport.
	Replicate(replica.Config[*Record]) *replica.Table[*Record]
	// Owner returns the node that has a user in its part of the directory, and whether that is this node.
	Owner(user invitation.User) (node string, self bool)
	// Has reports whether this run of a node is a member.
	Has(facts.Member) bool
	// Serves reports whether devices can log in on this node.
	Serves() bool
	// CutOff reports whether this node sees fewer than half of its cluster.
	CutOff() bool
	// MayBeSplit reports whether the members that were lost recently may still serve, as the other half of the cluster.
	MayBeSplit() bool
	// ReleaseHome removes the home of a user's agent from this node, together with its invitations. It does not end the
	// invitations.
	ReleaseHome(user invitation.User)
}

const (
	// answerWait is how long a stopping agent waits for the invitations that it is answering or still resuming. The API
	// retries the answers that take longer.
	answerWait = time.Second
	// takeoverWait is how long a node keeps the invitations of a stopped agent while it waits for the next node to
	// resume them.
	takeoverWait = 3 * time.Second
	takeoverPoll = 10 * time.Millisecond
	// stalePause is the shortest pause of the process after which its agents check that no other node has taken their
	// calls over.
	stalePause = 2 * time.Second
)

// MembersChanged moves calls to and from this node. Call it after each change of the members. It does not block.
func (h *Handlers) MembersChanged() {
	a := &h.agents
	go func() { // the caller may hold a lock of Cluster
		a.mu.Lock()
		defer a.mu.Unlock()
		a.records.markAll(slices.Collect(maps.Keys(a.byUser)))
	}()
}

// Suspended must be called when the process resumes after a pause. It stops the agents. Afterwards they continue a call
// only if another node confirms that the call still belongs to them. Otherwise they could report an outcome for a call
// that has a different outcome elsewhere.
func (h *Handlers) Suspended(pause time.Duration) {
	a := &h.agents
	if pause < stalePause {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, of := range a.byUser {
		a.beginStop(of, 0)
	}
}

// movesAway reports whether another node makes the calls of a user from now on.
func (a *agents) movesAway(user invitation.User) bool {
	owner, self := a.config.Cluster.Owner(user)
	return !self && owner != ""
}

// settle stops or starts the agent of a user, so that each call is on the node where it belongs.
func (a *agents) settle(user invitation.User) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.restoreEnded(user)
	switch of := a.byUser[user]; {
	case of == nil:
		if claimed := a.claim(user); len(claimed) > 0 {
			of = a.newAgent(user)
			of.resume(claimed)
			go of.login()
		}
	case of.stopping: // settle runs again when the agent has stopped
	case a.config.Cluster.CutOff() || slices.ContainsFunc(of.allCalls(), (*call).superseded):
		a.beginStop(of, 0)
	case a.movesAway(user) || len(a.resumable(user)) > 0: // an agent can resume further calls only at its login
		a.beginStop(of, answerWait)
	}
}

// resumable returns the records of the calls that this node has to resume. The caller holds mu.
func (a *agents) resumable(user invitation.User) []*Record {
	cluster := a.config.Cluster
	_, owns := cluster.Owner(user)
	if a.closing || a.movesAway(user) || !cluster.Serves() {
		return nil
	}
	return slices.DeleteFunc(a.records.of(user), func(r *Record) bool { return !a.mayResume(r, owns) })
}

// mayResume reports whether this node may resume a call, which requires that no other agent can still have it.
func (a *agents) mayResume(r *Record, owns bool) bool {
	switch cluster := a.config.Cluster; {
	case r.claim.holder == a.config.Self:
		return r.state == released
	case !owns:
		return false
	case r.state == released:
		return true
	case cluster.Has(r.claim.holder):
		return false
	case r.claim.isFresh(a.config.WallClock()): // two nodes that miss each other would pass the call back and forth
		a.records.markLater(r.key.caller)
		return false
	case cluster.MayBeSplit(): // the holder may still run, and can confirm an accept without a replica on this side
		a.records.markLater(r.key.caller)
		return false
	}
	return true
}

// nextClaim returns a claim for this node that wins over the claim of known, which may be nil.
func (a *agents) nextClaim(known *Record) claim {
	next := claim{epoch: 1, since: a.config.WallClock().UnixNano(), holder: a.config.Self}
	if known != nil {
		next.epoch = known.claim.epoch + 1
	}
	return next
}

// claim takes the resumable calls of a user over, and returns their new records. The caller holds mu.
func (a *agents) claim(user invitation.User) (claimed []replica.Entry[*Record]) {
	for _, known := range a.resumable(user) {
		a.restore(known)
	}
	for _, known := range a.resumable(user) {
		e, ok := a.records.table.Get(known.key.tableKey())
		if !ok { // it has just expired
			continue
		}
		next := *known
		next.state = running
		// If a node resumes its own call, its claim must lose against a node that has taken the call over meanwhile.
		if known.claim.holder != a.config.Self {
			next.claim = a.nextClaim(known)
			next.unusedEpochs++
		}
		unchanged := e.Value == known
		if e.Value = &next; unchanged && a.records.table.Replace(e) {
			claimed = append(claimed, e)
		} else {
			a.records.mark(user)
		}
	}
	return claimed
}

// dropOutdatedSend ends a resumed call whose send was never answered, if that invitation has an outcome. A node that
// was cut off keeps such a call, while the other nodes carry out a repetition of the request.
func (c *call) dropOutdatedSend(ctx context.Context) {
	if !c.resuming.Load() || c.key.group || c.local.State() != invitation.LocalIdle {
		return
	}
	a, id := c.agent.agents, c.key.id()
	recorded, _, _ := a.config.Recorded(ctx, id) // after an error the memory decides
	_, remembered := a.config.Outcomes.Find(id)
	if recorded.Terminal() || remembered || a.config.Users.Forgotten(id) {
		winning := a.nextClaim(a.records.get(c.key))
		a.records.put(&Record{key: c.key, claim: winning, state: ended, admitted: true}, time.Time{})
	}
}

// resume gives calls to an agent that has not logged in yet. The caller holds agents.mu.
func (of *agent) resume(claimed []replica.Entry[*Record]) {
	for _, e := range claimed {
		r, saved := e.Value, e.Value.at(time.Until(e.Expires))
		c := of.newCall(r.key, r.claim)
		c.saved, c.until = r, e.Expires
		c.limits.Store(new(r.limits))
		c.tag = r.tag
		var err error
		if r.key.group {
			c.group, err = of.client.RestoreGroup(&saved)
		} else {
			c.local, err = of.client.RestoreLocal(&saved)
		}
		if err != nil { // not reached: DecodeRecord makes the same checks
			continue
		}
		close(c.sent)
		c.resuming.Store(true)
		of.uses++
		of.resumed = true
		of.start(c)
		c.wake()
	}
}

// stopSoon stops an agent that cannot continue.
func (a *agents) stopSoon(of *agent) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byUser[of.user] == of && of.ctx.Err() == nil {
		a.beginStop(of, 0)
	}
}

// beginStop begins to stop an agent. The argument wait limits how long the agent may take to finish its answers. The
// caller holds mu.
func (a *agents) beginStop(of *agent, wait time.Duration) {
	if !of.stopping {
		of.stopping = true
		go a.stop(of, wait)
	}
}

// stop stops an agent without ending its calls, and releases them to the next agent, on this node or another.
func (a *agents) stop(of *agent, wait time.Duration) {
	poll(wait, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return of.answers == 0 && !slices.ContainsFunc(of.allCalls(), func(c *call) bool { return c.resuming.Load() })
	})
	link := of.gate.close()
	_ = of.client.Close()
	of.cancel()
	of.running.Wait()
	calls := of.allCalls()
	for _, c := range calls {
		c.save(released)
	}
	// The invitations stay until the next agent has logged in, so that the API can always find them, and so that this node
	// can end them if the next node stops, too.
	waits := func(c *call) bool {
		r := a.records.get(c.key)
		return r != nil && r.state != ended && r.call.Stamp <= c.snapshot().Stamp
	}
	if link != nil {
		poll(takeoverWait, func() bool { return !a.movesAway(of.user) || !slices.ContainsFunc(calls, waits) })
	}
	calls = slices.DeleteFunc(calls, func(c *call) bool { return !waits(c) })
	nobodyResumes := len(calls) > 0 && !a.movesAway(of.user) && !a.config.Cluster.Serves() && !a.config.Cluster.CutOff()
	switch {
	case link == nil:
	case nobodyResumes: // all nodes stop at once
		a.cancelAll(link, calls)
		_ = link.Close()
	default:
		_ = link.Close()
		a.config.Cluster.ReleaseHome(of.user)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.remove(of)
	if link == nil { // the login has failed
		a.records.markLater(of.user)
	} else {
		a.records.mark(of.user)
	}
}

// cancelAll cancels the calls of a stopped agent, except for the rings that the members of a call can bring back. It
// waits until they have ended, so that their events leave this node.
func (a *agents) cancelAll(link wire.Link, all []*call) {
	calls := slices.DeleteFunc(slices.Clone(all), (*call).outlastsNodes)
	// The errors of Say are ignored, because without the connection the calls can no longer be ended.
	if len(calls) == len(all) {
		_ = link.Say(protocol.Up{Logout: true})
	} else {
		for _, c := range calls {
			for _, l := range c.invitations() {
				cancel := &protocol.Call{Request: protocol.Cancel, RequestID: math.MaxUint32, ID: l.ID()}
				_ = link.Say(protocol.Up{Call: cancel})
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), takeoverWait)
	defer cancel()
	for _, c := range calls {
		a.records.put(&Record{key: c.key, claim: c.claim, state: ended, admitted: true}, c.until)
		for _, l := range c.invitations() {
			poll(takeoverWait, func() bool {
				known, err := a.config.Users.Invitation(ctx, l.ID())
				return known == nil || err != nil || ctx.Err() != nil || known.View.Stage == protocol.Ended
			})
		}
	}
}

// poll waits until done returns true, for at most limit.
func poll(limit time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for !done() && ctx.Err() == nil {
		time.Sleep(takeoverPoll)
	}
}
