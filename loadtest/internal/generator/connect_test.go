package generator

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/invitation"
)

// countedLogins is a carrier that counts connections, and can reject them.
type countedLogins struct {
	client.Carrier

	rejects func(login invitation.Login, attempt int) error // nil: none is rejected

	mu       sync.Mutex
	attempts map[invitation.User]int
}

func (c *countedLogins) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	c.mu.Lock()
	c.attempts[login.User]++
	attempt := c.attempts[login.User]
	c.mu.Unlock()
	if c.rejects != nil {
		if err := c.rejects(login, attempt); err != nil {
			return nil, err
		}
	}
	return c.Carrier.Dial(ctx, login, r)
}

func (c *countedLogins) run(t *testing.T, args string) (*Result, string, error) {
	t.Helper()
	return c.runUntil(t.Context(), t, args)
}

func (c *countedLogins) runUntil(ctx context.Context, t *testing.T, args string) (*Result, string, error) {
	t.Helper()
	c.Carrier, c.attempts = startNodes(t, []string{"a"}, "")[0], map[invitation.User]int{}
	o, err := parseOptions(strings.Fields("--target a --seed 1 "+args), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	o.platform = func(Connection) client.Carrier { return c }
	var out strings.Builder
	res, err := o.run(ctx, &out)
	return res, out.String(), err
}

// TestTalksNeedNoLogins: the users of the run make the calls with messages, so the cost of a call has no login.
func TestTalksNeedNoLogins(t *testing.T) {
	for _, args := range []string{"--mix talk=1", "--mix talk=1,accept=1,group=1 --concurrency 2"} {
		synctest.Test(t, func(t *testing.T) {
			logins := new(countedLogins)
			res, out, err := logins.run(t, "--users 8 --calls 100 "+args)
			if err != nil || res.Verdict != figures.Pass || len(logins.attempts) != 8 {
				t.Errorf("%s: %d users have logged in, %v\n%s", args, len(logins.attempts), err, out)
			}
		})
	}
}

// TestUsersWaitForBusyNodes: users whose logins time out retry with a backoff, for as long as other users get in.
func TestUsersWaitForBusyNodes(t *testing.T) {
	const args = "--users 4 --calls 1 --mix accept=1 --connect-rate 0.4"
	synctest.Test(t, func(t *testing.T) {
		logins := &countedLogins{rejects: func(login invitation.Login, attempt int) error {
			if attempt < 3 && !strings.HasSuffix(string(login.User), "-0") {
				return os.ErrDeadlineExceeded
			}
			return nil
		}}
		if _, out, err := logins.run(t, args); err != nil || !strings.Contains(out, " 1 of 4 users online") {
			t.Errorf("%v\n%s", err, out)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		var last invitation.User
		logins := &countedLogins{rejects: func(login invitation.Login, _ int) error {
			if strings.HasSuffix(string(login.User), "-3") {
				last = login.User
				return os.ErrDeadlineExceeded
			}
			return nil
		}}
		// Without a backoff the user would make 50 attempts.
		if _, _, err := logins.run(t, args); !errors.Is(err, os.ErrDeadlineExceeded) || logins.attempts[last] > 25 {
			t.Errorf("the run has ended after %d attempts with %v", logins.attempts[last], err)
		}
	})
}

// TestSources: the parts of a large run on loopback connect from addresses of their own. Other runs leave the choice to
// the system.
func TestSources(t *testing.T) {
	if !allOfLoopback {
		t.Skip("this system has one loopback address")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	target, seen := "ws://"+l.Addr().String(), map[string]bool{}
	for i := range 2 {
		o := &Options{Users: 10_000, shapeOptions: shapeOptions{part: part{number: i, of: 2}}}
		dial := o.sourcesFor(target).dialer()
		for range 4 {
			conn, err := dial(t.Context(), "tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			seen[conn.LocalAddr().(*net.TCPAddr).IP.String()] = true
			conn.Close()
		}
	}
	if len(seen) != 4 {
		t.Errorf("the connections came from %v, want two addresses for each part", seen)
	}
	small, large := &Options{Users: 8_000}, &Options{Users: 50_000}
	if got := append(small.sourcesFor(target), large.sourcesFor("wss://ring.example")...); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

// TestQuietTalksAreInterrupted: after a signal the calls hang up at once, and are judged.
func TestQuietTalksAreInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		res, out, err := new(countedLogins).runUntil(ctx, t, "--users 8 --calls 4 --mix quiet-talk=1")
		if err != nil || res.Verdict != figures.Pass || res.Completed != 4 || res.Seconds > 15 {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
