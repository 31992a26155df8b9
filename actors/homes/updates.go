package homes

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"

	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
)

// A machine sees a new view with its next input, so the host sends an update to each machine after a change. All actors
// wait for the workers in one queue. If all idle homes entered that queue at once, each call would wait behind them.
//
// So only the invitations and the active homes, which have invitations or calls, are updated at once. The idle homes
// follow in batches. A full mailbox drops an update, which is harmless because that machine has other inputs.

// A batch has as many idle homes as other actors wait for a worker, within these bounds. So the idle homes get half of
// the turns on a busy node. They cannot wait until the node is calm, because a new owner reports their users as offline
// if they have not registered after 5 s.
const (
	minIdleBatch = 256
	maxIdleBatch = 4096
)

// updates has the state of the passes that bring a new view to the machines.
type updates struct {
	active, idle pass
	activeHomes  deviceSet
}

// pass merges all requests that arrive during a pass over the machines into one further pass.
type pass struct {
	mu      sync.Mutex
	started bool
	again   bool
}

// request reports whether the caller must start the pass.
func (p *pass) request() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.again = p.started
	p.started = true
	return !p.again
}

// finish reports whether the caller must repeat the pass.
func (p *pass) finish() (repeat bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.started = p.again
	p.again = false
	return p.started
}

// updateAll makes every machine look at the new view.
func (h *Host) updateAll() {
	h.updateActive()
	if h.updates.idle.request() {
		go h.startIdlePass()
	}
}

// updateActive makes the invitations and the active homes look at the new view.
func (h *Host) updateActive() {
	if h.updates.active.request() {
		h.runActivePass()
	}
}

func (h *Host) runActivePass() {
	for _, d := range h.updates.activeHomes.list() {
		_ = h.homes.Tell(d, update{})
	}
	for id := range h.invitations.Keys() {
		_ = h.invitations.Tell(id, update{})
	}
	h.system.Enqueue(func() {
		if h.updates.active.finish() {
			h.runActivePass()
		}
	})
}

// startIdlePass lists the homes, which takes O(homes), and updates the first batch. The list includes the active homes,
// because a second update costs them little.
func (h *Host) startIdlePass() {
	h.updateIdle(slices.AppendSeq(make([]facts.Device, 0, h.homes.Len()), h.homes.Keys()))
}

// updateIdle updates one batch of homes. The next batch follows behind the work that arrives meanwhile. No timer is
// involved, so a node without other work loses no time.
func (h *Host) updateIdle(devices []facts.Device) {
	if len(devices) == 0 {
		if h.updates.idle.finish() {
			go h.startIdlePass()
		}
		return
	}
	size := max(h.system.Stats().Queued, minIdleBatch)
	size = min(size, maxIdleBatch, len(devices))
	for _, d := range devices[:size] {
		_ = h.homes.Tell(d, update{})
	}
	h.system.Enqueue(func() { h.updateIdle(devices[size:]) })
}

// active reports whether the home has invitations or calls.
func (a *homeActor) active() bool { return a.calls != nil || !a.machine.Idle() }

// trackActive keeps the set of active homes current after a step. Both arguments are from before that step.
func (a *homeActor) trackActive(wasActive bool, view *home.View) {
	if a.active() == wasActive {
		return
	}
	h, device := a.host, a.machine.Session().Device
	if wasActive {
		h.updates.activeHomes.remove(device)
		return
	}
	h.updates.activeHomes.add(device)
	if h.view.Load() != view { // the pass for the new view may have missed this home
		_ = h.homes.Tell(device, update{})
	}
}

// deviceSet is a set that is split into parts with a lock each, because all workers change it.
type deviceSet [64]deviceSetPart

type deviceSetPart struct {
	mu      sync.Mutex
	devices map[facts.Device]struct{}
}

var deviceSetSeed = maphash.MakeSeed()

func (s *deviceSet) part(d facts.Device) *deviceSetPart {
	return &s[maphash.String(deviceSetSeed, string(d.User))%uint64(len(s))]
}

func (s *deviceSet) add(d facts.Device) {
	p := s.part(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.devices == nil {
		p.devices = map[facts.Device]struct{}{}
	}
	p.devices[d] = struct{}{}
}

func (s *deviceSet) remove(d facts.Device) {
	p := s.part(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.devices, d)
}

func (s *deviceSet) list() (devices []facts.Device) {
	for i := range s {
		p := &s[i]
		p.mu.Lock()
		devices = slices.AppendSeq(devices, maps.Keys(p.devices))
		p.mu.Unlock()
	}
	return devices
}
