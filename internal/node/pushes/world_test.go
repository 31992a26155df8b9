package pushes

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// world runs the push delivery of one node in a synctest bubble. It also acts as the provider of all apps. The part of
// a token before a slash names the provider's host.
type world struct {
	*Pushes
	t        *testing.T
	database *pushmock.Store
	start    time.Time
	keys     int

	sentMu  sync.Mutex
	sent    []string // for example "ring phone at 0s"
	last    push.Payload
	scripts map[string][]provider.Verdict // by token; the last verdict is repeated
	delays  map[string]time.Duration      // by host
}

// inBubble runs a test in a bubble, and then checks that all actors have left.
func inBubble(t *testing.T, allDevices bool, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, database: new(pushmock.Store), start: time.Now(), scripts: map[string][]provider.Verdict{},
			delays: map[string]time.Duration{},
		}
		var err error
		w.Pushes, err = New(Config{
			Self: "a", AllDevices: allDevices, WallClock: time.Now, Logger: slog.New(slog.DiscardHandler),
			Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)},
			Push: push.Config{Store: w.database, Apps: []push.App{
				{Name: "voip", APNs: &push.APNs{VoIP: true}}, {Name: "alert", APNs: &push.APNs{}}, {Name: "fcm", FCM: &push.FCM{}},
			}},
			Open: func(push.App) (provider.Provider, error) { return fakeProvider{w}, nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		system := engine.New(engine.Options{})
		w.Start(system)
		defer w.Close()
		defer func() { _ = system.Stop(context.Background()) }()
		test(w)
		time.Sleep(time.Hour)
		if calls, tasks := w.invitations.Len(), w.tasks.Load(); calls != 0 || tasks != 0 ||
			w.apps["fcm"].lanes.actors.Len() != 0 {
			t.Errorf("%d actors and %d tasks are left, or a lane", calls, tasks)
		}
	})
}

type fakeProvider struct{ *world }

func (fakeProvider) Check(r push.Registration) (push.Registration, error) { return r, nil }
func (fakeProvider) Close()                                               {}

func (fakeProvider) Host(r push.Registration) string {
	if host, _, found := strings.Cut(r.Token, "/"); found {
		return host
	}
	return r.App
}

func (f fakeProvider) Send(_ context.Context, r push.Registration, p push.Payload) provider.Verdict {
	if r.Token == "panic" {
		panic("a fault of the provider")
	}
	f.sentMu.Lock()
	kind := string(p.Kind)
	if p.Missed {
		kind = "missed"
	}
	f.sent = append(f.sent, fmt.Sprintf("%s %s at %v", kind, r.Token, time.Since(f.start).Truncate(time.Second)))
	f.last = p
	v, delay := provider.Verdict{Action: provider.Delivered, Status: 200}, f.delays[f.Host(r)]
	if script := f.scripts[r.Token]; len(script) > 0 {
		v, f.scripts[r.Token] = script[0], script[min(1, len(script)-1):]
	}
	f.sentMu.Unlock()
	time.Sleep(delay)
	return v
}

// add registers a device. Later registrations are newer.
func (w *world) add(user invitation.User, device invitation.Device, app, token string) {
	w.t.Helper()
	time.Sleep(time.Millisecond)
	r := push.Registration{User: user, Device: device, App: app, Token: token}
	if err := w.registerDevice(w.t.Context(), r); err != nil {
		w.t.Fatal(err)
	}
}

// registered returns the registrations of bob.
func (w *world) registered() []push.Registration {
	w.t.Helper()
	synctest.Wait()
	rows, err := w.database.Registrations(w.t.Context(), "bob")
	if err != nil {
		w.t.Fatal(err)
	}
	return rows
}

// expect checks the requests since the last check, in any order.
func (w *world) expect(want ...string) {
	w.t.Helper()
	synctest.Wait()
	w.sentMu.Lock()
	defer w.sentMu.Unlock()
	slices.Sort(want)
	if slices.Sort(w.sent); !slices.Equal(w.sent, want) {
		w.t.Errorf("the providers received %q, want %q", w.sent, want)
	}
	w.sent = nil
}

// fakeInvitation reports the events of an invitation, as its actor does.
type fakeInvitation struct {
	*world
	stage homes.Stage
}

// invitation returns a new invitation from alice, whose offer lasts 30 s.
func (w *world) invitation(callee invitation.User) *fakeInvitation {
	w.keys++
	return &fakeInvitation{w, homes.Stage{Now: 1, Facts: new(facts.Facts), View: protocol.View{
		Stage: protocol.Offering, Deadline: mono.Time(1).Add(30 * time.Second),
		Terms: &protocol.Terms{
			ID: invitation.NewID("alice", "phone", fmt.Sprint(w.keys)), Caller: "alice", Callee: callee, Content: "hello",
			Timers: invitation.DefaultTimers,
		},
	}}}
}

func (i *fakeInvitation) emit(kind invitation.EventKind) *fakeInvitation {
	i.Happened(kind, i.stage, false)
	synctest.Wait()
	return i
}

func (i *fakeInvitation) offline() *fakeInvitation {
	i.stage.OfflineKnown = true
	return i.emit(invitation.EventCalleeOffline)
}

func (i *fakeInvitation) seenBy(device invitation.Device) *fakeInvitation {
	i.stage.View.Stage = protocol.Ringing
	i.stage.Facts.Set(facts.Recipient{Name: device, Seen: true})
	return i.emit(invitation.EventRinging)
}

func (i *fakeInvitation) acceptedBy(device invitation.Device) *fakeInvitation {
	i.stage.View.Stage, i.stage.View.Chosen = protocol.Accepting, device
	return i.emit(invitation.EventClose)
}

func (i *fakeInvitation) canceled(why invitation.Reason) *fakeInvitation {
	v := &i.stage.View
	v.Stage, v.Outcome, v.Reason = protocol.Ended, invitation.Canceled, why
	return i.emit(invitation.EventClose)
}

// expectRecords checks the kinds and reasons of the invitation's records.
func (i *fakeInvitation) expectRecords(want string) {
	i.t.Helper()
	synctest.Wait()
	var got []string
	for _, r := range i.records.list("", i.stage.View.Terms.ID.String()) {
		got = append(got, strings.TrimSpace(r.GetKind()+" "+r.GetReason()))
		if r.GetMessage() == "" {
			i.t.Errorf("a record has no message: %v", r)
		}
	}
	if text := strings.Join(got, ", "); text != want {
		i.t.Errorf("the records are %q, want %q", text, want)
	}
}
