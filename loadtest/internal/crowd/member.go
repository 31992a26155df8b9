package crowd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/nodehost"
)

// member is a child process. It has a node, phones, or both.
type member struct {
	name      string // unique in the run
	node      string // the name of its node; "": it has none
	addresses nodehost.Addresses
	process   *fleet.Process
	control   *rpc.Client
	gone      atomic.Bool // the run has killed the process, or is about to
	usage     child.Usage // the last reading; only the goroutine that plays the steps uses it
}

// startNode starts a process with a node, and waits until the node serves. The program is as in [run.start].
func (r *run) startNode(ctx context.Context, name, program string, phones *host.Config) (*member, error) {
	config := &nodehost.Config{
		Name: name, TicketKey: r.ticketKey, CallGrace: r.callGrace, LogLevel: r.logLevel, Embedded: r.embedded,
		// Embedded devices cannot move, and no device can reach a node that has joined.
		Balance: !r.embedded && !r.hasStep(join),
	}
	if r.history {
		config.Backend = &nodehost.Backend{
			Store: r.backend.StoreFile, Webhook: r.backend.WebhookURL, Secret: r.backend.Secret,
		}
	}
	for _, other := range r.living() {
		if other.node != "" {
			config.Join = append(config.Join, other.addresses.Gossip)
		}
	}
	m := &member{name: name, node: name}
	r.starts[name]++
	if n := r.starts[name]; n > 1 {
		m.name = fmt.Sprint(name, ".", n)
	}
	if err := r.start(ctx, m, program, role{Node: config, Phones: phones}); err != nil {
		return nil, err
	}
	if ok := r.ask(ctx, m, "Node.Addresses", child.None{}, &m.addresses); !ok {
		return nil, errors.Join(context.Cause(ctx), m.kill())
	}
	return m, nil
}

// nextNodeName returns a name that no node of the run has had.
func (r *run) nextNodeName() string { return fmt.Sprint("node-", len(r.starts)+1) }

// start starts the process of a member, and waits until it is ready. The program is a build of the command crowdnode,
// or "" for this program.
func (r *run) start(ctx context.Context, m *member, program string, role role) error {
	config := child.Config{Name: m.name, Counters: r.counters, Step: r.tally.Load().name}
	if r.profiles {
		config.Profiles = r.dir
	}
	command := exec.Command(program)
	if program == "" {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		command = exec.Command(self, Name, childArgument)
	}
	log := filepath.Join(r.dir, m.name+".log")
	if err := os.WriteFile(log, nil, 0o600); err != nil { // the log of an earlier run names other addresses
		return err
	}
	if r.memoryLimit > 0 {
		// GOGC is as in the command ringfleet. The last value of a variable wins, so the user can still set both.
		command.Env = append([]string{"GOGC=200", fmt.Sprint("GOMEMLIMIT=", r.memoryLimit)}, os.Environ()...)
	}
	input, err := command.StdinPipe() // stays open until one of the two processes exits
	if err != nil {
		return err
	}
	m.process, err = fleet.Spawn(command, fleet.NewLog(log), 0)
	if err != nil {
		return err
	}
	err = json.NewEncoder(input).Encode(child.Input[any]{Config: config, Role: role})
	if err == nil {
		err = m.connect(ctx)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("start %s: %w", m.name, err), m.process.Kill())
	}
	if r.serveProfiles {
		r.announceProfiles(ctx, m)
	}
	return nil
}

func (r *run) announceProfiles(ctx context.Context, m *member) {
	var url string
	ok := r.ask(ctx, m, "Process.ServeProfiles", child.None{}, &url)
	if ok {
		r.say("%s serves profiles at %s", m.name, url)
	}
}

func (m *member) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, child.Patience)
	defer cancel()
	match, err := m.process.AwaitOutput(ctx, child.ReadyLine)
	if err != nil {
		return err
	}
	m.control, err = rpc.Dial("tcp", match[1])
	return err
}

// kill kills the process, and waits for its exit.
func (m *member) kill() error {
	m.gone.Store(true)
	defer m.control.Close()
	return m.process.Kill()
}

// alive returns the members of some lists that the run has not killed.
func alive(lists ...[]*member) []*member {
	return slices.DeleteFunc(slices.Concat(lists...), func(m *member) bool { return m.gone.Load() })
}

// serving returns the living nodes that have devices, the oldest first.
func (r *run) serving() []*member {
	r.serversMu.Lock()
	defer r.serversMu.Unlock()
	return alive(r.servers)
}

// loaded returns the living members that have phones, or a node with devices.
func (r *run) loaded() []*member {
	if r.embedded {
		return r.serving()
	}
	return alive(r.serving(), r.hosts)
}

// living returns all members that the run has not killed. Only the goroutine that plays the steps may call it.
func (r *run) living() []*member { return alive(r.loaded(), r.spares) }

// hostOf returns the member that has a phone.
func (r *run) hostOf(n host.Number) *member { return r.hosts[r.nodeOf(n)] }

// intact reports whether both phones of a pair still exist.
func (r *run) intact(p pair) bool {
	return !r.hostOf(p.caller()).gone.Load() && !r.hostOf(p.callee()).gone.Load()
}

// ask calls a method in a process, and reports whether that has succeeded. A failure aborts the run, unless the run
// has killed the process. The reply may be nil, and must not be read after a failure.
func (r *run) ask(ctx context.Context, m *member, method string, args, reply any) bool {
	limit := time.NewTimer(max(r.setUpTime, r.shutdownTimeout) + 3*child.Patience) // longer than any method takes
	defer limit.Stop()
	var err error
	select {
	case call := <-m.control.Go(method, args, reply, make(chan *rpc.Call, 1)).Done:
		err = call.Error
	case <-limit.C:
		err = errors.New("the process does not answer")
	case <-ctx.Done():
		return false
	}
	if err != nil && !m.gone.Load() {
		r.abort(fmt.Errorf("%s: %s: %w", m.name, method, err))
	}
	return err == nil
}
