package stories

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/push"
)

// Each user has one push token, which the user's latest app registers. A push is written down. It wakes an
// app only at the step "wakes".

const pushApp = "web"

var vapidKey = sync.OnceValue(pushmock.NewKey)

func (w *world) connectPushes(config *ringfleet.Config, p *process) {
	config.Events.Links = &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}
	config.Push = push.Config{
		Apps:  []push.App{{Name: pushApp, WebPush: &push.WebPush{Key: vapidKey(), Subject: "mailto:ops@example.com"}}},
		Store: pushService{testdb.SQL(w.store), p},
	}
}

// pushService is the store of the registrations, and the provider of one process.
type pushService struct {
	push.Store

	process *process
}

// OpenProvider makes the node use this provider.
func (s pushService) OpenProvider(push.App) (provider.Provider, error) { return s, nil }

func (pushService) Check(r push.Registration) (push.Registration, error) { return r, nil }

func (pushService) Host(push.Registration) string { return pushApp }

func (pushService) Close() {}

func (s pushService) Send(ctx context.Context, _ push.Registration, p push.Payload) provider.Verdict {
	machine := s.process.machine
	w := machine.world
	if !w.await(ctx.Done(), func() bool { return !machine.isPaused() }) || !s.process.countMessage() {
		return provider.Verdict{Action: provider.Dropped}
	}
	w.post(func() {
		sent := judge.Push{
			At: w.now(), Kind: string(p.Kind), Invitation: p.Invitation, Missed: p.Missed, Others: p.Others,
			Caller: string(p.Caller), Callee: string(p.Callee),
			Transferred: string(p.Transferred), TransferredName: p.TransferredName,
			ReturnReason: string(p.ReturnReason),
		}
		w.trace("node %s pushes %+v", machine.name, sent)
		w.chronicle.Pushes = append(w.chronicle.Pushes, sent)
		w.nameAdd(sent)
		w.searchPush(p)
		w.people[sent.Callee].receivePush(p)
	})
	return provider.Verdict{Action: provider.Delivered, Status: http.StatusOK}
}

// nameAdd gives the id in a ring's push to an add that has just begun, because the SDK does not tell it to the adder.
func (w *world) nameAdd(p judge.Push) {
	if p.Kind != string(push.Ring) || slices.ContainsFunc(w.rings, func(r *ring) bool {
		return r.Sent == p.Invitation || r.Invitation == p.Invitation
	}) {
		return
	}
	for _, r := range w.rings {
		sameUsers := r.Caller == p.Caller && r.Callee == p.Callee
		unnamed := r.adds && r.Sent == "" && r.Invitation == ""
		if sameUsers && unnamed && r.Over == judge.Never && p.At < r.At+time.Second/2 {
			r.Sent = p.Invitation
			return
		}
	}
}

// registerPush runs in the background.
func (a *app) registerPush() {
	w := a.world
	if a.client.RegisterPush(w.ctx, push.Registration{App: pushApp, Token: a.person.user}) == nil {
		w.post(func() { a.facts.Registered = w.now() })
	}
}
