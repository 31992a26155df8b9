package embedded_test

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// brand is a back end that reserves one of two places in may-invite, and releases it at an event.
type brand struct {
	mu     sync.Mutex
	places map[string]bool
	unsent int
	late   bool // its answers do not reach the node
}

func (b *brand) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.places) < 2 {
		b.places[q.ID.String()] = true
	}
	if b.late {
		return invitation.Decision{}, errors.New("too late")
	}
	return invitation.Decision{Allow: b.places[q.ID.String()]}, nil
}

func (b *brand) Deliver(_ context.Context, batch []events.Encoded) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		if m.Data.Outcome != "accepted" {
			delete(b.places, m.Data.Invitation)
		}
		if m.Data.State == "IDLE" && !m.Data.Missed {
			b.unsent++
		}
	}
	return nil
}

func (b *brand) check(t *testing.T, places, unsent int) {
	t.Helper()
	pass(8 * time.Second)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.places) != places || b.unsent != unsent {
		t.Fatalf("the places are %v, want %d; %d calls are unsent, want %d", b.places, places, b.unsent, unsent)
	}
}

func withBrand(t *testing.T, config ringfleet.Config, test func(*testing.T, *brand, []*ringfleet.Node)) {
	t.Helper()
	b := &brand{places: map[string]bool{}}
	config.Decide = b.decide
	config.Events = events.Config{Sinks: []events.SinkConfig{{
		Name: "brand", Sink: b, Kinds: []invitation.EventKind{invitation.EventEnded, invitation.EventCallEnded},
	}}}
	synctest.Test(t, func(t *testing.T) {
		config.Store, config.HistoryRetention = testdb.SQLite(t), time.Hour
		test(t, b, testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b"))
		records, err := testdb.SQL(config.Store).History(t.Context(), sqlstore.Query{})
		must(t, err)
		for _, r := range records {
			if r.Outcome == invitation.Forgotten {
				t.Errorf("the history has %+v", r)
			}
		}
	})
}

func TestABrandHasTwoCalls(t *testing.T) {
	withBrand(t, ringfleet.Config{}, func(t *testing.T, b *brand, nodes []*ringfleet.Node) {
		if n := placed(t, testnode.Dial(t, nodes[0], client.Options{User: "ann"}), 10); n != 2 {
			t.Errorf("%d of ten calls were placed", n)
		}
		b.check(t, 2, 0)
		pass(30 * time.Second)
		b.check(t, 0, 0)
		talk := startTalk(t, nodes[1])
		b.check(t, 1, 0)
		talk.out.HangUp("")
		b.check(t, 0, 0)
	})
}

func TestACallThatALimitRejectsFreesItsPlace(t *testing.T) {
	var atCaller, atCallee ringfleet.Config
	atCaller.UserLimits.PairRate, atCallee.MaxIncomingPerCaller = 1, 1
	for unsent, config := range []ringfleet.Config{atCaller, atCallee} { // the caller's limits come before the question
		withBrand(t, config, func(t *testing.T, b *brand, nodes []*ringfleet.Node) {
			ann := testnode.Dial(t, nodes[0], client.Options{User: "ann"})
			if n := placed(t, ann, 1) + placed(t, ann, 1); n != 1 {
				t.Errorf("%d calls were placed", n)
			}
			b.check(t, 1, unsent)
		})
	}
}

func TestALateAnswerFreesItsPlaceUnlessTheCallBeginsElsewhere(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		withBrand(t, ringfleet.Config{}, func(t *testing.T, b *brand, nodes []*ringfleet.Node) {
			sendAt := func(node *ringfleet.Node, late bool) *client.Client {
				b.mu.Lock()
				b.late = late
				b.mu.Unlock()
				ann := testnode.Dial(t, node, client.Options{User: "ann", Device: "phone"})
				l := ann.NewLocalInvitation("bob")
				must(t, l.SetKey("k"))
				go func() { _ = l.Send(t.Context()) }()
				pass(3 * time.Second)
				return ann
			}
			must(t, sendAt(nodes[0], true).Close())
			if repeats {
				sendAt(nodes[1], false)
				b.check(t, 1, 0)
			} else {
				b.check(t, 0, 1)
			}
		})
	}
}
