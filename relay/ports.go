package relay

import (
	"cmp"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

// maxBindFailures bounds the system calls of one search for a port. Other programs may use ports of the range.
const maxBindFailures = 100

// While more than crowdedPercent of the ports are taken, a user gets at most crowdedAllocations. Otherwise a few users
// could take all ports, and a single user could take a small range.
const (
	crowdedPercent     = 80
	crowdedAllocations = 64
)

// userRequestRate is how many requests per second the clients of one user may send. The burst lets 128 allocations ask
// for all of their permissions at once.
const (
	userRequestRate  = 200
	userRequestBurst = 128 * maxPermissions
)

var userRequests = ratelimit.Limit{PerSecond: userRequestRate, Burst: userRequestBurst}

// user has the limits that all allocations of a user share.
type user struct {
	allocations   int              // guarded by Server.mu
	send, receive ratelimit.Shared // in bytes
	requests      ratelimit.Shared
}

// open gives an allocation its port and its user. network is udp4 or udp6.
func (s *Server) open(a *allocation, network string) (refusal, error) {
	family := slices.IndexFunc(s.config.PublicIPs, func(ip netip.Addr) bool { return ip.Is4() == (network == "udp4") })
	pseudonym := a.credential.pseudonym
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.draining:
		return draining, errors.New("the relay is shutting down")
	case family < 0:
		return unsupported, errors.New("the relay has no public address for " + network)
	case s.atQuota(pseudonym):
		return userAllocations, errors.New("the user has too many allocations")
	}
	if err := s.bind(a, network, s.config.PublicIPs[family]); err != nil {
		return noPort, err
	}
	if a.user = s.users[pseudonym]; a.user == nil {
		a.user = new(user)
		s.users[pseudonym] = a.user
	}
	a.user.allocations++
	s.allocations[a.public] = a
	s.metrics.allocations.WithLabelValues(a.endpoint.transport).Inc()
	s.metrics.opened.Inc()
	return "", nil
}

// atQuota reports whether a user may have no further allocation. The caller holds s.mu.
func (s *Server) atQuota(pseudonym string) bool {
	quota := s.config.UserAllocations
	if 100*len(s.allocations) > crowdedPercent*s.config.ports() {
		quota = min(quota, crowdedAllocations)
	}
	u := s.users[pseudonym]
	return u != nil && u.allocations >= quota
}

// ports returns the size of the port range.
func (c Config) ports() int { return int(c.MaxPort-c.MinPort) + 1 }

// bind opens a random free port of the range. The caller holds s.mu.
func (s *Server) bind(a *allocation, network string, public netip.Addr) error {
	local := s.localIP(public)
	ports := s.config.ports()
	first := rand.IntN(ports)
	err := errors.New("all ports of the range are allocated")
	for i, failures := 0, 0; i < ports && failures < maxBindFailures; i++ {
		port := s.config.MinPort + uint16((first+i)%ports)
		if a.public = netip.AddrPortFrom(public, port); s.allocations[a.public] != nil {
			continue
		}
		if a.UDPConn, err = net.ListenUDP(network, &net.UDPAddr{IP: local, Port: int(port)}); err == nil {
			return nil
		}
		failures++
	}
	return err
}

// localIP returns the address on which the ports of a public address are opened, or nil for every interface.
func (s *Server) localIP(public netip.Addr) net.IP {
	if slices.Contains(s.filter.Load().interfaces, public) {
		return public.AsSlice()
	}
	if listener := addrPort(cmp.Or(s.Address(), s.TLSAddress())).Addr(); listener.Is4() == public.Is4() {
		return listener.AsSlice()
	}
	return nil
}

// release undoes open.
func (s *Server) release(a *allocation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.allocations, a.public)
	a.user.allocations--
	s.metrics.allocations.WithLabelValues(a.endpoint.transport).Dec()
}

func (s *Server) allocationAt(public netip.AddrPort) *allocation {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.allocations[public]
}

// forgetIdleUsers removes the users without allocations. release keeps them, because otherwise a user would get a new
// burst of bandwidth with each allocation.
func (s *Server) forgetIdleUsers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.users, func(_ string, u *user) bool { return u.allocations == 0 })
}
