package pace

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The homes of a user register with a new owner in their turn, which can take many seconds. So the new owner awaits
// each member until an echo says that all its homes have registered. If somebody asks for a user meanwhile, the owner
// fetches that user: it names the user in a mark, and the user's homes register out of turn.

const (
	// MaxWanted is the largest number of users in a mark.
	MaxWanted = 512
	// maxFetches bounds the users that are being fetched, and maxHeld the messages that wait for one user. Further
	// messages do not wait.
	maxFetches = 4096
	maxHeld    = 16
	// fetchTime is how long a message waits for a fetch. An offer must reach the callee's home within 500 ms.
	fetchTime = 300 * time.Millisecond
	// settleTime is how long a registration may arrive after the echo that covers it. It allows for one repeat.
	settleTime = 500 * time.Millisecond
	// maxDisagreement is how long a member with another placement is awaited. It may never see this node's placement.
	maxDisagreement = 20 * time.Second
	// maxFetched bounds the users whose fetch is remembered. A user who is not remembered is fetched again.
	maxFetched = 1 << 16
	// maxChanges bounds takeover.moved. After more changes all users count as moved.
	maxChanges = 16
)

// takeover is the state of a node that waits for registrations.
type takeover struct {
	active    atomic.Bool // a member is awaited, or settleTime is not over; it may be read without Pacer.mu
	placement uint64      // of this node's view
	beganAt   Time        // when a member last began to be awaited
	settledAt Time        // settleTime after a member last ceased to be awaited
	// moved has a function for each change of the owners. If there is none, a member has seen the change before this
	// node, and any user may be missing.
	moved     []func(invitation.User) bool
	everybody bool // any user may be missing, whatever moved says
	fetches   map[invitation.User]*fetch
	order     []*fetch                 // the oldest first, including some that have finished
	fetched   map[invitation.User]Time // from when on the directory has all devices of the user
}

// fetch is the question to all awaited members for one user.
type fetch struct {
	user    invitation.User
	beganAt Time
	missing []*lane // have not answered; nil: the fetch has finished
	held    []func()
}

// Listed notes that each home that must register for a placement has been passed to [Pacer.Schedule].
func (p *Pacer) Listed(placement uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listed = placement
}

// TakeOver awaits the registrations of all members. moved reports whether a user has had another owner.
func (p *Pacer) TakeOver(moved func(invitation.User) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := &p.takeover
	if len(t.moved) == maxChanges {
		t.everybody = true
	} else {
		t.moved = append(t.moved, moved)
	}
	for _, l := range p.lanes {
		l.awaitedFrom = 0 // an echo that is on its way is outdated
		p.await(l)
	}
}

// noteRegistering handles a mark whose sender has homes that must register here.
func (p *Pacer) noteRegistering(l *lane, m *Mark) {
	if l.awaitedFrom != 0 || l.silent() {
		return
	}
	if m.Placement == p.takeover.placement { // the member has lost this node and found it again
		p.takeover.everybody = true
	}
	p.await(l)
}

// await begins to wait for the homes of a member.
func (p *Pacer) await(l *lane) {
	if l.awaitedFrom != 0 || l.silent() {
		return
	}
	t := &p.takeover
	t.active.Store(true)
	t.beganAt = p.config.Now()
	t.fetched = nil
	p.mark(l)
	l.awaitedFrom = l.marked.number
}

func (p *Pacer) stopAwaiting(l *lane) {
	if l.awaitedFrom == 0 {
		return
	}
	l.awaitedFrom = 0
	p.takeover.settledAt = p.config.Now().Add(settleTime)
	for _, f := range p.takeover.order {
		p.noteAnswer(f, l)
	}
}

// noteRegistered handles what an echo says about the homes of its sender.
func (p *Pacer) noteRegistered(l *lane, echo *Mark) {
	t := &p.takeover
	if l.awaitedFrom == 0 || echo.Number < l.awaitedFrom {
		return
	}
	if echo.Placement != t.placement && p.config.Now() < t.beganAt.Add(maxDisagreement) {
		return
	}
	for _, user := range echo.Wanted {
		if f := t.fetches[user]; f != nil {
			p.noteAnswer(f, l)
		}
	}
	if !echo.Registering {
		p.stopAwaiting(l)
	}
}

// TakingOver reports whether any connected device may be missing from this node's part of the directory.
func (p *Pacer) TakingOver() bool { return p.takeover.active.Load() }

// Awaits reports whether a connected device of a user may not have registered here yet.
func (p *Pacer) Awaits(user invitation.User) bool {
	if !p.TakingOver() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if completeAt, ok := p.takeover.fetched[user]; ok {
		return p.config.Now() < completeAt
	}
	return p.takeover.concerns(user)
}

// Lacks reports whether a member has yet to say that the homes of a user have registered. Unlike [Pacer.Awaits] it does
// not allow for a lost registration.
func (p *Pacer) Lacks(user invitation.User) bool {
	if !p.TakingOver() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.missingLanes(user) != nil
}

// missingLanes returns the lanes to the members that may have an unregistered home of a user.
func (p *Pacer) missingLanes(user invitation.User) (missing []*lane) {
	if _, fetched := p.takeover.fetched[user]; fetched || !p.takeover.concerns(user) {
		return nil
	}
	for _, l := range p.lanes {
		if l.awaitedFrom != 0 {
			missing = append(missing, l)
		}
	}
	return missing
}

func (t *takeover) concerns(user invitation.User) bool {
	hasMoved := func(moved func(invitation.User) bool) bool { return moved(user) }
	return t.everybody || len(t.moved) == 0 || slices.ContainsFunc(t.moved, hasMoved)
}

// Fetch makes the homes of a user register at once, if they are awaited. If it returns true, it calls done when they
// have registered, or at the first tick after fetchTime. done may be nil.
func (p *Pacer) Fetch(user invitation.User, done func()) bool {
	if !p.TakingOver() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.takeover.fetches[user]
	limit := maxFetches
	if done == nil { // queries must leave room for calls
		limit = MaxWanted / 2
	}
	if f == nil && len(p.takeover.fetches) < limit {
		f = p.startFetch(user)
	}
	if f == nil || done == nil || len(f.held) == maxHeld {
		return false
	}
	f.held = append(f.held, done)
	return true
}

// startFetch returns nil if the user needs no fetch.
func (p *Pacer) startFetch(user invitation.User) *fetch {
	t := &p.takeover
	f := &fetch{user: user, beganAt: p.config.Now(), missing: p.missingLanes(user)}
	if f.missing == nil {
		return nil
	}
	if t.fetches == nil {
		t.fetches = map[invitation.User]*fetch{}
	}
	t.fetches[user] = f
	t.order = append(t.order, f)
	p.ask(f)
	return f
}

// ask names the user of a fetch to the members that have not answered. Users share a mark that has not left yet.
func (p *Pacer) ask(f *fetch) {
	for _, l := range f.missing {
		if len(l.wanted) == 0 {
			p.mark(l)
		}
		if len(l.wanted) < MaxWanted {
			l.wanted = append(l.wanted, f.user)
		}
	}
}

// noteAnswer notes that a member has no unregistered home of the fetch's user.
func (p *Pacer) noteAnswer(f *fetch, l *lane) {
	i := slices.Index(f.missing, l)
	if i < 0 {
		return
	}
	f.missing = slices.Delete(f.missing, i, i+1)
	if len(f.missing) > 0 {
		return
	}
	p.finishFetch(f)
	t := &p.takeover
	if f.beganAt < t.beganAt { // a member that the fetch has not asked is awaited now
		return
	}
	if t.fetched == nil || len(t.fetched) == maxFetched {
		t.fetched = map[invitation.User]Time{}
	}
	t.fetched[f.user] = p.config.Now().Add(settleTime)
}

func (p *Pacer) finishFetch(f *fetch) {
	delete(p.takeover.fetches, f.user)
	for _, done := range f.held {
		p.config.Enqueue(done)
	}
	f.missing, f.held = nil, nil
}

// advanceTakeover asks the awaited members again, and ends the takeover when none is left.
func (p *Pacer) advanceTakeover(now Time) {
	t := &p.takeover
	if !t.active.Load() {
		return
	}
	t.order = slices.DeleteFunc(t.order, func(f *fetch) bool { return f.missing == nil })
	for _, f := range t.order {
		if now >= f.beganAt.Add(fetchTime) {
			p.finishFetch(f)
		} else {
			p.ask(f)
		}
	}
	waits := now < t.settledAt
	for _, l := range p.lanes {
		if l.awaitedFrom == 0 {
			continue
		}
		waits = true
		if len(l.open) == 0 {
			p.mark(l)
		}
	}
	if waits {
		p.startTicking()
		return
	}
	t.active.Store(false)
	t.moved, t.fetched = nil, nil
	t.everybody = false
}
