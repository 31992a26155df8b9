package node_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
)

// machine is a node as phones reach it over the network. When it has vanished, it drops all packets.
type machine struct {
	loadBalancer
	vanished atomic.Bool
}

// dial connects to the machine over a line with a delay in each direction.
func (m *machine) dial(ctx context.Context, delay time.Duration) (net.Conn, error) {
	time.Sleep(2 * delay)
	if m.vanished.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	node, err := m.loadBalancer.dial(ctx, "", "")
	if err != nil {
		return nil, err
	}
	phone, ours := net.Pipe()
	go m.forward(node, ours, delay)
	go m.forward(ours, node, delay)
	return phone, nil
}

func (m *machine) forward(to, from net.Conn, delay time.Duration) {
	type packet struct {
		data []byte
		at   time.Time
	}
	packets := make(chan packet, 1_000)
	go func() {
		defer close(packets)
		for b := make([]byte, 4<<10); ; {
			n, err := from.Read(b)
			if err != nil {
				return
			}
			packets <- packet{append([]byte(nil), b[:n]...), time.Now().Add(delay)}
		}
	}()
	for p := range packets {
		if time.Sleep(time.Until(p.at)); !m.vanished.Load() {
			_, _ = to.Write(p.data) // the other side may have closed
		}
	}
	if !m.vanished.Load() {
		to.Close()
	}
}

// vanishingFleet is a cluster of the nodes a, b and c, of which a can vanish.
type vanishingFleet struct {
	*fleet
	machines map[string]*machine
	delay    time.Duration // between a phone and a node
	balanced bool          // phones have one URL, and a load balancer that does not notice the loss chooses the node
}

func (f *vanishingFleet) startAll(t *testing.T) {
	f.machines = map[string]*machine{}
	for _, name := range []string{"a", "b", "c"} {
		f.machines[name] = new(machine)
		f.machines[name].serve(t, f.Start(name))
	}
	t.Cleanup(f.StopAll)
	time.Sleep(10 * time.Second)
}

func (f *vanishingFleet) vanish() {
	f.machines["a"].vanished.Store(true)
	f.Kill("a")
}

// phone connects a user to a node with the default settings. After the loss of node a, its first attempt to reconnect
// goes to node a.
func (f *vanishingFleet) phone(t *testing.T, node string, options client.Options) *client.Client {
	carrier := &client.WebSocket{URLs: []string{"ws://one", "ws://two", "ws://three"}}
	if f.balanced {
		carrier.URLs = carrier.URLs[:1]
	}
	var triedLost atomic.Bool
	carrier.NetDial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		to := "b"
		switch {
		case !f.machines["a"].vanished.Load(): // also when a node moves the phone to even out the load
			to = node
		case !triedLost.Swap(true):
			to = "a"
		}
		return f.machines[to].dial(ctx, f.delay)
	}
	return dial(t, carrier, options)
}

// TestMachineVanishes: a node's machine vanishes, and no connection breaks. Calls are sent and accepted at every moment
// around that, by phones on that node and on others. Both sides get ACCEPTED.
func TestMachineVanishes(t *testing.T) {
	for name, f := range map[string]*vanishingFleet{
		"near":              {},
		"distant":           {delay: 200 * time.Millisecond},
		"behind a balancer": {delay: 20 * time.Millisecond, balanced: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f.fleet = newFleet(t, peers.NetworkOptions{})
				f.startAll(t)
				const vanishAt = 6 * time.Second
				var calls sync.WaitGroup
				begin := make(chan struct{})
				for _, nodes := range [][2]string{{"a", "b"}, {"b", "a"}, {"a", "a"}} {
					for ringsAt := time.Second; ringsAt < vanishAt+3*time.Second; ringsAt += 250 * time.Millisecond {
						if nodes[1] == "a" && ringsAt > vanishAt-time.Second {
							continue // the callee is idle at the loss: see TestIdlePhoneOfAVanishedMachine
						}
						name := fmt.Sprintf("%s-%s-%v", nodes[0], nodes[1], ringsAt)
						rings := make(chan *client.RemoteInvitation, 1)
						callee := f.phone(t, nodes[1], client.Options{
							User: invitation.User("callee-" + name), OnRemoteInvitation: func(r *client.RemoteInvitation) { rings <- r },
						})
						caller := f.phone(t, nodes[0], client.Options{User: invitation.User("caller-" + name)})
						calls.Go(func() {
							<-begin
							time.Sleep(ringsAt)
							callAndAccept(t, caller.NewLocalInvitation(callee.User()), rings)
						})
					}
				}
				close(begin)
				time.Sleep(vanishAt)
				f.vanish()
				calls.Wait()
			})
		})
	}
}

// callAndAccept sends a call, which the callee accepts after it has rung for 3 s.
func callAndAccept(t *testing.T, call *client.LocalInvitation, rings <-chan *client.RemoteInvitation) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_ = call.Send(ctx) // the states below say what has failed
	select {
	case <-ctx.Done():
		t.Errorf("the call to %s never rang, and is %v", call.Callee(), call.State())
	case r := <-rings:
		time.Sleep(3 * time.Second)
		_, _, _ = r.Accept(ctx, ""), r.Wait(ctx), call.Wait(ctx) // likewise
		if call.State() != invitation.LocalAcceptedByRemote || r.State() != invitation.RemoteAccepted {
			t.Errorf("the call to %s ended as %v (%v) and %v (%v)",
				call.Callee(), call.State(), call.Reason(), r.State(), r.Reason())
		}
	}
}

// TestIdlePhoneOfAVanishedMachine: an idle phone does not notice the loss of its node for half a minute. The back end
// gets callee_offline for a call to it, and the phone rings after the push.
func TestIdlePhoneOfAVanishedMachine(t *testing.T) {
	for _, seconds := range []int{0, 1, 2, 4, 7, 12} {
		after := time.Duration(seconds) * time.Second
		t.Run(after.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backEnd{}
				f := &vanishingFleet{fleet: newFleet(t, peers.NetworkOptions{})}
				f.Config.Events = b.config()
				f.startAll(t)
				alice := f.phone(t, "b", client.Options{User: "alice"})
				const users = 12 // so that each node has some of them in its part of the directory
				var idle []*client.Client
				rings := make([]chan *client.RemoteInvitation, users)
				for i := range users {
					rings[i] = make(chan *client.RemoteInvitation, 1)
					idle = append(idle, f.phone(t, "a", client.Options{
						User:               invitation.User(fmt.Sprint("user", i)),
						OnRemoteInvitation: func(r *client.RemoteInvitation) { rings[i] <- r },
					}))
				}
				time.Sleep(time.Second)
				f.vanish()
				time.Sleep(after)
				var calls sync.WaitGroup
				for i, phone := range idle {
					calls.Go(func() { callAndAccept(t, alice.NewLocalInvitation(phone.User()), rings[i]) })
				}
				began := time.Now()
				offline := func() int { return strings.Count(b.kinds(), "callee_offline") }
				for offline() < users && time.Since(began) < 13*time.Second {
					time.Sleep(100 * time.Millisecond)
				}
				t.Logf("callee_offline came after %v", time.Since(began))
				if n := offline(); n != users {
					t.Errorf("the back end got callee_offline for %d of %d calls", n, users)
				}
				for _, phone := range idle {
					if !phone.Connected() {
						t.Errorf("%s has noticed the loss, although it is idle", phone.User())
					}
					phone.Reconnect()
				}
				calls.Wait()
			})
		})
	}
}
