package storage_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// outage is the storage and the events of a node in a bubble, whose receiver is down at first.
type outage struct {
	t       *testing.T
	config  ringfleet.Config
	storage *storage.Storage
	stream  *delivery.Stream
	starts  int
	path    string       // of the store
	ahead   atomic.Int64 // the node's wall clock
	emitted uint64
	log     testnode.Log

	mu       sync.Mutex
	answer   func([]events.Data) error
	received []events.Data
}

func inOutage(t *testing.T, change func(*outage), test func(*outage)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		o := &outage{t: t, path: filepath.Join(t.TempDir(), "store.db")}
		o.answerWith(func([]events.Data) error { return errors.New("down") })
		o.config = ringfleet.Config{
			Store: testdb.Quick(t, o.path), HistoryRetention: 30 * 24 * time.Hour,
			Events:    events.Config{Sinks: []events.SinkConfig{{Name: "hook", Sink: o}}, Content: true},
			WallClock: func() time.Time { return time.Now().Add(time.Duration(o.ahead.Load())) },
		}
		if change != nil {
			change(o)
		}
		o.start()
		defer o.stop()
		test(o)
	})
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (o *outage) Deliver(_ context.Context, batch []events.Encoded) error {
	var all []events.Data
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		all = append(all, m.Data)
	}
	o.mu.Lock()
	answer := o.answer
	o.mu.Unlock()
	if err := answer(all); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.received = append(o.received, all...)
	return nil
}

func (o *outage) answerWith(answer func([]events.Data) error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answer = answer
}

func (o *outage) end() {
	o.answerWith(func([]events.Data) error { return nil })
	pass(time.Minute)
}

func (o *outage) restart() {
	o.stop()
	o.start()
}

func (o *outage) start() {
	c := &o.config
	o.storage = storage.New(storage.Config{
		Store: testdb.SQL(c.Store), Retention: c.HistoryRetention, WallClock: c.WallClock,
		Logger: slog.New(slog.NewTextHandler(&o.log, nil)),
		Events: c.Events, Cluster: "c", Confirm: saved.Confirmations(c.HistoryConfirm),
		SpoolDir: filepath.Dir(testdb.SQL(c.Store).Name()),
	})
	o.storage.Start()
	var err error
	o.stream, err = delivery.New(delivery.Settings{Config: o.storage.WithSink(c.Events)})
	must(o.t, err)
	o.starts++
	o.stream.UseBacklogs(func(sink string) saved.Backlog {
		return o.storage.Backlog(sink, alone(fmt.Sprint(o.starts)))
	})
}

func (o *outage) stop() {
	o.stream.Shutdown(o.t.Context())
	o.storage.Close()
}

// alone is the only process of a cluster.
type alone string

func (a alone) Self() string      { return string(a) }
func (a alone) Running() []string { return []string{a.Self()} }
func (alone) Steady() bool        { return true }
func (alone) Leads() bool         { return true }

func numberedEvent(kind invitation.EventKind, number uint64, caller invitation.User, at time.Time) *protocol.Event {
	e := &protocol.Event{Kind: kind, At: at.UnixMicro(), Caller: caller, Callee: "bob", Outcome: invitation.Accepted}
	binary.BigEndian.PutUint64(e.ID[8:], number)
	return e
}

func (o *outage) emit(count int, kind invitation.EventKind, caller invitation.User) {
	for range count {
		o.emitted++
		e := numberedEvent(kind, o.emitted, caller, o.config.WallClock())
		e.Content, e.Response = "content", "response"
		if kind == invitation.EventCallEnded {
			e.CallEnd = &protocol.CallEnd{Reason: invitation.CallHungUp, Text: "text"}
		}
		if kind == invitation.EventGroupEnded {
			e.GroupResult = &protocol.GroupResult{Callees: []protocol.CalleeResult{{ID: e.ID, Callee: "cat", Missed: true}}}
		}
		o.stream.Emit(e)
	}
	pass(50 * time.Millisecond)
}

// want checks how many events of each caller have arrived, how many wait in the store, and the drops.
func (o *outage) want(want string) {
	o.t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	counts := map[string]int{}
	for _, d := range o.received {
		counts[d.Caller]++
	}
	status := o.stream.Status()[0]
	maps.DeleteFunc(status.Dropped, func(_ string, n uint64) bool { return n == 0 })
	got := fmt.Sprint("received ", counts, ", backlog ", status.Backlog, ", dropped ", status.Dropped)
	if got = strings.ReplaceAll(got, "map", ""); got != want {
		o.t.Errorf("got %s, want %s", got, want)
	}
}

func TestFinalEventsWaitForThreeDays(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(1, invitation.EventEnded, "old")
		o.ahead.Store(int64(time.Hour))
		o.emit(2, invitation.EventCalleeOffline, "push")
		o.emit(3, invitation.EventGroupEnded, "team")
		pass(20 * time.Minute)
		o.want("received [], backlog 4, dropped [age:2]")
		o.ahead.Store(int64(72 * time.Hour))
		pass(time.Minute) // the bounds are applied every few seconds, and not at each delivery
		o.want("received [], backlog 3, dropped [age:3]")
		o.end()
		o.want("received [team:3], backlog 0, dropped [age:3]")
		if callees := *o.received[0].Callees; callees[0].Callee != "cat" || !callees[0].Missed {
			t.Errorf("the callees are %+v", callees)
		}
	})
}

func TestBoundsOfTheBacklog(t *testing.T) {
	for cause, change := range map[string]func(*outage){
		"age by the setting":   func(o *outage) { o.config.Events.MaxAge = 20 * time.Minute },
		"age by the retention": func(o *outage) { o.config.HistoryRetention = 20 * time.Minute },
		"full":                 func(o *outage) { o.config.Events.Queue, o.config.Events.Backlog = 2, 5 },
	} {
		t.Run(cause, func(t *testing.T) {
			inOutage(t, change, func(o *outage) {
				o.emit(3, invitation.EventEnded, "old")
				pass(21 * time.Minute)
				o.emit(5, invitation.EventEnded, "new")
				pass(time.Minute)
				o.end()
				o.want("received [new:5], backlog 0, dropped [" + strings.Fields(cause)[0] + ":3]")
			})
		})
	}
}

func TestSavedEventsLackTexts(t *testing.T) {
	for _, c := range []struct {
		restart, allowed bool
		want             string
	}{{false, false, "contentresponsetext"}, {true, false, ""}, {true, true, "contentresponsetext"}} {
		inOutage(t, func(o *outage) { o.config.Events.SaveContent = c.allowed }, func(o *outage) {
			o.emit(1, invitation.EventCallEnded, "ann")
			pass(time.Minute)
			if c.restart {
				o.restart()
			}
			o.end()
			o.want("received [ann:1], backlog 0, dropped []")
			if d := o.received[0]; d.Content+d.Response+d.Text != c.want {
				t.Errorf("%+v: got %+v", c, d)
			}
		})
	}
}

func TestASlowReceiverCausesNoWrites(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		pass(time.Second)
		writes := countWrites(o.t, o.path, "ringfleet_backlog")
		o.answerWith(func([]events.Data) error {
			<-time.After(4 * time.Second)
			return nil
		})
		o.emit(20, invitation.EventEnded, "ann")
		pass(time.Minute)
		o.want("received [ann:20], backlog 0, dropped []")
		if n := writes(); n != 0 {
			t.Errorf("%d rows were written", n)
		}
	})
}

func TestTheBacklogDoesNotDelayFreshEvents(t *testing.T) {
	inOutage(t, func(o *outage) { o.config.Events.Sinks[0].Batch = 1 }, func(o *outage) {
		o.emit(300, invitation.EventEnded, "old")
		o.restart()
		o.answerWith(func(batch []events.Data) error {
			if batch[0].Caller == "old" {
				<-time.After(time.Second)
			}
			return nil
		})
		pass(20*time.Second + time.Second/2)
		o.emit(1, invitation.EventCalleeOffline, "fresh")
		if n := len(o.received); n < 30 || n > 100 || o.received[n-1].Caller != "fresh" {
			t.Errorf("the last of %d events is not the fresh event", n)
		}
		o.end()
		o.want("received [fresh:1 old:300], backlog 0, dropped []")
	})
}

func TestABadEventDoesNotBlockTheBacklog(t *testing.T) {
	for _, failure := range []error{events.ErrRejected, errors.New("the handler has crashed")} {
		inOutage(t, nil, func(o *outage) {
			for range 3 {
				o.emit(1, invitation.EventEnded, "bad")
				o.emit(50, invitation.EventEnded, "good")
			}
			o.restart()
			o.answerWith(func(batch []events.Data) error {
				if slices.ContainsFunc(batch, func(d events.Data) bool { return d.Caller == "bad" }) {
					return failure
				}
				return nil
			})
			pass(2 * time.Minute)
			o.want("received [good:150], backlog 3, dropped []")
		})
	}
}

func TestTheHistoryOutlastsALongOutageOfTheStore(t *testing.T) {
	var database *hanging
	inOutage(t, func(o *outage) { o.config.Store, database = openHanging(o.t, o.path) }, func(o *outage) {
		pass(time.Second)
		database.down.Store(true)
		o.emit(3, invitation.EventEnded, "ann")
		pass(16 * time.Minute)
		database.down.Store(false)
		o.end()
		o.want("received [ann:3], backlog 0, dropped []")
		if records, err := testdb.SQL(o.config.Store).History(o.t.Context(), sqlstore.Query{}); len(records) != 3 {
			t.Errorf("%d records, %v", len(records), err)
		}
	})
}

func TestAnErasureAlsoRemovesOverdueEventsFromMemory(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(2, invitation.EventEnded, "ann")
		o.emit(2, invitation.EventEnded, "eve")
		pass(time.Minute)
		o.emit(1, invitation.EventCallEnded, "eve") // as after EndSession
		_, err := testdb.SQL(o.config.Store).EraseUser(o.t.Context(), "eve", time.Now())
		must(o.t, err)
		o.stream.EraseOverdue("eve")
		o.end()
		o.want("received [ann:2], backlog 0, dropped []")
		must(o.t, o.stream.Drain(o.t.Context()))
	})
}

func TestARunOfBadEventsDoesNotBlockTheBacklog(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(300, invitation.EventEnded, "bad")
		o.emit(900, invitation.EventEnded, "good")
		o.restart()
		o.answerWith(func(batch []events.Data) error {
			if slices.ContainsFunc(batch, func(d events.Data) bool { return d.Caller == "bad" }) {
				return errors.New("the handler has crashed")
			}
			return nil
		})
		pass(time.Minute)
		o.want("received [good:900], backlog 300, dropped []")
	})
}

func TestABadFreshEventDoesNotStallTheBacklog(t *testing.T) {
	inOutage(t, func(o *outage) { o.config.Events.Sinks[0].Batch = 10 }, func(o *outage) {
		o.emit(600, invitation.EventEnded, "old")
		o.restart()
		o.emit(5, invitation.EventEnded, "bad")
		pass(2 * time.Minute)
		o.answerWith(func(batch []events.Data) error {
			if slices.ContainsFunc(batch, func(d events.Data) bool { return d.Caller == "bad" }) {
				return errors.New("the handler has crashed")
			}
			<-time.After(50 * time.Millisecond)
			return nil
		})
		pass(45 * time.Second)
		o.want("received [old:600], backlog 5, dropped []")
	})
}

func TestAReceiverWithARateLimitGetsFullBatches(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(2_000, invitation.EventEnded, "old")
		o.restart()
		var mu sync.Mutex
		requests := map[int64]int{} // in each second
		o.answerWith(func([]events.Data) error {
			mu.Lock()
			defer mu.Unlock()
			second := time.Now().Unix()
			if requests[second]++; requests[second] > 5 {
				return &events.RetryError{After: time.Second}
			}
			return nil
		})
		pass(20 * time.Second)
		o.want("received [old:2000], backlog 0, dropped []")
	})
}

func TestTheQueueObeysARetryAfterThatTheBacklogGot(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(1, invitation.EventEnded, "old")
		o.restart()
		o.answerWith(func([]events.Data) error { return &events.RetryError{After: 10 * time.Minute} })
		pass(10 * time.Second)
		o.end()
		o.emit(1, invitation.EventEnded, "new")
		pass(8 * time.Minute)
		o.want("received [], backlog 2, dropped []")
		pass(2 * time.Minute)
		o.want("received [new:1 old:1], backlog 0, dropped []")
	})
}

func TestTheRetentionBoundsALongerAgeOfTheQueue(t *testing.T) {
	inOutage(t, func(o *outage) {
		o.config.Events.MaxAge = 72 * time.Hour
		o.config.HistoryRetention = 20 * time.Minute
	}, func(o *outage) {
		o.emit(3, invitation.EventEnded, "ann")
		pass(21 * time.Minute)
		o.end()
		o.want("received [], backlog 0, dropped [age:3]")
	})
}

func TestSavedTextsAreNotSentAfterContentWasTurnedOff(t *testing.T) {
	inOutage(t, func(o *outage) { o.config.Events.SaveContent = true }, func(o *outage) {
		o.emit(1, invitation.EventCallEnded, "ann")
		o.config.Events.Content = false
		o.restart()
		o.end()
		o.want("received [ann:1], backlog 0, dropped []")
		if d := o.received[0]; d.Content+d.Response+d.Text != "" {
			t.Errorf("got %+v", d)
		}
	})
}

func TestAnEventThatCannotBeEncodedDoesNotKeepOthersFromTheStore(t *testing.T) {
	inOutage(t, nil, func(o *outage) {
		o.emit(1, invitation.EventGroupEnded, "caf\xe9")
		o.emit(5, invitation.EventEnded, "ann")
		o.restart()
		o.end()
		o.want("received [ann:5], backlog 1, dropped []")
	})
}
