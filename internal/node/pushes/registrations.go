package pushes

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// canWakeTimeout is short, because a ring waits for the answer.
const canWakeTimeout = 300 * time.Millisecond

var errTooManyChanges = errors.New("too many requests wait for the database")

// register checks and stores a registration, and returns it as it is stored. The error for an invalid registration is
// an *invitation.Refusal.
func (p *Pushes) register(ctx context.Context, r push.Registration) (push.Registration, error) {
	a := p.apps[r.App]
	if a == nil {
		names := make([]string, len(p.welcome))
		for i, known := range p.welcome {
			names[i] = known.Name
		}
		return r, &invitation.Refusal{Message: "the node has no such push app: want " + strings.Join(names, " or ")}
	}
	r, err := a.provider.Check(r)
	if err != nil {
		return r, &invitation.Refusal{Message: err.Error()}
	}
	r.Registered = time.Now()
	return r, p.callStore(ctx, r.User, "register", func(ctx context.Context) error {
		return p.store.PutRegistration(ctx, r)
	})
}

// CanWake reports whether a user has a registration to which a push would go. It also returns true if the store does
// not answer. p may be nil.
func (p *Pushes) CanWake(ctx context.Context, user invitation.User) bool {
	if p == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, canWakeTimeout)
	defer cancel()
	rows, err := p.store.Registrations(ctx, user)
	return err != nil || len(p.choose(rows, nil, time.Now(), func(push.Registration, reason) {})) > 0
}

// registerDevice implements gateway.Push.Register.
func (p *Pushes) registerDevice(ctx context.Context, r push.Registration) error {
	_, err := p.register(ctx, r)
	return err
}

// unregisterDevice implements gateway.Push.Unregister.
func (p *Pushes) unregisterDevice(ctx context.Context, r push.Registration) error {
	if r.App == "" && r.Token != "" {
		return &invitation.Refusal{Message: "a token needs the name of its app"}
	}
	if a := p.apps[r.App]; a != nil {
		if stored, err := a.provider.Check(r); err == nil {
			r.Token = stored.Token
		}
	}
	return p.callStore(ctx, r.User, "unregister", func(ctx context.Context) (err error) {
		switch {
		case r.Token != "":
			_, err = p.store.DeleteRegistration(ctx, r.User, r.ID(), time.Time{})
		case r.App == "":
			_, err = p.store.DeleteRegistrations(ctx, r.User, r.Device)
		default:
			err = p.deleteOfApp(ctx, r)
		}
		return err
	})
}

// deleteOfApp removes the registration that has r's user, device and app.
func (p *Pushes) deleteOfApp(ctx context.Context, r push.Registration) error {
	rows, err := p.store.Registrations(ctx, r.User)
	for _, row := range rows {
		if row.Device == r.Device && row.App == r.App {
			_, err = p.store.DeleteRegistration(ctx, r.User, row.ID(), time.Time{})
			break
		}
	}
	return err
}

// callStore calls the store for an external request, with a timeout and a concurrency limit.
func (p *Pushes) callStore(
	ctx context.Context, user invitation.User, operation string, do func(context.Context) error,
) error {
	if !p.changes.acquire(user) {
		return errTooManyChanges
	}
	defer p.changes.release(user)
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := do(ctx)
	if err != nil {
		p.storeFailed(operation, err)
	}
	return err
}
