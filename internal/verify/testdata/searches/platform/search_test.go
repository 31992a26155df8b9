//go:build unix

package main

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// The search plays random days of the example; see docs/contributors/verification.md.

var (
	firstSeed = flag.Int("search.from", 1, "the first seed of TestSearch")
	seeds     = flag.Int("search.count", 3, "the number of seeds of TestSearch")
	faults    = flag.Bool("search.faults", false, "let TestSearch replace processes, and lose messages")
)

var (
	brands = []string{"acme", "zeta"}
	names  = []string{"bob", "mallory", "ann", "cy", "dee", "eve", "fay", "gus"}
)

func TestSearch(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newWorld(t, uint64(seed)).play() })
		})
	}
}

// world is three processes of the example, and the browsers of its users.
type world struct {
	*testnode.Day

	t           *testing.T
	stormUntil  atomic.Int64
	browsers    []*browser
	probes      int
	leftInACall []time.Time // when a browser has signed out during a call
}

func newWorld(t *testing.T, seed uint64) *world {
	t.Helper()
	dir := t.TempDir()
	db := testdb.Quick(t, filepath.Join(dir, "ringfleet.db"))
	w := &world{Day: testnode.NewDay(t, seed), t: t}
	var p *platform
	w.Adjust = func(c *ringfleet.Config) {
		p = &platform{sessions: sessions{dir: dir, lifetime: cookieLifetime}}
		cluster := c.Cluster
		secret, err := sharedSecret(dir)
		if err != nil {
			t.Fatal(err)
		}
		*c = p.nodeConfig(settings{name: c.Name, secret: secret}, db)
		cluster.GossipKeys = c.Cluster.GossipKeys
		c.Cluster = cluster
	}
	w.Handler = func(node *ringfleet.Node) http.Handler {
		p.node = node
		return p.handler()
	}
	w.Begin()
	t.Cleanup(func() {
		for _, b := range w.browsers {
			_ = b.Close()
		}
	})
	return w
}

// calmTime is the time after a round. It has the call grace, after which a member whose hang-up was lost with a node
// has left, and the time in which devices return and the nodes notice a loss.
const calmTime = invitation.DefaultCallGrace + 30*time.Second

func (w *world) play() {
	for _, brand := range brands {
		for _, name := range names {
			for range 1 + w.Rand.IntN(2) {
				w.signIn(brand + "." + name)
			}
		}
	}
	w.Wait(15 * time.Second)
	for range 6 {
		w.round()
		w.Wait(calmTime)
		w.judge()
	}
	w.judgeIdleBrands()
}

// round plays some seconds of the users' steps, with at most one fault of a process.
func (w *world) round() {
	if w.Rand.IntN(2) == 0 && *faults {
		w.Note("a storm begins")
		w.stormUntil.Store(time.Now().Add(15 * time.Second).UnixNano())
	}
	const steps = 20
	faultAt := w.Rand.IntN(2 * steps)
	for step := range steps {
		if step == faultAt && *faults {
			w.ReplaceProcess()
		}
		w.step()
		w.Wait(w.OneOf([]time.Duration{0, 20 * time.Millisecond, time.Second, 2 * time.Second}))
	}
}

func (w *world) signedIn() []*browser {
	return slices.DeleteFunc(slices.Clone(w.browsers), func(b *browser) bool { return b.signedOut })
}

// leg is a call in one browser.
type leg struct {
	*client.Call

	in *browser
}

func (w *world) legs(state client.CallState) (found []leg) {
	for _, b := range w.signedIn() {
		for _, c := range b.allCalls() {
			if c.State() == state {
				found = append(found, leg{c, b})
			}
		}
	}
	return found
}

// somebodyFor returns another user, usually of the same brand, and often one with an entry in the block list.
func (w *world) somebodyFor(b *browser) invitation.User {
	brand, _, _ := strings.Cut(b.name, ".")
	if w.Rand.IntN(8) == 0 {
		brand = w.OneOf(brands)
	}
	for {
		user := invitation.User(brand + "." + w.OneOf(w.OneOf([][]string{names, names, names[:2]})))
		if user != b.User() {
			return user
		}
	}
}

func (w *world) step() {
	b, active := w.OneOf(w.signedIn()), w.legs(client.CallActive)
	ringing := slices.DeleteFunc(w.legs(client.CallRinging), func(l leg) bool { return l.Side() == invitation.Caller })
	switch n := w.Rand.IntN(100); {
	case n < 30 && len(ringing) > 0:
		l := w.OneOf(ringing)
		w.Note("%s accepts %s", l.in.name, l.ID())
		w.Running.Go(func() { _ = l.Accept(w.Context(), "") })
	case n >= 30 && n < 65 && len(active) > 0:
		w.stepInCall(w.OneOf(active))
	case n < 86:
		w.call(b)
	case n < 88:
		for range 10 {
			w.call(w.OneOf(w.signedIn()))
		}
	case n < 91:
		w.Note("%s joins what it can", b.name)
		w.Running.Go(func() {
			if calls, _ := b.OngoingCalls(w.Context()); len(calls) > 0 && calls[0].Roster != nil && calls[0].Roster.Open {
				b.keepUnless(b.Join(w.Context(), calls[0].ID))
			}
		})
	case n < 97:
		w.Note("the socket of %s breaks", b.name)
		b.breakSocket()
	default:
		w.signOut(b)
	}
}

func (b *browser) keepUnless(c *client.Call, err error) {
	if err == nil {
		b.keep(c)
	}
}

func (w *world) call(b *browser) {
	users := []invitation.User{w.somebodyFor(b), w.somebodyFor(b), w.somebodyFor(b)}
	first := users[0]
	slices.Sort(users)
	users = slices.Compact(users)
	switch w.Rand.IntN(4) {
	case 0:
		w.Note("%s calls the team %v", b.name, users)
		w.Running.Go(func() { b.keepUnless(b.CallTeam(w.Context(), users, client.CallOptions{})) })
	case 1:
		w.Note("%s opens a call with %v", b.name, users)
		w.Running.Go(func() { b.keepUnless(b.CallOpen(w.Context(), users, client.CallOptions{})) })
	default:
		w.Note("%s calls %s", b.name, first)
		w.Running.Go(func() { b.keepUnless(b.Call(w.Context(), first, client.CallOptions{})) })
	}
}

func (w *world) stepInCall(l leg) {
	user, note := w.somebodyFor(l.in), []string{"a note", ""}[w.Rand.IntN(2)]
	switch w.Rand.IntN(3) {
	case 0:
		w.Note("%s adds %s to %s", l.in.name, user, l.ID())
		w.Running.Go(func() { _, _ = l.Add(w.Context(), user, client.CallOptions{}) })
	case 1:
		w.Note("%s transfers %s to %s", l.in.name, l.ID(), user)
		w.Running.Go(func() {
			err := l.Transfer(w.Context(), user, client.CallOptions{Content: note})
			w.Note("the transfer of %s by %s: %v", l.ID(), l.in.name, err)
		})
	default:
		w.Note("%s hangs up %s", l.in.name, l.ID())
		l.HangUp("")
	}
}

func (w *world) signOut(b *browser) {
	w.Note("%s signs out", b.name)
	b.signedOut = true
	if slices.ContainsFunc(b.allCalls(), func(c *client.Call) bool { return c.State() == client.CallActive }) {
		w.leftInACall = append(w.leftInACall, time.Now())
	}
	for status := 0; status != http.StatusOK && status != http.StatusUnauthorized; w.Wait(time.Second) {
		status = b.post("/logout")
	}
	w.signIn(string(b.User()))
}

// The app cannot get the node's goodbye, because its socket is down. An SDK in a call would not believe a 401.
func TestAnAppThatIsSignedOutDuringACallLearnsItOnItsNextConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		ann, cy := w.signIn("acme.ann"), w.signIn("acme.cy")
		for cy.tunnels != nil {
			cy = w.signIn("acme.cy")
		}
		w.Wait(15 * time.Second)
		ann.keepUnless(ann.Call(w.Context(), cy.User(), client.CallOptions{}))
		w.Wait(time.Second)
		if err := cy.allCalls()[0].Accept(w.Context(), ""); err != nil {
			t.Fatal(err)
		}
		w.Wait(time.Second)

		cy.breakSocket()
		w.signOut(cy)
		w.Wait(5 * time.Second)
		if state := cy.allCalls()[0].State(); !cy.told.Load() || state != client.CallEnded {
			t.Errorf("cy's app knows of the sign-out: %t, and its call is %v", cy.told.Load(), state)
		}
	})
}

// Only the node of the user who waits has the call, and his app cannot bring it back after the sign-out.
func TestABrandGetsItsPlaceBackIfTheLastMemberSignsOutAfterAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		ann, cy := w.signIn("acme.ann"), w.signIn("acme.cy")
		w.signIn("zeta.ann")
		w.Wait(15 * time.Second)
		ann.keepUnless(ann.Call(w.Context(), cy.User(), client.CallOptions{}))
		w.Wait(time.Second)
		if err := cy.allCalls()[0].Accept(w.Context(), ""); err != nil {
			t.Fatal(err)
		}
		w.Wait(10 * time.Second)
		if err := ann.allCalls()[0].Transfer(w.Context(), "acme.eve", client.CallOptions{}); err != nil {
			t.Fatal(err)
		}
		w.Wait(30 * time.Second)

		name := w.nodeOf(cy)
		w.Crash(name)
		w.Launch(name)
		w.signOut(cy)
		w.Wait(calmTime)
		w.judgeIdleBrands()
	})
}

// nodeOf returns the name of the node to which a browser is connected.
func (w *world) nodeOf(b *browser) string {
	request := connect.NewRequest(&apipb.GetUserRequest{User: string(b.User())})
	response, err := w.Nodes()[0].API().GetUser(w.Context(), request)
	if err != nil {
		w.t.Fatal(err)
	}
	return response.Msg.GetUser().GetDevices()[0].GetNode()
}
