package calllog_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

var zoe = invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"}

// world is three nodes with a history, pushes and a back end. Pushes need real time, because providers use sockets.
type world struct {
	nodes  []*ringfleet.Node
	mock   *pushmock.Mock
	policy session.Policy
	events sync.Map // by id: the data of each event, as a map
	scenes atomic.Int32
}

// underBothPolicies runs the scenes at the same time, each with its own users.
func underBothPolicies(t *testing.T, scenes map[string]func(*scene)) {
	t.Parallel()
	var running sync.WaitGroup
	defer running.Wait()
	for _, policy := range []session.Policy{session.Single, session.Multi} {
		w := newWorld(t, policy, pushmock.Start(t))
		for name, play := range scenes {
			running.Go(func() { t.Run(fmt.Sprint(policy, "/", name), func(t *testing.T) { play(w.newScene(t)) }) })
		}
	}
}

// onAFakeClock runs scenes without pushes. It is for a query that waits only a limited time for the database.
func onAFakeClock(t *testing.T, scenes map[string]func(*scene)) {
	t.Parallel()
	for _, policy := range []session.Policy{session.Single, session.Multi} {
		for name, play := range scenes {
			t.Run(fmt.Sprint(policy, "/", name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { play(newWorld(t, policy, nil).newScene(t)) })
			})
		}
	}
}

// newWorld starts the nodes. If mock is nil, they send no pushes.
func newWorld(t *testing.T, policy session.Policy, mock *pushmock.Mock) *world {
	w := &world{mock: mock, policy: policy}
	config := ringfleet.Config{
		Store: testdb.SQLite(t), HistoryRetention: time.Hour, API: &ringfleet.APIConfig{Rate: 10_000},
		SingleDevice: policy == session.Single,
		Events: events.Config{
			Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)},
			Sinks: []events.SinkConfig{{Name: "test", Sink: w}},
		},
	}
	if mock != nil {
		config.Push.Apps = mock.Apps()
	}
	config.MayInvite = func(_ context.Context, caller, _ invitation.User) (bool, error) {
		return !strings.HasPrefix(string(caller), "mallory"), nil
	}
	w.nodes = testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b", "c")
	return w
}

func (w *world) Deliver(_ context.Context, batch []events.Encoded) error {
	for _, e := range batch {
		var m struct{ Data map[string]any }
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		w.events.Store(e.ID, m.Data)
	}
	return nil
}

// A scene has a caller, Zoë, and a callee, bob, whose sleeping phone is registered for pushes.
//
// Under the policy single, a user may log in again only when the directory has the earlier login, for example because
// that device has rung. Otherwise the two logins race, and either can win (docs/races.md).
type scene struct {
	*world
	t      *testing.T
	ctx    context.Context
	number int32
	token  string
	zoe    *device
	call   *client.Call // from Zoë to bob
	ring   push.Payload
}

func (w *world) newScene(t *testing.T) *scene {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	s := &scene{world: w, t: t, ctx: ctx, number: w.scenes.Add(1)}
	if w.mock != nil {
		s.token = w.mock.NewRegistration(pushmock.FCM).Token
		s.api("PushService/PutRegistration", `{"user":%q,"device":"phone","app":%q,"token":%q}`,
			s.user("bob"), pushmock.FCM, s.token)
	}
	s.zoe = s.login(w.nodes[0], "zoe", zoe)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *scene) user(name string) invitation.User { return invitation.User(fmt.Sprint(name, s.number)) }

// await waits until get returns want.
func (s *scene) await(what string, want any, get func() any) {
	s.t.Helper()
	for got := get(); got != want; got = get() {
		if deadline, _ := s.ctx.Deadline(); time.Until(deadline) < time.Second {
			s.t.Fatalf("%s: got %v, want %v", what, got, want)
		}
		<-time.After(50 * time.Millisecond)
	}
}

// request repeats a request while the node is unavailable, and returns the body of the response.
func (s *scene) request(h http.Handler, method, url, body string) string {
	s.t.Helper()
	var w *httptest.ResponseRecorder
	s.await(url+" is unavailable", false, func() any {
		w = httptest.NewRecorder()
		r := testnode.LocalRequest(s.ctx, method, url, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		h.ServeHTTP(w, r)
		return w.Code == http.StatusServiceUnavailable
	})
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s: %d %s", url, w.Code, w.Body)
	}
	return w.Body.String()
}

func (s *scene) api(method, format string, args ...any) string {
	s.t.Helper()
	url := "http://127.0.0.1/ringfleet.api.v1." + method
	return s.request(s.nodes[2].APIHandler(), http.MethodPost, url, fmt.Sprintf(format, args...))
}

func (s *scene) post(url string) string {
	s.t.Helper()
	return s.request(s.nodes[2].Handler(), http.MethodPost, url, "")
}

// event waits for an event, and returns its data.
func (s *scene) event(kind invitation.EventKind, id string) (data map[string]any) {
	s.t.Helper()
	s.await("the event "+kind.String(), true, func() any {
		found, ok := s.events.Load(id + "." + kind.String())
		data, _ = found.(map[string]any)
		return ok
	})
	return data
}

type device struct {
	*client.Client
	incoming chan *client.Call
}

func (s *scene) login(at client.Carrier, name string, profile invitation.Profile) *device {
	d := &device{incoming: make(chan *client.Call, 9)}
	d.Client = testnode.Dial(s.t, at, client.Options{
		User: s.user(name), Profile: profile, OnCall: func(c *client.Call) { d.incoming <- c },
	})
	return d
}

// withGroups logs a new device of a user in, whose app knows groups.
func (s *scene) withGroups(name string) *device {
	d := &device{incoming: make(chan *client.Call, 9)}
	d.Client = testnode.Dial(s.t, s.nodes[0], client.Options{
		User: s.user(name), Groups: true, OnCall: func(c *client.Call) { d.incoming <- c },
	})
	return d
}

// online logs a new device of a user in, on another node than Zoë's.
func (s *scene) online(name string) *device {
	return s.login(s.nodes[1], name, invitation.Profile{Name: name})
}

func (s *scene) rings(d *device) *client.Call {
	s.t.Helper()
	s.await("it rings", true, func() any { return len(d.incoming) > 0 })
	return <-d.incoming
}

// dial makes a video call to bob and his colleagues.
func (s *scene) dial(timers invitation.Timers, colleagues ...invitation.User) {
	s.t.Helper()
	var err error
	if options := (client.CallOptions{Video: true, Timers: timers}); len(colleagues) > 0 {
		s.call, err = s.zoe.CallTeam(s.ctx, append(colleagues, s.user("bob")), options)
	} else {
		s.call, err = s.zoe.Call(s.ctx, s.user("bob"), options)
	}
	must(s.t, err)
}

// wake is dial, and waits for the push to bob's phone.
func (s *scene) wake(timers invitation.Timers, colleagues ...invitation.User) {
	s.t.Helper()
	s.dial(timers, colleagues...)
	s.ring = s.mock.Wait(s.token, 1)[0].Payload
}

func (s *scene) recent(d *device) []invitation.PastCall {
	s.t.Helper()
	page, err := d.RecentCalls(s.ctx, "")
	must(s.t, err)
	return page.Calls
}

func (s *scene) missed(d *device) []invitation.MissedCall {
	s.t.Helper()
	calls, err := d.UnansweredCalls(s.ctx)
	must(s.t, err)
	return calls
}

// vanishing is a carrier whose device sends nothing after an accept.
type vanishing struct {
	client.Carrier
	wire.Link
	gone atomic.Bool
}

func (v *vanishing) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	if v.gone.Load() {
		return nil, errors.New("no network")
	}
	link, err := v.Carrier.Dial(ctx, login, r)
	v.Link = wire.LinkOf(link)
	return v, err
}

func (v *vanishing) Say(up protocol.Up) error {
	if v.gone.Load() {
		return nil
	}
	v.gone.Store(up.Call != nil && up.Call.Request == protocol.Accept)
	return v.Link.Say(up)
}

// acceptAndVanish lets a user accept on a device that loses its network at that moment.
func (s *scene) acceptAndVanish(name string) {
	d := s.login(&vanishing{Carrier: s.nodes[1]}, name, invitation.Profile{})
	_ = s.rings(d).Accept(s.ctx, "") // the caller's result is what matters
	if answer, _ := s.call.Answered(s.ctx); answer.Outcome != invitation.Lost {
		s.t.Fatalf("the caller got %+v", answer)
	}
}
