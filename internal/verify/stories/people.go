package stories

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	frames "github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// person is a user with a network and a device.
type person struct {
	world     *world
	user      string
	device    string
	app       *app  // nil: none runs
	lastCall  *call // the call that one of the user's apps has entered last
	mediaLost bool
	pushed    *push.Payload // the ring that would wake the app
	kept      *keptLeg

	// The world's mutex guards changes of these fields.
	network   networkState
	firstNode int // where the load balancer begins to look
}

// app is one run of an app with the Go SDK.
type app struct {
	world  *world
	person *person
	client *client.Client
	facts  *judge.App
	calls  []*call

	dismissed atomic.Bool // its session has ended

	// The world's mutex guards changes of these fields.
	wires    []*wire
	stopped  bool
	vanished bool // it has stopped while its network was silent, so its node sees nothing of that
}

// start starts the app, unless it runs.
func (p *person) start() {
	if p.app == nil {
		p.app = p.newApp(p.device, nil)
	}
}

// newApp starts an app, which tries to log in until it succeeds. pushed is the ring that has started it, or nil.
func (p *person) newApp(device string, pushed *push.Payload) *app {
	w := p.world
	a := &app{world: w, person: p}
	a.facts = &judge.App{
		User: p.user, Started: w.now(), Crashed: judge.Never, LoggedOut: judge.Never, Dismissed: judge.Never,
		Registered: judge.Never,
	}
	a.client = client.New(&client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: a.connect}, client.Options{
		User:    invitation.User(p.user),
		Device:  invitation.Device(device),
		Groups:  true,
		Profile: invitation.Profile(judge.LoginOf(p.user)),
		OnCall:  func(c *client.Call) { w.post(func() { a.rings(c) }) },
		OnEvent: a.onEvent,

		CallWaiting: p.user == w.story.Desk,
		HTTPClient:  &http.Client{Transport: a},
	})
	w.apps = append(w.apps, a)
	w.chronicle.Apps = append(w.chronicle.Apps, a.facts)
	w.background.Go(func() {
		loggedIn := pushed != nil && a.logInFor(pushed)
		for !loggedIn && a.client.Login(w.ctx) != nil && a.runs() {
			time.Sleep(time.Second) // in the bubble
		}
		a.registerPush()
	})
	return a
}

func (a *app) runs() bool {
	a.world.mu.Lock()
	defer a.world.mu.Unlock()
	return !a.stopped
}

func (a *app) onEvent(e client.Event) {
	if e.Kind != client.SessionEnded {
		a.world.poke()
		return
	}
	a.dismissed.Store(true)
	a.world.post(func() {
		a.trace("is logged out: %v", e.Err)
		a.facts.Dismissed = a.world.now()
		if a.person.app == a {
			a.person.app = nil
		}
	})
}

func (a *app) trace(format string, args ...any) {
	a.world.trace("%s (%s) %s", a.person.user, a.client.Device(), fmt.Sprintf(format, args...))
}

func (p *person) setNetwork(state networkState) {
	before := p.network
	if state != working && before != working {
		return
	}
	if state != working && p.app != nil && !p.app.client.Connected() { // there is no connection to lose
		p.world.noteUnable()
	}
	p.world.change(func() { p.network = state })
	for _, a := range p.world.apps {
		switch {
		case a.person != p || a.stopped:
		case state == broken:
			a.breakWires(anyWire)
		case state == working && before != working:
			a.client.Reconnect() // as an app does when the system reports a network
		}
	}
}

func (a *app) crash(Step) {
	a.facts.Crashed = a.world.now()
	a.person.app = nil
	a.world.change(func() { a.vanished = a.person.network == silent })
	a.stop()
}

// reload replaces the app as a browser replaces a page: the old page logs out without a hang-up, and the new page logs
// in as a new device. The judge takes that for a crash and a start.
func (a *app) reload(Step) {
	if !a.canAct() {
		return
	}
	w := a.world
	a.facts.Crashed, a.facts.Reloaded = w.now(), true
	a.person.app = nil
	w.change(func() { a.stopped, a.vanished = true, true }) // the old page learns nothing more
	a.sendFrames(frames.ClientFrame{Up: protocol.Up{Logout: true}})
	a.breakWires(anyWire)
	a.stop()
	a.person.device = fmt.Sprint("page", len(w.apps))
	a.person.start()
}

// stop ends the app's process without a word to its node.
func (a *app) stop() {
	a.world.change(func() { a.stopped = true })
	if !a.vanished || a.world.ctx.Err() != nil {
		a.breakWires(anyWire)
	}
	_ = a.client.Close() // it never fails
}

// canAct reports whether the app has the connection that a step needs, and notes it if not.
func (a *app) canAct() bool {
	reaches, _ := a.reach()
	if !reaches {
		a.world.noteUnable()
	}
	return reaches
}

// logOut does nothing without a connection, because the judge takes a logout for a message that has arrived.
func (a *app) logOut(Step) {
	if !a.canAct() {
		return
	}
	w := a.world
	a.facts.LoggedOut = w.now()
	if a.person.app == a {
		a.person.app = nil
	}
	w.background.Go(func() {
		ctx, cancel := context.WithTimeout(w.ctx, 30*time.Second)
		defer cancel()
		_ = a.client.Logout(ctx) // the checks of the ends notice a logout that has failed
	})
}

// move starts the app on another device, on the next node, and joins the call there. One of the two apps remains.
func (a *app) move(s Step) {
	w, p := a.world, a.person
	if a.activeCall() == nil || !a.canAct() {
		return
	}
	w.change(func() { p.firstNode++ })
	device := fmt.Sprint("device", len(w.apps))
	next := p.newApp(device, nil)
	w.runWhile(time.Second/10, func() bool { return !next.client.Connected() })
	p.app, p.device = next, device
	next.joinThen(func() {
		if w.story.Devices == "multi" {
			time.AfterFunc(time.Second/2, func() { w.post(func() { a.retire(s) }) })
		}
	})
}

// retire ends the app on the device that a user has moved away from.
func (a *app) retire(s Step) {
	if a.logOut(s); a.facts.LoggedOut == judge.Never {
		a.facts.Crashed = a.world.now()
		a.stop()
	}
}

// observe writes down what has changed in the app.
func (a *app) observe() {
	if a.stopped {
		return
	}
	a.observeReach()
	for _, c := range a.calls {
		c.observe()
	}
}

func (a *app) observeReach() {
	reaches, unseen := a.reach()
	if a.dismissed.Load() {
		reaches = true // it has heard from its node, and needs nothing more
	}
	absences := a.facts.Absences
	wasAway := len(absences) > 0 && absences[len(absences)-1].To == judge.Never
	switch now := a.world.now(); {
	case reaches && wasAway:
		a.trace("is connected")
		absences[len(absences)-1].To = now
	case !reaches && !wasAway:
		a.trace("is away")
		a.facts.Absences = append(absences, judge.Absence{Span: judge.Span{From: now, To: judge.Never}, Silent: unseen})
	}
}
