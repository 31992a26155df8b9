package invitation_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/internal/verify/sim/play"
	"github.com/ringfleet/ringfleet/invitation"
)

// world plays scripts on the production machines: homes, invitations, the directory and phones in one goroutine.
// Messages are delivered in order and without delay, and the script advances the clock. The messages of devices are
// recorded line by line.
type world struct {
	*play.Cluster

	t       testing.TB
	config  session.Config
	phones  []*app
	queue   []delivery
	held    []delivery
	filters []filter
	names   map[invitation.ID]string // the script's name for each invitation
	callers map[invitation.ID]*app
	sent    map[invitation.ID][]*judge.Record // several if a send key is used again
	shown   map[invitation.ID][]*judge.Record // of every process that was shown it
	conns   uint64
	lines   []string
	ticked  int // ticks since the clock last moved
}

// A delivery is a message on its way: from or to a device, or between two machines.
type delivery struct {
	who, what string // as a filter names it
	arrive    func()
}

// A filter does something to messages: "hold", "lose" or "double". With once, it applies only to the first message.
type filter struct {
	action, who, what string
	once              bool
	caught            bool
}

func newWorld(t testing.TB) *world {
	w := &world{
		t: t, config: session.Config{}.WithDefaults(),
		names: map[invitation.ID]string{}, callers: map[invitation.ID]*app{},
		sent: map[invitation.ID][]*judge.Record{}, shown: map[invitation.ID][]*judge.Record{},
	}
	w.start()
	return w
}

// start makes the nodes, by the config that the script has given.
func (w *world) start() {
	w.Cluster = play.New(mono.Time(time.Hour), w.config, play.Carrier{
		Inside:   func(arrive func()) { w.queue = append(w.queue, delivery{arrive: arrive}) },
		Between:  func(m *facts.Message, arrive func()) { who, what := nameOf(m); w.put(who, what, arrive) },
		ToDevice: w.toDevice,
	})
}

// nameOf returns the two labels by which filters match a message between nodes. For a message from a home they are the
// user and the event, such as "ACCEPT". For a message from an invitation or the directory they are "invitation" and "to
// <user>".
func nameOf(m *facts.Message) (who, what string) {
	switch {
	case m.Sync == nil:
		return string(m.From.Device.User), "PLACE"
	case m.Sync.Side != invitation.Caller || m.From.Device.Name == "":
		return "invitation", "to " + string(m.To.Device.User)
	}
	r := m.Sync.Facts.Recipient(m.From.Device.Name)
	switch {
	case r.End != invitation.RemoteIdle:
		what = "END"
	case r.Reply == protocol.Accept:
		what = "ACCEPT"
	case r.Reply == protocol.Refuse:
		what = "REFUSE"
	case r.Seen:
		what = "SEEN"
	default:
		what = "PLACE"
	}
	return string(m.From.Device.User), what
}

// print writes a line with the time since the script began.
func (w *world) print(format string, args ...any) {
	w.lines = append(w.lines, w.clock()+" "+fmt.Sprintf(format, args...))
}

func (w *world) clock() string { return seconds(w.Now.Sub(mono.Time(time.Hour))) }

func seconds(d time.Duration) string {
	return strconv.FormatFloat(d.Round(time.Millisecond).Seconds(), 'f', -1, 64) + "s"
}

// put sends a message, unless a filter applies to it.
func (w *world) put(who, what string, arrive func()) {
	d := delivery{who, what, arrive}
	for i, f := range w.filters {
		if f.who != who || f.what != what {
			continue
		}
		w.filters[i].caught = true
		if f.once {
			w.filters = slices.Delete(w.filters, i, i+1)
		}
		w.print("(%s: %s %s)", map[string]string{"hold": "held", "lose": "lost", "double": "doubled"}[f.action], who, what)
		switch f.action {
		case "hold":
			w.held = append(w.held, d)
		case "double":
			w.queue = append(w.queue, d, d)
		}
		return
	}
	w.queue = append(w.queue, d)
}

// run delivers what is on its way, and what that causes.
func (w *world) run() {
	for n := 0; len(w.queue) > 0; n++ {
		if n > 10_000 {
			w.t.Fatalf("%s: messages without end; the last: %q", w.clock(), w.lines[max(0, len(w.lines)-5):])
		}
		d := w.queue[0]
		w.queue = w.queue[1:]
		d.arrive()
	}
}

func (w *world) release() {
	if err := w.unused(); err != nil {
		w.t.Error(err)
	}
	w.queue = append(w.queue, w.held...)
	w.held, w.filters = nil, nil
}

// advance moves the clock, giving each machine its ticks at its deadlines.
func (w *world) advance(d time.Duration) {
	w.run()
	for end := w.Now.Add(d); ; {
		next := w.deadline()
		if next == 0 || next > end {
			w.setClock(end)
			return
		}
		if next > w.Now {
			w.setClock(next)
		}
		if w.ticked++; w.ticked > 50 {
			w.t.Fatalf("%s: a machine asks for ticks without end", w.clock())
		}
		w.tick()
		w.run()
	}
}

func (w *world) setClock(now mono.Time) {
	w.Now, w.ticked = now, 0
	for _, p := range w.phones {
		p.Now = now
	}
}

func (w *world) deadline() mono.Time {
	next := w.Deadline()
	for _, p := range w.phones {
		next = mono.Earliest(next, p.Deadline())
	}
	return next
}

func (w *world) tick() {
	w.Tick()
	for _, p := range w.phones {
		p.handle(p.Tick(), nil)
	}
}

func (w *world) toDevice(conn uint64, down protocol.Down) {
	for _, p := range w.phones {
		if p.Conn == conn {
			w.put(p.name, downName(down), func() {
				if p.Conn == conn {
					p.receive(&down)
				}
			})
		}
	}
}

func downName(d protocol.Down) string {
	switch {
	case d.Welcome != nil:
		return "welcome"
	case d.Answer != nil:
		return "answer"
	case d.Notice != nil:
		return "notice"
	case d.Retell != nil:
		return "retell"
	}
	return "ending"
}

// phone returns the device that a script names: "bob" is bob's device "phone", "bob.tablet" another.
func (w *world) phone(name string) *app {
	for _, p := range w.phones {
		if p.name == name {
			return p
		}
	}
	user, dev, found := strings.Cut(name, ".")
	if !found {
		dev = "phone"
	}
	p := &app{Scripted: phone.NewScripted(invitation.User(user), invitation.Device(dev)), w: w, name: name}
	p.Now = w.Now
	p.restart()
	w.phones = append(w.phones, p)
	return p
}

// id returns the invitation that a script names.
func (w *world) id(name string) invitation.ID {
	for id, n := range w.names {
		if n == name {
			return id
		}
	}
	w.t.Fatalf("the script names no invitation %q", name)
	return invitation.ID{}
}

// unused returns an error if the script has a filter that matched no message.
func (w *world) unused() error {
	for _, f := range w.filters {
		if !f.caught {
			return fmt.Errorf("nothing came to %s: %s %s", f.action, f.who, f.what)
		}
	}
	return nil
}
