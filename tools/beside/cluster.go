package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A cluster is the running nodes of one server. It may consist of a single node.
type cluster struct {
	places    []place
	processes []*os.Process
	running   sync.WaitGroup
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
	if c.places, err = freePlaces(nodes); err != nil {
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
	deadline := time.Now().Add(2 * patience)
	for _, at := range c.places {
		for c.ctx.Err() == nil && !s.ready(c.ctx, at, nodes) {
			if time.Now().After(deadline) {
				c.cancel(fmt.Errorf("the node at %s does not become ready", at.client))
			}
			time.Sleep(20 * time.Millisecond)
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
	var output bytes.Buffer
	cmd := exec.Command(path, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &output, &output
	if err := cmd.Start(); err != nil {
		c.cancel(err)
		return
	}
	c.processes = append(c.processes, cmd.Process)
	c.running.Go(func() {
		_ = cmd.Wait() // ProcessState has the result
		c.cancel(fmt.Errorf("a node has ended: %v\n%s", cmd.ProcessState, output.Bytes()))
	})
}

// freePlaces returns addresses that nobody listens on, and that differ from each other.
func freePlaces(nodes int) ([]place, error) {
	places := make([]place, nodes)
	for i := range places {
		p := &places[i]
		for _, address := range []*string{&p.client, &p.admin, &p.gossip, &p.peer, &p.webSocket} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return nil, err
			}
			defer l.Close() //nolint:gocritic // it stays open until all addresses are chosen
			*address = l.Addr().String()
		}
	}
	return places, nil
}

// stop kills the nodes, and waits for their end.
func (c *cluster) stop() {
	for _, p := range c.processes {
		_ = p.Kill() // fails if it has ended
	}
	c.running.Wait()
}

// cpu returns the CPU time that the nodes have used, from Linux's clock for each process (clock_getcpuclockid).
func (c *cluster) cpu() (sum time.Duration, err error) {
	for _, p := range c.processes {
		var t unix.Timespec
		if err := unix.ClockGettime(^int32(p.Pid)<<3|2, &t); err != nil {
			return 0, os.NewSyscallError("clock_gettime", err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum, nil
}

// get reports whether a node's status page has answered with 200. If the argument `into` is not nil, the page's JSON is
// decoded into it.
func get(ctx context.Context, url string, into any) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	return response.StatusCode == http.StatusOK && (into == nil || json.NewDecoder(response.Body).Decode(into) == nil)
}
