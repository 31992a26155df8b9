package node_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestExplain makes three calls to bob. He is offline for one call, lets the next one ring, and has do not disturb on
// for the third. Each node of the cluster explains all three.
func TestExplain(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, _ *backEnd, nodes []*ringfleet.Node) {
		alice := testnode.Dial(t, nodes[0], client.Options{User: "alice", Device: "phone"})
		callBob := func() *client.Call {
			c, err := alice.Call(t.Context(), "bob", client.CallOptions{Content: "private"})
			if err != nil {
				t.Fatal(err)
			}
			<-c.Done()
			time.Sleep(time.Second)
			return c
		}
		callBob()
		bob := testnode.Dial(t, nodes[1], client.Options{User: "bob", Device: "tablet", OnCall: func(*client.Call) {}})
		rang := callBob()
		must(t, nodes[0], "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: "bob", RemainingMs: 61_000},
			new(apipb.SetUserBusyResponse))
		callBob()
		for _, n := range nodes {
			e := new(apipb.ExplainResponse)
			must(t, n, "DiagnosisService/Explain", &apipb.ExplainRequest{User: "bob"}, e)
			got := e.GetFindings()
			for _, c := range e.GetCalls() {
				got = append(got, c.GetSummary())
			}
			want := []string{
				"Do not disturb is on for another 1m0s, so only important calls ring.", "A device is connected.",
				"This answer may be incomplete: without a history a node loses its stopped calls and pushes when it stops, " +
					"and these nodes have started in the last hour: a, b, c.",
				"It did not ring. The user was busy. The cause is not recorded. It may have been do not disturb, " +
					"a device that had set busy or refused as busy, or a call that was not found.",
				"It rang. Nobody answered in time.", "It did not ring. The user was offline: no device connected in time.",
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s explains %q, want %q", n.Name(), got, want)
			}
			must(t, n, "DiagnosisService/Explain", &apipb.ExplainRequest{InvitationId: rang.ID().String()}, e)
			if len(e.GetCalls()) != 1 || len(e.GetCalls()[0].GetSteps()) != 3 || strings.Contains(e.String(), "private") {
				t.Errorf("%s explains the call that rang with %v", n.Name(), e)
			}
		}
		_, _ = alice.Close(), bob.Close()
		synctest.Wait()
	})
}

// TestExplainWithoutTokensIsForThisMachine guards against DNS rebinding, and against an open admin address.
func TestExplainWithoutTokensIsForThisMachine(t *testing.T) {
	node := testnode.Start(t, ringfleet.Config{})
	for url, want := range map[string]int{
		"http://localhost/explain?about=bob": http.StatusOK, "http://localhost/explain": http.StatusBadRequest,
		"http://ring.example/explain?about=bob": http.StatusForbidden,
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
		r.RemoteAddr = "127.0.0.1:1"
		node.AdminHandler().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: status %d with %s, want %d", url, w.Code, w.Body, want)
		}
	}
}

// TestExplainYesterdaysCall: 110 later calls have reached the desk since then.
func TestExplainYesterdaysCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := testnode.Start(t, ringfleet.Config{
			API: new(ringfleet.APIConfig), Store: testdb.SQLite(t), HistoryRetention: 48 * time.Hour,
		})
		desk := testnode.Dial(t, node, client.Options{User: "desk", OnCall: func(c *client.Call) {
			time.AfterFunc(time.Second, func() { _ = c.Accept(t.Context(), "") })
		}})
		ann := testnode.Dial(t, node, client.Options{User: "ann"})
		call := func(from *client.Client, to invitation.User) string {
			c, err := from.Call(t.Context(), to, client.CallOptions{})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			c.HangUp("")
			time.Sleep(5 * time.Second)
			return c.ID().String()
		}
		explain := func(r *apipb.ExplainRequest) *apipb.ExplainResponse {
			e := new(apipb.ExplainResponse)
			must(t, node, "DiagnosisService/Explain", r, e)
			if len(e.GetCalls()) != 1 {
				t.Fatalf("%v is explained with %v", r, e)
			}
			return e
		}
		byID, failed := &apipb.ExplainRequest{InvitationId: call(ann, "desk")}, call(desk, "nobody")
		byTime := &apipb.ExplainRequest{User: "desk", UntilTimeMs: uint64(time.Now().UnixMilli())}
		want := explain(byID).GetCalls()[0].GetSteps()
		for range 110 {
			call(ann, "desk")
		}
		for _, r := range []*apipb.ExplainRequest{byID, byTime} {
			got := fmt.Sprint(explain(r).GetCalls()[0].GetSteps())
			if got != fmt.Sprint(want) || !strings.Contains(got, "4s") {
				t.Errorf("%v is explained with %s, want %v", r, got, want)
			}
		}
		if got := explain(byTime).GetFailedOutgoingCalls(); len(got) != 1 || got[0].GetInvitation().GetId() != failed {
			t.Errorf("the failed calls are %v", got)
		}
	})
}
