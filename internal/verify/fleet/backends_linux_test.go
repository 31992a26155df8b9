package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// inParallel calls do for each of the users, on a number of goroutines.
func inParallel(workers int, users []string, do func(worker int, user string)) {
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			for i := w; i < len(users); i += workers {
				do(w, users[i])
			}
		})
	}
	running.Wait()
}

// setBusy sets users busy through the API of a node, or free if d is 0. It returns how many requests failed.
func (s *site) setBusy(node string, users []string, d time.Duration) (failed int) {
	api := apiOf(s, node, apipbconnect.NewBusyServiceClient)
	var count atomic.Int32
	inParallel(min(len(users), 60), users, func(_ int, user string) {
		request := &apipb.SetUserBusyRequest{User: user, RemainingMs: uint32(d.Milliseconds())}
		if fleet.Until(within(s.T, limit), func(ctx context.Context) error {
			_, err := api.SetUserBusy(ctx, connect.NewRequest(request))
			return err
		}) != nil {
			count.Add(1)
		}
	})
	return int(count.Load())
}

// countBusy calls each of the users, who are offline, and returns how many of the calls are refused.
func (s *site) countBusy(users []string) int {
	s.Helper()
	var callers []*client.Client
	for _, name := range numbered("caller-", len(users)/20) { // 20 is the default of --send-burst
		callers = append(callers, s.login(client.Options{User: invitation.User(name)}))
	}
	var busy atomic.Int32
	inParallel(len(callers), users, func(caller int, user string) {
		call := callers[caller].NewLocalInvitation(invitation.User(user))
		refused := func() bool { return call.State() == invitation.LocalRefusedByRemote }
		ctx := within(s.T, limit)
		err := call.Send(ctx)
		if err == nil {
			err = fleet.Until(ctx, func(context.Context) error {
				if refused() || call.CalleeOffline() {
					return nil
				}
				return errors.New("neither refused nor offline")
			})
		}
		if err != nil {
			s.Errorf("the call to %s: %v", user, err)
		}
		_ = call.Wait(within(s.T, 500*time.Millisecond)) // a refusal may follow the news that the user is offline
		if refused() {
			busy.Add(1)
		}
		_ = call.Cancel(ctx) // it fails if the call was refused
	})
	for _, c := range callers {
		_ = c.Close()
	}
	return int(busy.Load())
}

// keepsBusyUsers: 3,000 users whom the API has set busy are still busy after all nodes have restarted, with 40 ms
// between the nodes.
func keepsBusyUsers(t *testing.T, way string) {
	s := newSite(t, way)
	for name := range s.hosts {
		s.separate(name, 40*time.Millisecond)
	}
	s.startNodes(3)
	users := numbered("busy-", 3000)
	if failed := s.setBusy("node-1", users, time.Hour); failed > 0 {
		t.Fatalf("%d users were not set busy", failed)
	}
	l := s.calls(150, 20, "--allow-reconnects")
	longestStop := s.restartAll()
	l.Lasts(6 * time.Second)
	busy := s.countBusy(users)
	if busy != len(users) {
		t.Errorf("%d of %d users are still busy", busy, len(users))
	}
	s.finish(l, "%d of %d users are still busy; a node stopped within %v", busy, len(users), longestStop)
}

// keepsUsersFree: 60 busy users are set free while a node is paused for 10 s. They are free afterwards, and also after
// all nodes have restarted.
func keepsUsersFree(t *testing.T, way string) {
	s := newSite(t, way)
	s.startNodes(3)
	users := numbered("busy-", 60)
	if failed, busy := s.setBusy("node-1", users, time.Hour), s.countBusy(users); failed > 0 || busy != len(users) {
		t.Fatalf("%d requests failed, and %d users are busy", failed, busy)
	}
	l := s.calls(150, 20, "--allow-reconnects")
	s.must(s.Node("node-2").Pause())
	resume := time.Now().Add(10 * time.Second)
	l.Lasts(7 * time.Second) // until the others declare the node dead; it would still read earlier messages
	if failed := s.setBusy("node-1", users, 0); failed > 0 {
		t.Errorf("%d users were not set free", failed)
	}
	l.Lasts(time.Until(resume))
	s.must(s.Node("node-2").Continue())
	s.settled()
	l.Lasts(10 * time.Second)
	afterPause := s.countBusy(users)
	s.restartAll()
	l.Lasts(6 * time.Second)
	afterRestart := s.countBusy(users)
	if afterPause+afterRestart > 0 {
		t.Error("users are still busy")
	}
	s.finish(l, "of %d users, %d are busy after the pause, and %d after the restarts", len(users), afterPause,
		afterRestart)
}

// dispatcher is a back end that calls drivers through the API, five times a second, as the user "dispatch".
type dispatcher struct {
	*site
	drivers []string
	sent    int

	mu       sync.Mutex
	ids      []string // of the calls that a node has taken
	slowest  time.Duration
	rejected int // sends that no node took within sendPatience
}

// sendPatience is how long the dispatcher repeats a send, at one node after the other.
const sendPatience = 5 * time.Second

// during makes calls while fault runs, and returns their ids.
func (d *dispatcher) during(fault func()) []string {
	d.ids = nil
	ctx, stop := context.WithCancel(d.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; d.wait(200 * time.Millisecond) {
			d.sent++
			request := &apipb.SendInvitationRequest{
				Caller: "dispatch", Key: fmt.Sprint("job-", d.sent), Callee: d.drivers[d.sent%len(d.drivers)],
			}
			first := d.sent
			running.Go(func() { d.send(request, first) })
		}
	})
	func() {
		defer running.Wait()
		defer stop()
		d.wait(5 * time.Second)
		fault()
	}()
	return d.ids
}

func (d *dispatcher) send(request *apipb.SendInvitationRequest, turn int) {
	began, id := time.Now(), ""
	err := fleet.Until(within(d.T, sendPatience), func(ctx context.Context) error {
		turn++
		api := apiOf(d.site, fmt.Sprint("node-", 1+turn%3), apipbconnect.NewInvitationServiceClient)
		answer, err := api.SendInvitation(ctx, connect.NewRequest(request))
		if err == nil {
			id = answer.Msg.GetInvitation().GetId()
		}
		return err
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.rejected++
		return
	}
	d.ids, d.slowest = append(d.ids, id), max(d.slowest, time.Since(began))
}

// awaitEnds waits for the ended events of calls, and returns how many have none, and how many were not accepted.
func (d *dispatcher) awaitEnds(ids []string) (missing, notAccepted int) {
	_ = fleet.Until(within(d.T, 100*time.Second), func(context.Context) error { // the counts show a timeout
		missing, notAccepted = 0, 0
		for _, id := range ids {
			outcome := d.ends.last(id)
			if outcome == "" {
				missing++
			}
			if outcome != "accepted" {
				notAccepted++
			}
		}
		if missing > 0 {
			return errors.New("some calls have no end")
		}
		return nil
	})
	return missing, notAccepted
}

// sendsThroughRestarts: a back end calls drivers, who accept after 20 s. While all nodes restart, each send succeeds
// and each call is accepted. Then the caller's node is killed while calls to offline users are waiting, and each of
// these calls still gets an outcome.
func sendsThroughRestarts(t *testing.T, way string) {
	s := newSite(t, way, "--max-outgoing", "1000")
	s.startNodes(3)
	d := &dispatcher{site: s, drivers: numbered("driver-", 60)}
	for _, name := range d.drivers {
		s.login(client.Options{User: invitation.User(name), OnRemoteInvitation: func(r *client.RemoteInvitation) {
			time.AfterFunc(20*time.Second, func() { _ = r.Accept(t.Context(), "") }) // the event has the result
		}})
	}
	restarted := d.during(func() { s.restartAll() })
	_, lost := d.awaitEnds(restarted)
	rejected, slowest := d.rejected, d.slowest.Round(10*time.Millisecond)

	d.drivers = append(numbered("driver-", 10), numbered("offline-", 50)...)
	killed := d.during(func() {
		api := apiOf(s, "node-1", apipbconnect.NewUserServiceClient)
		user, err := api.GetUser(within(t, limit), connect.NewRequest(&apipb.GetUserRequest{User: "dispatch"}))
		s.must(err)
		n := s.Node(user.Msg.GetUser().GetAgentNode())
		if n == nil {
			t.Fatalf("no node has the caller: %v", user.Msg)
		}
		s.must(n.Kill())
		s.wait(5 * time.Second)
	})
	missing, _ := d.awaitEnds(killed)
	t.Logf("%srestarts: %d calls, %d lost, %d more not taken, the slowest send took %v; kill: %d calls, %d without an end",
		resultMark, len(restarted), lost, rejected, slowest, len(killed), missing)
	if lost+rejected+missing > 0 {
		t.Fail()
	}
}
