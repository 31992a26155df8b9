package node_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// wantExplained checks that each node has a text in its findings or summaries.
func wantExplained(t *testing.T, nodes []*ringfleet.Node, r *apipb.ExplainRequest, want string) {
	t.Helper()
	for _, n := range nodes {
		e := new(apipb.ExplainResponse)
		must(t, n, "DiagnosisService/Explain", r, e)
		got := e.GetFindings()
		for _, c := range e.GetCalls() {
			got = append(got, c.GetSummary())
		}
		if !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("%s explains %q, want %q in it", n.Name(), got, want)
		}
	}
}

func dialAnswering(t *testing.T, n *ringfleet.Node, user invitation.User) *client.Client {
	return testnode.Dial(t, n, client.Options{User: user, Device: "phone", OnCall: func(c *client.Call) {
		time.AfterFunc(time.Second, func() { _ = c.Accept(t.Context(), "") })
	}})
}

func callAndWait(t *testing.T, from *client.Client, to invitation.User) *client.Call {
	t.Helper()
	c, err := from.Call(t.Context(), to, client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
	return c
}

// TestWhyAUserIsBusy connects the user to each node in turn, so that the directory is on another node, too.
func TestWhyAUserIsBusy(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, _ *backEnd, nodes []*ringfleet.Node) {
		alice, carol := dialAnswering(t, nodes[0], "alice"), dialAnswering(t, nodes[0], "carol")
		about := &apipb.ExplainRequest{User: "bob"}
		for _, n := range nodes {
			bob := dialAnswering(t, n, "bob")
			call := callAndWait(t, alice, "bob")
			refused, id := callAndWait(t, carol, "bob"), call.ID().String()
			wantExplained(t, nodes, about, "The device phone is in the call "+id+", so only important calls ring.")
			wantExplained(t, nodes, &apipb.ExplainRequest{InvitationId: refused.ID().String()},
				"The user was busy. At that time the user was in the call "+id)
			if err := bob.SetBusy(time.Hour, ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			b := userOf(t, nodes[0], "bob").GetBusyDevices()[0]
			if got := fmt.Sprint(b.GetCauses(), b.GetCallIds()); got != "[call setting] ["+id+"]" {
				t.Errorf("GetUser shows %s", got)
			}
			call.HangUp("")
			time.Sleep(time.Second)
			if err := bob.SetBusy(31*time.Second, ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			wantExplained(t, nodes, about, "The device phone has set busy for another 30s, so")
			_ = bob.Close()
		}
		_, _ = alice.Close(), carol.Close()
		synctest.Wait()
	})
}

func TestWhyAUserWithACrashedDeviceIsBusy(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, _ *backEnd, nodes []*ringfleet.Node) {
		crashed := openRaw(t, nodes[0], "bob", "crashed")
		crashed.say(protocol.Up{Busy: &invitation.Busy{For: time.Hour}})
		time.Sleep(time.Second)
		_ = crashed.link.Close()
		time.Sleep(10*time.Minute - time.Second)
		wantExplained(t, nodes, &apipb.ExplainRequest{User: "bob"},
			"The device crashed has set busy for another 50m0s, so only important calls ring. It is not connected.")
	})
}

func TestWhyAUserWasBusyYesterday(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testnode.Start(t, ringfleet.Config{
			API: new(ringfleet.APIConfig), Store: testdb.SQLite(t), HistoryRetention: 48 * time.Hour,
		})
		bob, carol := dialAnswering(t, n, "bob"), dialAnswering(t, n, "carol")
		dialAnswering(t, n, "alice")
		call := callAndWait(t, bob, "alice")
		during := callAndWait(t, carol, "bob")
		call.HangUp("")
		time.Sleep(time.Second)
		must(t, n, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: "bob", RemainingMs: 60_000},
			new(apipb.SetUserBusyResponse))
		after := callAndWait(t, carol, "bob")
		time.Sleep(10 * time.Minute)
		callAndWait(t, bob, "alice")
		for c, want := range map[*client.Call]string{
			during: "the user was in the call " + call.ID().String(), after: "The cause is not recorded",
		} {
			wantExplained(t, []*ringfleet.Node{n}, &apipb.ExplainRequest{InvitationId: c.ID().String()}, want)
		}
	})
}
