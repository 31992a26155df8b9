package generator

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// stalling is the connection to a node that takes a millisecond for each message, and that can pause. It handles the
// messages that arrive during a pause when it resumes.
type stalling struct {
	door

	from, to time.Time // the pause
}

// stalled is a connection to it.
type stalled struct {
	wire.Link

	said chan protocol.Up
	once sync.Once
	done chan struct{}
}

func (s *stalling) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	link, err := s.door.Dial(ctx, login, receiver)
	l := &stalled{Link: wire.LinkOf(link), said: make(chan protocol.Up, 4_096), done: make(chan struct{})}
	go l.carry(s)
	return l, err
}

// Say implements wire.Link.
func (l *stalled) Say(up protocol.Up) error {
	select {
	case l.said <- up:
		return nil
	default:
		return errors.New("too much is under way")
	}
}

// Close implements wire.Link.
func (l *stalled) Close() error {
	l.once.Do(func() { close(l.done) })
	return l.Link.Close()
}

func (l *stalled) carry(node *stalling) {
	for {
		select {
		case up := <-l.said:
			time.Sleep(time.Millisecond)
			if now := time.Now(); now.After(node.from) && now.Before(node.to) {
				time.Sleep(node.to.Sub(now))
			}
			_ = l.Link.Say(up) // a connection that is lost needs nothing more
		case <-l.done:
			return
		}
	}
}

// through runs calls for ten seconds, during which the node pauses for two, and returns the result.
func through(t *testing.T, args ...string) *figures.Run {
	var res *Result
	synctest.Test(t, func(t *testing.T) {
		node := &stalling{door: door{node: startNodes(t, []string{"a"}, "")[0]}}
		args = append(args, "--target", "a", "--users", "20", "--mix", "accept=1", "--duration", "10s", "--seed", "1")
		o, err := parseOptions(args, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		o.platform = func(Connection) client.Carrier { return node }
		node.from, node.to = time.Now().Add(5*time.Second), time.Now().Add(7*time.Second)
		if res, err = o.run(t.Context(), io.Discard); err != nil {
			t.Fatal(err)
		}
	})
	if res.Violations+res.Failed+res.Errors > 0 {
		t.Fatalf("%d violations, %v, %v", res.Violations, res.FailedBy, res.ErrorTexts)
	}
	return &res.Run
}

// above returns how many latencies were longer than a time.
func above(run *figures.Run, step string, d time.Duration) int {
	h := run.Histograms[step]
	n := int(h.Count())
	for i := range n {
		if h.At(float64(i)/float64(n)+1e-9) > d {
			return n - i
		}
	}
	return 0
}

// TestOmissionIsCorrected lets a node pause for two of ten seconds. At 100 calls a second, a fifth of all users wait,
// and a tenth wait for a second or more. The open loop must report that. The closed loop makes no calls during the
// pause, so it reports that hardly anybody waits. This blind spot is the reason for the open loop.
func TestOmissionIsCorrected(t *testing.T) {
	t.Parallel()
	open := through(t, "--rate", "100")
	if n := above(open, figures.Ringing, 20*time.Millisecond); open.Calls < 1000 || open.Calls > 1001 || n < 190 ||
		n > 210 {
		t.Errorf("%d of %d calls waited, want 200 of 1000", n, open.Calls)
	}
	if n := above(open, figures.Ringing, time.Second); n < 95 || n > 105 {
		t.Errorf("%d calls waited for a second, want 100", n)
	}
	if p := open.Latency[figures.Ringing]; p.Max < 1900 || p.Max > 2100 || p.P99 < 1800 || p.P50 > 20 {
		t.Errorf("%+v", p)
	}
	closed := through(t, "--concurrency", "1")
	var longest float64
	for _, step := range []string{figures.Ringing, figures.CallerAccepted, figures.CalleeAccepted} {
		p := closed.Latency[step]
		longest = max(longest, p.Max)
		if closed.Loop != "closed" || p.Count < 1000 || p.P99 > 20 {
			t.Errorf("%s: %+v: want hardly anybody to have waited", step, p)
		}
	}
	if longest < 1900 {
		t.Errorf("the one call that was under way took %v ms", longest)
	}
}

// TestLateGeneratorIsCorrected makes a call long after it was due, as a paused generator would. The call's latencies
// count from when it was due.
func TestLateGeneratorIsCorrected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &door{node: startNodes(t, []string{"a"}, "")[0]}
		o, err := parseOptions([]string{"--target", "a", "--users", "2", "--rate", "1"}, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		o.platform = func(Connection) client.Carrier { return node }
		r := newRun(o, io.Discard)
		if err := r.connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.begin = time.Now()
		r.makeCall(t.Context(), attempt{
			draw: 1, scenario: scenarioNamed("accept"), caller: r.users[0], callee: r.users[1],
			intended: time.Now().Add(-3 * time.Second),
		})
		r.judging.Wait()
		r.disconnect()
		for _, step := range []string{figures.Sent, figures.Taken, figures.Ringing} {
			if p := r.steps[step].Percentiles(); p.Count != 1 || p.Max < 3000 || p.Max > 3100 {
				t.Errorf("%s: %+v", step, p)
			}
		}
		if p := r.steps[figures.Service].Percentiles(); p.Count != 1 || p.Max > 100 {
			t.Errorf("from when it was said: %+v", p)
		}
	})
}
