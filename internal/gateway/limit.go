package gateway

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// admission enforces the limits of connections, logins and queries.
type admission struct {
	sockets atomic.Int64 // all WebSocket connections
	pending atomic.Int64 // the connections that have not logged in yet
	known   atomic.Int64 // the pending connections that are authenticated, and wait in the queue of logins
	local   atomic.Int64

	maxSockets, maxPending, maxPerAddress int

	mu         sync.Mutex
	perAddress map[netip.Prefix]int // connections; only with maxPerAddress

	logins     ratelimit.Shared
	queued     ratelimit.Shared // the part of logins that is reserved for the queue
	loginLimit ratelimit.Limit
	addresses  ratelimit.Keyed[netip.Prefix]    // logins
	users      ratelimit.Keyed[invitation.User] // logins
	queries    ratelimit.Keyed[invitation.User] // for presence and missed calls
	lookups    ratelimit.Keyed[invitation.User] // for invitations that the device's home does not know
	busy       ratelimit.Keyed[invitation.User] // Busy frames
}

// perSource returns the limit of one address or user. Its burst is ten seconds of the rate.
func perSource(rate int) ratelimit.Limit { return perSecond(rate, 10*rate) }

func perSecond(rate, burst int) ratelimit.Limit {
	return ratelimit.Limit{PerSecond: float64(rate), Burst: burst}
}

// enter admits a connection, or returns the rejection.
func (a *admission) enter(from netip.Addr) *upgradeRefusal {
	if a.sockets.Add(1) > int64(a.maxSockets) {
		a.sockets.Add(-1)
		return &refusedFull
	}
	if a.pending.Add(1)-a.known.Load() > int64(a.maxPending) {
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
func (a *admission) countLogin(now mono.Time, from netip.Addr) (time.Duration, invitation.Cause) {
	if wait, cause := a.countAddressLogin(now, from); wait > 0 {
		return wait, cause
	}
	return a.logins.Take(time.Duration(now), 1, a.loginLimit), invitation.NodeLoginRate
}

// countAddressLogin is countLogin without the node's rate.
func (a *admission) countAddressLogin(now mono.Time, from netip.Addr) (time.Duration, invitation.Cause) {
	if !from.IsValid() {
		return 0, ""
	}
	return a.addresses.Take(time.Duration(now), addressKey(from)), invitation.AddressLoginRate
}

// countQueuedLogin counts a login from the queue toward the node's rate, and returns how long to wait if there are too
// many. New tokens and the logins that cannot wait share that rate, and are rejected above it. So the queue leaves half
// of the burst to them. In turn it always gets half of the rate, because a flood of other logins must not stop it.
func (a *admission) countQueuedLogin(now mono.Time) time.Duration {
	at, halfBurst := time.Duration(now), (a.loginLimit.Burst+1)/2
	shared := a.logins.Take(at, 1, ratelimit.Limit{PerSecond: a.loginLimit.PerSecond, Burst: halfBurst})
	reserved := a.queued.Take(at, 1, ratelimit.Limit{PerSecond: a.loginLimit.PerSecond / 2, Burst: halfBurst})
	if shared > 0 && reserved == 0 {
		a.logins.Overdraw(at, 1, a.loginLimit)
	}
	return min(shared, reserved)
}

// countUserLogin counts a login of an authenticated user, and returns how long to wait if there are too many.
func (a *admission) countUserLogin(now mono.Time, user invitation.User) time.Duration {
	return a.users.Take(time.Duration(now), user)
}

// countQuery counts a query for presence or missed calls, and returns how long to wait if there are too many.
func (a *admission) countQuery(now mono.Time, user invitation.User) time.Duration {
	return a.queries.Take(time.Duration(now), user)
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
