package storage_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

// receiver returns a sink that always gives the same answer.
func receiver(answer error) *outage {
	return &outage{answer: func([]events.Data) error { return answer }}
}

func savingConfig(s *store.Store, sink events.Sink) ringfleet.Config {
	return ringfleet.Config{
		Store: s, HistoryRetention: 24 * time.Hour,
		Events: events.Config{Sinks: []events.SinkConfig{{Name: "hook", Sink: sink}}},
	}
}

// wantEnds checks the call_ended and member_left events that have arrived, such as "call LOST" and "ann HUNG_UP".
func (o *outage) wantEnds(t *testing.T, want ...string) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	var got []string
	for _, d := range o.received {
		if d.TalkMs != nil {
			got = append(got, fmt.Sprint(cmp.Or(d.Member, "call"), " ", d.Reason))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMemberOfAFixedClusterSendsWhatItSavedBeforeARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := testdb.SQLite(t)
		n := testnode.StartCluster(t, link.NetworkOptions{}, savingConfig(s, receiver(errors.New("down"))), "a")[0]
		calls := beginCalls(t, n, 2)
		pass(100 * time.Second)
		calls[0].HangUp("")
		pass(5 * time.Second)
		testnode.Shutdown(t, n)

		hook := receiver(nil)
		testnode.StartCluster(t, link.NetworkOptions{}, savingConfig(s, hook), "a")
		pass(time.Minute)
		hook.wantEnds(t, "call HUNG_UP")
		pass(40 * time.Minute)
		hook.wantEnds(t, "call HUNG_UP", "call LOST")
	})
}

func TestErasingAFounderLeavesTheOtherMembersTheirRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := receiver(nil)
		config := savingConfig(testdb.SQLite(t), hook)
		n := testnode.Start(t, config)
		rings := make(chan *client.Call, 1)
		dial := func(user invitation.User) *client.Client {
			return testnode.Dial(t, n, client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { rings <- c }})
		}
		dial("ben")
		dial("cat")
		founder, err := dial("ann").Call(t.Context(), "ben", client.CallOptions{})
		must(t, err)
		ben := <-rings
		must(t, ben.Accept(t.Context(), ""))
		pass(3 * time.Second)
		go ben.Add(t.Context(), "cat", client.CallOptions{}) //nolint:errcheck // cat's accept shows the result
		must(t, (<-rings).Accept(t.Context(), ""))
		pass(10 * time.Second)
		founder.HangUp("")
		pass(2 * time.Minute)

		_, err = testdb.SQL(config.Store).EraseUser(t.Context(), "ann", time.Now())
		must(t, err)
		pass(time.Minute)
		testnode.Shutdown(t, n)
		testnode.Start(t, config)
		pass(40 * time.Minute)
		hook.wantEnds(t, "ann HUNG_UP", "ben LOST", "call LOST", "cat LOST")
	})
}
