package adapter

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

const (
	exitTimeout = 5 * time.Second
	maxStderr   = 8 << 10 // bytes that are kept from the end of stderr
)

// A child is the operating system's process of an adapter.
type child struct {
	cmd    *exec.Cmd
	stderr tail
}

// Start runs an adapter and waits until it is ready. ctx limits only that wait.
func Start(ctx context.Context, name string, args ...string) (*Process, error) {
	c := &child{cmd: exec.Command(name, args...)}
	c.cmd.Stderr = &c.stderr
	c.cmd.WaitDelay = time.Second // a child of the adapter may keep stderr open
	stdin, err := c.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting the adapter: %w", err)
	}
	return attach(ctx, stdout, stdin, c)
}

// finish reaps the process after its output has ended with err, and adds the exit status and stderr to err.
func (c *child) finish(err error) error {
	if !errors.Is(err, errEnded) {
		c.kill()
	}
	if exit := c.cmd.Wait(); exit != nil {
		err = fmt.Errorf("%w (%w)", err, exit)
	}
	if text := c.stderr.String(); text != "" {
		err = fmt.Errorf("%w; the end of its stderr:\n%s", err, text)
	}
	return err
}

// await waits until done is closed, and kills the process if that takes too long.
func (c *child) await(done <-chan struct{}) {
	for range 2 {
		select {
		case <-done:
			return
		case <-time.After(exitTimeout):
			c.kill()
		}
	}
}

func (c *child) kill() {
	_ = c.cmd.Process.Kill() // it fails only if the process has exited
}

var errAttached = errors.New("the adapter is not a process of its own")

// Kill ends the adapter with SIGKILL, and waits for its exit.
func (p *Process) Kill() error {
	if p.child == nil {
		return errAttached
	}
	p.child.kill()
	p.Close()
	return nil
}

// Pause stops the adapter with SIGSTOP until [Process.Resume].
func (p *Process) Pause() error {
	if p.child == nil {
		return errAttached
	}
	return osproc.Pause(p.child.cmd.Process)
}

// Resume continues the adapter after [Process.Pause].
func (p *Process) Resume() error {
	if p.child == nil {
		return errAttached
	}
	return osproc.Resume(p.child.cmd.Process)
}

// Stderr returns the end of the adapter's log.
func (p *Process) Stderr() string {
	if p.child == nil {
		return ""
	}
	return p.child.stderr.String()
}

// A tail is a writer that keeps the last maxStderr bytes.
type tail struct {
	mu   sync.Mutex
	text []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b...)
	t.text = t.text[max(0, len(t.text)-maxStderr):]
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.text))
}
