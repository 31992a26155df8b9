package client

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// dialFunc is a function as a Carrier.
type dialFunc func(context.Context, invitation.Login, Receiver) (Link, error)

func (f dialFunc) Dial(ctx context.Context, login invitation.Login, r Receiver) (Link, error) {
	return f(ctx, login, r)
}

func TestCloseEndsLoginAtOnce(t *testing.T) {
	for name, carrier := range map[string]Carrier{
		"while it dials": dialFunc(func(ctx context.Context, _ invitation.Login, _ Receiver) (Link, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}),
		"before the welcome": &scriptedNode{noWelcome: true},
		"between attempts": &scriptedNode{
			refuse: []error{&EndError{End: invitation.EndOverloaded, RetryAfter: time.Minute}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, start := New(carrier, Options{User: "alice"}), time.Now()
				time.AfterFunc(time.Second, func() { _ = c.Close() })
				if err := c.Login(t.Context()); !errors.Is(err, ErrClosed) || time.Since(start) != time.Second {
					t.Errorf("%v after %v, want ErrClosed after 1s", err, time.Since(start))
				}
			})
		})
	}
}

// The node may answer a login before or after the carrier's Dial returns. In both cases Login returns without further
// delay, and Dial is not canceled.
func TestLoginEndsWithTheAnswer(t *testing.T) {
	for want, answer := range map[error]protocol.Down{
		nil:                        {Welcome: &protocol.Welcome{Stamp: 1}},
		invitation.EndUnauthorized: {Ending: &protocol.Ending{End: invitation.EndUnauthorized}},
	} {
		for _, after := range []time.Duration{time.Second, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				const dialTime = 2 * time.Second
				c := New(dialFunc(func(ctx context.Context, login invitation.Login, r Receiver) (Link, error) {
					time.AfterFunc(after, func() { wire.ReceiverOf(r).Receive(answer) })
					if !sleep.For(ctx, dialTime) {
						return nil, context.Cause(ctx)
					}
					return (&scriptedNode{noWelcome: true}).Dial(ctx, login, r)
				}), Options{User: "alice"})
				defer c.Close()
				start := time.Now()
				if err := c.Login(t.Context()); !errors.Is(err, want) || time.Since(start) != max(after, dialTime) {
					t.Errorf("answer %v after %v: Login returns %v after %v", want, after, err, time.Since(start))
				}
			})
		}
	}
}

var errRefused = errors.New("connection refused")

// downFor returns a carrier that reaches no node for a time.
func downFor(outage time.Duration) Carrier {
	node, start := &scriptedNode{}, time.Now()
	return dialFunc(func(ctx context.Context, login invitation.Login, r Receiver) (Link, error) {
		if time.Since(start) < outage {
			return nil, errRefused
		}
		return node.Dial(ctx, login, r)
	})
}

func TestLoginRetriesUntilItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var causes []error
		c := New(downFor(10*time.Minute), Options{User: "alice", OnEvent: func(e Event) {
			if e.Kind == LoginAttemptFailed {
				causes = append(causes, e.Err)
			}
		}})
		defer c.Close()
		short, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.Login(short); !errors.Is(err, errRefused) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Login returns %v, want the deadline and the last failure", err)
		}
		long, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := c.Login(long); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if len(causes) < 60 || !errors.Is(causes[0], errRefused) {
			t.Errorf("the events have the causes %v, want one for each attempt", causes)
		}
	})
}

func TestLoginWithoutListenerLogsItsFailure(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	synctest.Test(t, func(t *testing.T) {
		c, err := Dial(t.Context(), downFor(time.Second), Options{User: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if count := strings.Count(log.String(), errRefused.Error()); count != 1 {
			t.Errorf("the log names the cause %d times, want once: %s", count, &log)
		}
	})
}

func TestMalformedURLIsNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := Dial(t.Context(), &WebSocket{URLs: []string{"ftp://node"}}, Options{User: "alice"})
		if err == nil || time.Since(start) != 0 {
			t.Errorf("Dial returns %v after %v, want an error at once", err, time.Since(start))
		}
	})
}
