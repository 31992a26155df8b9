package homes

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Network sends the messages of machines to other nodes and to devices. Its methods must not block, must not change
// their arguments, and may drop messages, because the machines resend them.
type Network interface {
	// Send sends a message to the node m.To.Node, which is not this one. With Options.Pool it must not keep m.
	Send(m *facts.Message)
	// Device sends a message to a connection of this node.
	Device(conn uint64, down *protocol.Down)
}

// Options configure a [Host].
type Options struct {
	Self    facts.Member   // required
	Network Network        // required
	Session session.Config // zero fields: the defaults
	// System runs the actors. Its owner stops it, and calls [Host.Suspended] after the process was suspended for
	// [home.MaxPause].
	System *engine.System // required
	// WallClock is the source of login numbers and of Stage.Decided. The default is time.Now.
	WallClock func() time.Time
	Observer  Observer // nil: none
	Events    Events   // nil: none
	// DelaySent delays EventSent until the callee's side has answered, for a second at most. It is for a back end that
	// wakes phones on that event, because the callee may turn out to be busy.
	DelaySent bool
	// Awaited is called when a caller has reported an invitation whose terms this node does not have yet. It must not
	// block. It may be nil.
	Awaited func(invitation.ID)
	// MoveDone is called after [Host.Move] has sent a device to another node: when the device connects again, or when the
	// time allowed for that has passed. returned reports whether it is connected to this node. It must not block. It may
	// be nil.
	MoveDone func(returned bool)
	// SendAway must end a connection, so that its device connects to another node. While the view is CutOff, it is called
	// for each device that has a call or makes a request, maybe several times. It must not block. It may be nil.
	SendAway func(conn uint64)
	// Expired is called with the outcome of an invitation if the callee's home may be the only one that knows it. It is
	// called at most once for each device; see [home.Effect]. It must not block. It may be nil.
	Expired func(*protocol.View)
	// AskStored looks for the outcome that another node may have decided, and passes the answer to [Host.ReceiveStored].
	// It must not block, and may leave a question unanswered. If it is nil, the machines decide without asking.
	AskStored func(home.Question)
	// Query is called when a device asks for an invitation that its home does not know, and gets the answer NOT_FOUND as
	// an argument. It must send that answer or a better one, and must not block. If Query is nil, the host sends
	// NOT_FOUND.
	Query func(d facts.Device, conn uint64, a *protocol.Answer)
	// Rejected is called before the host rejects a send. It must not block, and may be nil.
	Rejected func(*protocol.Attempt)
	// Busy returns a user's do-not-disturb, which applies in addition to what the user's devices report. It must not
	// block. If Busy is nil, no user has one.
	Busy func(invitation.User) facts.Busy
	// Logout returns the back end's latest logout that covers a device. It must not block. It may be nil.
	Logout func(facts.Device) directory.Logout
	// Overloaded reports whether the node rejects new sends; see [home.Senders]. It must not block. If it is nil, the node
	// is never overloaded.
	Overloaded func() bool
	// Calls makes the homes keep calls, and relay messages between devices. If it is nil, they do neither.
	Calls *CallOptions
	// Pool makes the messages of the machines, and gets back all messages that were handled, including those passed to
	// [Host.Receive]. It must be safe for concurrent use. If it is nil, no message is reused.
	Pool *facts.Pool
	// MaxHomes and MaxInvitations limit the live actors. Above a limit, an input that needs a new actor is rejected with
	// [engine.ErrFull]. The default of each is 8,388,608.
	MaxHomes, MaxInvitations int
	// Marks makes the host give way to other nodes that are behind. If it is nil, the host measures only its own queues.
	Marks *MarkOptions
	// Logins learns which users are being called while their logins may be waiting. It may be nil.
	Logins pace.Logins
	// Leases spares quiet calls their routine messages. If it is nil, each call proves its own life.
	Leases *LeaseOptions
}

// Host runs the machines of one node. Create it with [New].
type Host struct {
	options     Options
	config      session.Config
	system      *engine.System
	startedAt   mono.Time
	viewMu      sync.Mutex
	members     home.View // the argument of SetView; guarded by viewMu
	view        atomic.Pointer[home.View]
	resumedAt   atomic.Int64 // when the process was last resumed; 0: it was never suspended
	homes       *engine.Directory[facts.Device]
	invitations *engine.Directory[invitation.ID]
	senders     *home.Senders
	directory   directoryParts
	talking     talking
	rekeyed     atomic.Pointer[call.Config] // replaces CallOptions.Config after SetTicketKeys
	listings    listings
	claims      claims
	stops       stops
	updates     updates
	pacer       *pace.Pacer
	moving      atomic.Int64 // see Moving
	disconnects rate
	arrivals    rate // of moving devices, here or at another node
	leases      *lease.Table
	scheduling  chan struct{} // a lock for schedule, which may wait while it holds it
	takesOver   atomic.Bool   // BeforeTakeover was called for the next placement
	steps       sync.Pool     // of *home.Step
	callSteps   sync.Pool     // of *call.Step
	connects    sync.Pool     // of *connect
	halted      chan struct{}
	halt        sync.Once
}

// New starts a host. It knows no other member before [Host.SetView].
func New(options Options) *Host {
	h := &Host{
		options: options, config: options.Session.WithDefaults(), system: options.System, halted: make(chan struct{}),
		senders: home.NewSenders(new(sync.Mutex)), scheduling: make(chan struct{}, 1), startedAt: options.System.Now(),
	}
	h.stops.askedUntil.Limit = maxStops
	h.senders.Overloaded = options.Overloaded
	h.claims.table.Linger = h.config.Timers.Linger
	if h.options.WallClock == nil {
		h.options.WallClock = time.Now
	}
	if h.options.MoveDone == nil {
		h.options.MoveDone = func(bool) {}
	}
	h.pacer = h.newPacer()
	h.leases = h.newLeases()
	h.steps.New = func() any {
		return &home.Step{
			Pool: options.Pool, Pace: h.pacer, Leases: h.machineLeases(), Lag: h.pacer.RecentLag, Surging: h.surging,
		}
	}
	h.callSteps.New = func() any { return new(call.Step) }
	h.connects.New = func() any { return new(connect) }
	self := options.Self
	h.members = home.View{Self: self, Members: facts.Members{self}, Owner: func(invitation.User) facts.Member {
		return self
	}}
	h.view.Store(h.currentView())
	h.homes = engine.NewDirectory(h.system, engine.DirectoryOptions[facts.Device]{
		Activate: h.newHome, Miss: h.noHome, Limit: options.MaxHomes,
		Mailbox: h.mailbox(),
	})
	h.invitations = engine.NewDirectory(h.system, engine.DirectoryOptions[invitation.ID]{
		Activate: h.newInvitation, Miss: h.noInvitation, Limit: options.MaxInvitations,
	})
	h.directory.init(h, directory.Config{
		Single: h.config.Policy == session.Single, MaxDevices: h.config.MaxDevices,
		MaxCallers: h.config.MaxIncoming, MaxPerCaller: h.config.MaxPerCaller, Busy: options.Busy, Pool: options.Pool,
		Logout: options.Logout, Awaits: h.pacer.Awaits, RenewedAt: h.leases.RenewedAt, NoOrders: h.noOrders,
		Drains: func(m facts.Member) bool { return h.view.Load().Draining.Has(m) },
	})
	go h.expire()
	return h
}

// Suspended must be called when the process resumes after a pause. Devices may have connected to other nodes meanwhile.
// So devices whose login was waiting must reconnect, and the node makes no phone ring for [home.QuietAfterPause].
func (h *Host) Suspended() {
	h.resumedAt.Store(int64(h.system.Now()))
	h.directory.membersChanged()
	h.refreshView()
	h.after(home.QuietAfterPause, h.refreshView)
}

// refreshView updates the machines after a change that leaves the members as they are.
func (h *Host) refreshView() {
	h.viewMu.Lock()
	defer h.viewMu.Unlock()
	after := h.currentView()
	before := h.view.Swap(after)
	h.updates.active.add(before, after, h.runActivePass)
}

// SetView sets the members of the cluster. The machines that the change concerns are updated in the background.
func (h *Host) SetView(v home.View) {
	h.viewMu.Lock()
	defer h.viewMu.Unlock()
	v.LostAt = lossTimes(&h.members, &v, h.Now())
	v.FormerOwners = formerOwners(&h.members, &v, h.Now())
	h.members = v
	before, after := h.view.Load(), h.currentView()
	if slices.ContainsFunc(before.Members, func(m facts.Member) bool { return !v.Members.Has(m) }) {
		h.directory.membersChanged() // before the directory sees the view; a new member only takes users from this node
	}
	h.setLanes(before, after)
	h.setLeases(after)
	h.view.Store(after)
	h.updates.active.add(before, after, h.runActivePass)
	h.updates.owners.add(before, after, h.runOwnersPass)
}

// currentView computes the view that the machines see. The caller holds h.viewMu.
func (h *Host) currentView() *home.View {
	v := h.members
	v.StoresOutcomes = h.options.AskStored != nil
	v.ResumedAt = mono.Time(h.resumedAt.Load())
	v.Quiet = v.Quiet || v.ResumedAt != 0 && h.Now() < v.ResumedAt.Add(home.QuietAfterPause)
	return &v
}

// ClusterStarted must be called on a node that is alone or the first of its cluster. Users without a connection then
// count as offline instead of unknown.
func (h *Host) ClusterStarted() { h.directory.started() }

// BeforeTakeover must be called before this node's part of the directory gets more users. That happens when this node
// joins a cluster, or when another node gives up its part. The devices of those users have not registered here yet.
func (h *Host) BeforeTakeover() {
	h.takesOver.Store(true)
	h.directory.membersChanged()
}

// Connect handles a device's authenticated connection. Messages to the device are sent through [Network].Device. age is
// how long ago the connection was opened. A device's newest connection wins, whichever login arrives last.
func (h *Host) Connect(conn uint64, age time.Duration, login *invitation.Login, legs ...*protocol.Leg) error {
	m := h.connects.Get().(*connect)
	now := h.system.Now()
	*m = connect{conn: conn, login: *login, legs: legs, at: now, opened: now.Add(-age)}
	return h.homes.Tell(facts.Device{User: login.User, Name: login.Device}, m)
}

// FromDevice handles a message from a device. Accepts, and messages that the device does not repeat, are never
// rejected.
func (h *Host) FromDevice(d facts.Device, conn uint64, up protocol.Up) error {
	accepts := up.Call != nil && up.Call.Request == protocol.Accept
	if accepts || up.Word != nil || up.Busy != nil || up.Talk != nil && up.Talk.Leg != nil {
		return h.homes.TellAlways(d, &deviceInput{conn, up})
	}
	return h.homes.Tell(d, &deviceInput{conn, up})
}

// Disconnect handles the end of a connection. It is never rejected.
func (h *Host) Disconnect(d facts.Device, conn uint64) {
	now := h.Now()
	h.disconnects.add(now, surgeDisconnects)
	m := disconnect{conn: conn, many: h.disconnects.high(now)}
	if o := h.options.Calls; o != nil && o.Silence != nil {
		m.silence = o.Silence(conn)
	}
	_ = h.homes.TellAlways(d, m)
}

// Release removes the home of a device that will resume its session on another node, and the invitations that the
// device has sent. The invitations get no outcome. Close the device's connection first. Release is for the API's
// device, whose moves the directory does not know.
func (h *Host) Release(d facts.Device) { _ = h.homes.TellAlways(d, leave{}) }

// Receive handles a message from another node.
func (h *Host) Receive(m *facts.Message) error {
	if m.To.Node != h.options.Self {
		return nil // the message is for an earlier process of this node
	}
	return h.receive(m, h.homes.Tell, h.invitations.Tell)
}

// send sends a message to its machine, on this node or another one.
func (h *Host) send(m *facts.Message) {
	h.view.Load().Redirect(m)
	h.pacer.Sent(m.To.Node)
	if m.To.Node != h.options.Self {
		h.options.Network.Send(m)
		h.options.Pool.Release(m)
		return
	}
	_ = h.receive(m, h.homes.TellAlways, h.invitations.TellAlways)
}

// receive passes a message to its machine on this node.
func (h *Host) receive(
	m *facts.Message, toHome func(facts.Device, any) error, toInvitation func(invitation.ID, any) error,
) error {
	switch home.TargetOf(m) {
	case home.ForDirectory:
		h.toDirectory(m)
		return nil
	case home.ForInvitation:
		return toInvitation(m.Sync.ID, m)
	case home.ForHome:
	}
	return toHome(m.To.Device, m)
}

// Presence returns whether a user in this node's part of the directory is connected.
func (h *Host) Presence(u invitation.User) invitation.Presence {
	presence := h.directory.presence(u)
	if presence == invitation.PresenceUnknown { // the asker tries again
		h.pacer.Fetch(u, nil)
	}
	return presence
}

// ReleaseBusy calls [directory.Table.ReleaseBusy] for a user in this node's part of the directory. match must not call
// the host.
func (h *Host) ReleaseBusy(u invitation.User, match func(invitation.Device) bool) {
	p := h.directory.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.table.ReleaseBusy(u, match)
}

// Complete reports whether all connected devices have had enough time to register in this node's part of the directory.
func (h *Host) Complete() bool { return h.directory.complete() }

// expireEvery is how often the directory removes entries that were not renewed.
const expireEvery = time.Minute

func (h *Host) expire() {
	ticker := time.NewTicker(expireEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			h.directory.expire()
		case <-h.halted:
			return
		}
	}
}

// Now returns the node's time.
func (h *Host) Now() mono.Time { return h.system.Now() }

// Pool returns Options.Pool.
func (h *Host) Pool() *facts.Pool { return h.options.Pool }

// Live returns the number of homes and invitations. O(1).
func (h *Host) Live() (homes, invitations int) { return h.homes.Len(), h.invitations.Len() }

// Stats are the counts of a [Host].
type Stats struct {
	Engine      engine.Stats
	Homes       engine.DirectoryStats
	Invitations engine.DirectoryStats
	Pace        pace.Stats
	Leases      lease.Stats
}

// Stats returns the counts. It takes a few hundred locks, each briefly.
func (h *Host) Stats() Stats {
	return Stats{
		Engine: h.system.Stats(), Homes: h.homes.Stats(), Invitations: h.invitations.Stats(), Pace: h.pacer.Stats(),
		Leases: h.leases.Stats(),
	}
}

// Close stops the host's own goroutine, and ends all waits for its actors. The actors stop with Options.System.
func (h *Host) Close() { h.halt.Do(func() { close(h.halted) }) }
