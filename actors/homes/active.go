package homes

import (
	"hash/maphash"
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
)

// activity says which changes of the view concern a home. An idle home has the zero value.
type activity struct {
	invitations, calls bool
	disconnected       bool
	claims             bool         // see call.Home.Claims
	restsWith          facts.Member // see call.Home.RestsWith
}

func (a *sessionActor) activity() activity {
	switch away := !a.machine.Connected(); {
	case a.machine.Invitations() > 0:
		return activity{invitations: true, disconnected: away}
	case a.calls != nil:
		return activity{calls: true, disconnected: away, claims: a.calls.Claims(), restsWith: a.calls.RestsWith()}
	}
	return activity{}
}

// trackActivity keeps the table of active homes current after a step. Both arguments are from before that step.
func (a *sessionActor) trackActivity(before activity, view *home.View) {
	h, now := a.host, a.activity()
	if now == before {
		return
	}
	device := a.machine.Session().Device
	h.updates.activeHomes.set(device, now)
	if h.view.Load() != view { // the pass for the new view may have missed this home
		_ = h.homes.Tell(device, update{})
	}
}

// activeHomes has the homes that are not idle. It is split into parts with a lock each, because all workers change it.
type activeHomes [64]activePart

type activePart struct {
	mu    sync.Mutex
	homes map[facts.Device]activity
}

var activeSeed = maphash.MakeSeed()

func (t *activeHomes) part(d facts.Device) *activePart {
	return &t[maphash.String(activeSeed, string(d.User))%uint64(len(t))]
}

func (t *activeHomes) get(d facts.Device) activity {
	p := t.part(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.homes[d]
}

func (t *activeHomes) set(d facts.Device, a activity) {
	p := t.part(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case a == activity{}:
		delete(p.homes, d)
	case p.homes == nil:
		p.homes = map[facts.Device]activity{d: a}
	default:
		p.homes[d] = a
	}
}

// each calls visit for each home. visit must not change the table.
func (t *activeHomes) each(visit func(facts.Device, activity)) {
	for i := range t {
		p := &t[i]
		p.mu.Lock()
		for d, a := range p.homes {
			visit(d, a)
		}
		p.mu.Unlock()
	}
}
