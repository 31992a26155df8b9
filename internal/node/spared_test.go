package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// pongBoard has the state of the links of a fleet in which node c may be late or silent.
type pongBoard struct {
	patienceOfC time.Duration

	mu       sync.Mutex
	views    map[string]cluster.View // the peers of each node
	silentAt time.Time               // since when no pong passes between c and the other nodes; zero: all pongs pass
}

func (b *pongBoard) setSilentAt(at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silentAt = at
}

// boardLink is a link in memory. Like the link over TCP, it is connected only to nodes that list its own node.
type boardLink struct {
	*peers.Memory

	board *pongBoard
	self  string
}

func (l boardLink) SetPeers(members []cluster.Member) {
	l.board.mu.Lock()
	defer l.board.mu.Unlock()
	l.board.views[l.self] = cluster.NewView(0, members...)
}

func (l boardLink) Connected(name string) bool {
	l.board.mu.Lock()
	defer l.board.mu.Unlock()
	_, listed := l.board.views[name].Member(l.self)
	return listed
}

func (l boardLink) Contact(m cluster.Member) (peers.Contact, bool) {
	c := peers.Contact{Connected: l.Connected(m.Name)}
	l.board.mu.Lock()
	defer l.board.mu.Unlock()
	if m.Name == "c" {
		c.Patience = l.board.patienceOfC
	}
	withC := m.Name == "c" || l.self == "c"
	if withC && !l.board.silentAt.IsZero() {
		c.Silence = time.Since(l.board.silentAt)
	}
	return c, c.Connected
}

// boardFleet starts the nodes a, b and c.
func boardFleet(t *testing.T, patienceOfC time.Duration) (*fleet, *pongBoard) {
	f := newFleet(t, peers.NetworkOptions{})
	board := &pongBoard{patienceOfC: patienceOfC, views: map[string]cluster.View{}}
	f.Adjust = func(c *ringfleet.Config) {
		tuned := tuning.Cluster(c.Cluster)
		tuned.Link = boardLink{tuned.Link.(*peers.Memory), board, c.Name}
	}
	for _, name := range []string{"a", "b", "c"} {
		f.Start(name)
	}
	time.Sleep(10 * time.Second)
	return f, board
}

// The callees accept at the moment of the loss, which leaves the least time. Each call has a caller and a callee on
// any of the three nodes, and several calls have each such placement, so that the owners of the users vary, too.
func TestNoAcceptIsLostWithANodeThatWasLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, board := boardFleet(t, 20*time.Second)
		defer f.StopAll()
		var stranded []*roaming
		unplugged := make(chan struct{})
		connect := func(user string, node *ringfleet.Node) *client.Client {
			phone := &roaming{node: node}
			if node.Name() == "c" {
				stranded = append(stranded, phone)
			}
			return testnode.Dial(t, phone, client.Options{
				User: invitation.User(user),
				OnRemoteInvitation: func(r *client.RemoteInvitation) {
					go func() {
						<-unplugged
						_ = r.Accept(context.Background(), "")
					}()
				},
			})
		}
		var sent []*client.LocalInvitation
		for i := range 180 {
			callee := connect(fmt.Sprint("callee-", i), f.Nodes()[i%3])
			call := connect(fmt.Sprint("caller-", i), f.Nodes()[i/3%3]).NewLocalInvitation(callee.User())
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			sent = append(sent, call)
		}
		time.Sleep(time.Second)
		for _, phone := range stranded {
			phone.fallSilent()
		}
		board.setSilentAt(time.Now())
		f.Kill("c")
		close(unplugged)
		time.Sleep(5 * time.Second) // a phone needs that long to give up a silent connection
		for i, phone := range stranded {
			phone.moveTo(f.Nodes()[i%2])
		}
		time.Sleep(time.Minute)
		lost := map[invitation.Reason]int{}
		for _, call := range sent {
			if call.State() != invitation.LocalAcceptedByRemote {
				lost[call.Reason()]++
			}
		}
		if len(lost) > 0 {
			t.Errorf("these of %d calls were lost: %v", len(sent), lost)
		}
	})
}

// fallSilent makes the connection carry nothing more.
func (r *roaming) fallSilent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line.Silence()
}

// setGossipOfC opens or closes the gossip port of node c for the nodes a and b, and for the next node that starts.
func (f *fleet) setGossipOfC(open bool) {
	set := f.Gossip.Cut
	if open {
		set = f.Gossip.Mend
	}
	for _, other := range []string{f.Address("a"), f.Address("b"), "10.0.0.4:7946"} {
		set(f.Address("c"), other)
		set(other, f.Address("c"))
	}
}

// expectOneList checks the serving members of each node that is ready.
func (f *fleet) expectOneList(want string) {
	f.t.Helper()
	for _, n := range f.Nodes() {
		if got := serving(n); n.Ready() == nil && got != want {
			f.t.Errorf("%s is ready with the members %q, want %q", n.Name(), got, want)
		}
	}
}

func TestOneListAfterAChangeThatASparedMemberMisses(t *testing.T) {
	join := func(f *fleet) { f.Start("d") }
	drain := func(node int) func(*fleet) {
		return func(f *fleet) {
			if err := f.Nodes()[node].Drain(f.t.Context()); err != nil {
				f.t.Error(err)
			}
		}
	}
	for name, c := range map[string]struct {
		after          time.Duration
		change         func(*fleet)
		closed, opened string // the serving members while the port is closed, and afterwards
	}{
		"d joins":                    {20 * time.Second, join, "a b d", "a b c d"},
		"d joins before c is spared": {0, join, "a b d", "a b c d"},
		"b drains":                   {20 * time.Second, drain(1), "a", "a c"},
		"c drains":                   {20 * time.Second, drain(2), "a b", "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, _ := boardFleet(t, 0)
				defer f.StopAll()
				f.setGossipOfC(false)
				time.Sleep(c.after)
				c.change(f)
				time.Sleep(max(6*time.Second, 20*time.Second-c.after))
				f.expectOneList(c.closed)
				if err := f.Nodes()[0].Ready(); errors.Is(err, ringfleet.ErrCutOff) {
					t.Error("a is cut off")
				}
				f.setGossipOfC(true)
				time.Sleep(15 * time.Second)
				f.expectOneList(c.opened)
			})
		})
	}
}

// An autoscaler adds a node just when the other nodes are short of CPU time.
func TestAJoinDoesNotRemoveALateMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := boardFleet(t, 10*time.Second)
		defer f.StopAll()
		f.setGossipOfC(false)
		time.Sleep(20 * time.Second)
		f.Start("d")
		time.Sleep(40 * time.Second)
		if got := serving(f.Nodes()[0]); got != "a b c d" {
			t.Errorf("a has the members %q", got)
		}
		f.setGossipOfC(true)
		time.Sleep(15 * time.Second)
		f.expectOneList("a b c d")
	})
}
