package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// office is a cluster in which all calls count toward one key.
type office struct {
	*testnode.Cluster

	t     *testing.T
	rings chan *client.Call
	users int
}

func withPlaces(t *testing.T, places int, config ringfleet.Config, test func(*testing.T, *office)) {
	t.Helper()
	if config.Decide == nil {
		config.Decide = func(context.Context, invitation.Question) (invitation.Decision, error) {
			return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: places}}, nil
		}
	}
	synctest.Test(t, func(t *testing.T) {
		config.Store, config.HistoryRetention, config.API = testdb.SQLite(t), 24*time.Hour, &ringfleet.APIConfig{}
		o := &office{Cluster: testnode.NewCluster(t, link.NetworkOptions{}), t: t, rings: make(chan *client.Call, 100)}
		o.Config, o.Members = config, []string{"a", "b"}
		o.Start("a")
		o.Start("b")
		pass(time.Minute) // until then a caller may bring an invitation back
		test(t, o)
	})
}

// user logs a new user in.
func (o *office) user() *client.Client {
	o.users++
	return testnode.Dial(o.t, &client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: o.NetDial}, client.Options{
		User: numbered("user", o.users), Groups: true, OnCall: func(c *client.Call) { o.rings <- c },
	})
}

func (o *office) answer() *client.Call {
	o.t.Helper()
	in := <-o.rings
	must(o.t, in.Accept(o.t.Context(), ""))
	pass(time.Second)
	return in
}

func (o *office) talk() (out, in *client.Call) {
	o.t.Helper()
	out, err := o.user().Call(o.t.Context(), o.user().User(), client.CallOptions{})
	must(o.t, err)
	return out, o.answer()
}

// wantFree checks how many further calls can begin, and cancels them.
func (o *office) wantFree(when string, want int) {
	o.t.Helper()
	var calls []*client.Call
	for len(calls) <= want {
		call, err := o.user().Call(o.t.Context(), "nobody", client.CallOptions{})
		if refusal, ok := errors.AsType[*invitation.Refusal](err); ok && refusal.Cause == invitation.PlacesTaken {
			break
		}
		must(o.t, err)
		calls = append(calls, call)
	}
	if len(calls) != want {
		o.t.Fatalf("%s: %d calls could begin, want %d", when, len(calls), want)
	}
	for _, call := range calls {
		call.HangUp("")
	}
}

func TestATransferKeepsOnePlaceAndFreesIt(t *testing.T) {
	withPlaces(t, 2, ringfleet.Config{}, func(t *testing.T, o *office) {
		for range 3 {
			patient, desk := o.talk()
			must(t, desk.Transfer(t.Context(), o.user().User(), client.CallOptions{}))
			o.wantFree("while the transfer rings", 1)
			o.answer()
			pass(5 * time.Minute)
			o.wantFree("after the transfer", 1)
			patient.HangUp("")
			o.wantFree("after the hang-up", 2)
		}
	})
}

func TestACallToSeveralUsersTakesOnePlace(t *testing.T) {
	type method = func(*client.Client, context.Context, []invitation.User, client.CallOptions) (*client.Call, error)
	for _, call := range []method{(*client.Client).CallOpen, (*client.Client).CallTeam} {
		withPlaces(t, 2, ringfleet.Config{}, func(t *testing.T, o *office) {
			host, err := call(o.user(), t.Context(), []invitation.User{o.user().User(), "away", "gone"}, client.CallOptions{})
			must(t, err)
			o.wantFree("while it rings", 1)
			o.answer()
			go func() { _, _ = host.Add(t.Context(), "guest", client.CallOptions{}) }()
			pass(time.Second)
			o.wantFree("during an add", 1)
			pass(5 * time.Minute)
			o.wantFree("after five minutes", 1)
			host.HangUp("")
			o.wantFree("after the hang-up", 2)
		})
	}
}

func TestACallOfTheAPITakesAPlace(t *testing.T) {
	withPlaces(t, 3, ringfleet.Config{}, func(t *testing.T, o *office) {
		for i := range 6 {
			request := &apipb.SendInvitationRequest{Caller: fmt.Sprint("taxi-", i), Callee: "bob", Key: "1"}
			_, err := o.Nodes()[0].API().SendInvitation(t.Context(), connect.NewRequest(request))
			if (err == nil) != (i < 3) {
				t.Errorf("call %d: %v", i, err)
			}
		}
		pass(time.Minute)
		o.wantFree("after nobody has answered", 3)
	})
}

func TestACallThatNeverBeginsFreesItsPlace(t *testing.T) {
	var config ringfleet.Config
	config.MaxIncomingPerCaller = 1 // the callee's limit, which is checked after the question
	withPlaces(t, 2, config, func(t *testing.T, o *office) {
		ann, bob := o.user(), o.user()
		for range 2 {
			_ = ann.NewLocalInvitation(bob.User()).Send(t.Context())
		}
		pass(6 * time.Second)
		o.wantFree("beside the first ring", 1)
	})
}

func TestPlacesOutlastAllNodes(t *testing.T) {
	withPlaces(t, 2, ringfleet.Config{}, func(t *testing.T, o *office) {
		caller, callee := o.user(), o.user()
		_, err := caller.Call(t.Context(), callee.User(), client.CallOptions{})
		must(t, err)
		o.answer()
		ringing := o.user()
		_, err = ringing.Call(t.Context(), "nobody", client.CallOptions{})
		must(t, err)
		pass(3 * time.Second)

		o.KillAll()
		must(t, errors.Join(caller.Close(), callee.Close(), ringing.Close()))
		o.Start("a")
		o.Start("b")
		pass(2 * time.Minute)
		o.wantFree("while the phones may still bring the call back", 1)
		pass(40 * time.Minute)
		o.wantFree("after the call was given up", 2)
	})
}

func TestPlacesWhileTheStoreFails(t *testing.T) {
	for _, allow := range []bool{false, true} {
		withPlaces(t, 1, ringfleet.Config{AllowUndecided: allow}, func(t *testing.T, o *office) {
			out, in := o.talk()
			must(t, o.Config.Store.Close())
			pass(3 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := o.user().Call(ctx, "nobody", client.CallOptions{})
			if allow != (err == nil) || errors.Is(err, invitation.Forbidden) {
				t.Errorf("a new call, with AllowUndecided %t: %v", allow, err)
			}
			must(t, out.Send("still there?"))
			_, err = in.Receive(t.Context())
			must(t, err)
		})
	}
}

// TestPlacesEndNoCallInProgress restarts nodes without ticket keys, which then ask about each call again.
func TestPlacesEndNoCallInProgress(t *testing.T) {
	for _, storeFails := range []bool{false, true} {
		var places atomic.Int32
		config := ringfleet.Config{Decide: func(context.Context, invitation.Question) (invitation.Decision, error) {
			d := invitation.Decision{Allow: true}
			if n := int(places.Load()); n > 0 {
				d.Places = invitation.Places{Key: "acme", Max: n}
			}
			return d, nil
		}}
		withPlaces(t, 0, config, func(t *testing.T, o *office) {
			var calls [3][2]*client.Call
			for i := range calls {
				calls[i][0], calls[i][1] = o.talk()
			}
			places.Store(1)
			if storeFails {
				must(t, o.Config.Store.Close())
			}
			o.KillAll()
			o.Start("a")
			o.Start("b")
			pass(2 * time.Minute)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for _, call := range calls {
				must(t, call[0].Send("still there?"))
				_, err := call[1].Receive(ctx)
				must(t, err)
			}
			if !storeFails {
				places.Store(4)
				o.wantFree("beside the three calls", 1)
			}
		})
	}
}

// TestAQueueForPlacesAllowsNoCall lets the question use up its time while the store works.
func TestAQueueForPlacesAllowsNoCall(t *testing.T) {
	config := ringfleet.Config{AllowUndecided: true}
	config.Decide = func(ctx context.Context, _ invitation.Question) (invitation.Decision, error) {
		<-ctx.Done()
		return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: 0}}, nil
	}
	withPlaces(t, 0, config, func(t *testing.T, o *office) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := o.user().Call(ctx, "nobody", client.CallOptions{}); err == nil {
			t.Error("the call rings")
		}
		o.KillAll()
		pass(10 * time.Second) // for the last question
	})
}

// TestPlacesOverHTTP gives the manual's answer, and malformed ones, to a node.
func TestPlacesOverHTTP(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/backends/limits.md")
	must(t, err)
	answering := func(answer string) (config ringfleet.Config) {
		backend, err := permission.New(permission.Config{
			URL: "http://127.0.0.1/may", Secrets: []events.Secret{events.Secret(strings.Repeat("s", 32))},
			Client: &http.Client{Transport: cachedAnswer(answer)},
		})
		must(t, err)
		config.Decide = backend.Decide
		return config
	}
	recipe := regexp.MustCompile(`.*"call_places".*`).FindString(string(manual))
	withPlaces(t, 0, answering(recipe), func(_ *testing.T, o *office) {
		out, _ := o.talk()
		o.wantFree("during a call", 1)
		out.HangUp("")
		o.wantFree("after it", 2)
	})
	withPlaces(t, 0, answering(strings.Replace(recipe, "call_places", "places", 1)), func(t *testing.T, o *office) {
		_, err := o.user().Call(t.Context(), "bob", client.CallOptions{})
		if !errors.Is(err, invitation.Forbidden) || !strings.Contains(err.Error(), `unknown field "places"`) {
			t.Errorf("with the name of the field in Go: %v", err)
		}
	})
	for _, places := range []string{
		`2`, `{"key": "acme"}`, `{"max": 2}`, `{"key": "a", "max": "2"}`, `{"key": "a", "max": 1.5}`,
	} {
		withPlaces(t, 0, answering(`{"allow": true, "call_places": `+places+`}`), func(t *testing.T, o *office) {
			_, err := o.user().Call(t.Context(), "bob", client.CallOptions{})
			if !errors.Is(err, invitation.Forbidden) || !strings.Contains(err.Error(), "want a key") {
				t.Errorf("%s: %v", places, err)
			}
		})
	}
}

// cachedAnswer is a back end that always gives the same answer, and lets the node cache it.
type cachedAnswer string

func (a cachedAnswer) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Cache-Control", "max-age=60")
	_, err := w.WriteString(string(a))
	return w.Result(), err
}

func TestPlacesNeedAHistory(t *testing.T) {
	config := ringfleet.Config{Decide: func(context.Context, invitation.Question) (invitation.Decision, error) {
		return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: 2}}, nil
	}}
	embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
		_, err := testnode.Dial(t, node, client.Options{User: "ann"}).Call(t.Context(), "bob", client.CallOptions{})
		if !errors.Is(err, invitation.Forbidden) || !strings.Contains(err.Error(), "a store and a history") {
			t.Error(err)
		}
	})
}
