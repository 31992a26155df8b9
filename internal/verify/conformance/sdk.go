package conformance

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// startTimeout is how long an adapter may take until it is ready. A virtual machine on a busy computer is slow.
const startTimeout = 3 * time.Minute

// phoneSDKs are the SDKs that must have every feature, so a test that they skip counts as failed.
var phoneSDKs = []string{"swift", "kotlin", "dart"}

// An sdk is a client library with its adapter.
type sdk struct {
	name    string
	script  string   // in sdk/conformance/adapters; empty for another adapter
	command []string // starts the adapter

	mu      sync.Mutex
	running *adapter.Process // shared by scenes; nil if there is none
}

// findSDKs returns the SDKs that have a script in a folder.
func findSDKs(folder string) ([]*sdk, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var all []*sdk
	for _, entry := range entries {
		if script := filepath.Join(folder, entry.Name()); !entry.IsDir() {
			all = append(all, &sdk{name: entry.Name(), script: script, command: []string{script, "run"}})
		}
	}
	return all, nil
}

// pick returns the SDKs with these names.
func pick(all []*sdk, names ...string) ([]*sdk, error) {
	var picked []*sdk
	for _, name := range names {
		i := slices.IndexFunc(all, func(k *sdk) bool { return k.name == name })
		if i < 0 {
			return nil, fmt.Errorf("sdk/conformance/adapters has no adapter %q; it has %s", name, namesOf(all))
		}
		picked = append(picked, all[i])
	}
	return picked, nil
}

func namesOf(sdks []*sdk) string {
	var names []string
	for _, k := range sdks {
		names = append(names, k.name)
	}
	return strings.Join(names, ", ")
}

func (k *sdk) build(ctx context.Context, log io.Writer) error {
	if k.script == "" {
		return nil
	}
	build := exec.CommandContext(ctx, k.script, "build")
	build.Stdout, build.Stderr = log, log
	if err := build.Run(); err != nil {
		return fmt.Errorf("building the adapter %s: %w", k.name, err)
	}
	return nil
}

// start starts a new process of the adapter.
func (k *sdk) start(ctx context.Context) (*adapter.Process, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	p, err := adapter.Start(ctx, k.command[0], k.command[1:]...)
	if err != nil {
		return nil, fmt.Errorf("the adapter %s: %w", k.name, err)
	}
	return p, nil
}

// shared returns the process that scenes share. It replaces a process that has crashed.
func (k *sdk) shared(ctx context.Context) (p *adapter.Process, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.running == nil || k.running.Err() != nil {
		k.running, err = k.start(ctx)
	}
	return k.running, err
}

// stop ends the shared process with all its clients.
func (k *sdk) stop() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.running != nil {
		k.running.Close()
		k.running = nil
	}
}
