package embedded_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// billSink notes each bill that it gets.
type billSink struct {
	mu    sync.Mutex
	bills []string
}

func (s *billSink) Deliver(_ context.Context, batch []events.Encoded) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		for _, b := range m.Data.AllBills() {
			s.bills = append(s.bills, fmt.Sprintf("%s %s %.0f s", m.Data.ChannelID, b.User, float64(b.TalkMs)/1000))
		}
	}
	return nil
}

func (s *billSink) want(t *testing.T, want ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.bills, want) {
		t.Errorf("got the bills %q, want %q", s.bills, want)
	}
}

// No other home can vouch for a call with the API, or with an app that uses invitations alone.
func TestACallWithOneLegHasItsBillsAfterAKill(t *testing.T) {
	for name, begin := range map[string]func(*testing.T, *testnode.Cluster) *client.Call{
		"the API calls": func(t *testing.T, c *testnode.Cluster) *client.Call {
			t.Helper()
			rings := make(chan *client.Call, 1)
			testnode.Dial(t, c, client.Options{User: "bob", OnCall: func(c *client.Call) { rings <- c }})
			must(t, errorOf(t.Context(), c.Process("node").Node.API().SendInvitation,
				&apipb.SendInvitationRequest{Caller: "alice", Callee: "bob", Key: "k", ChannelId: "order"}))
			call := <-rings
			must(t, call.Accept(t.Context(), ""))
			return call
		},
		"the API accepts": func(t *testing.T, c *testnode.Cluster) *client.Call {
			t.Helper()
			alice := testnode.Dial(t, c, client.Options{User: "alice"})
			call, err := alice.Call(t.Context(), "bob", client.CallOptions{ChannelID: "order"})
			must(t, err)
			must(t, errorOf(t.Context(), c.Process("node").Node.API().AcceptInvitation,
				&apipb.AcceptInvitationRequest{InvitationId: call.ID().String()}))
			return call
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sink := new(billSink)
				c := restartable(t, ringfleet.Config{
					Store: testdb.SQLite(t), API: &ringfleet.APIConfig{},
					Events: events.Config{Sinks: []events.SinkConfig{{Name: "bills", Sink: sink}}},
				})
				call := begin(t, c)
				time.AfterFunc(time.Minute, func() { call.HangUp("") })
				pass(5 * time.Second)
				c.Kill("node")
				c.Start("node")
				pass(time.Hour) // the draft of the first node must not become a second bill
				sink.want(t, "order alice 60 s", "order bob 60 s")
			})
		})
	}
}
