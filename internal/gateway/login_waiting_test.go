package gateway_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// authenticator is a function as a gateway.Authenticator.
type authenticator func(context.Context, auth.Request) (auth.Identity, error)

func (f authenticator) Authenticate(ctx context.Context, r auth.Request) (auth.Identity, error) {
	return f(ctx, r)
}

func oneLoginPerSecond(c *gateway.Config) { c.LoginRate = 1 }

// waitingFrame returns the Login of a client that understands Queued frames. The user's name chooses its claim.
func waitingFrame(user invitation.User) wire.ClientFrame {
	f := loginFrame(user, "")
	l := f.Login
	l.Waits = true
	switch strings.TrimRight(string(user), "0123456789") {
	case "call":
		l.Resume, l.InCall = true, true
	case "ringing":
		l.Resume = true
		l.Words = []invitation.Word{{
			ID: invitation.ID{1}, Side: invitation.Callee, Kind: invitation.WordSeen, Remaining: time.Minute,
		}}
	case "active":
		l.Active = true
	}
	return f
}

// queue logs in users one after the other, and does not wait for their Welcomes.
func (w *world) queue(users ...invitation.User) (last *client) {
	for _, user := range users {
		last = w.connect(wire.JSON)
		last.send(waitingFrame(user))
		synctest.Wait()
	}
	return last
}

// queueMany is queue for n idle users whose clients only read.
func (w *world) queueMany(n int) {
	for i := range n {
		w.queue(invitation.User(fmt.Sprint("idle", i))).drain()
	}
}

// afterQueued returns the first frame that is not a Queued frame. It checks that an SDK would not have given up.
func (c *client) afterQueued() wire.ServerFrame {
	c.t.Helper()
	for {
		began, f := time.Now(), c.receive()
		if silence := time.Since(began); silence > 5*time.Second {
			c.t.Errorf("no frame came for %v", silence)
		}
		if !f.Queued {
			return f
		}
	}
}

func (c *client) checkWelcome() {
	c.t.Helper()
	if f := c.afterQueued(); f.Down.Welcome == nil {
		c.t.Fatalf("got %+v with the ending %+v, want a Welcome", f, f.Down.Ending)
	}
}

func (c *client) checkEndAfterQueued(want invitation.End) {
	c.t.Helper()
	if e := c.afterQueued().Down.Ending; e == nil || e.End != want {
		c.t.Errorf("got %+v, want %s", e, want)
	}
}

func (b *backend) attached() []invitation.Login {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.logins)
}

// wantOrder waits until as many users are attached as wanted, and compares their order.
func (w *world) wantOrder(want ...invitation.User) {
	w.t.Helper()
	w.eventually(func() bool { return len(w.backend.attached()) >= len(want) })
	var got []invitation.User
	for _, l := range w.backend.attached() {
		got = append(got, l.User)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the users were attached in the order\n\t%v, want\n\t%v", got, want)
	}
}

// arriveAtOnce queues users while no login can be attached. They are attached one by one after the call has returned.
func (w *world) arriveAtOnce(users ...invitation.User) map[invitation.User]*client {
	w.g.HoldAttaches(5 * time.Second)
	clients := map[invitation.User]*client{}
	for _, user := range users {
		clients[user] = w.queue(user)
		clients[user].drain()
	}
	time.Sleep(4 * time.Second) // all are authenticated by then
	return clients
}

func TestAFreeNodeSendsNoQueued(t *testing.T) {
	bubble(t, nil, func(w *world) {
		start, c := time.Now(), w.queue("idle")
		if c.receive().Down.Welcome == nil {
			t.Error("the first frame is no Welcome")
		}
		checkElapsed(t, start, 0)
		c.send(wire.ClientFrame{Hurry: true}) // it may cross the Welcome
		time.Sleep(5 * time.Second)
		c.call(send(1, "bob"))
		c.answer(1)
	})
}

func TestAWaitingLoginDoesNotTimeOut(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.g.HoldAttaches(3 * time.Minute)
		start, c := time.Now(), w.queue("ringing")
		w.wantMetrics(`logins_waiting{place="active"} 1`)
		c.checkWelcome()
		checkElapsed(t, start, 3*time.Minute)
		if left := w.backend.attached()[0].Words[0].Remaining; left != time.Millisecond {
			t.Errorf("after the wait the invitation rings for another %v", left)
		}
		c.checkAlive()
		w.wantMetrics(`logins_waiting{place="active"} 0`, "connections_pending 0", `logins_total{result="OK"} 1`)
	})
}

func TestCallsGoFirstAndNewCallsKeepTheirShare(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		clients := w.arriveAtOnce(
			"idle1", "idle2", "idle3", "idle4", "active1", "call1", "call2", "ringing", "call3", "call4", "call5")
		w.wantMetrics(`logins_waiting{place="idle"} 4`, `logins_waiting{place="active"} 2`,
			`logins_waiting{place="call"} 5`, `logins_waiting{place="unauthenticated"} 0`)
		clients["idle3"].send(wire.ClientFrame{Hurry: true})
		synctest.Wait()
		clients["idle4"].call(protocol.Call{Request: protocol.Accept, RequestID: 1, ID: invitation.ID{1}})
		clients["call1"].send(wire.ClientFrame{Hurry: true}) // it keeps its better place
		w.wantOrder("call1", "call2", "call3", "active1", "call4", "call5", "ringing", "idle3", "idle4", "idle1", "idle2")
	})
}

func TestACalledUserGoesBeforeIdleDevices(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.g.Called("idle2")
		time.Sleep(invitation.DefaultTimers.NoResponse) // that caller has given up
		w.g.Called("idle3")
		w.arriveAtOnce("idle1", "idle2", "idle3", "idle4")
		if w.g.Called("idle4"); !w.g.LoginsWait() {
			t.Error("the gateway denies that logins wait")
		}
		w.wantOrder("idle3", "idle4", "idle1", "idle2")
		if w.g.LoginsWait() {
			t.Error("logins still wait")
		}
	})
}

// TestAClaimNeedsAuthentication: the tokens are checked in the order of arrival, and a bad token takes no turn.
func TestAClaimNeedsAuthentication(t *testing.T) {
	checked := make(chan invitation.User, 8)
	bubble(t, func(c *gateway.Config) {
		c.LoginRate = 1
		c.Authenticator = authenticator(func(_ context.Context, r auth.Request) (auth.Identity, error) {
			if checked <- r.User; r.User == "call1" {
				return auth.Identity{}, auth.ErrExpired
			}
			return auth.Identity{User: r.User}, nil
		})
	}, func(w *world) {
		users := []invitation.User{"idle1", "idle2", "idle3", "call1", "call2"}
		w.arriveAtOnce(users...)
		for _, want := range users {
			if got := <-checked; got != want {
				t.Errorf("the token of %s was checked, want %s", got, want)
			}
		}
		w.wantOrder("call2", "idle1", "idle2", "idle3")
	})
}

func TestFramesBehindAWaitingLoginKeepTheirOrder(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.g.HoldAttaches(5 * time.Second)
		c := w.queue("idle")
		c.checkAlive()
		go func() {
			c.call(send(1, "bob"))
			c.send(wire.ClientFrame{Up: protocol.Up{Logout: true}})
		}()
		c.drain()
		w.wantLog("attach 1 idle/phone", "say 1 send", "say 1 logout")
	})
}

func TestAWaitingLoginEnds(t *testing.T) {
	shortToken := func(c *gateway.Config) {
		c.LoginRate = 1
		c.Authenticator = authenticator(func(_ context.Context, r auth.Request) (auth.Identity, error) {
			return auth.Identity{User: r.User, Expires: time.Now().Add(100 * time.Second)}, nil
		})
	}
	for name, end := range map[string]func(w *world, c *client){
		"the client leaves": func(_ *world, c *client) { c.nc.Close() },
		"the client falls silent": func(w *world, c *client) {
			start := time.Now()
			<-c.drain()
			checkElapsed(w.t, start, 65*time.Second) // it does not answer the close frame either
		},
		"the token expires": func(_ *world, c *client) { c.checkEndAfterQueued(invitation.EndTokenExpired) },
		"the node drains": func(w *world, c *client) {
			w.g.StopAccepting()
			c.checkEndAfterQueued(invitation.EndShutdown)
		},
		"the node closes the connection behind a request": func(w *world, c *client) {
			c.call(send(1, "bob"))
			w.g.End(1)
			c.checkEnd(invitation.EndShutdown)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, shortToken, func(w *world) {
				w.g.HoldAttaches(2 * time.Minute)
				c := w.queue("idle")
				end(w, c)
				c.nc.Close()
				synctest.Wait()
				w.wantMetrics(`logins_waiting{place="idle"} 0`, "connections 0", "connections_pending 0")
				time.Sleep(2 * time.Minute)
				w.wantLog()
				if bytes, known := w.g.QueueCounts(); bytes != 0 || known != 0 {
					w.t.Errorf("the queue still counts %d bytes and %d devices", bytes, known)
				}
			})
		})
	}
}

func TestATurnOfAWaitingLoginTimesOut(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.Authenticator = authenticator(func(context.Context, auth.Request) (auth.Identity, error) {
			time.Sleep(11 * time.Second)
			return auth.Identity{User: "idle"}, nil
		})
	}, func(w *world) {
		w.queue("idle").checkEndAfterQueued(invitation.EndLoginTimeout)
		time.Sleep(2 * time.Second)
		w.wantLog()
	})
}

// TestTheQueueIsBounded: MaxPending bounds the unauthenticated logins, so idle devices in the queue keep no call out.
func TestTheQueueIsBounded(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.LoginRate, c.MaxPending, c.MaxConnections = 1, 2, 5 }, func(w *world) {
		w.g.HoldAttaches(time.Minute)
		w.queueMany(3)
		w.refused(503)
		w.wantMetrics(`upgrades_refused_total{reason="pending"} 1`, `logins_waiting{place="unauthenticated"} 2`)
		time.Sleep(time.Second)
		w.queueMany(2)
		time.Sleep(time.Second)
		w.refused(503)
		w.wantMetrics(`upgrades_refused_total{reason="connections"} 1`, `logins_waiting{place="idle"} 5`)
	})
	bubble(t, func(c *gateway.Config) { c.LoginRate, c.MaxBuffered = 1, 1_500 }, func(w *world) {
		w.g.HoldAttaches(time.Minute)
		large := waitingFrame("idle")
		large.Login.Token = strings.Repeat("t", 1_000)
		w.connect(wire.Binary).send(large)
		synctest.Wait()
		c := w.connect(wire.Binary)
		c.send(large)
		c.checkEnd(invitation.EndOverloaded)
	})
}

// TestTheQueueSharesTheRate: the queue does not lock out the clients that cannot wait, and they do not stop the queue.
func TestTheQueueSharesTheRate(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.LoginRate = 10 }, func(w *world) {
		w.queueMany(200)
		time.Sleep(5 * time.Second)
		before := len(w.backend.attached())
		if before < 50 || before > 60 {
			t.Errorf("%d devices were attached in 5 s", before)
		}
		untold := 0
		for range 500 {
			c := w.connect(wire.Binary)
			c.send(loginFrame("untold", ""))
			if c.receive().Down.Welcome != nil {
				untold++
			}
			c.nc.Close()
			time.Sleep(20 * time.Millisecond)
		}
		if queued := len(w.backend.attached()) - before - untold; queued < 49 || untold < 49 || queued+untold > 110 {
			t.Errorf("in 10 s, %d devices from the queue and %d others were attached", queued, untold)
		}
	})
}

func TestLoginsSlowDownWhileTheClusterLags(t *testing.T) {
	bubble(t, nil, func(w *world) {
		w.backend.mu.Lock()
		w.backend.lag = time.Second
		w.backend.mu.Unlock()
		batch := 4 * loginBatch()
		w.queueMany(3 * batch)
		for batches := 1; batches <= 3; batches++ {
			synctest.Wait()
			if got := len(w.backend.attached()); got != batches*batch {
				t.Errorf("%d devices are attached, want %d batches of %d", got, batches, batch)
			}
			time.Sleep(250 * time.Millisecond)
		}
	})
}

// TestPolledLoginsWait: the poller reads a waiting connection, with and without TLS. The login is not attached
// before the test has seen all that it waits for, so the speed of the machine does not matter.
func TestPolledLoginsWait(t *testing.T) {
	for name, start := range map[string]func(*testing.T, func(*gateway.Config)) *world{
		"plain": loopback,
		"TLS": func(t *testing.T, configure func(*gateway.Config)) *world {
			return secureLoopback(t, tls.VersionTLS13, configure, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, nil)
			var open atomic.Bool
			w.g.GateAttaches(open.Load)
			c := w.connect(wire.Binary)
			c.send(waitingFrame("idle"))
			if !c.receive().Queued {
				t.Fatal("the first frame is no Queued")
			}
			c.send(wire.ClientFrame{Hurry: true})
			w.eventually(func() bool { return w.metric(`logins_waiting{place="active"}`) == "1" })
			c.call(send(1, "bob"))
			open.Store(true)
			w.wantLog("attach 1 idle/phone", "say 1 send")
		})
	}
}

// frameChannel is a gateway.Transport that passes on all frames but pings.
type frameChannel chan []byte

func (ch frameChannel) Send(_ context.Context, frame []byte) error {
	if len(frame) > 0 {
		ch <- frame
	}
	return nil
}

func (frameChannel) Close(invitation.End) {}

func TestAttachedLoginsWait(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.arriveAtOnce("idle1", "idle2")
		frames := make(frameChannel, 16)
		a, err := w.g.Attach(frames, gateway.AttachOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		a.Receive([]byte(`{"login":{"minVersion":1,"maxVersion":1,"user":"bob","device":"tab","waits":true}}`))
		if got := string(<-frames); got != `{"queued":{}}` {
			t.Errorf("got %s", got)
		}
		a.Receive([]byte(`{"hurry":{}}`))
		w.wantOrder("bob", "idle1", "idle2")
	})
}

func TestAnAddressOverItsRateUsesNoTurns(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.LoginRate, c.LoginRatePerAddress = 1, 1
		c.ClientAddress = func(r *http.Request) netip.Addr { return netip.MustParseAddr(r.Header.Get("From")) }
	}, func(w *world) {
		from := func(address string, user invitation.User) *client {
			c := w.connect(wire.JSON, "From", address)
			c.send(waitingFrame(user))
			synctest.Wait()
			return c
		}
		for i := range 200 {
			from("192.0.2.1", invitation.User(fmt.Sprint("idle", i))).drain()
		}
		start := time.Now()
		from("192.0.2.2", "call").checkWelcome()
		if took := time.Since(start); took > 5*time.Second {
			w.t.Errorf("the call has waited for %v", took)
		}
	})
}

// An SDK gives a first login up after UNAUTHORIZED, but gets a new token after TOKEN_EXPIRED.
func TestATokenThatExpiresBeforeItsCheck(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		expires := time.Now().Add(2 * time.Second)
		c.LoginRate = 1
		c.Authenticator = authenticator(func(_ context.Context, r auth.Request) (auth.Identity, error) {
			return auth.Identity{User: r.User, Expires: expires}, nil
		})
	}, func(w *world) {
		w.queueMany(40)
		w.queue("alice").checkEndAfterQueued(invitation.EndTokenExpired)
		time.Sleep(time.Minute)
		w.queue("alice").checkEndAfterQueued(invitation.EndUnauthorized)
	})
}

func TestALoginWithAFrameBehindItIsNotIdle(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.g.HoldAttaches(2 * time.Minute)
		c := w.queue("idle")
		c.call(send(1, "bob"))
		c.drain()
		time.Sleep(2*time.Minute + 10*time.Second)
		w.wantLog("attach 1 idle/phone", "say 1 send")
	})
}

// The other nodes name called users only to a node that says so, and the callee may connect behind the calls.
func TestLoginsWaitWhileOnlyCallsReturn(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.arriveAtOnce("call1", "call2")
		if !w.g.LoginsWait() {
			t.Error("the gateway denies that logins wait")
		}
	})
}
