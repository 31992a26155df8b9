package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// roaming is the carrier of a phone whose node the test chooses.
type roaming struct {
	mu   sync.Mutex
	node *ringfleet.Node
	line *testnode.Line
}

// Dial implements client.Carrier.
func (r *roaming) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line = testnode.NewLine(wire.ReceiverOf(receiver))
	return r.line.Dial(ctx, r.node, login)
}

// moveTo breaks the connection, so that the phone connects to the given node.
func (r *roaming) moveTo(node *ringfleet.Node) {
	r.mu.Lock()
	old := r.line
	r.node = node
	r.mu.Unlock()
	old.Break()
}

// newPushFleet is [newPushCluster] with gossip, so that nodes can stop and die.
func newPushFleet(t *testing.T) (*pushCluster, *fleet) {
	c := &pushCluster{t: t, mock: pushmock.Start(t), store: new(pushmock.Store)}
	f := newFleet(t, peers.NetworkOptions{})
	f.Config.Events = events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}}
	f.Adjust = func(config *ringfleet.Config) { config.Push = push.Config{Apps: c.mock.Apps(), Store: c.store} }
	c.nodes = []*ringfleet.Node{f.Start("a"), f.Start("b"), f.Start("c")}
	for _, n := range c.nodes {
		until(t, "all nodes serve", func() bool { return serving(n) == "a b c" })
	}
	return c, f
}

// received describes the pushes for a token.
func (c *pushCluster) received(token string) string {
	var parts []string
	for _, r := range c.mock.Requests(token) {
		parts = append(parts, fmt.Sprint(r.Payload.Kind, " ", r.Status))
	}
	return strings.Join(parts, ", ")
}

func (c *pushCluster) cancel(local *client.LocalInvitation) {
	c.t.Helper()
	if err := local.Cancel(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

func TestThrottledDeviceDelaysNoOther(t *testing.T) {
	t.Parallel()
	for _, app := range []string{pushmock.FCM, pushmock.Web} {
		c := newPushCluster(t, session.Single)
		alice := testnode.Dial(t, c.nodes[0], client.Options{User: "alice"})
		firstPush := func() (record string) {
			id := c.invite(alice).ID().String()
			until(t, "pushed", func() bool { record = c.pushes(id); return record != "" })
			return record
		}
		c.mock.Script(c.put("phone", app), pushmock.Response{Status: 429, Reason: "QUOTA_EXCEEDED"})
		firstPush()
		if got := firstPush(); !strings.Contains(got, "Paused") {
			t.Errorf("the throttled token: %s", got)
		}
		c.put("phone", app)
		if got := firstPush(); !strings.HasPrefix(got, "ring "+app+" 20") {
			t.Errorf("another token: %s", got)
		}
	}
}

func TestGoodPhoneGetsEveryCallAlthoughANewerTokenIsRejected(t *testing.T) {
	t.Parallel()
	c := newPushCluster(t, session.Single)
	good := c.put("phone", pushmock.FCM)
	c.mock.Script(c.put("newer", pushmock.VoIP), pushmock.Response{Status: 400, Reason: "DeviceTokenNotForTopic"})
	alice := testnode.Dial(t, c.nodes[0], client.Options{User: "alice"})
	for call := range 3 {
		local := c.invite(alice)
		c.mock.Wait(good, 2*call+1)
		c.cancel(local)
		c.mock.Wait(good, 2*call+2)
		until(t, "the rejection is stored", func() bool { return strings.Contains(c.registrations(), "NotForTopic") })
	}
}

func TestNoRingAfterTheCloseOfACallThatHasMoved(t *testing.T) {
	t.Parallel()
	c := newPushCluster(t, session.Single)
	token := c.put("phone", pushmock.FCM)
	c.mock.Script(token, pushmock.Response{Status: 503, Reason: "UNAVAILABLE"})
	phone := &roaming{node: c.nodes[0]}
	local := c.invite(testnode.Dial(t, phone, client.Options{User: "alice"}))
	id := local.ID().String()
	c.await("ring android 503 UNAVAILABLE", func() string { return c.pushes(id) })
	phone.moveTo(c.nodes[1])
	c.mock.Wait(token, 2)
	c.cancel(local)
	c.mock.Wait(token, 3)
	until(t, "the first node has retried or dropped its ring", func() bool {
		list, records := new(apipb.ListPushesResponse), 0
		must(t, c.nodes[0], "PushService/ListPushes", &apipb.ListPushesRequest{InvitationId: id}, list)
		for _, r := range list.GetPushes() {
			if r.GetNode() == "a" {
				records++
			}
		}
		return records > 1
	})
	if got := c.received(token); got != "ring 503, ring 200, close 200" {
		t.Errorf("the provider has received %s", got)
	}
}

func TestCloseNeedsNoDatabase(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*fleet, ...string){
		"same node": nil, "drain": (*fleet).Stop, "kill": (*fleet).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, f := newPushFleet(t)
			token := c.put("phone", pushmock.FCM)
			phone := &roaming{node: c.nodes[0]}
			local := c.invite(testnode.Dial(t, phone, client.Options{User: "alice"}))
			c.await("ring android 200", func() string { return c.pushes(local.ID().String()) })
			c.store.Fail(errors.New("connection refused"))
			if lose != nil {
				lose(f, "a")
				phone.moveTo(c.nodes[1])
			}
			c.cancel(local)
			c.await("ring 200, close 200", func() string { return c.received(token) })
		})
	}
}

func TestCloseOutlivesItsNode(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*fleet, ...string){"drain": (*fleet).Stop, "kill": (*fleet).Kill} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, f := newPushFleet(t)
			token := c.put("phone", pushmock.FCM)
			c.mock.Script(token, pushmock.Response{}, pushmock.Response{
				Status: 503, Reason: "UNAVAILABLE", Header: map[string][]string{"Retry-After": {"120"}},
			})
			local := c.invite(testnode.Dial(t, c.nodes[0], client.Options{User: "alice"}))
			c.mock.Wait(token, 1)
			c.cancel(local)
			c.await("ring android 200, close android 503 UNAVAILABLE", func() string { return c.pushes(local.ID().String()) })
			lose(f, "a")
			if p := c.mock.Wait(token, 3)[2].Payload; p.Kind != push.Close || !p.Missed || p.Caller != "alice" {
				t.Errorf("the last push is %+v", p)
			}
		})
	}
}
