package generator

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// tokenVariable is the environment variable with the token that a worker presents to its leader.
const tokenVariable = "LOADTEST_JOIN_TOKEN"

// The version of workerMessage, and the limits of its size in bytes.
const (
	workerVersion = 3
	maxHello      = 4 << 10
	maxMessage    = 256 << 20
)

// workerMessage is one line of JSON between a leader and a worker. The fields are in the order in which they are sent.
type workerMessage struct {
	Token    string       `json:"token,omitempty"` // from the worker, with Version
	Version  int          `json:"version,omitempty"`
	Job      *job         `json:"job,omitempty"`
	Ready    bool         `json:"ready,omitempty"` // the worker's users are logged in
	Start    bool         `json:"start,omitempty"`
	Stop     bool         `json:"stop,omitempty"`     // the worker must start no more calls
	Text     string       `json:"text,omitempty"`     // what the worker prints for people, at any time
	Progress *progress    `json:"progress,omitempty"` // from the worker, at any time
	Result   *figures.Run `json:"result,omitempty"`
	Error    string       `json:"error,omitempty"` // the last message of either side
}

// job is a worker's part of a run.
type job struct {
	Args    []string `json:"args"` // the leader's arguments
	Targets []string `json:"targets"`
	Seed    uint64   `json:"seed"`
	Part    int      `json:"part"`
	Parts   int      `json:"parts"`
	// Interval is how often the worker sends its progress.
	Interval time.Duration `json:"interval"`
	// Users is the digest of the leader's --users-file. With different files, two workers could log in the same user.
	Users string `json:"users,omitempty"`
	// Platform is true if the leader has a [CarrierFunc].
	Platform bool `json:"platform,omitempty"`
}

// apply turns the leader's options into the worker's.
func (j *job) apply(o *Options) {
	o.part, o.workers = part{number: j.Part, of: j.Parts}, leaderOptions{}
	o.Targets, o.Seed, o.selfHost, o.Metrics = j.Targets, j.Seed, false, nil
}

// workerConn is either end of the connection between a leader and a worker.
type workerConn struct {
	net.Conn
	reader *bufio.Reader
	mu     sync.Mutex // held by send
}

func newWorkerConn(conn net.Conn) *workerConn {
	return &workerConn{Conn: conn, reader: bufio.NewReader(conn)}
}

func (c *workerConn) send(m workerMessage) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return json.NewEncoder(c.Conn).Encode(m)
}

// receive reads a message of at most limit bytes. If the message has the field Error set, receive returns that as an
// error.
func (c *workerConn) receive(limit int) (m workerMessage, err error) {
	var line []byte
	for more := true; more; {
		var piece []byte
		if piece, more, err = c.reader.ReadLine(); err != nil {
			return m, fmt.Errorf("connection lost: %w", err)
		}
		if line = append(line, piece...); len(line) > limit {
			return m, fmt.Errorf("a message has more than %d bytes", limit)
		}
	}
	if err = json.Unmarshal(line, &m); err == nil && m.Error != "" {
		err = errors.New(m.Error)
	}
	return m, err
}

// awaitAnswer prints the worker's text under its name and passes its progress on, until the worker is ready or sends
// its result.
func (c *workerConn) awaitAnswer(name string, out io.Writer, progressed func(*progress)) (*figures.Run, error) {
	for {
		switch m, err := c.receive(maxMessage); {
		case err != nil || m.Ready || m.Result != nil:
			return m.Result, err
		case m.Progress != nil:
			progressed(m.Progress)
		default:
			fmt.Fprintf(out, "%s: %s\n", name, strings.Trim(m.Text, "\n"))
		}
	}
}

// leaderLink is what a worker's run needs of its leader.
type leaderLink struct {
	conn       *workerConn
	interval   time.Duration
	awaitStart func() error // returns when all workers have logged their users in
}

func (l *leaderLink) sendProgress(p *progress) {
	_ = l.conn.send(workerMessage{Progress: p}) // the worker notices a lost leader when it receives
}

// textWriter sends what a worker prints to its leader.
type textWriter struct{ conn *workerConn }

// Write implements io.Writer.
func (w textWriter) Write(p []byte) (int, error) {
	return len(p), w.conn.send(workerMessage{Text: string(p)})
}

const workerUsage = `loadtest worker: makes a part of the run of a loadtest with --listen and --await.

  ` + tokenVariable + `=TOKEN loadtest worker --leader 10.0.0.1:7000

`

// worker is the command worker.
func worker(ctx context.Context, carrier CarrierFunc, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("loadtest worker", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	leader := f.String("leader", "", "`address` of the leader, as it prints it")
	wait := f.Duration("wait", 30*time.Second, "how long to wait until the leader listens")
	err := flagset.Arguments(f, args, nil)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(stdout, workerUsage)
		f.SetOutput(stdout)
		flagset.PrintFlags(f)
		return exitOK
	case err == nil && (*leader == "" || f.NArg() > 0):
		err = errors.New("want --leader ADDRESS, and the leader's token in " + tokenVariable)
	}
	if err != nil {
		fmt.Fprintf(stderr, "loadtest worker: %v\n", err)
		return exitUsage
	}
	conn, err := dialLeader(ctx, *leader, *wait)
	if err == nil {
		defer conn.Close()
		if err = work(ctx, conn, carrier); err != nil {
			_ = conn.send(workerMessage{Error: err.Error()}) // the leader may be gone
		}
	}
	if err != nil {
		fmt.Fprintf(stderr, "loadtest worker: %v\n", err)
		return exitBroken
	}
	return exitOK
}

// dialLeader connects to the leader. It retries for the duration `wait`, because the leader may start later than the
// worker.
func dialLeader(ctx context.Context, address string, wait time.Duration) (*workerConn, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err == nil {
			return newWorkerConn(conn), nil
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return nil, fmt.Errorf("join the leader: %w", err)
		}
	}
}

// work joins the leader, makes the calls of the part that the leader assigns, and sends the result.
func work(ctx context.Context, conn *workerConn, carrier CarrierFunc) error {
	if err := conn.send(workerMessage{Token: os.Getenv(tokenVariable), Version: workerVersion}); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	m, err := conn.receive(maxMessage)
	stop()
	if err == nil && m.Job == nil {
		err = errors.New("it has sent no job")
	}
	if err != nil {
		return fmt.Errorf("join the leader: %w", err)
	}
	o, err := parseJob(m.Job.Args, io.Discard, m.Job, carrier)
	if err != nil {
		return err
	}
	signaled := ctx.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	started, start := context.WithCancel(ctx)
	defer start()
	leaderGone := make(chan struct{})
	go func() { // ends when the caller closes the connection
		defer close(leaderGone)
		for {
			switch m, err := conn.receive(maxHello); {
			case err != nil:
				cancel(fmt.Errorf("the leader: %w", err))
				return
			case m.Stop:
				cancel(errors.New("the leader has stopped the run"))
			case m.Start:
				start()
			}
		}
	}()
	o.exact = true
	r := newRun(o, &screen{w: textWriter{conn}})
	o.leader = &leaderLink{conn: conn, interval: max(m.Job.Interval, minScrape)}
	o.leader.awaitStart = func() error {
		o.leader.sendProgress(r.currentProgress())
		if err := conn.send(workerMessage{Ready: true}); err != nil {
			return err
		}
		<-started.Done()
		return context.Cause(ctx)
	}
	defer r.disconnect()
	defer o.collectInTurn()()
	res, err := r.measure(ctx)
	if err == nil {
		err = conn.send(workerMessage{Result: &res.Run})
	}
	if err == nil {
		select {
		case <-leaderGone: // logouts must wait until the leader has read the nodes' CPU time
		case <-signaled:
		}
	}
	return err
}

// collectEvery is less than the two minutes after which the runtime collects garbage in any case.
const collectEvery = 110 * time.Second

// collectInTurn makes the workers of a large run collect their garbage one after the other, until stop is called.
// Otherwise all would do that at the same moment, and leave no CPU time for the users of their machine.
func (o *Options) collectInTurn() (stop func()) {
	if o.Users < perSource {
		return func() {}
	}
	turn := 0
	return every(collectEvery/time.Duration(o.part.of), func() {
		if turn++; turn%o.part.of == o.part.index() {
			runtime.GC()
		}
	})
}
