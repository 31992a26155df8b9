package node_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestStatusOfAllNodes: the admin address of any node returns the status of all nodes, within a second even if one is
// dead.
func TestStatusOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		type answer struct {
			Node  string
			Nodes []struct {
				Node, Error string
				Status      *ringfleet.Status
			}
		}
		ask := func() answer {
			t.Helper()
			start, recorder := time.Now(), httptest.NewRecorder()
			a.AdminHandler().ServeHTTP(
				recorder,
				testnode.LocalRequest(context.Background(), http.MethodGet, "/status/nodes", http.NoBody),
			)
			text, err := io.ReadAll(recorder.Body)
			var got answer
			if err == nil {
				err = json.Unmarshal(text, &got)
			}
			if took := time.Since(start); err != nil || got.Node != "a" || took > 1100*time.Millisecond {
				t.Fatalf("after %v: %v, %s", took, err, text)
			}
			return got
		}
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		callee := dial(t, a, client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) {
			_ = r.Accept(t.Context(), "")
		}})
		caller := dial(t, a, client.Options{User: alice})
		for _, to := range []invitation.User{bob, "nobody"} {
			call := caller.NewLocalInvitation(to)
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := call.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		got := ask()
		if len(got.Nodes) != 3 {
			t.Fatalf("got %+v", got)
		}
		for _, n := range got.Nodes {
			if n.Status == nil || n.Status.Node != n.Node || !n.Status.Ready || n.Error != "" {
				t.Fatalf("%s says %+v %s", n.Node, n.Status, n.Error)
			}
		}
		if n := got.Nodes[0].Status.Devices; n != 2 {
			t.Errorf("%d devices at a, want alice's and bob's", n)
		}
		recent := got.Nodes[0].Status.Recent // alice's phone is there
		if len(recent.Periods) == 0 || recent.Periods[0].Outcomes["accepted"] != 1 || len(recent.Failures) != 1 ||
			recent.Failures[0].Reason != "CALLEE_OFFLINE" {
			t.Errorf("alice's node tells of %+v", recent)
		}
		f.Cut("c") // the others take half a second to miss it
		if got := ask(); got.Nodes[2].Status != nil || got.Nodes[2].Error == "" || got.Nodes[1].Status == nil {
			t.Errorf("with a node that does not answer: %+v", got)
		}
		f.Kill("c")
		_, _ = caller.Close(), callee.Close()
		f.StopAll()
	})
}
