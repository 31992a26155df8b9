package pushes

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

const (
	// ringsPerMinute is how many invitations of one caller may wake one callee in a minute.
	ringsPerMinute = 10
	// maxEntries bounds an [expiring] map.
	maxEntries = 100_000
	sweepEvery = 10 * time.Second
	// If a host throttles the tokens of throttledUsers users, and accepts no push in between, it probably throttles the
	// whole app. The host is then paused, but at most for hostPause, because that is only a guess.
	throttledUsers = 20
	hostPause      = 10 * time.Second
)

// expiring is a map whose entries are removed some time after they have expired. While it is full it ignores new keys.
// The zero value is empty.
type expiring[K comparable, V any] struct {
	mu      sync.Mutex // held by the callers
	entries map[K]entry[V]
	swept   time.Time
}

type entry[V any] struct {
	value   V
	expires time.Time
}

func (m *expiring[K, V]) put(key K, e entry[V], now time.Time) {
	if m.entries == nil {
		m.entries = map[K]entry[V]{}
	}
	if now.Sub(m.swept) >= sweepEvery {
		m.swept = now
		maps.DeleteFunc(m.entries, func(_ K, old entry[V]) bool { return old.expires.Before(now) })
	}
	if _, known := m.entries[key]; known || len(m.entries) < maxEntries {
		m.entries[key] = e
	}
}

// rates has the times of the latest rings for each caller and callee, the oldest first. It is no token bucket, because
// a bucket with the same burst and rate would allow almost twice ringsPerMinute in the first minute.
type rates struct {
	expiring[[2]invitation.User, []time.Time]
}

// allow counts a ring, unless it exceeds the limit.
func (r *rates) allow(caller, callee invitation.User, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := [2]invitation.User{caller, callee}
	times := r.entries[key].value
	for len(times) > 0 && now.Sub(times[0]) >= time.Minute {
		times = times[1:]
	}
	if len(times) >= ringsPerMinute {
		return false
	}
	r.put(key, entry[[]time.Time]{append(times, now), now.Add(time.Minute)}, now)
	return true
}

// pauses has the times until which providers have asked to wait.
type pauses struct {
	expiring[pauseKey, struct{}]
	// throttled has, by app and host, the users whose tokens were throttled since the host last accepted a push.
	throttled expiring[[2]string, []invitation.User]
}

type pauseKey struct {
	app   string
	scope provider.Scope
	name  string // the token or the host
}

func pauseKeys(row push.Registration, host string) [3]pauseKey {
	return [...]pauseKey{
		{row.App, provider.ScopeToken, row.Token}, {row.App, provider.ScopeHost, host}, {row.App, provider.ScopeApp, ""},
	}
}

// note pauses the pushes that must wait after a verdict.
func (p *pauses) note(row push.Registration, host string, v provider.Verdict, now time.Time) {
	if v.Action == provider.Retry {
		p.add(row, host, v.Scope, now, v.After)
	}
	p.throttled.mu.Lock()
	defer p.throttled.mu.Unlock()
	key := [2]string{row.App, host}
	var users []invitation.User
	if known := p.throttled.entries[key]; known.expires.After(now) {
		users = known.value
	}
	switch {
	case v.Action == provider.Delivered:
		delete(p.throttled.entries, key)
	case v.Scope != provider.ScopeToken || slices.Contains(users, row.User):
	case len(users)+1 < throttledUsers:
		p.throttled.put(key, entry[[]invitation.User]{append(users, row.User), now.Add(hostPause)}, now)
	default:
		delete(p.throttled.entries, key)
		p.add(row, host, provider.ScopeHost, now, min(v.After, hostPause))
	}
}

// add pauses the pushes in a scope. It never shortens a pause.
func (p *pauses) add(row push.Registration, host string, scope provider.Scope, now time.Time, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range pauseKeys(row, host) {
		if until := now.Add(wait); key.scope == scope && until.After(p.entries[key].expires) {
			p.put(key, entry[struct{}]{expires: until}, now)
		}
	}
}

// until returns when the last pause for a registration ends. The time may be zero or in the past.
func (p *pauses) until(row push.Registration, host string) (until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range pauseKeys(row, host) {
		if expires := p.entries[key].expires; expires.After(until) {
			until = expires
		}
	}
	return until
}

// changes counts the requests of devices, links and the API that wait for the store.
type changes struct {
	mu     sync.Mutex
	total  int
	byUser map[invitation.User]int
}

// acquire counts a request about a user, unless it exceeds a limit.
func (c *changes) acquire(user invitation.User) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.total >= maxChanges || c.byUser[user] >= maxUserChanges {
		return false
	}
	if c.byUser == nil {
		c.byUser = map[invitation.User]int{}
	}
	c.total++
	c.byUser[user]++
	return true
}

func (c *changes) release(user invitation.User) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total--
	if c.byUser[user]--; c.byUser[user] == 0 {
		delete(c.byUser, user)
	}
}
