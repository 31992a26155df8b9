package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

type server struct {
	name    string
	keeps   string // whether it keeps the state of a call
	module  string // the package to build, in the folder from
	from    string
	args    func(address string) []string
	connect func(ctx context.Context, address, caller, callee string) (pair, error)
}

var servers = []server{
	{
		name: "nats-server", keeps: "no", module: "github.com/nats-io/nats-server/v2", from: ".",
		args: func(address string) []string {
			host, port, _ := net.SplitHostPort(address)
			return []string{"--addr", host, "--port", port}
		},
		connect: routed(dialNATS),
	},
	{
		name: "centrifuge", keeps: "no", module: "./centrifuge", from: ".",
		args:    func(address string) []string { return []string{address} },
		connect: routed(dialCentrifuge),
	},
	{
		name: "ringfleet", keeps: "yes, and tells both sides its outcome", module: "./cmd/node", from: "../..",
		args: func(address string) []string { // the defaults, but for what limits a single user
			return []string{
				"--client-address", address, "--admin-address", "127.0.0.1:0", "--api-address", "off", "--gossip-address", "off",
				"--log-level", "error", "--send-rate", "100000", "--send-burst", "100000", "--frame-rate", "1000000",
				"--frame-burst", "1000000",
			}
		},
		connect: connectRingfleet,
	},
}

// build builds the servers. They are programs of their own, so that each has its own versions of what it needs.
func build(ctx context.Context, dir string) error {
	for _, s := range servers {
		cmd := exec.CommandContext(ctx, "go", "build", "-o", filepath.Join(dir, s.name), s.module)
		cmd.Dir = s.from
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", s.name, err, out)
		}
	}
	return nil
}

// A process is a running server.
type process struct {
	cmd     *exec.Cmd
	address string
	ctx     context.Context // ends with the process at the latest
	output  bytes.Buffer    // read it after ended
	ended   chan struct{}   // closed when the process has ended
}

// start starts a server on a free port, and returns when it takes connections.
func start(ctx context.Context, dir string, s server) (*process, error) {
	address, err := freeAddress()
	if err != nil {
		return nil, err
	}
	p := &process{
		cmd: exec.Command(filepath.Join(dir, s.name), s.args(address)...), address: address, ended: make(chan struct{}),
	}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, &p.output, &p.output
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	p.ctx = ctx
	go func() {
		_ = p.cmd.Wait() // ProcessState has the result
		close(p.ended)
		cancel(fmt.Errorf("the server has ended: %v\n%s", p.cmd.ProcessState, p.output.Bytes()))
	}()
	for deadline := time.Now().Add(patience); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if c, err := net.Dial("tcp", address); err == nil {
			return p, c.Close()
		}
		if time.Now().After(deadline) {
			cancel(fmt.Errorf("the server does not listen on %s", address))
		}
	}
	p.stop()
	return nil, context.Cause(ctx)
}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// stop ends the server, and waits for that.
func (p *process) stop() {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // fails if it has ended
	select {
	case <-p.ended:
	case <-time.After(patience):
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}

// cpu returns the CPU time that the server has used, from Linux's clock for each process (clock_getcpuclockid).
func (p *process) cpu() (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(^int32(p.cmd.Process.Pid)<<3|2, &t); err != nil {
		return 0, os.NewSyscallError("clock_gettime", err)
	}
	return time.Duration(t.Nano()), nil
}
