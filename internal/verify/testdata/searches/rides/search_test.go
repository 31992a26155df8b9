package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// The search plays random days of the example; see docs/contributors/verification.md.

var (
	firstSeed = flag.Int("search.from", 1, "the first seed of TestSearch")
	seeds     = flag.Int("search.count", 2, "the number of seeds of TestSearch")
	faults    = flag.Bool("search.faults", false, "let TestSearch replace processes")
)

func TestSearch(t *testing.T) {
	seen := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, uint64(seed))
				w.play()
				w.judge(t, seen)
			})
		})
	}
	t.Log(seen)
	for _, what := range []string{whileDeciding, whileRinging, whileTalking, billed} {
		if seen[what] == 0 {
			t.Errorf("no call was %s", what)
		}
	}
}

const (
	pairs = 4
	// calmTime ends a day. It has the ring time, the call grace, and the time in which the nodes notice a loss.
	calmTime = 3 * time.Minute
)

// pauses has the times between two steps, and the delays of the hook, of an answer and of a cancellation.
var pauses = []time.Duration{0, 0, time.Millisecond, 100 * time.Millisecond, time.Second, 3 * time.Second}

// world is three processes of the example, and the phones of its users.
type world struct {
	*testnode.Day
	records

	db       *database
	services sync.Map // *ringfleet.Node to *service
	riders   []*phone
	drivers  []*phone
	phones   []*phone     // with the agents
	changing sync.RWMutex // no trip begins between an answer of the hook and its record
	dials    int
}

func newWorld(t *testing.T, seed uint64) *world {
	t.Helper()
	store := testdb.Quick(t, filepath.Join(t.TempDir(), "ringfleet.db"))
	w := &world{Day: testnode.NewDay(t, seed), db: newDatabase(), records: newRecords()}
	var s *service
	w.Adjust = func(c *ringfleet.Config) {
		s = &service{db: w.db}
		config := s.nodeConfig()
		config.Name, config.Cluster, config.Authenticator, config.Store = c.Name, c.Cluster, auth.Development{}, store
		config.Decide = w.slowly(config.Decide)
		config.Events.Sinks[0].Sink = billReader{config.Events.Sinks[0].Sink, &w.records}
		*c = config
	}
	w.Handler = func(node *ringfleet.Node) http.Handler {
		s.node = node
		w.services.Store(node, s)
		return node.Handler()
	}
	w.Begin()
	for i := range pairs {
		w.riders = append(w.riders, w.logIn(t, invitation.User(fmt.Sprint("rider-", i))))
		w.drivers = append(w.drivers, w.logIn(t, invitation.User(fmt.Sprint("driver-", i))))
	}
	for _, agent := range agents {
		w.logIn(t, agent)
	}
	return w
}

type hook = func(context.Context, invitation.Question) (invitation.Decision, error)

// slowly delays the answers of the hook, so that they can be out of date when the node gets them.
func (w *world) slowly(decide hook) hook {
	return func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		w.changing.RLock()
		d, err := decide(ctx, q)
		if !q.InProgress && q.Purpose == invitation.PurposeCall {
			w.asked(q, w.db.latestTrip(q.Caller))
		}
		w.changing.RUnlock()
		delay := pauses[rand.IntN(len(pauses))]
		w.Note("%s: %s to %s, %v, in progress %t, tag %q: allowed %t for %q in %v",
			q.ChannelID, q.Caller, q.Callee, q.Purpose, q.InProgress, q.Tag, d.Allow, d.Tag, delay)
		select {
		case <-time.After(delay):
			return d, err
		case <-ctx.Done():
			return invitation.Decision{}, ctx.Err()
		}
	}
}

// phone is the app of one user. It accepts most calls, and hangs up only at a step.
type phone struct {
	*client.Client

	mu     sync.Mutex
	socket net.Conn
}

func (w *world) logIn(t *testing.T, user invitation.User) *phone {
	t.Helper()
	p := new(phone)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := w.NetDial(ctx, network, address)
		if err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.socket = conn
		}
		return conn, err
	}
	p.Client = client.New(&client.WebSocket{URLs: []string{"ws://127.0.0.1"}, NetDial: dial}, client.Options{
		User: user,
		OnCall: func(c *client.Call) {
			w.watch(user, c)
			w.Running.Go(func() {
				if w.Wait(2*pauses[rand.IntN(len(pauses))]) && rand.IntN(4) > 0 {
					_ = c.Accept(w.Context(), "") // the call may have ended
				}
			})
		},
	})
	t.Cleanup(func() { _ = p.Close() })
	check(t, p.Login(t.Context()))
	w.phones = append(w.phones, p)
	return p
}

// watch records when a call begins, is answered and ends in one phone.
func (w *world) watch(user invitation.User, c *client.Call) {
	l := w.addLeg(user, c)
	if l == nil {
		return
	}
	w.Note("%s: %s has the call %s", c.ChannelID(), user, c.ID())
	w.Running.Go(func() {
		answer, _ := c.Answered(w.Context()) // it fails only at the end of the test
		if answer.Accepted() {
			w.Note("%s: %s talks", c.ChannelID(), user)
			w.record(func() { l.answered = time.Now() })
		}
		if end, err := c.Ended(w.Context()); err == nil {
			w.Note("%s: %s sees the end: %v, %+v", c.ChannelID(), user, answer.Outcome, end)
			w.record(func() { l.ended, l.end = time.Now(), end })
		}
	})
}

func (w *world) play() {
	w.Wait(15 * time.Second)
	for range 6 {
		const steps = 25
		faultAt := w.Rand.IntN(steps * 3 / 2)
		for step := range steps {
			w.step()
			if step == faultAt && *faults {
				began := time.Now()
				w.ReplaceProcess()
				w.addFault("", began)
			}
			w.Wait(w.OneOf(pauses))
		}
		w.Wait(w.OneOf([]time.Duration{10 * time.Second, time.Minute}))
	}
	w.Wait(calmTime)
	w.Note("everybody hangs up")
	for _, p := range w.phones {
		p.hangUp()
	}
	w.Wait(calmTime)
}

func (p *phone) hangUp() {
	for _, c := range p.Calls() {
		c.HangUp("")
	}
}

func (w *world) step() {
	rider := w.OneOf(w.riders)
	t := w.db.latestTrip(rider.User())
	isOver := t.canceled || !t.ended.IsZero()
	wantsAnother := isOver && w.Rand.IntN(4) > 0
	if t.id == "" || wantsAnother {
		t = w.beginTrip(rider)
	}
	driver := w.drivers[slices.IndexFunc(w.drivers, func(p *phone) bool { return p.User() == t.driver })]
	p, address := rider, invitation.User("my-driver")
	if w.Rand.IntN(2) == 0 {
		p, address = driver, "my-rider"
	}
	switch n := w.Rand.IntN(100); {
	case n < 25:
		w.dial(p, address)
	case n < 50:
		w.dial(p, address)
		w.cancel(t.id, w.OneOf(pauses)+w.OneOf(pauses))
	case n < 55:
		w.dial(rider, "my-driver")
		w.dial(driver, "my-rider")
	case n < 60:
		w.dial(p, "support")
	case n < 75:
		w.cancel(t.id, 0)
	case n < 80:
		w.Note("%s ends", t.id)
		w.db.end(t.id)
	case n < 90:
		w.Note("%s hangs up", p.User())
		p.hangUp()
	default:
		w.Note("the socket of %s breaks", p.User())
		w.addFault(p.User(), time.Now())
		p.mu.Lock()
		defer p.mu.Unlock()
		p.socket.Close()
	}
}

// beginTrip gives a rider a driver who has no trip, often the same driver as before.
func (w *world) beginTrip(rider *phone) trip {
	free := slices.DeleteFunc(slices.Clone(w.drivers), func(p *phone) bool {
		t := w.db.latestTrip(p.User())
		return t.id != "" && !t.canceled && t.ended.IsZero()
	})
	w.changing.Lock()
	defer w.changing.Unlock()
	t := w.db.trip(w.db.begin(rider.User(), w.OneOf(free).User()))
	w.Note("%s begins for %s and %s", t.id, t.rider, t.driver)
	return t
}

// dial gives each call a channel id of its own, by which the judge knows the call without its tag.
func (w *world) dial(p *phone, address invitation.User) {
	w.dials++
	channel := fmt.Sprint("call-", w.dials)
	w.Note("%s: %s dials %s", channel, p.User(), address)
	w.Running.Go(func() {
		c, err := p.Call(w.Context(), address, client.CallOptions{ChannelID: channel})
		if err == nil {
			// Two results do not show that the node has let a call through: a second dial returns the first dial's call
			// at once, and a hang-up makes Call return while the hook still decides.
			isSecond := c.Side() == invitation.Caller && c.ChannelID() != channel
			if !isSecond && !isHungUp(w.Context(), c) {
				w.watch(p.User(), c)
			}
			return
		}
		w.Note("%s: %v", channel, err)
		if refusal, ok := errors.AsType[*invitation.Refusal](err); ok && refusal.Cause == invitation.EndedByBackEnd {
			w.record(func() { w.stopped[channel] = time.Now() })
		}
	})
}

// isHungUp reports whether the phone's own user has ended a call before its answer.
func isHungUp(ctx context.Context, c *client.Call) bool {
	if c.State() != client.CallEnded {
		return false
	}
	end, _ := c.Ended(ctx)
	return end.Reason == invitation.CallNotAccepted && end.By == client.BySelf
}

// cancel sends a request to a random process after a delay, and to another process if that one stops or is killed.
func (w *world) cancel(id string, delay time.Duration) {
	w.Running.Go(func() {
		for w.Wait(delay) {
			delay = time.Second
			process := w.Pick()
			s, _ := w.services.Load(process.Node)
			w.Note("%s is canceled at %s", id, process.Name())
			w.record(func() { keepFirst(w.cancelBegan, id) })
			ctx, stop := context.WithTimeout(w.Context(), 10*time.Second)
			err := s.(*service).cancelTrip(ctx, id)
			stop()
			w.Note("the cancellation of %s returns %v", id, err)
			if err == nil && !process.Killed() {
				w.record(func() { keepFirst(w.cancelReturned, id) })
				return
			}
		}
	})
}
