package node_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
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
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// answering is a link in memory that reports pongs like the link over TCP.
type answering struct {
	*peers.Memory
	*answers
}

type answers struct {
	silentSince atomic.Pointer[time.Time] // nil: all members answer
	reconnects  atomic.Uint32
}

func (answering) Connected(string) bool { return true }

func (l answering) Contact(cluster.Member) (peers.Contact, bool) {
	c := peers.Contact{Connected: true, Silence: time.Second, Reconnects: l.reconnects.Load()}
	if since := l.silentSince.Load(); since != nil {
		c.Silence = time.Since(*since)
	}
	return c, true
}

// answeringFleet starts the nodes a, b and c. The links of the named nodes report pongs.
func answeringFleet(t *testing.T, names ...string) (f *fleet, links *answers) {
	f, links = newFleet(t, peers.NetworkOptions{}), new(answers)
	f.Config.SingleDevice = true
	f.Adjust = func(c *ringfleet.Config) {
		if slices.Contains(names, c.Name) {
			tuned := tuning.Cluster(c.Cluster)
			tuned.Link = answering{tuned.Link.(*peers.Memory), links}
		}
	}
	for _, name := range []string{"a", "b", "c"} {
		f.Start(name)
	}
	time.Sleep(10 * time.Second)
	return f, links
}

func (f *fleet) epochs() string {
	var all []uint64
	for _, n := range f.Nodes() {
		all = append(all, n.Status().Cluster.Epoch)
	}
	return fmt.Sprint(all)
}

func TestLateNodesStayMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := answeringFleet(t, "a", "b", "c")
		defer f.StopAll()
		before := f.epochs()
		f.Gossip.Delay(func(_, _ string) time.Duration { return 3 * time.Second }) // each packet waits for the CPU
		time.Sleep(50 * time.Second)
		f.Gossip.Delay(nil)
		time.Sleep(3 * time.Minute) // longer than a member can stay without the gossip
		if after := f.epochs(); after != before {
			t.Errorf("the epochs have changed from %s to %s", before, after)
		}
	})
}

func TestASilentNodeIsNoticedAsFastAsWithoutPongs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, links := answeringFleet(t, "a", "b", "c")
		defer f.StopAll()
		links.silentSince.Store(new(time.Now()))
		f.Cut("c")
		time.Sleep(6 * time.Second)
		if members := f.Nodes()[0].Status().Cluster.Members; len(members) != 2 {
			t.Errorf("the members are %+v", members)
		}
	})
}

func TestAMemberWithoutGossipGoesAfterTwoMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := answeringFleet(t, "a", "b", "c")
		defer f.StopAll()
		f.Gossip.Lose(func(from, to string) bool { return from == f.Address("c") || to == f.Address("c") })
		for _, other := range []string{"a", "b"} {
			f.Gossip.Cut(f.Address("c"), f.Address(other))
		}
		for _, want := range []int{3, 2} {
			time.Sleep(70 * time.Second)
			if members := f.Nodes()[0].Status().Cluster.Members; len(members) != want {
				t.Errorf("want %d members, got %+v", want, members)
			}
		}
	})
}

// Node c is late, so it keeps the other nodes during a cut in which they remove it.
func TestLogoutsApplyOnANodeThatOnlyTheOthersHadRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, links := answeringFleet(t, "c")
		defer f.StopAll()
		var users []*client.Client
		for i := range 20 {
			options := client.Options{User: invitation.User(fmt.Sprint("user-", i)), Device: "old"}
			users = append(users, testnode.Dial(t, f.Nodes()[2], options))
		}
		time.Sleep(time.Second)
		f.Cut("c")
		time.Sleep(12 * time.Second)
		for _, u := range users[:10] {
			testnode.Dial(t, f.Nodes()[0], client.Options{User: u.User(), Device: "new"})
		}
		for _, u := range users[10:] {
			r := &apipb.EndSessionRequest{User: string(u.User())}
			must(t, f.Nodes()[0], "UserService/EndSession", r, new(apipb.EndSessionResponse))
		}
		time.Sleep(2 * time.Second)
		f.Mend("c")
		for len(f.Nodes()[0].Status().Cluster.Members)+len(f.Nodes()[1].Status().Cluster.Members) < 6 {
			time.Sleep(10 * time.Millisecond)
		}
		links.reconnects.Add(1)
		time.Sleep(10 * time.Second)
		for _, u := range users {
			if u.Connected() {
				t.Errorf("%s is still logged in on the old device", u.User())
			}
		}
	})
}

// cutOffCrowd connects idle users and a call to node c. It returns 20 ms after that node has found itself cut off.
func cutOffCrowd(t *testing.T, idle int) (f *fleet, c *ringfleet.Node, users []*client.Client) {
	f, _ = fleetOfThree(t)
	c = f.Nodes()[2]
	rings := make(chan *client.Call, 1)
	for i := range 2 + idle {
		users = append(users, testnode.Dial(t, c, client.Options{
			User: invitation.User(fmt.Sprint("user-", i)), OnCall: func(c *client.Call) { rings <- c },
		}))
	}
	if _, err := users[0].Call(t.Context(), users[1].User(), client.CallOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := (<-rings).Accept(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	f.Cut("c")
	for !errors.Is(c.Ready(), ringfleet.ErrCutOff) {
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(20 * time.Millisecond)
	return f, c, users
}

func TestANodeThatIsCutOffSendsItsDevicesAwayInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle = 500
		f, c, users := cutOffCrowd(t, idle)
		defer f.StopAll()
		if users[0].Connected() || users[1].Connected() {
			t.Error("a device with a call is still connected")
		}
		caller := users[slices.IndexFunc(users, (*client.Client).Connected)]
		go caller.Call(t.Context(), "somebody", client.CallOptions{}) //nolint:errcheck // no node is left for it
		if synctest.Wait(); caller.Connected() {
			t.Error("a device that has begun a call is still connected")
		}
		time.Sleep(5 * time.Second)
		if left := c.Status().Devices; left < idle*4/10 || left > idle*6/10 {
			t.Errorf("%d devices are left after 5 s", left)
		}
		time.Sleep(6 * time.Second)
		if left := c.Status().Devices; left != 0 {
			t.Errorf("%d devices are left after 11 s", left)
		}
	})
}

func TestIdleDevicesStayIfTheQuorumIsBackSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle = 500
		f, c, users := cutOffCrowd(t, idle)
		defer f.StopAll()
		f.Mend("c")
		for c.Ready() != nil {
			time.Sleep(10 * time.Millisecond)
		}
		synctest.Wait() // the node may have sent a last batch of devices away in this very instant
		stayed := slices.DeleteFunc(users, func(u *client.Client) bool { return !u.Connected() })
		if len(stayed) < idle/3 {
			t.Fatalf("only %d devices have stayed", len(stayed))
		}
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			if slices.ContainsFunc(stayed, func(u *client.Client) bool { return !u.Connected() }) {
				t.Fatal("a device was sent away after the quorum was back")
			}
		}
		asker := testnode.Dial(t, f.Nodes()[0], client.Options{User: "asker"})
		var names []invitation.User
		for _, u := range stayed[:20] {
			names = append(names, u.User())
		}
		presence, err := asker.Presence(t.Context(), names...)
		for _, name := range names {
			if presence[name] != invitation.PresenceOnline {
				t.Fatalf("the other nodes see %v, %v", presence, err)
			}
		}
	})
}
