package node_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// conversation is an answered call from alice to bob.
type conversation struct {
	alice, bob *client.Client
	out, in    *client.Call
}

func converse(t *testing.T, alices, bobs client.Carrier) *conversation {
	t.Helper()
	rings := make(chan *client.Call, 1)
	c := &conversation{
		alice: testnode.Dial(t, alices, client.Options{User: "alice", Device: "phone"}),
		bob: testnode.Dial(t, bobs, client.Options{
			User: "bob", Device: "tablet", OnCall: func(in *client.Call) { rings <- in },
		}),
	}
	var err error
	if c.out, err = c.alice.Call(t.Context(), "bob", client.CallOptions{}); err != nil {
		t.Fatal(err)
	}
	c.in = <-rings
	if err := c.in.Accept(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	if answer, err := c.out.Answered(t.Context()); err != nil || !answer.Accepted() {
		t.Fatalf("the call has the answer %+v, %v", answer, err)
	}
	return c
}

func (c *conversation) close() {
	_, _ = c.alice.Close(), c.bob.Close()
	synctest.Wait()
}

// callEnds describes the call_ended events.
func (b *backEnd) callEnds() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var list []string
	for _, m := range b.taken {
		if d := m.Data; m.Type == events.Type(invitation.EventCallEnded) {
			list = append(list, fmt.Sprintf("%s/%s to %s/%s: %s by %s after %d s, %q, one-sided %t", d.Caller, d.CallerDevice,
				d.Callee, d.CalleeDevice, d.Reason, d.EndedBy, (*d.TalkMs+500)/1000, d.Text, d.OneSided))
		}
	}
	return strings.Join(list, "; ")
}

// callCluster runs a test on three nodes with a back end.
func callCluster(t *testing.T, test func(t *testing.T, f *fleet, b *backEnd, nodes []*ringfleet.Node)) {
	synctest.Test(t, func(t *testing.T) {
		f, b := newFleet(t, peers.NetworkOptions{}), &backEnd{}
		f.Config.Events = b.config()
		nodes := []*ringfleet.Node{f.Start("a"), f.Start("b"), f.Start("c")}
		time.Sleep(10 * time.Second)
		test(t, f, b, nodes)
		f.StopAll()
	})
}

// metricOfAll adds up a metric of some nodes.
func metricOfAll(t *testing.T, nodes []*ringfleet.Node, metric string) (sum int) {
	t.Helper()
	for _, n := range nodes {
		sum += metricOf(t, n, metric)
	}
	return sum
}

func TestBackEndFindsACallAndHangsItUp(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, b *backEnd, nodes []*ringfleet.Node) {
		c := converse(t, nodes[0], nodes[1])
		defer c.close()
		time.Sleep(90 * time.Second)
		want := &apipb.Call{
			InvitationId: c.in.ID().String(), Side: clientpb.Side_SIDE_CALLEE, Device: "tablet", Connected: true,
			Peer: "alice", PeerDevice: "phone", PeerConnected: true, TalkMs: 90_000,
		}
		list := new(apipb.ListUserCallsResponse)
		for _, n := range nodes {
			must(t, n, "CallService/ListUserCalls", &apipb.ListUserCallsRequest{User: "bob"}, list)
			if len(list.GetCalls()) != 1 || !proto.Equal(list.GetCalls()[0], want) {
				t.Errorf("%s lists %v, want %v", n.Name(), list, want)
			}
		}
		callers := metricOfAll(t, nodes, `ringfleet_calls{side="caller"}`)
		if status := nodes[1].Status().Calls; callers != 1 || status != (ringfleet.CallStatus{Callees: 1, Present: 1}) {
			t.Errorf("the metrics count %v callers, and bob's node has %+v", callers, status)
		}

		hangUp := func(id string) int {
			t.Helper()
			ended := new(apipb.HangUpResponse)
			request := &apipb.HangUpRequest{User: "bob", InvitationId: id, Text: "no credit"}
			must(t, nodes[2], "CallService/HangUp", request, ended)
			return len(ended.GetCalls())
		}
		another := invitation.NewID("alice", "phone", "another")
		if other, this, again := hangUp(another.String()), hangUp(c.in.ID().UUID()), hangUp(""); other != 0 || this != 1 ||
			again != 0 {
			t.Errorf("HangUp ended %d calls for another id, %d for the right one, and then %d more", other, this, again)
		}
		for _, side := range []*client.Call{c.out, c.in} {
			end, err := side.Ended(t.Context())
			got := fmt.Sprintf("%v by %v: %s", end.Reason, end.By, end.Text)
			if err != nil || got != "HUNG_UP by server: no credit" {
				t.Errorf("the %v has the end %s, %v", side.Side(), got, err)
			}
		}
		time.Sleep(5 * time.Minute)
		const event = `alice/phone to bob/tablet: HUNG_UP by backend after 90 s, "no credit", one-sided false`
		if got := b.callEnds(); got != event {
			t.Errorf("the back end got %s, want %s", got, event)
		}
		live := metricOfAll(t, nodes, `ringfleet_calls{side="caller"}`) +
			metricOfAll(t, nodes, `ringfleet_calls{side="callee"}`)
		if ended := metricOfAll(t, nodes, `ringfleet_calls_ended_total{reason="HUNG_UP"}`); live != 0 || ended != 1 {
			t.Errorf("the metrics count %v sides in calls and %v ends, want 0 and 1", live, ended)
		}
	})
}

func TestHangUpNamesTheWrongField(t *testing.T) {
	node := testnode.Start(t, ringfleet.Config{API: &ringfleet.APIConfig{}})
	for field, r := range map[string]*apipb.HangUpRequest{
		"user": {}, "invitation_id": {User: "bob", InvitationId: "7"},
		"text": {User: "bob", Text: strings.Repeat("x", invitation.MaxEndText+1)},
	} {
		f := call(t, node, "CallService/HangUp", r, new(apipb.HangUpResponse))
		if f.Code != "invalid_argument" || !strings.HasPrefix(f.Message, field+": ") {
			t.Errorf("a wrong %s has the error %+v", field, f)
		}
	}
}

// TestCallEndedOutlivesItsNode: the back end is down, so the events ended and call_ended are both still queued on the
// caller's node when that node is lost.
func TestCallEndedOutlivesItsNode(t *testing.T) {
	callCluster(t, func(t *testing.T, f *fleet, b *backEnd, nodes []*ringfleet.Node) {
		b.down.Store(true)
		c := converse(t, nodes[0], nodes[1])
		time.Sleep(7 * time.Second)
		c.in.HangUp("bye") // the home that receives a hang-up emits the event
		time.Sleep(5 * time.Second)
		c.close()
		f.Kill("a")
		b.down.Store(false)
		time.Sleep(2 * time.Minute)
		const event = `alice/phone to bob/tablet: HUNG_UP by callee after 7 s, "bye", one-sided false`
		if got, kinds := b.callEnds(), b.kinds(); got != event || kinds != "ended call_ended" {
			t.Errorf("the back end got %s, with %s; want also %s", kinds, got, event)
		}
	})
}

func TestHangUpTextIsNotInEventsWithoutContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		config := b.config()
		config.Content = false
		node := testnode.Start(t, ringfleet.Config{Events: config})
		converse(t, node, node).in.HangUp("a secret")
		time.Sleep(5 * time.Second)
		const event = `alice/phone to bob/tablet: HUNG_UP by callee after 0 s, "", one-sided false`
		if got := b.callEnds(); got != event {
			t.Errorf("the back end got %s, want %s", got, event)
		}
	})
}
