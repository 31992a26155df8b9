package client

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// instantNode answers every call at once, within Say, and does not allocate: benchmarks count the client's allocations
// only.
type instantNode struct {
	receiver wire.Receiver
	answer   protocol.Answer
	notices  [4]protocol.Notice
	downs    [4]protocol.Down
}

func (i *instantNode) Dial(_ context.Context, _ invitation.Login, receiver Receiver) (Link, error) {
	i.receiver = wire.ReceiverOf(receiver)
	for n := range i.downs {
		i.downs[n] = protocol.Down{Notice: &i.notices[n]}
	}
	wire.ReceiverOf(receiver).Receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: 1}})
	return i, nil
}

func (*instantNode) Request(context.Context, wire.RequestBody) (wire.ReplyBody, error) {
	return nil, errors.ErrUnsupported
}

func (i *instantNode) Close() error { return nil }

func (i *instantNode) Say(up protocol.Up) error {
	switch {
	case up.Call == nil:
	case up.Call.Request == protocol.Send:
		id := invitation.NewID("alice", "phone", up.Call.Key)
		n := protocol.Notice{ID: id, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote}
		i.notices[0] = n
		i.answer = protocol.Answer{RequestID: up.Call.RequestID, ID: id, Notice: &i.notices[0]}
		i.receiver.Receive(protocol.Down{Answer: &i.answer})
		n.Local = invitation.LocalReceivedByRemote
		i.notify(1, n)
		n.Confirm = "desk"
		i.notify(2, n)
		n.Local, n.Confirm, n.Verdict, n.Settled = invitation.LocalAcceptedByRemote, "", true, true
		i.notify(3, n)
	case up.Call.Request == protocol.Accept:
		i.answer = protocol.Answer{RequestID: up.Call.RequestID, ID: up.Call.ID}
		i.receiver.Receive(protocol.Down{Answer: &i.answer})
		i.notify(1, protocol.Notice{
			ID: up.Call.ID, Side: invitation.Callee, Remote: invitation.RemoteAccepted, Settled: true,
		})
	}
	return nil
}

func (i *instantNode) notify(n int, notice protocol.Notice) {
	i.notices[n] = notice
	i.receiver.Receive(i.downs[n])
}

// caller returns a function that makes one complete call on the caller's side.
func caller(tb testing.TB) func() {
	ended := make(chan struct{}, 1)
	c, err := Dial(tb.Context(), new(instantNode), Options{User: "alice", Device: "phone", OnEvent: func(ev Event) {
		if ev.Kind == LocalInvitationAccepted {
			ended <- struct{}{}
		}
	}})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = c.Close() })
	ctx := tb.Context()
	return func() {
		if err := c.NewLocalInvitation("bob").Send(ctx); err != nil {
			tb.Fatal(err)
		}
		<-ended
	}
}

// callee returns a function that answers one complete call on the callee's side.
func callee(tb testing.TB) func() {
	ended := make(chan struct{}, 1)
	i := new(instantNode)
	ctx := tb.Context()
	c, err := Dial(ctx, i, Options{
		User: "alice", Device: "phone",
		OnRemoteInvitation: func(r *RemoteInvitation) { _ = r.Accept(ctx, "") },
		OnEvent: func(ev Event) {
			if ev.Kind == RemoteInvitationAccepted {
				ended <- struct{}{}
			}
		},
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = c.Close() })
	id := invitation.ID{}
	return func() {
		for b := range id {
			if id[b]++; id[b] != 0 {
				break
			}
		}
		i.notify(0, protocol.Notice{
			ID: id, Side: invitation.Callee, Peer: "bob", Remote: invitation.RemoteInvitationReceived,
		})
		<-ended
	}
}

// BenchmarkCaller is a complete accepted call on the caller's side, without the node's work.
func BenchmarkCaller(b *testing.B) {
	call := caller(b)
	b.ReportAllocs()
	for b.Loop() {
		call()
	}
}

// BenchmarkCallee is the same on the callee's side.
func BenchmarkCallee(b *testing.B) {
	call := callee(b)
	b.ReportAllocs()
	for b.Loop() {
		call()
	}
}

func TestAllocations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	for name, tt := range map[string]struct {
		call func()
		most float64
	}{
		"caller": {caller(t), 6},
		"callee": {callee(t), 5},
	} {
		for range 300 {
			tt.call()
		}
		if got := testing.AllocsPerRun(1_000, tt.call); got > tt.most {
			t.Errorf("%s: %v allocations, want at most %v", name, got, tt.most)
		}
	}
}
