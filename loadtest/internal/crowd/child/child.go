// Package child has what all child processes of `loadtest crowd` share: the start, the control connection, the
// profiles and the figures of usage. The parent process operates a child through net/rpc on loopback.
//
// This package is also compiled into earlier commits; see package nodehost.
package child

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Loopback is the address of all listeners.
const Loopback = "127.0.0.1:0"

// ReadyLine matches the line that a process prints when it has started. The submatch is the address for net/rpc.
const ReadyLine = `crowd: ready, control (\S+)\n`

// Patience bounds each wait of a run. It is longer than all default timers of an invitation together, so an event that
// takes longer is missing, and not just late.
const Patience = 150 * time.Second

// None is the argument or the reply of a method that needs none.
type None struct{}

// Config has the settings that every process needs.
type Config struct {
	Name     string // of the process, for the names of its profiles
	Counters string // a regular expression for the names in [Usage.Counters]
	Profiles string // the directory for CPU profiles; "": none are written
	Step     string // the name of the first profile
}

// Input is what the parent writes to the standard input of a process, as JSON.
type Input[Role any] struct {
	Config
	Role Role
}

// Process has the methods that the parent calls in every process. It is safe for concurrent use.
type Process struct {
	// Metrics are the metrics of the process's node, or nil. The field is set before the process is ready.
	Metrics prometheus.Gatherer

	config    Config
	profileMu sync.Mutex
	profile   *os.File // nil: no profile is being written
}

// Run runs a process until its input is closed. The system closes the input when the parent dies. The function start
// returns the further values whose methods the parent may call.
func Run[Role any](
	ctx context.Context, input io.Reader, output io.Writer, start func(context.Context, *Process, Role) ([]any, error),
) error {
	var in Input[Role]
	if err := json.NewDecoder(input).Decode(&in); err != nil {
		return fmt.Errorf("read the configuration: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, input) // an error also means that the parent is gone
		cancel()
	}()
	p := &Process{config: in.Config}
	if err := p.Profile(in.Step, nil); err != nil {
		return err
	}
	services, err := start(ctx, p, in.Role)
	if err != nil {
		return err
	}
	address, err := serve(append(services, p))
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(output, "crowd: ready, control %v\n", address); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// serve serves the first connection, which is the parent's, until the process exits.
func serve(services []any) (net.Addr, error) {
	server := rpc.NewServer()
	for _, service := range services {
		if err := server.Register(service); err != nil {
			return nil, err
		}
	}
	listener, err := net.Listen("tcp", Loopback)
	if err != nil {
		return nil, err
	}
	go func() {
		conn, err := listener.Accept()
		_ = listener.Close()
		if err == nil {
			server.ServeConn(conn)
		}
	}()
	return listener.Addr(), nil
}
