package main

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// operatorDesk is a cluster of the nodes a, b and c on a fake clock. Its commands ask the node a.
type operatorDesk struct {
	*testnode.Cluster

	t     *testing.T
	nodes map[string]*ringfleet.Node
}

func withOperatorDesk(t *testing.T, test func(*testing.T, operatorDesk)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := operatorDesk{testnode.NewCluster(t, link.NetworkOptions{}), t, map[string]*ringfleet.Node{}}
		d.Config = ringfleet.Config{API: new(ringfleet.APIConfig)}
		testnode.Tune(&d.Config, func(c *gateway.Config) { c.DrainTime = time.Minute })
		for _, name := range []string{"a", "b", "c"} {
			d.nodes[name] = d.Start(name)
		}
		time.Sleep(10 * time.Second)
		test(t, d)
	})
}

// printCluster returns what ringctl cluster prints, with its warnings.
func printCluster(t *testing.T, nodes apipbconnect.ClusterServiceClient) string {
	t.Helper()
	var out bytes.Buffer
	c := apiClient{options: new(apiOptions), out: &out, stderr: &out, nodes: nodes}
	if err := c.getCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func (d operatorDesk) wantCluster(pattern string) {
	d.t.Helper()
	if out := printCluster(d.t, d.nodes["a"].API()); !regexp.MustCompile(pattern).MatchString(out) {
		d.t.Errorf("want %s in:\n%s", pattern, out)
	}
}

// talk starts a call between two users, each on the given node.
func (d operatorDesk) talk(caller invitation.User, from string, callee invitation.User, to string) *client.Call {
	d.t.Helper()
	accept := func(call *client.Call) { go func() { _ = call.Accept(d.t.Context(), "") }() }
	testnode.Dial(d.t, d.Process(to), client.Options{User: callee, OnCall: accept})
	phone := testnode.Dial(d.t, d.Process(from), client.Options{User: caller})
	call, err := phone.Call(d.t.Context(), callee, client.CallOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	time.Sleep(time.Second)
	return call
}

func TestClusterCountsTheCallsOfADrainAndShowsItsEnd(t *testing.T) {
	withOperatorDesk(t, func(t *testing.T, d operatorDesk) {
		bothHere := d.talk("alice", "b", "bob", "b")
		d.talk("carol", "b", "dave", "c")
		d.talk("erin", "c", "frank", "b")
		// Idle devices leave first, at 20 a second, so the calls stay for ten seconds.
		for i := range 200 {
			testnode.Dial(t, d.Process("b"), client.Options{User: invitation.User("idle" + strconv.Itoa(i))})
		}
		drain := connect.NewRequest(&apipb.DrainNodeRequest{Node: "b"})
		if _, err := d.nodes["a"].API().DrainNode(t.Context(), drain); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		d.wantCluster(`\nb +draining, 3 calls left `)
		if err := d.nodes["b"].Ready(); !errors.Is(err, ringfleet.ErrDrained) || strings.Contains(err.Error(), "restart") {
			t.Errorf("during the drain the node says %q", err)
		}

		bothHere.HangUp("")
		time.Sleep(2 * time.Second)
		d.wantCluster(`\nb +draining, 2 calls left `)

		time.Sleep(30 * time.Second)
		d.wantCluster(`\nb +drained `)
	})
}

func TestClusterNamesNodesThatAreGone(t *testing.T) {
	for word, leave := range map[string]func(*testnode.Cluster, ...string){
		"was lost": (*testnode.Cluster).Kill, "has stopped": (*testnode.Cluster).Stop,
	} {
		withOperatorDesk(t, func(t *testing.T, d operatorDesk) {
			leave(d.Cluster, "c")
			time.Sleep(time.Minute)
			d.wantCluster(`warning: On a, b: The node c ` + word)

			time.Sleep(10 * time.Minute)
			if out := printCluster(t, d.nodes["a"].API()); strings.Contains(out, "warning") {
				t.Errorf("after ten minutes:\n%s", out)
			}
		})
	}
}

// oneMember is a cluster whose only member has this lifecycle and this answer. A nil node does not answer.
type oneMember struct {
	apipbconnect.ClusterServiceClient

	lifecycle apipb.Lifecycle
	node      *apipb.Node
}

func (m oneMember) GetCluster(
	context.Context, *connect.Request[apipb.GetClusterRequest],
) (*connect.Response[apipb.GetClusterResponse], error) {
	cluster := &apipb.Cluster{Members: []*apipb.Member{{Name: "b", Lifecycle: m.lifecycle}}}
	return connect.NewResponse(&apipb.GetClusterResponse{Cluster: cluster}), nil
}

func (m oneMember) GetNode(
	context.Context, *connect.Request[apipb.GetNodeRequest],
) (*connect.Response[apipb.GetNodeResponse], error) {
	if m.node == nil {
		return nil, errors.New("no answer")
	}
	return connect.NewResponse(&apipb.GetNodeResponse{Node: m.node}), nil
}

func TestClusterPrefersANodesOwnWordToTheGossip(t *testing.T) {
	const (
		serving  = apipb.Lifecycle_LIFECYCLE_SERVING
		draining = apipb.Lifecycle_LIFECYCLE_DRAINING
		older    = "ringfleet: the node was drained; restart it to serve again"
	)
	for want, tt := range map[string]struct {
		lifecycle apipb.Lifecycle
		node      *apipb.Node
	}{
		`\nb +no answer `:                     {serving, nil},
		`(?s)\nb +not ready .*less than half`: {serving, &apipb.Node{Reason: ringfleet.ErrCutOff.Error()}},
		`\nb +shutting down `:                 {draining, &apipb.Node{Reason: ringfleet.ErrStopping.Error()}},
		`\nb +draining, with calls `:          {draining, &apipb.Node{Reason: older, Sessions: 1, Callees: 1}},
		`\nb +draining or drained `:           {draining, &apipb.Node{Reason: older, Sessions: 1}},
		`\nb +drained `:                       {draining, &apipb.Node{Reason: older}},
	} {
		member := oneMember{lifecycle: tt.lifecycle, node: tt.node}
		if out := printCluster(t, member); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("want %s in:\n%s", want, out)
		}
	}
}

func TestClusterShowsADrainThatTheGossipLacks(t *testing.T) {
	for _, state := range []string{
		"draining, 2 calls left", "not fully drained, 1 call left", "shutting down, 0 calls left", "drained",
	} {
		node := &apipb.Node{Reason: "ringfleet: the node is " + state}
		out := printCluster(t, oneMember{lifecycle: apipb.Lifecycle_LIFECYCLE_SERVING, node: node})
		if !regexp.MustCompile(`\nb +`+state+` `).MatchString(out) || strings.Contains(out, "warning") {
			t.Errorf("want the state %q and no warning in:\n%s", state, out)
		}
	}
}

func TestWhyIgnoresSpacesAroundWhatWasPasted(t *testing.T) {
	withHelpDesk(t, false, ringfleet.Config{}, func(t *testing.T, d helpDesk) {
		d.dial("bob")
		call := d.call(d.dial("alice"), "bob")
		time.Sleep(time.Second)
		for _, about := range []string{"bob", call.ID().String()} {
			if got, want := d.why(" "+about+" \n"), d.why(about); got != want {
				t.Errorf("got:\n%s\nwant:\n%s", got, want)
			}
		}
	})
}

func TestStoppedCallsAreCountedByCause(t *testing.T) {
	withHelpDesk(t, true, ringfleet.Config{}, func(t *testing.T, d helpDesk) {
		alice := d.dial("alice")
		for _, callee := range []invitation.User{"full", "driver", "private"} {
			d.call(alice, callee)
		}
		metrics := httptest.NewRecorder()
		request := testnode.LocalRequest(t.Context(), http.MethodGet, "/metrics", http.NoBody)
		d.Process("b").AdminHandler().ServeHTTP(metrics, request)
		for _, cause := range []string{"PLACES_TAKEN", "OTHER", "FORBIDDEN"} {
			if want := `ringfleet_calls_stopped_total{cause="` + cause + `"} 1`; !strings.Contains(metrics.Body.String(), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
	})
}
