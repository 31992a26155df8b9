package node_test

import (
	"errors"
	"flag"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

// groupCalls is how often a team is called over WebSockets.
var groupCalls = flag.Int("group-calls", testmain.Pick(2, 5), "how often TestGroupOverWebSockets calls its team")

// team is a caller with the phones of some users, of whom some accept as soon as all ring.
type team struct {
	alice *client.Client
	users []invitation.User
	mu    sync.Mutex
	calls map[invitation.User]*client.RemoteInvitation
}

func newTeam(t *testing.T, node client.Carrier, size int) *team {
	t.Helper()
	team := &team{
		alice: dial(t, node, client.Options{User: "alice"}), calls: map[invitation.User]*client.RemoteInvitation{},
	}
	for i := range size {
		user := invitation.User(fmt.Sprint("member ", i))
		team.users = append(team.users, user)
		dial(t, node, client.Options{User: user, OnRemoteInvitation: func(r *client.RemoteInvitation) {
			team.mu.Lock()
			defer team.mu.Unlock()
			team.calls[user] = r
		}})
	}
	return team
}

// call returns the invitation that a member was shown.
func (m *team) call(user invitation.User) *client.RemoteInvitation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.calls[user]
}

// TestGroup: alice calls a team of 100. All phones ring at once, two callees accept at the same moment, and one of them
// has the call. All others stop ringing, with the reason.
func TestGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{}
		config.UserLimits.MaxOutgoing, config.UserLimits.SendRate, config.UserLimits.SendBurst = 100, 1, 1 // it counts as one send
		team := newTeam(t, start(t, config), 100)
		group := team.alice.NewGroupInvitation(team.users...)
		_, _ = group.SetContent("a leak"), group.SetChannelID("room-7") // it is not sent yet
		if err := group.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		for _, u := range team.users {
			if r := team.call(u); r == nil || r.Content() != "a leak" || r.ChannelID() != "room-7" {
				t.Fatalf("%s was shown %+v", u, r)
			}
		}
		if got := group.State(); got != invitation.LocalReceivedByRemote {
			t.Errorf("while it rings the group is %v", got)
		}
		for _, u := range team.users[3:5] {
			go func() { _ = team.call(u).Accept(t.Context(), string(u)) }() // one of the accepts gets ALREADY_END
		}
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		accepted := 0
		for _, u := range team.users {
			switch r := team.call(u); {
			case r.State() == invitation.RemoteAccepted:
				accepted++
				if l := group.Accepted(); l == nil || l.Callee() != u || l.Response() != string(u) {
					t.Errorf("%s has accepted, and the group says %+v", u, l)
				}
			case r.State() != invitation.RemoteCanceled || r.Reason() != invitation.AnsweredElsewhere:
				t.Errorf("%s was told %v %v", u, r.State(), r.Reason())
			}
		}
		if err := group.Wait(t.Context()); err != nil || accepted != 1 || group.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("%d have accepted, and the group is %v, %v", accepted, group.State(), err)
		}
		if err := group.Add(t.Context(), "bob"); !errors.Is(err, invitation.AlreadyEnd) {
			t.Errorf("one more callee after the end: got %v", err)
		}
	})
}

// TestGroupOverWebSockets: a team is called, and two answer at the same moment, again and again. Each time one has the
// call, and the others stop ringing at once. For a team of 1,000, only MaxOutgoing has to be raised.
func TestGroupOverWebSockets(t *testing.T) {
	t.Parallel()
	often, large := ringfleet.Config{}, ringfleet.Config{}
	often.UserLimits.SendBurst = 1e6 // enough for all calls, however fast the machine is
	large.UserLimits.MaxOutgoing = 1_000
	t.Run("100 callees", func(t *testing.T) { callTeam(t, 100, *groupCalls, often) })
	t.Run("a large team", func(t *testing.T) { callTeam(t, testmain.Pick(300, 1_000), 1, large) })
}

func callTeam(t *testing.T, size, times int, config ringfleet.Config) {
	config.ClientAddress = "127.0.0.1:0"
	node := start(t, config)
	carrier := &client.WebSocket{URLs: []string{"ws://" + node.ClientAddress().String()}}
	alice, rings := dial(t, carrier, client.Options{User: "alice"}), make(chan *client.RemoteInvitation, size)
	var users []invitation.User
	for i := range size {
		users = append(users, invitation.User(fmt.Sprint("member ", i)))
		dial(t, carrier, client.Options{User: users[i], OnRemoteInvitation: func(r *client.RemoteInvitation) { rings <- r }})
	}
	var ringing, quiet time.Duration
	for range times {
		group, calls, sent := alice.NewGroupInvitation(users...), []*client.RemoteInvitation(nil), time.Now()
		if err := group.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range size {
			calls = append(calls, <-rings)
		}
		ringing = max(ringing, time.Since(sent))
		answered := time.Now()
		for _, r := range calls[:2] {
			go func() { _ = r.Accept(t.Context(), "") }() // one of the accepts gets ALREADY_END
		}
		accepted := 0
		for _, r := range calls {
			if err := r.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			if r.State() == invitation.RemoteAccepted {
				accepted++
			} else if r.Reason() != invitation.AnsweredElsewhere {
				t.Errorf("%v %v", r.State(), r.Reason())
			}
		}
		quiet = max(quiet, time.Since(answered))
		if err := group.Wait(t.Context()); err != nil || accepted != 1 {
			t.Errorf("%d have accepted; %v", accepted, err)
		}
	}
	t.Logf("%d times one has accepted. All rang after %v at most, and the others were quiet %v after the first answer",
		times, ringing, quiet)
}

// TestGroupChanges: callees are added and removed while the call rings, and called again after a refusal.
func TestGroupChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		team := newTeam(t, start(t, ringfleet.Config{}), 3)
		a, b, c := team.users[0], team.users[1], team.users[2]
		group := team.alice.NewGroupInvitation(a, b)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
			synctest.Wait()
		}
		must(group.Send(ctx))
		must(group.Add(ctx, c))
		must(group.Remove(ctx, b))
		if r := team.call(b); r.State() != invitation.RemoteCanceled || r.Reason() != invitation.CallerCanceled {
			t.Errorf("the removed callee got %v %v", r.State(), r.Reason())
		}
		first := team.call(a)
		must(first.Refuse(ctx, "later"))
		must(group.Add(ctx, a))
		if again := team.call(a); again == first || again.State() != invitation.RemoteInvitationReceived {
			t.Errorf("who has refused is not called again: %v", again.State())
		}
		if err := group.Add(ctx, "a\tb"); !errors.Is(err, invitation.InvalidArgument) {
			t.Errorf("a malformed callee: got %v", err)
		}
		must(group.Cancel(ctx))
		if err := group.Wait(ctx); err != nil || group.State() != invitation.LocalCanceled {
			t.Errorf("after the cancel the group is %v, %v", group.State(), err)
		}
		for _, u := range []invitation.User{a, c} {
			if r := team.call(u); r.State() != invitation.RemoteCanceled {
				t.Errorf("%s was told %v", u, r.State())
			}
		}
	})
}

// TestOpenGroup: everybody may join, and each callee has an outcome of its own.
func TestOpenGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		team := newTeam(t, start(t, ringfleet.Config{}), 3)
		group := team.alice.NewGroupInvitation(team.users...)
		if err := errors.Join(group.SetOpen(), group.Send(ctx)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for i, u := range team.users {
			answer := team.call(u).Accept
			if i == 1 {
				answer = team.call(u).Refuse
			}
			if err := answer(ctx, ""); err != nil {
				t.Error(err)
			}
		}
		if err := group.Wait(ctx); err != nil || group.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the group is %v, %v", group.State(), err)
		}
		want := []invitation.LocalState{
			invitation.LocalAcceptedByRemote, invitation.LocalRefusedByRemote, invitation.LocalAcceptedByRemote,
		}
		for i, l := range group.Invitations() {
			if l.State() != want[i] {
				t.Errorf("%s: %v, want %v", l.Callee(), l.State(), want[i])
			}
		}
	})
}

// TestGroupOverBound: the limit is two calls at once per user. For a larger group the error names the callees that are
// not called, and the other callees' phones ring.
func TestGroupOverBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{}
		config.UserLimits.MaxOutgoing = 2
		team := newTeam(t, start(t, config), 3)
		group := team.alice.NewGroupInvitation(team.users...)
		err := group.Send(t.Context())
		if e, _ := errors.AsType[*client.CalleeError](err); e == nil || e.Callee != team.users[2] ||
			!errors.Is(err, invitation.LimitExceeded) {
			t.Errorf("got %v", err)
		}
		time.Sleep(2 * time.Minute) // nobody answers
		if err := group.Wait(t.Context()); err != nil || group.State() != invitation.LocalFailure ||
			len(group.Invitations()) != 2 {
			t.Errorf("the group is %v with %d callees, %v", group.State(), len(group.Invitations()), err)
		}
	})
}

// TestOpenGroupGoesOn: an open group takes another callee after all its callees have answered, provided that at least
// one has accepted.
func TestOpenGroupGoesOn(t *testing.T) {
	for _, accepts := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			team := newTeam(t, start(t, ringfleet.Config{}), 2)
			group := team.alice.NewGroupInvitation(team.users[0])
			succeed(t, group.SetOpen(), group.Send(t.Context()))
			time.Sleep(time.Second)
			answer := team.call(team.users[0]).Refuse
			if accepts {
				answer = team.call(team.users[0]).Accept
			}
			succeed(t, answer(t.Context(), ""), group.Wait(t.Context()))
			err := group.Add(t.Context(), team.users[1])
			if !accepts {
				if !errors.Is(err, invitation.AlreadyEnd) {
					t.Errorf("after a refusal Add returns %v", err)
				}
				return
			}
			succeed(t, err)
			time.Sleep(time.Second)
			select {
			case <-group.Done():
				t.Error("the group is done while it rings")
			default:
			}
			succeed(t, team.call(team.users[1]).Accept(t.Context(), ""), group.Wait(t.Context()))
			if got := group.Invitations()[1].State(); got != invitation.LocalAcceptedByRemote {
				t.Errorf("the added invitation is %v", got)
			}
		})
	}
}

// TestCallerIsInTheTeam: the caller is left out, like a duplicate.
func TestCallerIsInTheTeam(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		team := newTeam(t, start(t, ringfleet.Config{}), 1)
		group := team.alice.NewGroupInvitation("alice", team.users[0])
		succeed(t, group.Send(t.Context()), group.Add(t.Context(), "alice"))
		time.Sleep(time.Second)
		if len(group.Invitations()) != 1 || team.call(team.users[0]) == nil {
			t.Errorf("%d users are called", len(group.Invitations()))
		}
	})
}
