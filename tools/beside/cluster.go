package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testport"
)

// A cluster is the running nodes of one server. It may consist of a single node.
type cluster struct {
	places    []place
	releases  []func() // of the ports
	processes []*fleet.Process
	ctx       context.Context // ends when a process ends, at the latest
	cancel    context.CancelCauseFunc
}

// start starts the nodes on free ports, and returns when all are ready.
func start(ctx context.Context, dir string, s server, nodes int, k kind) (*cluster, error) {
	path, err := s.program.path(ctx, dir)
	if err != nil {
		return nil, err
	}
	c := new(cluster)
	if err := c.reservePlaces(nodes); err != nil {
		c.stop()
		return nil, err
	}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	for i := range nodes {
		args, err := s.args(dir, i, c.places, k)
		if err != nil {
			c.cancel(err)
			break
		}
		c.launch(dir, path, args)
	}
	for i, p := range c.processes {
		if err := c.await(p, s, c.places[i]); err != nil {
			c.cancel(err)
		}
	}
	if err := context.Cause(c.ctx); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// launch starts a process. It cancels c.ctx if the start fails, or when the process exits.
func (c *cluster) launch(dir, path string, args []string) {
	cmd := exec.Command(path, args...)
	cmd.Dir = dir
	log := fleet.NewLog(filepath.Join(dir, "node-"+rand.Text()+".log"))
	p, err := fleet.Spawn(cmd, log, 0)
	if err != nil {
		c.cancel(err)
		return
	}
	c.processes = append(c.processes, p)
	go func() {
		<-p.Exited()
		c.cancel(fmt.Errorf("a node has ended: %v\n%s", cmd.ProcessState, log))
	}()
}

// await waits until the node at a place is ready.
func (c *cluster) await(p *fleet.Process, s server, at place) error {
	ctx, cancel := context.WithTimeout(c.ctx, 2*patience)
	defer cancel()
	return p.Until(ctx, func(ctx context.Context) error {
		if !s.ready(ctx, at, len(c.places)) {
			return fmt.Errorf("the node at %s is not ready", at.client)
		}
		return nil
	})
}

// reservePlaces reserves the addresses of the nodes until the cluster stops.
func (c *cluster) reservePlaces(nodes int) error {
	const perNode = 5
	var free []string
	for range perNode * nodes {
		address, release, err := testport.Reserve()
		if err != nil {
			return err
		}
		free, c.releases = append(free, address.String()), append(c.releases, release)
	}
	for a := range slices.Chunk(free, perNode) {
		c.places = append(c.places, place{client: a[0], admin: a[1], gossip: a[2], peer: a[3], webSocket: a[4]})
	}
	return nil
}

// stop kills the nodes with the processes that they have forked, and waits for the end of the nodes.
func (c *cluster) stop() {
	for _, p := range c.processes {
		_ = unix.Kill(-p.PID(), unix.SIGKILL) // each node leads a process group; fails if that is empty
		<-p.Exited()
	}
	for _, release := range c.releases {
		release()
	}
}

// cpu returns the CPU time that the nodes and the processes that they have forked have used, from Linux's clock for each
// process (clock_getcpuclockid).
func (c *cluster) cpu() (sum time.Duration, err error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return 0, err
	}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || !c.owns(pid) {
			continue
		}
		var t unix.Timespec
		if err := unix.ClockGettime(^int32(pid)<<3|2, &t); err != nil {
			return 0, os.NewSyscallError("clock_gettime", err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum, context.Cause(c.ctx)
}

// owns reports whether a process is in the process group of one of the nodes.
func (c *cluster) owns(pid int) bool {
	group, err := unix.Getpgid(pid)
	return err == nil && slices.ContainsFunc(c.processes, func(p *fleet.Process) bool { return p.PID() == group })
}

// get reports whether a node's status page has answered with 200. If the argument `into` is not nil, the page's JSON is
// decoded into it.
func get(ctx context.Context, url string, into any) bool {
	text, status, err := fleet.Get(ctx, url)
	return err == nil && status == http.StatusOK && (into == nil || json.Unmarshal(text, into) == nil)
}
