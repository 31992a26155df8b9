package pushmock

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// Store is a [push.Store] in memory. Its zero value is empty, and it works in a synctest bubble.
type Store struct {
	mu   sync.Mutex
	rows []push.Registration // the newest first
	err  error
}

var _ push.Store = (*Store)(nil)

// Fail makes every method return err, until Fail is called with nil.
func (s *Store) Fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// PutRegistration implements [push.Store].
func (s *Store) PutRegistration(_ context.Context, r push.Registration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	s.renameDevice(r)
	s.remove(func(old push.Registration) bool {
		return old.App == r.App && (old.Token == r.Token || old.User == r.User && old.Device == r.Device)
	})
	r.Registered = r.Registered.Truncate(time.Millisecond)
	s.rows = slices.Insert(s.rows, 0, r)
	slices.SortStableFunc(s.rows, func(a, b push.Registration) int { return b.Registered.Compare(a.Registered) })
	count := 0
	s.remove(func(old push.Registration) bool {
		if old.User != r.User {
			return false
		}
		count++
		return count > push.MaxRegistrations
	})
	return nil
}

// renameDevice moves the registrations of a device to r.Device, if the user has r's token under another device name.
func (s *Store) renameDevice(r push.Registration) {
	former, replaced := r.Device, map[string]bool{}
	for _, old := range s.rows {
		switch {
		case old.User != r.User:
		case old.Device == r.Device:
			replaced[old.App] = true
		case old.App == r.App && old.Token == r.Token:
			former = old.Device
		}
	}
	if former == r.Device {
		return
	}
	s.remove(func(old push.Registration) bool {
		return old.User == r.User && old.Device == former && replaced[old.App]
	})
	for i, old := range s.rows {
		if old.User == r.User && old.Device == former {
			s.rows[i].Device = r.Device
		}
	}
}

// Registrations implements [push.Store].
func (s *Store) Registrations(_ context.Context, user invitation.User) ([]push.Registration, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil, s.err
	}
	var found []push.Registration
	for _, r := range s.rows {
		if r.User == user && time.Since(r.Registered) <= push.Lifetime {
			found = append(found, r)
		}
	}
	return found, nil
}

// DeleteRegistration implements [push.Store].
func (s *Store) DeleteRegistration(
	_ context.Context, user invitation.User, id string, notAfter time.Time,
) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return false, s.err
	}
	return s.remove(func(r push.Registration) bool { return r.User == user && selected(r, id, notAfter) }) > 0, nil
}

// DeleteRegistrations implements [push.Store].
func (s *Store) DeleteRegistrations(_ context.Context, user invitation.User, device invitation.Device) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return 0, s.err
	}
	return s.remove(func(r push.Registration) bool { return r.User == user && (device == "" || r.Device == device) }), nil
}

// RecordResult implements [push.Store].
func (s *Store) RecordResult(_ context.Context, id string, notAfter time.Time, result push.Result) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	for i := range s.rows {
		if r := &s.rows[i]; selected(*r, id, notAfter) {
			r.Error, r.SkipUntil, r.Sandbox = result.Error, result.SkipUntil, result.Sandbox
		}
	}
	return nil
}

func selected(r push.Registration, id string, notAfter time.Time) bool {
	return r.ID() == id && (notAfter.IsZero() || !r.Registered.After(notAfter))
}

// remove removes the matching rows and returns their number. The caller holds mu.
func (s *Store) remove(match func(push.Registration) bool) int {
	before := len(s.rows)
	s.rows = slices.DeleteFunc(s.rows, match)
	return before - len(s.rows)
}
