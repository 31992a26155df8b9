package adapter

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
)

const (
	maxLine   = 16 << 20
	maxQueued = 1 << 14 // commands that the adapter has not read
)

// A Process is a running adapter. Its methods are safe for concurrent use, except for [Process.Step].
type Process struct {
	lacks []string
	child *child // nil if the adapter was attached

	queue     chan []byte   // lines for the adapter
	closing   chan struct{} // closed by Close
	closeOnce sync.Once
	done      chan struct{} // closed when the adapter's output has ended
	err       error         // why it has ended; valid after done

	log     Log // the events of clients without a sink
	stepped int // how many events of log Step has returned

	mu      sync.Mutex
	n       int
	sinks   map[string]Sink
	pending map[int]Sink // by command, until its result
}

// A Sink receives the events of a client. Its methods run on the goroutine that reads from the adapter, so they must
// not block. A [Log] is a Sink.
type Sink interface {
	Add(Event)
	Fail(error) // the adapter has ended
}

// Attach talks to an adapter that writes to r and reads from w, and waits until it is ready. [Process.Close] closes w.
func Attach(ctx context.Context, r io.Reader, w io.WriteCloser) (*Process, error) {
	return attach(ctx, r, w, nil)
}

func attach(ctx context.Context, r io.Reader, w io.WriteCloser, c *child) (*Process, error) {
	p := &Process{
		child:   c,
		queue:   make(chan []byte, maxQueued),
		closing: make(chan struct{}),
		done:    make(chan struct{}),
		sinks:   map[string]Sink{},
		pending: map[int]Sink{},
		stepped: 1, // ready
	}
	go p.write(w)
	go p.read(r)
	first, _, err := p.log.Wait(ctx, 0, "the adapter's first line", func(Event) bool { return true })
	if err == nil && first.Event != "ready" {
		err = fmt.Errorf(`the adapter's first line must be {"event":"ready"}, but it is %s`, first)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	p.lacks = first.Lacks
	return p, nil
}

func (p *Process) write(w io.WriteCloser) {
	defer w.Close()
	for {
		select {
		case line := <-p.queue:
			if _, err := w.Write(line); err != nil {
				return // the reader reports why the adapter has ended
			}
		case <-p.closing:
			return
		}
	}
}

func (p *Process) read(r io.Reader) {
	err := p.dispatchAll(r)
	if p.child != nil {
		err = p.child.finish(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
	close(p.done)
	p.log.Fail(err)
	for _, sink := range p.sinks {
		sink.Fail(err)
	}
}

var errEnded = errors.New("the adapter has ended")

// dispatchAll passes events to their sinks until the output ends or is malformed. It never returns nil.
func (p *Process) dispatchAll(r io.Reader) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		e := Event{Line: lines.Text()}
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return fmt.Errorf("the adapter wrote a line that is not an event (%w): %.300s", err, e.Line)
		}
		p.sinkOf(e).Add(e)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading from the adapter: %w", err)
	}
	return errEnded
}

func (p *Process) sinkOf(e Event) Sink {
	p.mu.Lock()
	defer p.mu.Unlock()
	sink := p.sinks[e.Client]
	if e.Event == "result" {
		sink = p.pending[e.N]
		delete(p.pending, e.N)
	}
	if sink == nil {
		return &p.log
	}
	return sink
}

// Lacks reports whether the adapter has declared that its SDK lacks a command or feature.
func (p *Process) Lacks(name string) bool { return slices.Contains(p.lacks, name) }

// Route passes the events of a client, and the results of its commands, to sink instead of [Process.Step].
func (p *Process) Route(client string, sink Sink) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sinks[client] = sink
	if p.err != nil {
		sink.Fail(p.err)
	}
}

// Send numbers a command, queues it for the adapter, and returns its number. It does not block.
func (p *Process) Send(c Command) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return 0, p.err
	}
	p.n++
	c.N = p.n
	line, err := json.Marshal(c)
	if err != nil {
		return 0, err
	}
	select {
	case p.queue <- append(line, '\n'):
	default:
		return 0, fmt.Errorf("the adapter has not read the last %d commands", maxQueued)
	}
	if sink := p.sinks[c.Client]; sink != nil {
		p.pending[c.N] = sink
	}
	return c.N, nil
}

// Step sends a command to a scripted adapter and waits until the adapter is idle. It returns the command's number, and
// the events since the previous step without the idle event. If it fails, it returns the events up to the failure.
func (p *Process) Step(ctx context.Context, c Command) (n int, events []Event, err error) {
	if n, err = p.Send(c); err != nil {
		return 0, nil, err
	}
	what := fmt.Sprintf("the idle event of command %d (%s)", n, c.Do)
	_, idle, err := p.log.Wait(ctx, p.stepped, what, func(e Event) bool { return e.Event == "idle" && e.N == n })
	all, from := p.log.Events(), p.stepped
	if err != nil {
		p.stepped = len(all)
		return n, all[from:], err
	}
	p.stepped = idle + 1
	return n, all[from:idle:idle], nil
}

// Err returns why the adapter's output has ended, or nil while the adapter runs.
func (p *Process) Err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// Close ends the adapter's input. If [Start] has started the adapter, Close waits for its exit, and kills it if that
// takes too long.
func (p *Process) Close() {
	p.closeOnce.Do(func() { close(p.closing) })
	if p.child != nil {
		p.child.await(p.done)
	}
}
