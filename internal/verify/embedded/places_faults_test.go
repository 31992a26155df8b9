package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// login connects a device to one node.
func (o *office) login(node string, user invitation.User, device invitation.Device) *client.Client {
	return o.loginWith(&client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: o.Process(node).NetDial}, user, device)
}

func (o *office) loginWith(carrier client.Carrier, user invitation.User, device invitation.Device) *client.Client {
	return testnode.Dial(o.t, carrier, client.Options{
		User: user, Device: device, Groups: true, OnCall: func(c *client.Call) { o.rings <- c },
	})
}

// stayFull checks once a second that no further call can begin.
func (o *office) stayFull(when string, seconds int) {
	o.t.Helper()
	prober := o.user()
	for i := range seconds {
		_, err := prober.Call(o.t.Context(), numbered("nobody", i), client.CallOptions{})
		if !isPlacesTaken(err) {
			o.t.Fatalf("%s, after %d s: a further call got %v, want PLACES_TAKEN", when, i, err)
		}
		pass(time.Second)
	}
}

func isPlacesTaken(err error) bool {
	refusal, ok := errors.AsType[*invitation.Refusal](err)
	return ok && refusal.Cause == invitation.PlacesTaken
}

// The short outages end at different points between two attempts to save the calls. In the long outage the nodes forget
// the invitations.
func TestPlacesOfCallsThatWereAnsweredDuringAnOutage(t *testing.T) {
	for _, outage := range []time.Duration{65 * time.Second, 68 * time.Second, 71 * time.Second, 20 * time.Minute} {
		t.Run(outage.String(), func(t *testing.T) {
			withPlaces(t, 5, ringfleet.Config{}, func(t *testing.T, o *office) {
				var calls []*client.Call
				for range 5 {
					call, err := o.user().Call(t.Context(), o.user().User(), client.CallOptions{})
					must(t, err)
					calls = append(calls, call)
				}
				file := testdb.SQL(o.Config.Store).Name()
				must(t, os.Rename(file, file+".away"))
				for range calls {
					o.answer()
				}
				pass(outage)
				must(t, os.Rename(file+".away", file))
				o.stayFull("after the outage", 20)
				for _, call := range calls {
					call.HangUp("")
				}
				o.wantFree("after the hang-ups", 5)
			})
		})
	}
}

func TestPlacesOfInvitationsAloneAreFreedAfterAMinute(t *testing.T) {
	withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
		bob := testnode.Dial(t, o.Nodes()[0], client.Options{User: "bob", OnEvent: func(e client.Event) {
			if e.Kind == client.RemoteInvitationReceived {
				go func() { _ = e.Remote.Accept(context.Background(), "") }()
			}
		}})
		must(t, o.user().NewLocalInvitation(bob.User()).Send(t.Context()))
		o.stayFull("after the answer", 40)
		pass(25 * time.Second)
		o.wantFree("75 s after the answer", 1)
	})
}

func TestACallBackAfterACrashSharesItsPlace(t *testing.T) {
	for _, device := range []invitation.Device{"phone", "restarted"} {
		for _, crashedCalls := range []bool{true, false} {
			t.Run(fmt.Sprint(device, " ", crashedCalls), func(t *testing.T) {
				withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
					line := &breakableLine{dial: o.NetDial}
					ann := o.loginWith(&client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: line.NetDial}, "ann", "phone")
					bob := o.user()
					_, err := ann.Call(t.Context(), bob.User(), client.CallOptions{})
					must(t, err)
					o.answer()
					if _, err := bob.Call(t.Context(), "ann", client.CallOptions{}); !isPlacesTaken(err) {
						t.Fatalf("a second call while both are connected: %v", err)
					}
					line.cut()
					pass(3 * time.Second)
					tablet := o.login("a", bob.User(), "tablet")
					if _, err := tablet.Call(t.Context(), "ann", client.CallOptions{}); !isPlacesTaken(err) {
						t.Fatalf("the call of a device that was not in the call: %v", err)
					}
					must(t, tablet.Logout(t.Context()))
					from, to := o.login("a", "ann", device), bob
					if !crashedCalls {
						from, to = to, from
					}
					if _, err := o.user().Call(t.Context(), to.User(), client.CallOptions{}); !isPlacesTaken(err) {
						t.Fatalf("the call of a third user: %v", err)
					}
					began := time.Now()
					back, err := from.Call(t.Context(), to.User(), client.CallOptions{})
					must(t, err)
					if waited := time.Since(began); waited > 100*time.Millisecond {
						t.Errorf("the call back has waited for %v", waited)
					}
					o.answer()
					pass(2 * time.Minute)
					o.wantFree("during the second call", 0)
					back.HangUp("")
					o.wantFree("after the second call", 1)
				})
			})
		}
	}
}

// interruptCall begins a call from ann's phone to bob, who has call waiting, and cuts the phone's connection. It returns
// bob's side of the call.
func (o *office) interruptCall() *client.Call {
	line := &breakableLine{dial: o.NetDial}
	ann := o.loginWith(&client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: line.NetDial}, "ann", "phone")
	testnode.Dial(o.t, &client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: o.NetDial}, client.Options{
		User: "bob", Groups: true, CallWaiting: true, OnCall: func(c *client.Call) { o.rings <- c },
	})
	_, err := ann.Call(o.t.Context(), "bob", client.CallOptions{})
	must(o.t, err)
	first := o.answer()
	line.cut()
	pass(3 * time.Second)
	return first
}

func TestOnlyAnAnsweredCallBackEndsTheInterruptedCall(t *testing.T) {
	withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
		first, tablet := o.interruptCall(), o.login("a", "ann", "tablet")
		canceled, err := tablet.Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		<-o.rings
		canceled.HangUp("")
		pass(5 * time.Second)
		if state := first.State(); state != client.CallActive {
			t.Errorf("the first call is %v after a call back that nobody has answered", state)
		}
		_, err = tablet.Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		o.answer()
		pass(time.Second)
		if state := first.State(); state != client.CallEnded {
			t.Errorf("the first call is %v during the call back", state)
		}
		o.wantFree("during the call back", 0)
	})
}

func TestAnInterruptedCallHasOnlyOneCallBack(t *testing.T) {
	withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
		o.interruptCall()
		_, err := o.login("a", "ann", "tablet").Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		if _, err := o.login("a", "ann", "laptop").Call(t.Context(), "bob", client.CallOptions{}); !isPlacesTaken(err) {
			t.Errorf("the second call back: %v", err)
		}
	})
}

// Both users log in again for each call, so that no device remembers the id.
func TestPlacesOfCallsWithOneKey(t *testing.T) {
	for name, c := range map[string]struct {
		pause   time.Duration
		callees [3]invitation.User
	}{
		"one callee":    {6 * time.Minute, [3]invitation.User{"bob", "bob", "bob"}},
		"other callees": {time.Second, [3]invitation.User{"bob", "cat", "dan"}},
	} {
		for _, node := range []string{"a", "b"} { // one of them does not own the caller
			t.Run(name+" on "+node, func(t *testing.T) {
				withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
					for i, user := range c.callees {
						ann, callee := o.login(node, "ann", "phone"), o.login("a", user, "phone")
						ring := ann.NewLocalInvitation(user)
						must(t, ring.SetKey("always"))
						must(t, ring.Send(t.Context()))
						if pass(time.Second); len(o.rings) == 0 {
							t.Fatalf("call %d does not ring", i)
						}
						o.stayFull("while it rings", 12)
						if i < 2 {
							in := o.answer()
							o.stayFull("while it goes on", 70)
							in.HangUp("")
						} else {
							(<-o.rings).HangUp("")
						}
						pass(65 * time.Second) // the node closes the draft in its next round
						o.wantFree("after its end", 1)
						must(t, errors.Join(ann.Logout(t.Context()), callee.Logout(t.Context())))
						pass(c.pause)
					}
				})
			})
		}
	}
}

func TestEndSessionFreesThePlaceOfALostCall(t *testing.T) {
	for _, members := range []int{2, 3} {
		withPlaces(t, 1, ringfleet.Config{}, func(t *testing.T, o *office) {
			users := []*client.Client{o.user(), o.user(), o.user()}
			call, err := users[0].Call(t.Context(), users[1].User(), client.CallOptions{})
			must(t, err)
			o.answer()
			if members == 3 {
				go func() { _, _ = call.Add(t.Context(), users[2].User(), client.CallOptions{}) }()
				o.answer()
			}
			pass(3 * time.Second)
			o.KillAll()
			must(t, errors.Join(users[0].Close(), users[1].Close(), users[2].Close()))
			o.Start("a")
			o.Start("b")
			pass(2 * time.Minute)
			o.wantFree("while the phones may still bring the call back", 0)
			request := &apipb.EndSessionRequest{User: string(users[1].User())}
			_, err = o.Nodes()[0].API().EndSession(t.Context(), connect.NewRequest(request))
			must(t, err)
			pass(2 * time.Second)
			if members == 2 {
				o.wantFree("after EndSession", 1)
			} else {
				o.wantFree("while two members may still bring the call back", 0)
			}
		})
	}
}

// breakableLine is the network of an app that can crash.
type breakableLine struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	mu     sync.Mutex
	conn   net.Conn
	broken bool
}

func (l *breakableLine) NetDial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken {
		return nil, net.ErrClosed
	}
	l.conn, err = l.dial(ctx, network, address)
	return l.conn, err
}

func (l *breakableLine) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = true
	_ = l.conn.Close()
}
