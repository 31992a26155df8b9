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

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/fleet/crowd/host"
)

// member is a child process with its node.
type member struct {
	name    string
	gossip  string
	process *fleet.Process
	control *rpc.Client
	gone    atomic.Bool // the run has killed the process, or is about to
	usage   host.Usage  // the last reading; only the goroutine that plays the steps uses it
}

// start starts a process, and waits until its node serves.
func (r *run) start(ctx context.Context) (*member, error) {
	r.started++
	m := &member{name: fmt.Sprint("node-", r.started)}
	config := host.Config{
		Name: m.name, TicketKey: r.ticketKey, CallGrace: r.callGrace, LogLevel: r.logLevel, Counters: r.counters,
		Step: r.tally.Load().name,
	}
	if r.ring > 0 {
		config.Unanswered = pair(r.calls).caller()
	}
	if r.history {
		config.Backend = &host.Backend{Store: r.backend.StoreFile, Webhook: r.backend.WebhookURL, Secret: r.backend.Secret}
	}
	if r.profiles {
		config.Profiles = r.dir
	}
	for _, other := range r.living() {
		config.Join = append(config.Join, other.gossip)
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log := filepath.Join(r.dir, m.name+".log")
	if err := os.WriteFile(log, nil, 0o600); err != nil { // the log of an earlier run names other addresses
		return nil, err
	}
	command := exec.Command(self, Name, hostArgument)
	if r.memoryLimit > 0 {
		// GOGC is as in the command ringfleet. The last value of a variable wins, so the user can still set both.
		command.Env = append([]string{"GOGC=200", fmt.Sprint("GOMEMLIMIT=", r.memoryLimit)}, os.Environ()...)
	}
	input, err := command.StdinPipe() // stays open until one of the two processes exits
	if err != nil {
		return nil, err
	}
	m.process, err = fleet.Spawn(command, fleet.NewLog(log), 0)
	if err != nil {
		return nil, err
	}
	err = json.NewEncoder(input).Encode(config)
	if err == nil {
		err = m.connect(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", m.name, err), m.process.Kill())
	}
	if r.serveProfiles {
		r.announceProfiles(ctx, m)
	}
	return m, nil
}

func (r *run) announceProfiles(ctx context.Context, m *member) {
	var url string
	ok := r.ask(ctx, m, "ServeProfiles", host.None{}, &url)
	if ok {
		r.say("%s serves profiles at %s", m.name, url)
	}
}

func (m *member) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, host.Patience)
	defer cancel()
	addresses, err := m.process.AwaitOutput(ctx, host.ReadyLine)
	if err != nil {
		return err
	}
	m.gossip = addresses[2]
	m.control, err = rpc.Dial("tcp", addresses[1])
	return err
}

// kill kills the process, and waits for its exit.
func (m *member) kill() error {
	m.gone.Store(true)
	defer m.control.Close()
	return m.process.Kill()
}

// living returns the members that the run has not killed. Only the goroutine that plays the steps may call it.
func (r *run) living() []*member {
	return slices.DeleteFunc(slices.Concat(r.hosts, r.spares), func(m *member) bool { return m.gone.Load() })
}

// hostOf returns the member that has a phone.
func (r *run) hostOf(n host.Number) *member { return r.hosts[r.nodeOf(n)] }

// intact reports whether both phones of a pair still exist.
func (r *run) intact(p pair) bool {
	return !r.hostOf(p.caller()).gone.Load() && !r.hostOf(p.callee()).gone.Load()
}

// ask calls a method of [host.Host], and reports whether that has succeeded. A failure aborts the run, unless the run
// has killed the process. The reply may be nil, and must not be read after a failure.
func (r *run) ask(ctx context.Context, m *member, method string, args, reply any) bool {
	limit := time.NewTimer(r.setUpTime + 3*host.Patience) // longer than the longest dial
	defer limit.Stop()
	var err error
	select {
	case call := <-m.control.Go("Host."+method, args, reply, make(chan *rpc.Call, 1)).Done:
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
