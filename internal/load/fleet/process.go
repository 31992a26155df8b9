package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"sync"
	"time"
)

// A Process is a program that this process has started: a node, the load generator, or a server that a test needs.
type Process struct {
	command *exec.Cmd
	log     *Log
	done    chan struct{} // closed when it has exited
}

// Exit describes the end of a process.
type Exit struct {
	// Code is the exit status, -1 after a signal.
	Code int
	// Took is the time from the stop request until the process exited.
	Took time.Duration
}

// spawner starts processes on a thread that never exits. Linux sends the parent-death signal when the thread that
// started a process exits, not when the parent process does.
var spawner = sync.OnceValue(func() chan<- func() {
	todo := make(chan func())
	go func() { // runs until this process ends
		runtime.LockOSThread()
		for do := range todo {
			do()
		}
	}()
	return todo
})

// Spawn starts a command, and appends its output to a log. It binds the process to one processor, counted from 1,
// unless cpu is 0. On Linux the process dies with this process.
func Spawn(command *exec.Cmd, log *Log, cpu int) (*Process, error) {
	output, err := log.open()
	if err != nil {
		return nil, err
	}
	defer output.Close() // the process has its own descriptor
	command.Stdout, command.Stderr, command.SysProcAttr = output, output, attributes()
	started := make(chan error)
	spawner() <- func() { started <- onProcessor(cpu, command.Start) }
	if err := <-started; err != nil {
		return nil, fmt.Errorf("fleet: start %s: %w", command.Path, err)
	}
	p := &Process{command: command, log: log, done: make(chan struct{})}
	go func() {
		_ = command.Wait() // the process state has the exit status
		close(p.done)
	}()
	return p, nil
}

// Test is the part of testing.TB that this package uses. The load generator links this package, but not testing.
type Test interface {
	Helper()
	Fatal(args ...any)
	Logf(format string, args ...any)
	Failed() bool
	Cleanup(f func())
	TempDir() string
}

// Run is [Spawn] for a test. When the test ends, it kills the process, and logs its last lines if the test has failed.
func Run(t Test, command *exec.Cmd) *Process {
	t.Helper()
	p, err := Spawn(command, NewLog(filepath.Join(t.TempDir(), "output")), 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.Kill() // if this fails, the process has ended
		if t.Failed() {
			t.Logf("the last lines of %s:\n%s", p.name(), p.log.Tail(tailLines))
		}
	})
	return p
}

// tailLines is how many lines of a process's output an error includes.
const tailLines = 40

func (p *Process) name() string { return filepath.Base(p.command.Path) }

// Log returns the output.
func (p *Process) Log() *Log { return p.log }

// PID returns the id of the process.
func (p *Process) PID() int { return p.command.Process.Pid }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.done }

// Running reports whether the process exists. A paused process counts as running.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal with a function of package osproc, such as osproc.Pause. It does nothing after the exit.
func (p *Process) Signal(send func(*os.Process) error) error {
	if err := send(p.command.Process); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("fleet: signal %s: %w", p.name(), err)
	}
	return nil
}

// Kill kills the process, paused or not, and waits for its exit.
func (p *Process) Kill() error {
	err := p.Signal((*os.Process).Kill)
	if err == nil {
		<-p.done
	}
	return err
}

// Stop is [Process.Signal] and then [Process.Wait].
func (p *Process) Stop(ctx context.Context, send func(*os.Process) error) (Exit, error) {
	if err := p.Signal(send); err != nil {
		return Exit{}, err
	}
	return p.Wait(ctx)
}

// Wait waits for the exit. If ctx is done before, it kills the process and returns an error.
func (p *Process) Wait(ctx context.Context) (Exit, error) {
	begin := time.Now()
	select {
	case <-p.done:
		return Exit{Code: p.command.ProcessState.ExitCode(), Took: time.Since(begin)}, nil
	case <-ctx.Done():
		took := time.Since(begin)
		_ = p.Kill() // if this fails, the process has ended
		return Exit{Code: -1, Took: took}, p.failure(fmt.Errorf("no exit in %v: %w", took.Round(time.Millisecond), ctx.Err()))
	}
}

// Until is like the function [Until], but fails at once if the process exits. The error has its last lines.
func (p *Process) Until(ctx context.Context, holds func(context.Context) error) error {
	err := Until(ctx, func(ctx context.Context) error {
		running := p.Running() // read first, so that the condition sees all output of a process that has exited
		err := holds(ctx)
		if err != nil && !running {
			return &finalError{fmt.Errorf("its process has ended with %v: %w", p.command.ProcessState, err)}
		}
		return err
	})
	if err != nil {
		return p.failure(err)
	}
	return nil
}

// AwaitOutput waits until the output matches a regular expression, and returns the match and its submatches.
func (p *Process) AwaitOutput(ctx context.Context, expression string) (match []string, err error) {
	pattern := regexp.MustCompile(expression)
	err = p.Until(ctx, func(context.Context) error {
		if match = pattern.FindStringSubmatch(p.log.String()); match == nil {
			return fmt.Errorf("it has not written %#q", expression)
		}
		return nil
	})
	return match, err
}

func (p *Process) failure(err error) error {
	return fmt.Errorf("fleet: %s: %w; its last lines:\n%s", p.name(), err, p.log.Tail(tailLines))
}
