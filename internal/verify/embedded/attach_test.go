package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

const loginFrame = `{"login":{"minVersion":1,"maxVersion":1,"device":"d"}}`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func as(user invitation.User) ringfleet.AttachOptions {
	return ringfleet.AttachOptions{Identity: &auth.Identity{User: user, Expires: time.Now().Add(time.Hour)}}
}

// embedded runs a test with a node that takes no tokens, on a fake clock.
func embedded(t *testing.T, config ringfleet.Config, test func(t *testing.T, node *ringfleet.Node)) {
	t.Helper()
	config.Authenticator = auth.HostOnly{}
	synctest.Test(t, func(t *testing.T) { test(t, testnode.Start(t, config)) })
}

// talk is a call between alice, who is attached with JSON, and bob, who is attached with the binary encoding.
type talk struct {
	out, in *client.Call
	alice   *client.Client
	tunnels atomic.Int32
}

func startTalk(t *testing.T, node *ringfleet.Node) *talk {
	t.Helper()
	c, rings := new(talk), make(chan *client.Call, 1)
	login := func(user invitation.User, binary bool) *client.Client {
		carrier := &client.Tunneled{Binary: binary, Open: func(context.Context) (client.Tunnel, error) {
			c.tunnels.Add(1)
			options := as(user)
			options.Binary = binary
			return testnode.Attach(node, options)
		}}
		return testnode.Dial(t, carrier, client.Options{User: user, OnCall: func(call *client.Call) { rings <- call }})
	}
	c.alice = login("alice", false)
	login("bob", true)
	var err error
	c.out, err = c.alice.Call(t.Context(), "bob", client.CallOptions{})
	must(t, err)
	c.in = <-rings
	must(t, c.in.Accept(t.Context(), ""))
	return c
}

// check sends a text that is longer than one read in each direction.
func (c *talk) check(t *testing.T, tunnels int32) {
	t.Helper()
	text := strings.Repeat("é", 16_000)
	must(t, errors.Join(c.out.Send(text), c.in.Send(text)))
	for _, side := range []*client.Call{c.in, c.out} {
		if m, err := side.Receive(t.Context()); err != nil || m.Text != text {
			t.Fatalf("received %d bytes, %v", len(m.Text), err)
		}
	}
	if got := c.tunnels.Load(); got != tunnels {
		t.Errorf("the two devices have opened %d tunnels, want %d", got, tunnels)
	}
}

func TestAttachedCallOutlastsPingsProbesAndTheExpiry(t *testing.T) {
	embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
		c := startTalk(t, node)
		pass(time.Minute)
		c.alice.Reconnect() // a probe, which finds the tunnel alive
		pass(58 * time.Minute)
		c.check(t, 2)
		pass(2 * time.Minute)
		c.check(t, 4)
	})
}

func TestAnAttachedDeviceHarmsOnlyItself(t *testing.T) {
	flood := slices.Repeat([]string{""}, 10_000)
	for want, frames := range map[invitation.End][]string{
		invitation.EndLoginTimeout:  {""},
		invitation.EndIdle:          {loginFrame},
		invitation.EndSlowReader:    {loginFrame},
		invitation.EndBadFrame:      {loginFrame, "{"},
		invitation.EndFrameTooLarge: {loginFrame, strings.Repeat(" ", 17<<20)},
		invitation.EndUnauthorized:  {strings.Replace(loginFrame, `"device"`, `"user":"alice","device"`, 1)},
		invitation.EndRateExceeded:  append([]string{loginFrame}, flood...),
	} {
		t.Run(want.String(), func(t *testing.T) {
			embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
				c := startTalk(t, node)
				tunnel, err := testnode.Attach(node, as("mallory"))
				must(t, err)
				for _, frame := range frames {
					must(t, tunnel.Send([]byte(frame)))
					if frame == loginFrame {
						synctest.Wait()
					}
				}
				c.check(t, 2)
				for reads := want != invitation.EndSlowReader; reads; reads = err == nil {
					_, err = tunnel.Receive()
				}
				if got := tunnel.AwaitEnd(); got != want {
					t.Errorf("the transport was closed with %v", got)
				}
				must(t, tunnel.Send([]byte(loginFrame)))
				c.check(t, 2)
			})
		})
	}
}

// faultyTransport calls fault in each of its methods.
type faultyTransport struct {
	fault  func()
	closed chan invitation.End
}

func (f faultyTransport) Send(context.Context, []byte) error { f.fault(); return nil }
func (f faultyTransport) Close(end invitation.End)           { f.closed <- end; f.fault() }

func TestFaultsOfTheProgramAreContained(t *testing.T) {
	for name, hangs := range map[string]bool{"it hangs": true, "it panics": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fault := func() {
					if !hangs {
						panic("a fault of the test")
					}
					<-t.Context().Done()
				}
				node := testnode.Start(t, ringfleet.Config{
					OnConnection: func(context.Context, ringfleet.ConnectionEvent) { fault() },
					OnOutcome:    func(ringfleet.Outcome) { panic("a fault of the test") },
				})
				transport := faultyTransport{fault, make(chan invitation.End, 1)}
				attachment, err := node.Attach(transport, as("mallory"))
				must(t, err)
				attachment.Receive([]byte(loginFrame))

				began := time.Now()
				c := startTalk(t, node)
				if _, err := c.out.Answered(t.Context()); err != nil || time.Since(began) > 100*time.Millisecond {
					t.Errorf("the call was answered after %v: %v", time.Since(began), err)
				}
				if end := <-transport.closed; time.Since(began) > 10*time.Second {
					t.Errorf("the transport was closed with %v after %v", end, time.Since(began))
				}
				c.check(t, 2)
			})
		})
	}
}

func TestAttachRefuses(t *testing.T) {
	embedded(t, ringfleet.Config{MaxConnections: 1}, func(t *testing.T, node *ringfleet.Node) {
		for want, who := range map[string]*auth.Identity{"no Expires": {User: "ann"}, "invalid User": as("").Identity} {
			_, err := testnode.Attach(node, ringfleet.AttachOptions{Identity: who})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%+v: %v, want %q", who, err, want)
			}
		}
		nameless, err := testnode.Attach(node, ringfleet.AttachOptions{})
		must(t, err)
		if _, err := testnode.Attach(node, as("ann")); !errors.Is(err, invitation.EndOverloaded) {
			t.Errorf("above MaxConnections: %v", err)
		}
		must(t, nameless.Send([]byte(loginFrame)))
		if end := nameless.AwaitEnd(); end != invitation.EndUnauthorized {
			t.Errorf("without an identity: %v", end)
		}
		testnode.Shutdown(t, node)
		if _, err := testnode.Attach(node, as("ann")); !errors.Is(err, invitation.EndShutdown) {
			t.Errorf("after Shutdown: %v", err)
		}
	})
}

func TestOnConnectionReportsInOrderBeforeShutdownReturns(t *testing.T) {
	var mu sync.Mutex
	var got []string
	config := ringfleet.Config{OnConnection: func(_ context.Context, e ringfleet.ConnectionEvent) {
		if e.Connected {
			<-time.After(4 * time.Second)
		}
		mu.Lock()
		defer mu.Unlock()
		got = append(got, fmt.Sprintln(e.User, e.Device, e.Connected, int(e.End)))
	}}
	embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
		neverLogsIn, err := testnode.Attach(node, as("bob"))
		must(t, errors.Join(err, neverLogsIn.Close()))
		carrier := &client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
			return testnode.Attach(node, as("ann"))
		}}
		testnode.Dial(t, carrier, client.Options{User: "ann", Device: "phone"})
		testnode.Shutdown(t, node)
		if want := []string{"ann phone true 0\n", "ann phone false 4000\n"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestATokenDoesNotExtendTheLoginOfTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := testnode.Start(t, ringfleet.Config{}) // its authenticator takes any token, for ever
		options := as("ann")
		options.Identity.Expires = time.Now().Add(5 * time.Second)
		transport := faultyTransport{func() {}, make(chan invitation.End, 1)}
		attachment, err := node.Attach(transport, options)
		must(t, err)
		attachment.Receive([]byte(loginFrame))
		attachment.Receive([]byte(`{"renew":{"token":"any"}}`))
		if end := <-transport.closed; end != invitation.EndTokenExpired {
			t.Errorf("the transport was closed with %v", end)
		}
	})
}

func TestShutdownWaitsUntilTransportsAreClosed(t *testing.T) {
	embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
		var returned atomic.Int32
		slow := func() {
			<-time.After(2 * time.Second)
			returned.Add(1)
		}
		_, err := node.Attach(faultyTransport{slow, make(chan invitation.End, 1)}, as("ann"))
		must(t, err)
		testnode.Shutdown(t, node)
		if n := returned.Load(); n != 2 {
			t.Errorf("%d calls have returned, want the Send of the Ending, and Close", n)
		}
	})
}

// TestLoginsAtOneInstant is what a platform's unit test does on a fake clock.
func TestLoginsAtOneInstant(t *testing.T) {
	embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
		pass(time.Minute)
		rings := make(chan *client.Call, 1)
		bob := client.Options{User: "bob", Device: "phone", OnCall: func(c *client.Call) { rings <- c }}
		for range 3 {
			must(t, testnode.Dial(t, node, bob).Logout(t.Context()))
			synctest.Wait()
		}
		testnode.Dial(t, node, bob)
		_, err := testnode.Dial(t, node, client.Options{User: "alice"}).Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		if pass(time.Second); len(rings) == 0 {
			t.Error("the call does not ring")
		}
	})
}

func TestReceiveNeverBlocks(t *testing.T) {
	slow := func(context.Context, invitation.Question) (invitation.Decision, error) {
		<-time.After(2 * time.Second)
		return invitation.Decision{Allow: true}, nil
	}
	for calls, want := range map[int]invitation.End{60: invitation.EndLoggedOut, 600: invitation.EndOverloaded} {
		embedded(t, ringfleet.Config{Decide: slow}, func(t *testing.T, node *ringfleet.Node) {
			c := startTalk(t, node)
			transport := faultyTransport{func() {}, make(chan invitation.End, 1)}
			attachment, err := node.Attach(transport, as("mallory"))
			must(t, err)
			attachment.Receive([]byte(loginFrame))
			synctest.Wait()
			began := time.Now()
			for i := range calls {
				attachment.Receive(fmt.Appendf(nil, `{"send":{"requestId":%d,"key":"k%[1]d","callee":"u%[1]d"}}`, i+1))
			}
			attachment.Receive([]byte(`{"logout":{}}`))
			if took := time.Since(began); took > 0 {
				t.Errorf("%d calls have blocked Receive for %v", calls, took)
			}
			if end := <-transport.closed; end != want {
				t.Errorf("after %d calls the transport was closed with %v, want %v", calls, end, want)
			}
			pass(10 * time.Second)
			c.check(t, 2)
		})
	}
}
