package fleet_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// TestUpgradeAndBack takes the operator's steps on a cluster of the previous release. It then replaces the nodes with
// nodes of this commit, and goes back, one node at a time and under load. In each mix of versions it makes calls, and
// sets users busy and free. After each step every node must know all of that. The webhook is down until the end, and
// must then get the outcome of every call.
//
// The nodes share a store, and the load has calls in progress. A call of two and two group calls last throughout, and
// the members of the groups change in each mix.
func TestUpgradeAndBack(t *testing.T) {
	for name, i := range installations {
		t.Run(name, func(t *testing.T) { testUpgradeAndBack(t, i, requireSize(t)) })
	}
}

func testUpgradeAndBack(t *testing.T, from installation, full bool) {
	older, newer := builtOlder(t).Path("node"), built(t).Path("node")
	const mix = "accept=30,refuse=10,cancel=10,cancel-before=5,race=10,late=2,long-accept=15,long-refuse=5," +
		"long-cancel=5,talk=5,long-talk=5"
	u := &upgrade{
		outcomes: map[invitation.User]invitation.Outcome{}, busy: map[invitation.User]bool{},
		webhook: &lateWebhook{outcomes: map[string]events.Message{}},
	}
	u.testCluster = startCluster(t, fleet.Config{Args: slices.Concat(
		from.settings(t), gossipArgs(t), webhookArgs(t, u.webhook), []string{
			"--store", testdb.StartPostgres(t).URL(), "--api-address", "127.0.0.1:0",
			// The checks ask faster than users do, and about calls of the whole run.
			"--api-rate", "10000", "--send-rate", "1000", "--send-burst", "1000", "--pair-rate", "0", "--linger", "10m",
			"--webhook-events", "ended,call_ended", "--events-content",
		},
	)})
	u.addAll(older, numbered("node-", 3))
	u.addState()
	u.startLongCall()
	u.prepare(from)
	u.startGroups()
	_, key := signingKeyPEM(t)
	// The long calls ring through a restart. No call has a short timer, which a busy machine would make late.
	l := startLoad(t, u.Nodes(), "--users", pick(full, "600", "100"), "--rate", pick(full, "200", "15"),
		"--duration", fleet.LongestLoad.String(), "--allow-reconnects", "--takeover", "5s", "--mix", mix,
		"--jwt-key-file", fileWith(t, key), "--jwt-audience", "ringfleet")
	l.AwaitCalls()
	for _, to := range []struct {
		name, binary string
		args         []string
	}{{"new", newer, from.steps}, {"old", older, slices.Concat(from.steps, from.rollback)}} {
		for _, n := range u.Nodes() {
			u.addState()
			step := n.Name() + " is " + to.name
			l.Phase(step)
			u.drain(n)
			u.start(n, fleet.StartOptions{Binary: to.binary, Args: to.args})
			l.Lasts(pick(full, 10*time.Second, time.Second))
			u.checkState(step)
			u.endAnotherSession()
			u.checkLongCall(step)
			u.checkGroups(step)
			u.checkStore(step)
		}
	}
	u.webhook.start()
	result := l.Finish()
	flawless(t, result)
	u.checkEvents(result.Calls)
	u.endGroups()
	u.quiet()
}

// upgrade is a cluster during an upgrade, with the state that it must keep.
type upgrade struct {
	*testCluster
	webhook  *lateWebhook
	outcomes map[invitation.User]invitation.Outcome // by the caller, who made only that call
	busy     map[invitation.User]bool               // false: set free again
	freeNext []invitation.User                      // busy users whom the next addState sets free
	users    int
	longCall []*client.Call // both sides
	groups   []*meeting     // the group calls that last throughout
}

func (u *upgrade) newUser(prefix string) invitation.User {
	u.users++
	return invitation.User(fmt.Sprint(prefix, u.users))
}

// startLongCall connects two phones that may use any node.
func (u *upgrade) startLongCall() {
	u.Helper()
	site := &pushSite{testCluster: u.testCluster, ctx: within(u.T, limit)}
	_, calls := site.login("listener")
	out := site.callFrom("talker", "listener")
	u.longCall = []*client.Call{out, site.accept(out, calls)}
}

// endAnotherSession asks each node to end a session that the users of the long call are not in. An older node may
// fail, but it must not take that for the end of all sessions.
func (u *upgrade) endAnotherSession() {
	for _, n := range u.Nodes() {
		api := apipbconnect.NewUserServiceClient(backEnd{}, apiAddress(u.T, n))
		for _, user := range []string{"talker", "listener"} {
			request := &apipb.EndSessionRequest{Session: &apipb.UserSession{User: user, Id: "another"}}
			_, err := api.EndSession(within(u.T, limit), connect.NewRequest(request))
			u.Logf("EndSession of another session of %s at %s: %v", user, n.Name(), err)
		}
	}
}

// checkStore waits until every node uses the store. A node that the store refuses is ready all the same.
func (u *upgrade) checkStore(step string) {
	u.Helper()
	for _, n := range u.Nodes() {
		check(u.T, fleet.Until(within(u.T, limit), func(ctx context.Context) error {
			if metrics, err := n.Metrics(ctx); err != nil || metrics["ringfleet_store_up"] != 1 {
				return errors.Join(err, fmt.Errorf("%s: %s has no store:\n%s", step, n.Name(), n.Log().Tail(10)))
			}
			return nil
		}))
	}
}

// checkLongCall sends a text in each direction.
func (u *upgrade) checkLongCall(text string) {
	u.Helper()
	for i, from := range u.longCall {
		err := from.Send(text)
		got, receiveErr := u.longCall[1-i].Receive(within(u.T, limit))
		if err := errors.Join(err, receiveErr); err != nil || got.Text != text {
			u.Fatalf("%s: %s has received %q, %v", text, from.Peer(), got.Text, err)
		}
	}
}

// addState makes calls between all nodes, and sets users busy and free through each node.
func (u *upgrade) addState() {
	u.Helper()
	nodes, free := u.Nodes(), u.freeNext
	u.freeNext = nil
	for i, n := range nodes {
		for j, want := range []invitation.Outcome{invitation.Accepted, invitation.Refused, invitation.Canceled} {
			caller := u.newUser("caller-")
			if err := u.call(caller, n, "callee-of-"+caller, nodes[j%len(nodes)], want); err != nil {
				u.Fatalf("the call of %s: %v", caller, err)
			}
			u.outcomes[caller] = want
		}
		u.freeNext = append(u.freeNext, u.newUser("free-"))
		u.setBusy(n, u.freeNext[i], true)
		u.setBusy(n, u.newUser("busy-"), true)
		if len(free) > 0 {
			u.setBusy(n, free[(i+1)%len(free)], false)
		}
	}
	u.checkState("before a restart")
}

func (u *upgrade) setBusy(n *fleet.Node, user invitation.User, busy bool) {
	u.Helper()
	request := &apipb.SetUserBusyRequest{User: string(user)}
	if busy {
		request.RemainingMs, request.Response = uint32(time.Hour.Milliseconds()), "away: "+string(user)
	}
	api := apipbconnect.NewBusyServiceClient(backEnd{}, apiAddress(u.T, n))
	// After a change of members the API may be unavailable for some seconds.
	if err := fleet.Until(within(u.T, limit), func(ctx context.Context) error {
		_, err := api.SetUserBusy(ctx, connect.NewRequest(request))
		return err
	}); err != nil {
		u.Fatalf("set %s busy at %s: %v", user, n.Name(), err)
	}
	u.busy[user] = busy
}

// checkState waits until every node gives the right answers about outcomes and busy users.
func (u *upgrade) checkState(when string) {
	u.Helper()
	for _, n := range u.Nodes() {
		var last error // Until's last try may fail only because the time is over
		_ = fleet.Until(within(u.T, limit), func(context.Context) error {
			last = errors.Join(u.checkOutcomes(n), u.checkBusy(n))
			return last
		})
		if last != nil {
			u.Fatalf("%s, at %s:\n%v", when, n.Name(), last)
		}
	}
}

func (u *upgrade) checkOutcomes(n *fleet.Node) error {
	api := apipbconnect.NewUserServiceClient(backEnd{}, apiAddress(u.T, n))
	ctx := within(u.T, limit)
	var errs []error
	for _, caller := range slices.Sorted(maps.Keys(u.outcomes)) {
		want := "OUTCOME_" + strings.ToUpper(u.outcomes[caller].String())
		for _, user := range []invitation.User{caller, "callee-of-" + caller} {
			list, err := api.ListUserOutcomes(ctx, connect.NewRequest(&apipb.ListUserOutcomesRequest{User: string(user)}))
			if err != nil {
				return fmt.Errorf("the outcomes of %s: %w", user, err)
			}
			if got := list.Msg.GetOutcomes(); len(got) != 1 || got[0].GetInvitation().GetOutcome().String() != want {
				errs = append(errs, fmt.Errorf("the outcomes of %s are %v, want %s", user, got, want))
			}
		}
	}
	return errors.Join(errs...)
}

// checkBusy calls each user who was set busy or free, from a phone on the node.
func (u *upgrade) checkBusy(n *fleet.Node) error {
	ctx := within(u.T, limit)
	from, err := phone(ctx, n, u.newUser("checker-"))
	if err != nil {
		return err
	}
	defer from.Close()
	var errs []error
	for _, user := range slices.Sorted(maps.Keys(u.busy)) {
		if !u.busy[user] {
			if err := u.call(u.newUser("checker-"), n, user, n, invitation.Accepted); err != nil {
				errs = append(errs, fmt.Errorf("%s is not free: %w", user, err))
			}
			continue
		}
		call := from.NewLocalInvitation(user)
		err := errors.Join(call.SetTimers(invitation.Timers{NoResponse: time.Second}), call.Send(ctx), call.Wait(ctx))
		if call.Reason() != invitation.CalleeBusy || call.Response() != "away: "+string(user) {
			errs = append(errs, fmt.Errorf("%s is not busy: a call ends as %v with %q",
				user, call.State(), call.Response()), err)
		}
	}
	return errors.Join(errs...)
}

// checkEvents waits until the webhook has the outcomes of all calls.
func (u *upgrade) checkEvents(loadCalls int64) {
	u.Helper()
	w := u.webhook
	if err := fleet.Until(within(u.T, 90*time.Second), func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		missing, ofLoad := maps.Clone(u.outcomes), int64(0)
		for id := range w.outcomes {
			if w.outcomes[id].Type != events.Type(invitation.EventEnded) {
				continue
			}
			data := w.outcomes[id].Data
			caller := invitation.User(data.Caller)
			// An invitation of the load without content only checks whether a user is busy, and is not one of its calls.
			if strings.HasPrefix(string(caller), "load-") && w.hadContent[id] {
				ofLoad++
			} else if data.Outcome == u.outcomes[caller].String() {
				delete(missing, caller)
			}
		}
		if len(missing) > 0 || ofLoad != loadCalls {
			return fmt.Errorf("the webhook has the outcomes of %d of the load's %d calls, and lacks %v",
				ofLoad, loadCalls, missing)
		}
		return nil
	}); err != nil {
		u.Error(err)
		return
	}
	u.Logf("kept %d outcomes and %d busy or free users; the webhook got the ends of %d calls",
		len(u.outcomes), len(u.busy), loadCalls+int64(len(u.outcomes)))
}

// lateWebhook is a receiver that is down at first.
type lateWebhook struct {
	mu       sync.Mutex
	up       bool
	outcomes map[string]events.Message // for each id the highest rank
	// hadContent has the ids of which any event had a content. The event with the highest rank may lack it, because the
	// store keeps no texts.
	hadContent map[string]bool
}

func (h *lateWebhook) start() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.up = true
	h.hadContent = map[string]bool{}
}

// ServeHTTP implements http.Handler.
func (h *lateWebhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	err := json.NewDecoder(r.Body).Decode(&batch)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || !h.up {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	for i := range batch {
		e := &batch[i]
		if e.Data.Content != "" {
			h.hadContent[e.ID] = true
		}
		if e.Data.Rank > h.outcomes[e.ID].Data.Rank {
			h.outcomes[e.ID] = *e
		}
	}
}

// webhookArgs serves a webhook until the test ends, and returns the flags of nodes that post to it.
func webhookArgs(t *testing.T, handler http.Handler) []string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	write(t, secret, "whsec_"+base64.StdEncoding.EncodeToString([]byte("0123456789abcdef0123456789abcdef")))
	return []string{"--webhook-url", server.URL, "--webhook-secret-file", secret}
}

// apiAddress returns the URL of the API, as the node printed it at its last start.
func apiAddress(t *testing.T, n *fleet.Node) (url string) {
	t.Helper()
	const says = "serves its API on "
	if err := fleet.Until(within(t, limit), func(context.Context) error {
		starts, _ := n.Log().Lines("--- start ")
		lines, err := n.Log().Lines(says)
		if err != nil || len(lines) < len(starts) {
			return errors.Join(err, errors.New("it has not printed the address of its API"))
		}
		_, url, _ = strings.Cut(lines[len(lines)-1], says)
		return nil
	}); err != nil {
		t.Fatalf("%s: %v", n.Name(), err)
	}
	return url
}
