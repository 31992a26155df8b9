// Package host holds the phones in a child process of `loadtest crowd`. A phone is a client of the Go SDK without a
// socket of its own. It reaches the nodes over shared connections (trunk.go), or it is embedded in a node's process.
// The parent process operates the phones, and judges what they report.
//
// All times in replies are taken in this process, so the way to the parent is not part of a measured wait.
package host

import (
	"context"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// Config configures the phones of a process.
type Config struct {
	Unanswered Number // the phones below this number make or get a call that nobody answers
}

// Host has the methods that the parent calls in a process with phones. It is safe for concurrent use.
type Host struct {
	config   Config
	carrier  client.Carrier
	balancer balancer // the carrier, unless the phones are embedded

	mu       sync.Mutex // no other mutex is taken while it is held
	phones   map[Number]*phone
	all      []*phone // only appended to
	swept    int      // the index in all at which the next partial sweep begins
	findings []Finding
	rung     []Rung // at most one for each phone and call
	moves    []Move
	away     int // phones that have lost their connection, and have no new connection yet
}

// New returns a host without phones. Its phones use the given node of this process. If that is nil, they use the nodes
// of [Host.AddNode].
func New(config Config, embedded client.Carrier) *Host {
	h := &Host{config: config, carrier: embedded, phones: map[Number]*phone{}}
	if embedded == nil {
		h.carrier = &h.balancer
	}
	return h
}

// patiently returns a context that is done after [child.Patience].
func patiently() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), child.Patience)
}
