package gateway_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateActors is a scheduler that runs no function of Enqueue until it catches up.
type lateActors struct {
	caughtUp chan struct{}
}

func (lateActors) DeliverAndRun(deliver func()) { deliver() }
func (lateActors) WillFlush() bool              { return false }
func (a lateActors) Enqueue(f func()) {
	go func() {
		<-a.caughtUp
		f()
	}()
}

// TestLoginsGiveWay: while the actors are late, a client that does not understand Queued frames waits for 3 s at most.
// Connected devices and health checks do not wait.
func TestLoginsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actors := lateActors{make(chan struct{})}
		defer close(actors.caughtUp)
		l := newPipeListener()
		w := newWorld(t, func(c *gateway.Config) { c.Scheduler = actors }, l, l.dial)
		alice, begin, batch := w.online("alice"), time.Now(), loginBatch()
		var logins sync.WaitGroup
		answers := make(chan string, 10*batch)
		for range cap(answers) {
			c := w.connect(wire.Binary)
			c.send(loginFrame("bob", ""))
			logins.Go(func() {
				if f := c.receive(); f.Down.Ending != nil {
					answers <- fmt.Sprint(f.Down.Ending.End.String(), " ", f.Down.Ending.RetryAfter)
				} else {
					answers <- fmt.Sprint("welcome ", f.Down.Welcome != nil)
				}
				c.nc.Close()
			})
		}
		synctest.Wait()
		w.wantMetrics(`logins_waiting{place="untold"} ` + strconv.Itoa(9*batch+1))
		alice.checkAlive()
		nc, _ := w.dial() // fails only after the test
		defer nc.Close()
		_, _ = io.WriteString(nc, "GET /readyz HTTP/1.1\r\nHost: node\r\n\r\n")
		health, err := http.ReadResponse(bufio.NewReader(nc), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer health.Body.Close()
		if took := time.Since(begin); health.StatusCode != http.StatusOK || took > 0 {
			t.Errorf("the health check got %d after %v", health.StatusCode, took)
		}
		logins.Wait()
		got := map[string]int{}
		for len(answers) > 0 {
			got[<-answers]++
		}
		rejected := got["OVERLOADED 1s"]
		if got["welcome true"] < 3*batch-1 || rejected < 6*batch || len(got) != 2 { // a batch begins each second in any case
			t.Errorf("the answers are %v, with batches of %d", got, batch)
		}
		if took := time.Since(begin); took != 3*time.Second {
			t.Errorf("the last answer came after %v", took)
		}
		synctest.Wait()
		w.wantMetrics(`logins_waiting{place="untold"} 0`, "connections 1",
			`upgrades_refused_total{reason="busy"} `+strconv.Itoa(rejected))
	})
}

// TestHandshakesGiveWay: a TLS connection waits for its turn before its handshake.
func TestHandshakesGiveWay(t *testing.T) {
	actors := lateActors{make(chan struct{})}
	defer close(actors.caughtUp)
	w := secureLoopback(t, tls.VersionTLS13, func(c *gateway.Config) { c.Scheduler = actors }, nil)
	w.eventually(func() bool { // no connection sends a request, so only its handshake can wait
		nc, err := w.dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		go func() { _ = nc.(*tls.Conn).Handshake() }()
		return !strings.HasPrefix(w.metric(`logins_waiting{place="untold"}`), "0")
	})
}

func loginBatch() int { return 8 * min(runtime.GOMAXPROCS(0), 16) }

// TestAcceptsPauseBriefly: while the actors are late, a health check behind many connections waits only a moment.
func TestAcceptsPauseBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actors, l := lateActors{make(chan struct{})}, newPipeListener()
		defer close(actors.caughtUp)
		w := newWorld(t, func(c *gateway.Config) { c.Scheduler = actors }, l, l.dial)
		begin := time.Now()
		for range 2 * 16 * loginBatch() {
			nc, _ := w.dial() // fails only after the test
			nc.Close()
		}
		if took := time.Since(begin); took != 20*time.Millisecond {
			t.Errorf("two batches of accepts took %v", took)
		}
	})
}

// TestDrainDuringTheWait: a login that has waited is sent to another node.
func TestDrainDuringTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actors, l := lateActors{make(chan struct{})}, newPipeListener()
		w := newWorld(t, func(c *gateway.Config) { c.Scheduler = actors }, l, l.dial)
		for range loginBatch() {
			w.online("alice")
		}
		c := w.connect(wire.Binary)
		c.send(loginFrame("bob", ""))
		synctest.Wait()
		w.g.StopAccepting()
		close(actors.caughtUp)
		c.checkEnd(invitation.EndShutdown)
	})
}
