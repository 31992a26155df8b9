package generator

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
)

// leaderOptions are the values of --workers and its flags. A leader gives one --part of the run to each worker, starts
// the parts together, and merges their results.
type leaderOptions struct {
	local   int
	listen  string
	awaited int
}

// The limits of a run with workers.
const (
	maxWorkers    = 256
	helloTimeout  = 10 * time.Second // for a connection to present the token
	joinTimeout   = 5 * time.Minute  // for all workers to join
	silentTimeout = 10 * time.Minute // for the next message of a worker, which sends its progress at intervals
	exitTimeout   = 2 * time.Minute  // for a local worker to exit after the run
)

func (l *leaderOptions) register(f *flag.FlagSet) {
	f.IntVar(&l.local, "workers", 0,
		"start this many processes, which each make one --part of the run, and merge their results")
	f.StringVar(&l.listen, "listen", "", "`address` at which workers from other machines join, with loadtest worker")
	f.IntVar(&l.awaited, "await", 0, "how many workers join at --listen")
}

// count returns the number of workers; 0 if this process makes the calls.
func (l *leaderOptions) count() int { return l.local + l.awaited }

// check returns an error if the run cannot be divided among the workers.
func (l *leaderOptions) check(o *Options) error {
	switch {
	case l.local < 0 || l.awaited < 0 || l.count() > maxWorkers:
		return fmt.Errorf("--workers and --await: want 0 to %d together", maxWorkers)
	case (l.awaited > 0) != (l.listen != ""):
		return errors.New("--await and --listen need each other: they say how many workers join, and where")
	case l.awaited > 0 && len(o.sources) > 0:
		return errors.New("--source names addresses of one machine: use --part instead of --await to give each its own")
	case l.count() == 0:
		return nil
	case o.part.of > 0:
		return errors.New("want either --part, or --workers and --await")
	}
	return o.checkDivisible(l.count())
}

// lead lets workers make the calls, and returns the merged result. The leader itself only reads the nodes' metrics.
func (o *Options) lead(ctx context.Context, out *screen) (*Result, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", cmp.Or(o.workers.listen, "127.0.0.1:0"))
	if err != nil {
		return nil, fmt.Errorf("--listen: %w", err)
	}
	var processes sync.WaitGroup
	defer processes.Wait()
	defer listener.Close()
	token := cmp.Or(os.Getenv(tokenVariable), rand.Text())
	joining, stop := context.WithTimeoutCause(ctx, joinTimeout, fmt.Errorf("waited for %v", joinTimeout))
	defer stop()
	joining, failed := context.WithCancelCause(joining)
	defer failed(nil)
	running, ended := context.WithCancel(context.WithoutCancel(ctx))
	defer ended()
	for range o.workers.local {
		processes.Go(func() { failed(runWorkerProcess(running, listener.Addr().String(), token, out)) })
	}
	if n := o.workers.awaited; n > 0 {
		fmt.Fprintf(out, "waiting for %d workers, to be started with\n  %s=%s loadtest worker --leader %s\n",
			n, tokenVariable, token, listener.Addr())
	}
	workers, err := acceptWorkers(joining, listener, token, o.workers.count(), out)
	defer func() {
		for _, w := range workers {
			w.Close() // a worker whose leader is gone ends its run
		}
	}()
	if err != nil {
		return nil, err
	}
	return o.runParts(ctx, workers, out)
}

// runWorkerProcess runs a local worker until it exits, which it must do soon after ctx is done.
func runWorkerProcess(ctx context.Context, leader, token string, out io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("start a worker: %w", err)
	}
	process := exec.CommandContext(ctx, self, "worker", "--leader", leader, "--wait", helloTimeout.String())
	process.Env, process.Stderr = append(os.Environ(), tokenVariable+"="+token), out
	process.Cancel, process.WaitDelay = func() error { return nil }, exitTimeout
	return errors.Join(errors.New("a worker has exited"), process.Run())
}

// acceptWorkers waits until n workers have presented the token. Even after an error, it returns the workers that have
// joined.
func acceptWorkers(
	ctx context.Context, listener net.Listener, token string, n int, out io.Writer,
) ([]*workerConn, error) {
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	var workers []*workerConn
	for len(workers) < n {
		conn, err := listener.Accept()
		if err != nil {
			return workers, fmt.Errorf("%d of %d workers have joined: %w", len(workers), n, cmp.Or(context.Cause(ctx), err))
		}
		w := newWorkerConn(conn)
		conn.SetDeadline(time.Now().Add(helloTimeout))
		hello, err := w.receive(maxHello)
		switch {
		case err != nil:
		case subtle.ConstantTimeCompare([]byte(hello.Token), []byte(token)) != 1:
			err = errors.New("the worker's " + tokenVariable + " is not the leader's token")
		case hello.Version != workerVersion:
			err = errors.New("the worker and the leader are different versions of loadtest")
		}
		if err != nil {
			fmt.Fprintf(out, "worker rejected, from %v: %v\n", conn.RemoteAddr(), err)
			_ = w.send(workerMessage{Error: err.Error()}) // it is rejected either way
			w.Close()
			continue
		}
		conn.SetDeadline(time.Now().Add(silentTimeout))
		workers = append(workers, w)
	}
	return workers, nil
}

// runParts gives a part to each worker, starts the workers together once all have logged their users in, and merges
// their results.
func (o *Options) runParts(ctx context.Context, workers []*workerConn, out *screen) (*Result, error) {
	stop := func() {
		for _, w := range workers {
			_ = w.send(workerMessage{Stop: true}) // a worker that has exited needs no message
		}
	}
	// tell sends a message to each worker, and returns their answers. Meanwhile it prints their texts, and the status.
	var progresses workersProgress
	tell := func(status func(*progress) string, message func(i int) workerMessage) ([]*figures.Run, error) {
		defer out.end()
		defer every(out.interval(), func() { out.show(status(progresses.sum())) })()
		results, errs := make([]*figures.Run, len(workers)), make([]error, len(workers))
		for i, w := range workers {
			_ = w.send(message(i)) // if this fails, so does the receive
		}
		defer context.AfterFunc(ctx, stop)()
		var answers sync.WaitGroup
		for i, w := range workers {
			answers.Go(func() {
				name := fmt.Sprintf("worker %d", i+1)
				progressed := func(p *progress) {
					progresses.set(i, p)
					w.SetDeadline(time.Now().Add(silentTimeout))
				}
				if results[i], errs[i] = w.awaitAnswer(name, out, progressed); errs[i] != nil {
					errs[i] = fmt.Errorf("%s (%v): %w", name, w.RemoteAddr(), errs[i])
					stop()
				}
			})
		}
		answers.Wait()
		return results, errors.Join(errs...)
	}
	if !o.storm {
		fmt.Fprintf(out, "logging in %d users at %v\n", o.Users, o.Targets)
	}
	if _, err := tell(loginStatus(o.Users), func(i int) workerMessage {
		return workerMessage{Job: &job{
			Args: o.args, Targets: o.Targets, Seed: o.Seed, Part: i, Parts: len(workers), Interval: out.interval(),
			Users: o.accounts.digest, Platform: o.platform != nil,
		}}
	}); err != nil {
		return nil, err
	}
	_, nodes := o.newNodes()
	if err := nodes.begin(ctx); err != nil {
		return nil, err
	}
	following, stopFollowing := context.WithCancel(context.WithoutCancel(ctx))
	var follower sync.WaitGroup
	follower.Go(func() { nodes.follow(following, time.Now(), o.scrapeEvery) })
	for _, w := range workers {
		w.SetDeadline(time.Now().Add(silentTimeout)) // the worker may have been ready for a long time
	}
	parts, err := tell(callStatus(), func(int) workerMessage { return workerMessage{Start: true} })
	stopFollowing()
	follower.Wait()
	if err != nil {
		return nil, err
	}
	if slices.Contains(parts, nil) {
		return nil, errors.New("a worker has sent no result")
	}
	_ = nodes.read(context.WithoutCancel(ctx)) // a node that has stopped was read earlier
	res := &Result{Run: *figures.Merge(parts)}
	o.describe(&res.Run)
	res.finish(nodes, o)
	return res, nil
}
