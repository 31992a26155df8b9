// Package relay is a STUN and TURN server for the credentials of package ice. Clients reach it over UDP, TCP and TLS,
// and it relays their packets to peers over UDP.
//
// pion/turn implements the protocol. This package supplies the sockets, and decides who may allocate a port, where
// packets may go, and how many. A program that embeds a node links pion only if it imports this package.
package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

const (
	// maintenanceInterval is how often the relay reads the machine's addresses and the secret, and forgets idle users.
	maintenanceInterval = 5 * time.Second
	// pollInterval is the pause after an error of a listener, and between two checks of a drain.
	pollInterval = 50 * time.Millisecond
)

// Server is a running relay. It is safe for concurrent use.
type Server struct {
	config    Config
	now       func() time.Time // the clock for credentials and rates
	started   time.Time
	bandwidth ratelimit.Limit // of each user and direction, in bytes
	log       *logsample.Logger
	metrics   *metrics
	secrets   secrets
	filter    atomic.Pointer[filter]
	pending   pending

	udp      *net.UDPConn
	tcp, tls net.Listener

	running    context.Context // canceled by Close
	stop       context.CancelFunc
	goroutines sync.WaitGroup

	mu          sync.RWMutex
	draining    bool
	allocations map[netip.AddrPort]*allocation // by public address
	users       map[string]*user               // by pseudonym
}

// Start opens the listeners and serves clients until [Server.Close] or [Server.Shutdown].
func Start(config Config) (*Server, error) { return start(config, time.Now) }

func start(config Config, now func() time.Time) (*Server, error) {
	if err := errors.Join(config.Check(), config.checkComplete()); err != nil {
		return nil, err
	}
	config = config.withDefaults()
	bytesPerSecond := config.UserMbps * (1_000_000 / 8)
	s := &Server{
		config: config, now: now, started: now(), log: logsample.New(config.Logger),
		bandwidth:   ratelimit.Limit{PerSecond: float64(bytesPerSecond), Burst: bytesPerSecond},
		secrets:     secrets{read: config.Secret, overlap: config.SecretOverlap, current: config.Secret()},
		allocations: map[netip.AddrPort]*allocation{}, users: map[string]*user{},
	}
	s.metrics = newMetrics(config.ports())
	s.running, s.stop = context.WithCancel(context.Background())
	if err := errors.Join(s.updateFilter(), s.listen()); err != nil {
		s.Close()
		return nil, err
	}
	if s.udp != nil {
		if err := s.serveUDP(); err != nil {
			s.Close()
			return nil, fmt.Errorf("relay: %w", err)
		}
		s.goroutines.Go(func() { s.accept(s.tcp, transportTCP) })
	}
	if s.tls != nil {
		s.goroutines.Go(func() { s.accept(s.tls, transportTLS) })
	}
	s.goroutines.Go(s.maintain)
	return s, nil
}

func (s *Server) listen() (err error) {
	if s.config.Address != "" {
		if s.tcp, s.udp, err = listenBoth(s.config.Address); err != nil {
			return setting.Errorf("relay", "{Address}: %w", err)
		}
	}
	if s.config.TLSAddress != "" {
		if s.tls, err = net.Listen("tcp", s.config.TLSAddress); err != nil {
			return setting.Errorf("relay", "{TLSAddress}: %w", err)
		}
	}
	return nil
}

// listenBoth opens the same port for TCP and UDP. It retries, because with port 0 the system chooses a port that is
// free for TCP only.
func listenBoth(address string) (tcp net.Listener, udp *net.UDPConn, err error) {
	for range 10 {
		if tcp, err = net.Listen("tcp", address); err != nil {
			break
		}
		if udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(addrPort(tcp.Addr()))); err == nil {
			return tcp, udp, nil
		}
		_ = tcp.Close()
	}
	return nil, nil, err
}

func (s *Server) maintain() {
	for s.sleep(maintenanceInterval) {
		s.secrets.valid(s.now()) // starts the overlap of a rotation even if no client allocates
		s.forgetIdleUsers()
		if err := s.updateFilter(); err != nil {
			s.log.Log(slog.LevelWarn, "addresses", "relay keeps its earlier list of own addresses", slog.Any("error", err))
		}
	}
}

// sleep waits, and reports whether the relay still runs.
func (s *Server) sleep(d time.Duration) bool {
	select {
	case <-s.running.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// retryAfter logs a listener's error and pauses. It returns false if the relay is closed.
func (s *Server) retryAfter(err error) bool {
	if s.running.Err() == nil {
		s.log.Log(slog.LevelError, "listener", "relay listener failed: retrying", slog.Any("error", err))
	}
	return s.sleep(pollInterval)
}

// Address returns the address for UDP and TCP, or nil if there is none.
func (s *Server) Address() net.Addr { return addressOf(s.tcp) }

// TLSAddress returns the address for TLS, or nil if there is none.
func (s *Server) TLSAddress() net.Addr { return addressOf(s.tls) }

func addressOf(l net.Listener) net.Addr {
	if l == nil {
		return nil
	}
	return l.Addr()
}

// Collector returns the relay's metrics.
func (s *Server) Collector() prometheus.Collector { return s.metrics.registry }

// Allocations returns the number of open allocations.
func (s *Server) Allocations() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.allocations)
}

// Shutdown refuses new allocations, waits until the open allocations have ended or ctx is done, and closes the relay.
// It returns an error if it had to close allocations.
func (s *Server) Shutdown(ctx context.Context) error {
	defer s.Close()
	s.mu.Lock()
	s.draining = true
	s.mu.Unlock()
	for s.Allocations() > 0 && s.sleep(pollInterval) {
		if n := s.Allocations(); n > 0 && ctx.Err() != nil {
			return fmt.Errorf("relay: %d allocations were still open: %w", n, ctx.Err())
		}
	}
	return nil
}

// Close closes all listeners, connections and allocations at once.
func (s *Server) Close() {
	s.mu.Lock() // ServeTLS adds no goroutine after this
	s.stop()
	s.mu.Unlock()
	if s.udp != nil {
		_, _ = s.udp.Close(), s.tcp.Close()
	}
	if s.tls != nil {
		_ = s.tls.Close()
	}
	s.goroutines.Wait()
}

// allows takes n tokens from a bucket, and reports whether it had them.
func (s *Server) allows(bucket *ratelimit.Shared, n int, limit ratelimit.Limit) bool {
	return bucket.Take(s.now().Sub(s.started), n, limit) == 0
}
