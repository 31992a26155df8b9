package storage_test

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func wantLogged(t *testing.T, log *testnode.Log, text string) {
	t.Helper()
	if !strings.Contains(log.String(), text) {
		t.Errorf("the log lacks %q:\n%s", text, log.String())
	}
}

func TestALoweredSettingDeletesEventsOnlyAfterADayOrAConfirmation(t *testing.T) {
	for confirmation, lower := range map[string]func(*ringfleet.Config){
		"c:events-age=3s":    func(c *ringfleet.Config) { c.Events.MaxAge = 3 * time.Second },
		"c:events-backlog=1": func(c *ringfleet.Config) { c.Events.Backlog = 1 },
		"c:1m":               func(c *ringfleet.Config) { c.HistoryRetention = time.Minute },
	} {
		for name, then := range map[string]func(*outage){
			"typo":        func(o *outage) { o.config.HistoryConfirm = "other" + confirmation },
			"confirmed":   func(o *outage) { o.config.HistoryConfirm = "c:1y," + confirmation },
			"a day later": func(o *outage) { o.ahead.Store(int64(25 * time.Hour)) },
		} {
			t.Run(confirmation+" "+name, func(t *testing.T) {
				inOutage(t, nil, func(o *outage) {
					o.emit(3, invitation.EventEnded, "before")
					lower(&o.config)
					o.restart()
					o.emit(2, invitation.EventEnded, "after")
					pass(2 * time.Minute)
					wantLogged(t, &o.log, "HistoryConfirm "+confirmation)
					then(o)
					o.restart()
					pass(10 * time.Second)
					o.end()
					if name == "typo" {
						o.want("received [after:2 before:3], backlog 0, dropped []")
					} else if len(o.received) > 1 {
						t.Errorf("%d events were kept", len(o.received))
					}
				})
			})
		}
	}
}

func TestARenamedReceiverGetsAWarning(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(1, invitation.EventEnded, "ann")
		o.config.Events.Sinks = []events.SinkConfig{{Name: "renamed", Sink: o}}
		o.restart()
		pass(time.Second)
		wantLogged(t, &o.log, `have no receiver, and will expire" cluster=c sink=hook`)
	})
}

// runDeployment runs a node for one call. It returns the node's log, and how many call_ended events have arrived.
func runDeployment(t *testing.T, path, cluster, id string, answer error) (*testnode.Log, int) {
	log, receiver := new(testnode.Log), &outage{answer: func([]events.Data) error { return answer }}
	config := configWith(testdb.Open(t, path))
	config.HistoryOwner = cluster
	config.DeploymentID = id
	config.Logger = slog.New(slog.NewTextHandler(log, nil))
	config.Events.Sinks = []events.SinkConfig{
		{Name: "hook", Sink: receiver, Kinds: []invitation.EventKind{invitation.EventCallEnded}},
	}
	n := testnode.Start(t, config)
	call := beginCalls(t, n, 1)[0]
	pass(time.Second)
	call.HangUp("")
	pass(time.Minute)
	testnode.Shutdown(t, n)
	return log, len(receiver.received)
}

func TestStagingDoesNotUseTheStoreOfProduction(t *testing.T) {
	for _, staging := range []struct{ cluster, id string }{{"", ""}, {"", "test"}, {"staging", "live"}} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.db")
			runDeployment(t, path, "", "live", errors.New("down"))
			log, received := runDeployment(t, path, staging.cluster, staging.id, nil)
			wantLogged(t, log, "belongs to another deployment")
			records, err := testdb.SQL(testdb.Open(t, path)).History(t.Context(), sqlstore.Query{})
			must(t, err)
			if received != 1 || len(records) != 1 {
				t.Errorf("staging %v got %d events, and the history has %d calls", staging, received, len(records))
			}
			if log, received = runDeployment(t, path, "", "live", nil); received != 2 {
				t.Errorf("production got %d of its 2 events", received)
			}
			if strings.Contains(log.String(), "no owner") {
				t.Errorf("production has logged\n%s", log.String())
			}
		})
	}
}

func TestAStoreWithoutAnOwnerGetsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "store.db")
		addMissed(t, testdb.Open(t, path), "carol", 0) // a store that no node has claimed
		log, _ := runDeployment(t, path, "", "live", nil)
		wantLogged(t, log, "HistoryConfirm none:owner=ringfleet/live")
		wantLogged(t, log, "locks out all nodes without this node's deployment id")
		log, _ = runDeployment(t, path, "staging", "test", nil)
		wantLogged(t, log, "store refused")
		wantLogged(t, log, "its history belongs to the cluster ringfleet")
		if strings.Contains(log.String(), ":owner=") {
			t.Errorf("staging is offered the ownership:\n%s", log.String())
		}
	})
}
