package node_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// lasting is three nodes with skewed clocks, a store and a back end. The joinable apps of alice and bob are on the
// nodes a and b. Node c has alice in its part of the directory.
type lasting struct {
	closeStore func() error
	rows       *sqlstore.Store

	*fleet
	t          *testing.T
	backEnd    backEnd
	starts     int // of nodes
	alice, bob *roamer
	out, in    *client.Call

	hookTakes  atomic.Int64 // a time.Duration
	hook       sync.Mutex
	decision   invitation.Decision
	hookFails  bool
	inProgress int // questions about a call in progress
}

// roamer is an app whose node the test chooses.
type roamer struct {
	*client.Client
	fleet *fleet
	rings chan *client.Call

	mu   sync.Mutex
	node string // "": no network

	loggedOut atomic.Bool // its session has ended as LOGGED_OUT
}

// Dial implements client.Carrier.
func (r *roamer) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	r.mu.Lock()
	name := r.node
	r.mu.Unlock()
	if !slices.ContainsFunc(r.fleet.Nodes(), func(n *ringfleet.Node) bool { return n.Name() == name }) {
		return nil, errors.New("no network")
	}
	return r.fleet.Process(name).Dial(ctx, login, to)
}

func (r *roamer) reconnectTo(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.node = node
}

func keysOf(letters ...string) (keys [][]byte) {
	for _, letter := range letters {
		keys = append(keys, []byte(strings.Repeat(letter, 32)))
	}
	return keys
}

// runLasting runs a subtest. adjust may be nil.
func runLasting(t *testing.T, name string, adjust func(*ringfleet.Config), test func(*lasting)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := &lasting{fleet: newFleet(t, peers.NetworkOptions{}), t: t, decision: invitation.Decision{Allow: true}}
			db := testdb.Quick(t, filepath.Join(t.TempDir(), "ringfleet.db"))
			w.closeStore, w.rows = db.Close, (*sqlstore.Store)(db)
			w.Config.Events, w.Adjust = w.backEnd.config(), func(c *ringfleet.Config) {
				w.starts++
				skew := time.Duration(w.starts%4) * 30 * time.Second
				c.WallClock = func() time.Time { return time.Now().Add(skew) }
				c.Store, c.HistoryRetention, c.TicketKeys, c.Decide = db, 24*time.Hour, keysOf("t"), w.decide
				if adjust != nil {
					adjust(c)
				}
			}
			w.startAll()
			defer w.StopAll()
			w.alice, w.bob = w.login(userOn(t, w.Nodes()[0], "c"), "a"), w.login("bob", "b")
			test(w)
		})
	})
}

func (w *lasting) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	w.wait(time.Duration(w.hookTakes.Load()))
	w.hook.Lock()
	defer w.hook.Unlock()
	if q.InProgress {
		w.inProgress++
	}
	if w.hookFails {
		return invitation.Decision{}, errors.New("the back end is down")
	}
	return w.decision, nil
}

// answerWith sets the hook's answer, and returns how often it was asked about a call in progress.
func (w *lasting) answerWith(d invitation.Decision) int {
	w.hook.Lock()
	defer w.hook.Unlock()
	w.decision = d
	return w.inProgress
}

func (w *lasting) startAll() {
	adjust, first := w.Adjust, w.starts
	w.Adjust = func(c *ringfleet.Config) {
		adjust(c)
		c.Cluster.Join = c.Cluster.Join[first:] // the earlier nodes are gone
	}
	for _, name := range []string{"a", "b", "c"} {
		w.Start(name)
	}
	w.Adjust = adjust
	time.Sleep(20 * time.Second)
}

// restartAll kills all nodes, and starts them three minutes later.
func (w *lasting) restartAll() {
	w.KillAll()
	time.Sleep(3 * time.Minute)
	w.startAll()
}

func (w *lasting) login(user invitation.User, node string) *roamer {
	r := &roamer{fleet: w.fleet, node: node, rings: make(chan *client.Call, 1)}
	r.Client = testnode.Dial(w.t, r, client.Options{
		User: user, Device: "phone", Joinable: true, OnCall: func(c *client.Call) { r.rings <- c },
		OnEvent: func(e client.Event) {
			if e.Kind == client.SessionEnded {
				r.loggedOut.Store(errors.Is(e.Err, invitation.EndLoggedOut))
			}
		},
	})
	return r
}

// wait advances the clock of the bubble.
func (*lasting) wait(d time.Duration) { time.Sleep(d) }

func (w *lasting) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// talk lets alice call bob, and returns 10 s after the answer.
func (w *lasting) talk(media bool) (answered time.Time) {
	w.t.Helper()
	var err error
	w.out, err = w.alice.Call(w.t.Context(), "bob", client.CallOptions{})
	w.must(err)
	w.in = <-w.bob.rings
	w.must(w.in.Accept(w.t.Context(), ""))
	answered = time.Now()
	w.out.ReportMedia(media)
	w.in.ReportMedia(media)
	time.Sleep(10 * time.Second)
	return answered
}

func (w *lasting) expectActive() {
	w.t.Helper()
	if w.out.State() != client.CallActive || w.in.State() != client.CallActive {
		w.t.Fatalf("the call is %v and %v", w.out.State(), w.in.State())
	}
}

func (w *lasting) expectEnd(call *client.Call, within time.Duration, why invitation.CallEndReason) client.CallEnd {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), within)
	defer cancel()
	end, err := call.Ended(ctx)
	if err != nil || end.Reason != why {
		w.t.Fatalf("the %v has the end %+v, %v, want %v", call.Side(), end, err, why)
	}
	return end
}

// expectRecord checks the only record, and that the last of the given number of call_ended events agrees with it.
func (w *lasting) expectRecord(count int, talk time.Duration, estimated bool) (last events.Data) {
	w.t.Helper()
	time.Sleep(5 * time.Second)
	var history apipb.ListHistoryResponse
	must(w.t, w.Nodes()[0], "HistoryService/ListHistory", &apipb.ListHistoryRequest{}, &history)
	all := w.backEnd.callEnds()
	if len(history.GetRecords()) != 1 || strings.Count(all, "one-sided") != count {
		w.t.Fatalf("the history is %v, and the events are %s", &history, all)
	}
	w.backEnd.mu.Lock()
	defer w.backEnd.mu.Unlock()
	for _, m := range w.backEnd.taken {
		if m.Type == events.Type(invitation.EventCallEnded) {
			last = m.Data
		}
	}
	c := history.GetRecords()[0].GetCall()
	stored := fmt.Sprint(c.GetTalkMs(), c.GetEstimated(), c.GetUnconfirmedMs(), c.GetMedia(), c.GetTimeLimit())
	sent := fmt.Sprint(*last.TalkMs, last.Estimated, last.UnconfirmedMs, last.Media, last.TimeLimit)
	bound := 2 * time.Second
	if estimated {
		bound = 25 * time.Second
	}
	off := time.Duration(c.GetTalkMs())*time.Millisecond - talk
	if stored != sent || last.Estimated != estimated || off.Abs() > bound {
		w.t.Errorf("the record is %s, and the event is %s, want %v and estimated %t", stored, sent, talk, estimated)
	}
	return last
}

func (w *lasting) expectWhy(text string) {
	w.t.Helper()
	for _, r := range []*apipb.ExplainRequest{{User: "bob"}, {InvitationId: w.in.ID().String()}} {
		var why apipb.ExplainResponse
		if must(w.t, w.Nodes()[0], "DiagnosisService/Explain", r, &why); !strings.Contains(why.String(), text) {
			w.t.Errorf("%v lacks %q: %v", r, text, &why)
		}
	}
}
