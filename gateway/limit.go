package gateway

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A bucket is a token bucket that is stored as one number, the time at which the bucket is full again. This is the
// generic cell rate algorithm (ITU-T I.371).
type bucket invitation.Time

// add counts an event, and returns by how much it exceeds rate events per second with the given burst; 0 or less is
// within the limit. Events over the limit count as well.
func (b *bucket) add(now invitation.Time, rate, burst int) time.Duration {
	cell := time.Second / time.Duration(rate)
	at := max(invitation.Time(*b), now).Add(cell)
	*b = bucket(at)
	return at.Sub(now) - time.Duration(burst)*cell
}

// admission enforces the limits of connections, logins and queries.
type admission struct {
	sockets atomic.Int64 // all WebSocket connections
	pending atomic.Int64 // the connections that have not logged in yet
	local   atomic.Int64

	maxSockets, maxPending, maxPerAddress int

	mu         sync.Mutex
	perAddress map[netip.Prefix]int // connections; only with maxPerAddress

	loginRate int // per second

	loginMu   sync.Mutex
	logins    bucket
	addresses keyedRates[netip.Prefix]
	users     keyedRates[invitation.User]
	queries   keyedRates[invitation.User] // for presence and missed calls
	lookups   keyedRates[invitation.User] // for invitations that the device's home does not know
	busy      keyedRates[invitation.User] // Busy frames
}

// keyedRates is a rate limit for each of many keys, such as addresses or users.
type keyedRates[K comparable] struct {
	rate    int             // per second; 0: no limit
	buckets map[K]bucket    // at most maxKeys
	shared  bucket          // shared by the keys without a bucket of their own
	swept   invitation.Time // when full buckets were last removed
}

// maxKeys bounds the keys that have a bucket of their own. Above the limit, keys whose bucket is full are removed,
// because they behave like new keys. If that does not make room, new keys share one bucket.
const maxKeys = 1 << 16

// sourceBurst is the burst of a key, in seconds of its rate.
const sourceBurst = 10

// add counts an event, and returns by how much it exceeds the limit. Events over the limit do not count.
func (r *keyedRates[K]) add(now invitation.Time, from K) time.Duration {
	if r.rate == 0 {
		return 0
	}
	b, known := r.buckets[from]
	apart := known || r.makeRoom(now)
	if !apart {
		b = r.shared
	}
	if over := b.add(now, r.rate, r.rate*sourceBurst); over > 0 {
		return over
	}
	if !apart {
		r.shared = b
		return 0
	}
	if r.buckets == nil {
		r.buckets = map[K]bucket{}
	}
	r.buckets[from] = b
	return 0
}

// makeRoom reports whether a new key can have a bucket of its own.
func (r *keyedRates[K]) makeRoom(now invitation.Time) bool {
	if len(r.buckets) < maxKeys {
		return true
	}
	if now < r.swept.Add(time.Second) {
		return false
	}
	r.swept = now
	for key, b := range r.buckets {
		if invitation.Time(b) <= now {
			delete(r.buckets, key)
		}
	}
	return len(r.buckets) < maxKeys
}

// enter admits a connection, or returns the rejection.
func (a *admission) enter(from netip.Addr) *upgradeRefusal {
	if a.sockets.Add(1) > int64(a.maxSockets) {
		a.sockets.Add(-1)
		return &refusedFull
	}
	if a.pending.Add(1) > int64(a.maxPending) {
		a.pending.Add(-1)
		a.sockets.Add(-1)
		return &refusedPending
	}
	if a.maxPerAddress == 0 || !from.IsValid() {
		return nil
	}
	key := addressKey(from)
	a.mu.Lock()
	full := a.perAddress[key] >= a.maxPerAddress
	if !full {
		a.perAddress[key]++
	}
	a.mu.Unlock()
	if full {
		a.pending.Add(-1)
		a.sockets.Add(-1)
		return &refusedAddress
	}
	return nil
}

// leave undoes enter.
func (a *admission) leave(from netip.Addr, pending bool) {
	if pending {
		a.pending.Add(-1)
	}
	a.sockets.Add(-1)
	if a.maxPerAddress == 0 || !from.IsValid() {
		return
	}
	key := addressKey(from)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.perAddress[key]--; a.perAddress[key] <= 0 {
		delete(a.perAddress, key)
	}
}

// countLogin counts a login. If there are too many, it returns how long to wait, and which limit was exceeded. Rejected
// logins do not count, so that a client that waits and retries succeeds.
func (a *admission) countLogin(now invitation.Time, from netip.Addr) (time.Duration, invitation.Cause) {
	a.loginMu.Lock()
	defer a.loginMu.Unlock()
	if from.IsValid() {
		if over := a.addresses.add(now, addressKey(from)); over > 0 {
			return over, invitation.AddressLoginRate
		}
	}
	over := a.logins.add(now, a.loginRate, a.loginRate)
	if over > 0 {
		a.logins -= bucket(time.Second / time.Duration(a.loginRate))
	}
	return over, invitation.NodeLoginRate
}

// countUserLogin counts a login of an authenticated user, and returns how long to wait if there are too many.
func (a *admission) countUserLogin(now invitation.Time, user invitation.User) time.Duration {
	return a.countFor(&a.users, now, user)
}

// countQuery counts a query for presence or missed calls, and returns how long to wait if there are too many.
func (a *admission) countQuery(now invitation.Time, user invitation.User) time.Duration {
	return a.countFor(&a.queries, now, user)
}

// countFor counts an event of a user against one of the rates of a, and returns how long to wait if there are too many.
func (a *admission) countFor(
	rates *keyedRates[invitation.User], now invitation.Time, user invitation.User,
) time.Duration {
	a.loginMu.Lock()
	defer a.loginMu.Unlock()
	return rates.add(now, user)
}

// addressKey returns the range of addresses that one host may control: an IPv4 address, or an IPv6 /64.
func addressKey(a netip.Addr) netip.Prefix {
	a = a.Unmap()
	bits := 32
	if a.Is6() {
		bits = 64
	}
	p, _ := a.WithZone("").Prefix(bits) // both lengths are valid
	return p
}

// remoteAddress is the default of Config.ClientAddress.
func remoteAddress(r *http.Request) netip.Addr {
	p, _ := netip.ParseAddrPort(r.RemoteAddr) // a pipe has no address
	return p.Addr().Unmap()
}
