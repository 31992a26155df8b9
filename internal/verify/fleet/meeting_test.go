package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// meeting is a group call of three users, whose phones accept every call.
type meeting struct {
	*testCluster
	nodes                []*fleet.Node // the phones may use any of them
	first, second, third invitation.User

	gone   atomic.Bool // the phones do not connect again
	id     invitation.ID
	phones map[invitation.User]*client.Client
	calls  map[invitation.User]*client.Call // of the users who must be in the call now
	rings  map[invitation.User]chan *client.Call
}

// newMeeting logs in three users whose names begin with name.
func (b *testCluster) newMeeting(name string, nodes ...*fleet.Node) *meeting {
	b.Helper()
	m := &meeting{
		testCluster: b,
		nodes:       nodes,
		first:       invitation.User(name + "-first"),
		second:      invitation.User(name + "-second"),
		third:       invitation.User(name + "-third"),
		phones:      map[invitation.User]*client.Client{},
		calls:       map[invitation.User]*client.Call{},
		rings:       map[invitation.User]chan *client.Call{},
	}
	for _, user := range []invitation.User{m.first, m.second, m.third} {
		m.login(user)
	}
	return m
}

func (m *meeting) must(what string, err error) {
	m.Helper()
	if err != nil {
		m.Fatalf("the call of %s: %s: %v", m.first, what, err)
	}
}

func (m *meeting) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if m.gone.Load() {
		return nil, errors.New("the phone is off")
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (m *meeting) login(user invitation.User) {
	m.Helper()
	carrier := carrierOf(user, m.nodes...)
	carrier.NetDial = m.dial
	rings := make(chan *client.Call, 1)
	m.rings[user] = rings
	m.phones[user] = testnode.Dial(m.T, carrier, client.Options{
		User: user, Device: "phone", Groups: true, OnCall: func(c *client.Call) { rings <- c },
	})
}

// accept waits until the user's phone rings, and until its accept has succeeded.
func (m *meeting) accept(user invitation.User) {
	m.Helper()
	ctx := within(m.T, limit)
	select {
	case m.calls[user] = <-m.rings[user]:
	case <-ctx.Done():
		m.Fatalf("the phone of %s does not ring", user)
	}
	m.must("accept", m.calls[user].Accept(ctx, ""))
	m.awaitAnswer(user)
}

func (m *meeting) awaitAnswer(user invitation.User) {
	m.Helper()
	if answer, err := m.calls[user].Answered(within(m.T, limit)); err != nil || !answer.Accepted() {
		m.Fatalf("%s has the answer %+v, %v", user, answer, err)
	}
}

// beginPair makes a call of two.
func (m *meeting) beginPair() {
	m.Helper()
	out, err := m.phones[m.first].Call(within(m.T, limit), m.second, client.CallOptions{})
	m.must("call", err)
	m.calls[m.first] = out
	m.accept(m.second)
	m.awaitAnswer(m.first)
}

// beginByAdd makes a call of two, and adds the third user.
func (m *meeting) beginByAdd() {
	m.Helper()
	m.beginPair()
	m.add(m.first, m.third)
	m.id = m.calls[m.third].GroupID()
}

// beginOpen makes an open call.
func (m *meeting) beginOpen() {
	m.Helper()
	out, err := m.phones[m.first].CallOpen(within(m.T, limit), []invitation.User{m.second, m.third}, client.CallOptions{})
	m.must("call", err)
	m.calls[m.first] = out
	m.accept(m.second)
	m.accept(m.third)
	m.id = m.calls[m.third].GroupID()
}

func (m *meeting) add(member, guest invitation.User) {
	m.Helper()
	ctx, from := within(m.T, limit), m.calls[member]
	added := make(chan struct{})
	go func() {
		_, err := from.Add(ctx, guest, client.CallOptions{})
		if err != nil { // reported here, because the guest's phone may never ring
			m.Errorf("%s adds %s: %v", member, guest, err)
		}
		close(added)
	}()
	m.accept(guest)
	<-added
}

func (m *meeting) leave(user invitation.User) {
	m.Helper()
	m.calls[user].HangUp("")
	m.awaitEnd(user)
}

func (m *meeting) awaitEnd(user invitation.User) {
	m.Helper()
	if end, err := m.calls[user].Ended(within(m.T, limit)); err != nil || end.Reason != invitation.CallHungUp {
		m.Fatalf("%s has the end %+v, %v", user, end, err)
	}
	delete(m.calls, user)
}

// rejoin returns to an open call. After a change of members it takes a while until the call is listed again.
func (m *meeting) rejoin(user invitation.User) {
	m.Helper()
	m.must("join", fleet.Until(within(m.T, limit), func(ctx context.Context) (err error) {
		m.calls[user], err = m.phones[user].Join(ctx, m.id)
		return err
	}))
}

// check waits until each member lists exactly the other members as connected. Each then sends a text to all.
func (m *meeting) check(text string) {
	m.Helper()
	users := slices.Sorted(maps.Keys(m.calls))
	for _, user := range users {
		m.must(text, fleet.Until(within(m.T, limit), func(context.Context) error { return m.checkRoster(user, users) }))
	}
	for _, from := range users {
		m.must(text, m.calls[from].Send(text))
		for _, to := range users {
			if to == from {
				continue
			}
			if got, err := m.calls[to].Receive(within(m.T, limit)); err != nil || got.Text != text {
				m.Fatalf("%s: %s has received %+v from %s, %v", text, to, got, from, err)
			}
		}
	}
}

func (m *meeting) checkRoster(user invitation.User, want []invitation.User) error {
	call, present := m.calls[user], []invitation.User{user}
	for _, o := range call.Members() {
		if o.State == invitation.MemberLeft {
			continue
		}
		if o.State != invitation.MemberConnected || o.LegID == 0 {
			return fmt.Errorf("%s has the member %+v", user, o)
		}
		present = append(present, o.User)
	}
	slices.Sort(present)
	if !slices.Equal(present, want) {
		return fmt.Errorf("%s, whose call is %v, has the members %v, want %v", user, call.State(), present, want)
	}
	if call.GroupID() != m.id {
		return errors.New("the id of the call has changed")
	}
	return nil
}

// end lets two users hang up, which ends the call of the third. All then close their apps.
func (m *meeting) end() {
	m.Helper()
	m.leave(m.first)
	m.leave(m.second)
	m.awaitEnd(m.third)
	for _, phone := range m.phones {
		m.must("close", phone.Close())
	}
}
