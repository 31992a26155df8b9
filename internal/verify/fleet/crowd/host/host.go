// Package host is one process of `loadtest crowd`. It embeds a node and holds phones, which are clients without
// sockets. The parent process operates the phones through net/rpc on loopback, and judges what they report.
//
// All times in replies are taken in this process, so the way to the parent is not part of a measured wait.
package host

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/rpc"
	"os"
	"sync"
	"time"
)

// Config configures a process. The parent writes it to the standard input, as JSON.
type Config struct {
	Name       string
	Join       []string // the gossip addresses of other nodes
	TicketKey  []byte
	CallGrace  time.Duration
	LogLevel   slog.Level
	Counters   string   // a regular expression for the names in [Usage.Counters]
	Profiles   string   // the directory for CPU profiles; "": none are written
	Step       string   // the name of the first profile
	Unanswered Number   // the phones below this number make or get a call that nobody answers
	Backend    *Backend // nil: the node has no history, and sends no events
}

// Backend says where a node keeps its history and sends its events.
type Backend struct {
	Store   string // the SQLite file of all nodes
	Webhook string // URL
	Secret  []byte
}

// ReadyLine matches the line that a process prints when its node serves. The submatches are the addresses for net/rpc
// and for the gossip.
const ReadyLine = `crowd: ready, control (\S+), gossip (\S+)\n`

// Patience bounds each wait of a phone. It is longer than all default timers of an invitation together, so an event
// that takes longer is missing, and not just late.
const Patience = 150 * time.Second

// None is the argument or the reply of a method that needs none.
type None struct{}

// Host has the methods that the parent calls. It is safe for concurrent use.
type Host struct {
	config Config
	node   node

	profileMu sync.Mutex
	profile   *os.File // nil: no profile is being written

	mu         sync.Mutex // no other mutex is taken while it is held
	phones     map[Number]*phone
	all        []*phone // only appended to
	swept      int      // the index in all at which the next partial sweep begins
	findings   []Finding
	rung       []Rung // at most one for each phone and call
	reconnects int
}

// Run runs a process until its input is closed. The system closes the input when the parent dies.
func Run(ctx context.Context, input io.Reader, output io.Writer) error {
	h := &Host{phones: map[Number]*phone{}}
	if err := json.NewDecoder(input).Decode(&h.config); err != nil {
		return fmt.Errorf("read the configuration: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, input) // an error also means that the parent is gone
		cancel()
	}()
	if err := h.Profile(h.config.Step, nil); err != nil {
		return err
	}
	if err := h.startNode(ctx, output); err != nil {
		return err
	}
	server := rpc.NewServer()
	if err := server.Register(h); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", loopback)
	if err != nil {
		return err
	}
	go func() { // serves only the parent, until the process exits
		conn, err := listener.Accept()
		_ = listener.Close()
		if err == nil {
			server.ServeConn(conn)
		}
	}()
	if _, err := fmt.Fprintf(
		output,
		"crowd: ready, control %v, gossip %s\n",
		listener.Addr(),
		h.node.GossipAddress(),
	); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// patiently returns a context that is done after [Patience].
func patiently() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), Patience)
}
