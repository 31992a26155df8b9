package features_test

import (
	"slices"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// A phone is a device with the Go SDK. It can have several calls, and group calls.
type phone struct {
	*client.Client

	incoming chan *client.Call
	messages chan client.Message
}

// login logs a new device of a user in, through the interface of the round.
func (w *world) login(user string) *phone {
	w.Helper()
	p := &phone{incoming: make(chan *client.Call, 1), messages: make(chan client.Message, 1)}
	p.Client = testnode.Dial(w.TB, w.carrier(), client.Options{
		User: invitation.User(user), CallWaiting: true, Groups: true,
		OnCall:    func(call *client.Call) { p.incoming <- call },
		OnMessage: func(m client.Message) { p.messages <- m },
	})
	w.phones = append(w.phones, p)
	return p
}

// phone logs a new user in.
func (w *world) phone() *phone { return w.login(w.name("user")) }

func (w *world) newPhones(count int) (phones []*phone) {
	for range count {
		phones = append(phones, w.phone())
	}
	return phones
}

func (p *phone) name() string { return string(p.User()) }

func usersOf(phones []*phone) (users []invitation.User) {
	for _, p := range phones {
		users = append(users, p.User())
	}
	return users
}

// ring returns the caller's side of a new call.
func (w *world) ring(caller *phone, callee invitation.User) *client.Call {
	w.Helper()
	call, err := caller.Call(w.ctx, callee, client.CallOptions{})
	w.must(err)
	return call
}

// accept takes the next call that rings at a phone, and waits until the caller has confirmed.
func (w *world) accept(p *phone) *client.Call {
	w.Helper()
	call := w.receive(p.incoming)
	w.must(call.Accept(w.ctx, ""))
	w.answered(call)
	return call
}

func (w *world) answered(call *client.Call) {
	w.Helper()
	answer, err := call.Answered(w.ctx)
	w.must(err)
	if !answer.Accepted() {
		w.Fatalf("the answer is %+v", answer)
	}
}

// talk returns both sides of a new answered call.
func (w *world) talk(caller, callee *phone) (outgoing, incoming *client.Call) {
	w.Helper()
	outgoing = w.ring(caller, callee.User())
	incoming = w.accept(callee)
	w.answered(outgoing)
	return outgoing, incoming
}

// hangUp hangs calls up, and waits until they have ended.
func (w *world) hangUp(calls ...*client.Call) {
	w.Helper()
	for _, call := range calls {
		call.HangUp("")
	}
	for _, call := range calls {
		w.receive(call.Done())
	}
}

// holdCalls begins calls between new users, and waits until the history has them. The callers' ids have a prefix.
func (w *world) holdCalls(prefix string, count int) {
	var last *client.Call
	for range count {
		last, _ = w.talk(w.login(w.name(prefix)), w.phone())
	}
	w.awaitRecord(last.ID())
}

// formGroup lets the first phone call the second phone, and then add the other phones one by one. It returns the call
// of each phone when all members see each other.
func (w *world) formGroup(phones []*phone) []*client.Call {
	w.Helper()
	host, second := w.talk(phones[0], phones[1])
	calls := []*client.Call{host, second}
	w.awaitChange(host, host.CanAdd)
	for _, p := range phones[2:] {
		added := make(chan error, 1)
		go func() {
			_, err := host.Add(w.ctx, p.User(), client.CallOptions{})
			added <- err
		}()
		calls = append(calls, w.accept(p))
		w.must(w.receive(added))
	}
	for _, call := range calls {
		w.awaitMembers(call, len(calls)-1)
	}
	return calls
}

// awaitMembers waits until exactly a number of other users are present in a call.
func (w *world) awaitMembers(call *client.Call, count int) {
	w.Helper()
	isAbsent := func(m invitation.Member) bool { return m.State != invitation.MemberConnected }
	w.awaitChange(call, func() bool { return len(slices.DeleteFunc(call.Members(), isAbsent)) == count })
}

// awaitChange waits until a condition about a call or its members holds.
func (w *world) awaitChange(call *client.Call, holds func() bool) {
	w.Helper()
	changed := make(chan struct{}, 1)
	notify := func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	call.OnChange(notify)
	call.OnMembers(func([]invitation.Member) { notify() })
	for !holds() {
		w.receive(changed)
	}
}
