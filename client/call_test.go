package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// exchange is a node in a synctest bubble.
type exchange struct {
	*testing.T

	node *ringfleet.Node
}

func withExchange(t *testing.T, config ringfleet.Config, test func(x *exchange)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		config.Authenticator = auth.Development{}
		node, err := ringfleet.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Shutdown(context.Background()) })
		time.Sleep(invitation.DefaultTimers.Grace) // until the node expects no device of an earlier node
		test(&exchange{t, node})
	})
}

// callTest is withExchange for a node with the default settings.
func callTest(t *testing.T, test func(x *exchange)) {
	t.Helper()
	withExchange(t, ringfleet.Config{}, test)
}

// handset is a client whose network the test controls.
type handset struct {
	*client.Client

	x       *exchange
	calls   chan *client.Call
	offline atomic.Bool
	oldNode atomic.Bool  // its Welcome has no call grace
	talks   atomic.Int32 // frames about calls and messages that it has sent

	mu      sync.Mutex
	delayed []func() // frames that it has sent since delay; nil: frames are not delayed
}

func (h *handset) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	if h.offline.Load() {
		return nil, errors.New("no network")
	}
	link, err := h.x.node.Dial(ctx, login, handsetReceiver{wire.ReceiverOf(r), h})
	if err != nil {
		return nil, err
	}
	return handsetLink{wire.LinkOf(link), h}, nil
}

type handsetReceiver struct {
	wire.Receiver

	h *handset
}

func (r handsetReceiver) Receive(down protocol.Down) {
	if down.Welcome != nil && r.h.oldNode.Load() {
		down.Welcome = &protocol.Welcome{Stamp: down.Welcome.Stamp}
	}
	r.Receiver.Receive(down)
}

type handsetLink struct {
	wire.Link

	h *handset
}

func (l handsetLink) Say(up protocol.Up) error {
	if up.Talk != nil {
		l.h.talks.Add(1)
	}
	l.h.mu.Lock()
	delays := l.h.delayed != nil
	if delays {
		l.h.delayed = append(l.h.delayed, func() { _ = l.Link.Say(up) })
	}
	l.h.mu.Unlock()
	if delays {
		return nil
	}
	return l.Link.Say(up)
}

// delay holds back the frames that the client sends, until the returned function is called.
func (h *handset) delay() (release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.delayed = []func(){}
	return func() {
		synctest.Wait()
		h.mu.Lock()
		frames := h.delayed
		h.delayed = nil
		h.mu.Unlock()
		for _, send := range frames {
			send()
		}
	}
}

func (h *handset) setOffline(offline bool) {
	h.offline.Store(offline)
	h.Reconnect()
	synctest.Wait()
}

// login returns a handset that receives calls, unless the options say that it receives invitations.
func (x *exchange) login(options client.Options) *handset {
	x.Helper()
	h := &handset{x: x, calls: make(chan *client.Call, 16)}
	if options.OnRemoteInvitation == nil {
		options.OnCall = func(call *client.Call) { h.calls <- call }
	}
	h.Client = client.New(h, options)
	x.Cleanup(func() { _ = h.Close() })
	x.must(h.Login(x.Context()))
	return h
}

func (x *exchange) user(name invitation.User) *handset {
	x.Helper()
	return x.login(client.Options{User: name})
}

func (x *exchange) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

// soon returns a context whose deadline is much later than all timers of a call.
func (x *exchange) soon() context.Context {
	ctx, cancel := context.WithTimeout(x.Context(), 10*time.Minute)
	x.Cleanup(cancel)
	return ctx
}

func (h *handset) call(callee invitation.User) *client.Call {
	h.x.Helper()
	call, err := h.Call(h.x.soon(), callee, client.CallOptions{})
	h.x.must(err)
	return call
}

func (h *handset) rings() *client.Call {
	h.x.Helper()
	select {
	case call := <-h.calls:
		return call
	case <-h.x.soon().Done():
		h.x.Fatalf("%s does not ring", h.User())
		return nil
	}
}

func (h *handset) doesNotRing() {
	h.x.Helper()
	time.Sleep(5 * time.Second)
	if len(h.calls) > 0 {
		h.x.Fatalf("%s rings", h.User())
	}
}

// connect returns both sides of an active call.
func (x *exchange) connect(caller, callee *handset) (out, in *client.Call) {
	x.Helper()
	out, in = caller.call(callee.User()), callee.rings()
	x.must(in.Accept(x.soon(), ""))
	x.answered(invitation.Accepted, out, in)
	synctest.Wait()
	return out, in
}

func (x *exchange) answered(want invitation.Outcome, calls ...*client.Call) (last client.Answer) {
	x.Helper()
	for _, call := range calls {
		var err error
		if last, err = call.Answered(x.soon()); err != nil || last.Outcome != want {
			x.Fatalf("the %v's answer is %+v, %v; want %v", call.Side(), last, err, want)
		}
	}
	return last
}

func (x *exchange) ended(call *client.Call, want client.CallEnd) {
	x.Helper()
	if got, err := call.Ended(x.soon()); err != nil || got != want {
		x.Fatalf("the %v's end is %+v, %v; want %+v", call.Side(), got, err, want)
	}
	<-call.Done()
}

func (x *exchange) receives(call *client.Call, texts ...string) {
	x.Helper()
	for _, want := range texts {
		if got, err := call.Receive(x.soon()); err != nil || got.Text != want {
			x.Fatalf("the %v has received %.20q, %v; want %.20q", call.Side(), got.Text, err, want)
		}
	}
}

func (x *exchange) fails(err, want error, cause invitation.Cause) {
	x.Helper()
	refusal, _ := errors.AsType[*invitation.Refusal](err)
	if !errors.Is(err, want) || cause != "" && (refusal == nil || refusal.Cause != cause) {
		x.Fatalf("got the error %v, want %v %s", err, want, cause)
	}
}

func TestAWholeCall(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, err := alice.Call(x.soon(), "bob", client.CallOptions{Content: "lunch?", ChannelID: "room"})
		x.must(err)
		x.must(out.Send("offer"))
		in := bob.rings()
		x.receives(in, "offer")
		x.must(out.Flush(x.soon()))
		got := fmt.Sprintln(in.Peer(), in.Content(), in.ChannelID(), in.ID() == out.ID(), in.State(), out.State())
		if got != "alice lunch? room true ringing ringing\n" {
			x.Fatal(got)
		}
		x.fails(out.Accept(x.soon(), ""), invitation.NotFound, "")
		x.must(in.Accept(x.soon(), "yes"))
		if answer := x.answered(invitation.Accepted, in, out); answer.Response != "yes" {
			x.Fatalf("the answer is %+v", answer)
		}
		time.Sleep(time.Hour)
		if out.State() != client.CallActive || out.PeerState() != client.PeerConnected || out.Talk() != time.Hour {
			x.Fatal(out.State(), out.PeerState(), out.Talk())
		}
		x.must(in.Send("last"))
		x.must(in.Flush(x.soon()))
		in.HangUp("bye")
		x.ended(in, client.CallEnd{Reason: invitation.CallHungUp, By: client.BySelf, Text: "bye", Talk: time.Hour})
		x.ended(out, client.CallEnd{Reason: invitation.CallHungUp, By: client.ByPeer, Text: "bye", Talk: time.Hour})
		left := slices.Collect(out.Messages(x.soon()))
		if !slices.Equal(left, []client.Message{{From: "bob", Text: "last"}}) || len(alice.Calls()) != 0 {
			x.Fatalf("the messages %v and %d calls are left", left, len(alice.Calls()))
		}
		x.fails(out.Send("late"), client.ErrCallEnded, "")
	})
}

func TestHangUpBeforeTheAnswer(t *testing.T) {
	notAccepted := func(by client.Party, text string) client.CallEnd {
		return client.CallEnd{Reason: invitation.CallNotAccepted, By: by, Text: text}
	}
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, in := alice.call("bob"), bob.rings()
		out.HangUp("")
		x.answered(invitation.Canceled, out, in)
		x.ended(out, notAccepted(client.BySelf, ""))
		x.ended(in, notAccepted(client.ByPeer, ""))

		out, in = alice.call("bob"), bob.rings()
		in.HangUp("later")
		x.answered(invitation.Refused, out, in)
		x.ended(out, notAccepted(client.ByPeer, "later"))
		x.ended(in, notAccepted(client.BySelf, "later"))

		out, in = alice.call("bob"), bob.rings()
		x.answered(invitation.Unanswered, out, in)
		x.ended(out, notAccepted(client.ByServer, ""))
	})
}

func TestAHangUpAfterTheAcceptEndsTheCallThatFollows(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, in := alice.call("bob"), bob.rings()
		release := alice.delay()
		x.must(in.Accept(x.soon(), ""))
		in.HangUp("oops")
		release()
		x.answered(invitation.Accepted, out, in)
		x.ended(out, client.CallEnd{Reason: invitation.CallHungUp, By: client.ByPeer, Text: "oops"})
		x.ended(in, client.CallEnd{Reason: invitation.CallHungUp, By: client.BySelf, Text: "oops"})
	})
}

func TestACallThatFailsLeavesNothing(t *testing.T) {
	mayInvite := func(_ context.Context, _, callee invitation.User) (bool, error) { return callee != "boss", nil }
	withExchange(t, ringfleet.Config{MayInvite: mayInvite}, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		_, err := alice.Call(x.soon(), "boss", client.CallOptions{})
		x.fails(err, invitation.Forbidden, "")
		_, err = alice.Call(x.soon(), "alice", client.CallOptions{})
		x.fails(err, invitation.InvalidArgument, "")
		_, err = alice.CallTeam(x.soon(), []invitation.User{"boss", "not a user\x00"}, client.CallOptions{})
		x.fails(err, invitation.Forbidden, "")
		_, err = alice.CallTeam(x.soon(), nil, client.CallOptions{})
		x.fails(err, invitation.InvalidArgument, "")

		release := alice.delay()
		ctx, cancel := context.WithTimeout(x.Context(), 500*time.Millisecond)
		defer cancel()
		_, err = alice.Call(ctx, "bob", client.CallOptions{})
		x.fails(err, context.DeadlineExceeded, "")
		release()
		time.Sleep(time.Second)
		if n := len(alice.Calls()) + len(bob.Calls()); n != 0 {
			x.Fatalf("%d calls are left", n)
		}
	})
}

func TestAUserInACallIsBusy(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob, carol := x.user("alice"), x.user("bob"), x.user("carol")
		other := carol.call("bob")
		bob.rings()
		out, _ := x.connect(alice, bob)
		x.answered(invitation.Refused, other)
		for _, callee := range []invitation.User{"alice", "bob"} {
			if answer := x.answered(invitation.Refused, carol.call(callee)); answer.Reason != invitation.CalleeBusy {
				x.Fatalf("%s: %+v", callee, answer)
			}
		}
		release := alice.delay()
		time.AfterFunc(500*time.Millisecond, release)
		out.HangUp("")
		before := time.Now()
		x.connect(alice, bob)
		if waited := time.Since(before); waited != 500*time.Millisecond {
			x.Fatalf("the next call has taken %v", waited)
		}
	})
}

func TestAnInvitationThatReachesADeviceInACallIsRefused(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		bob.oldNode.Store(true) // so the node does not know that bob is in a call
		bob.setOffline(false)
		_, in := x.connect(alice, bob)
		refused := x.user("carol").call("bob")
		x.answered(invitation.Refused, refused)
		bob.doesNotRing()

		x.user("dave").call("bob")
		time.Sleep(time.Second)
		in.HangUp("")
		if bob.rings().Peer() != "dave" {
			x.Fatal("the invitation does not ring after the call")
		}
	})
}

func TestCallWaiting(t *testing.T) {
	callTest(t, func(x *exchange) {
		bob := x.login(client.Options{User: "bob", CallWaiting: true})
		_, first := x.connect(x.user("alice"), bob)
		_, second := x.connect(x.user("carol"), bob)
		if !slices.Equal(bob.Calls(), []*client.Call{first, second}) {
			x.Fatalf("bob has %d calls", len(bob.Calls()))
		}
	})
}

func TestARepeatedCallRingsOnce(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out := alice.call("bob")
		if alice.call("bob") != out {
			x.Fatal("there are two calls")
		}
		in := bob.rings()
		bob.doesNotRing()
		if bob.call("alice") != in {
			x.Fatal("calling back is another call")
		}
		x.answered(invitation.Accepted, out, in)
	})
}

func TestCrossingCallsBecomeOne(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		releaseAlice, releaseBob := alice.delay(), bob.delay()
		var calls sync.WaitGroup
		var ofAlice, ofBob *client.Call
		calls.Go(func() { ofAlice = alice.call("bob") })
		calls.Go(func() { ofBob = bob.call("alice") })
		synctest.Wait()
		x.must(errors.Join(alice.Calls()[0].Send("a1"), bob.Calls()[0].Send("b1")))
		releaseAlice()
		synctest.Wait()
		x.must(bob.Calls()[0].Send("b2")) // his own invitation is being canceled
		releaseBob()
		calls.Wait()
		x.answered(invitation.Accepted, ofAlice, ofBob)
		if ofAlice.ID() != ofBob.ID() || ofAlice.Side() != invitation.Caller || ofBob.Side() != invitation.Callee {
			x.Fatal(ofAlice.ID(), ofAlice.Side(), ofBob.ID(), ofBob.Side())
		}
		x.receives(ofAlice, "b1", "b2")
		x.receives(ofBob, "a1")
		alice.doesNotRing()
		bob.doesNotRing()
	})
}

func TestTheFirstOfATeamTakesTheCall(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, err := alice.CallTeam(x.soon(), []invitation.User{"bob", "carol", "alice"}, client.CallOptions{})
		x.must(err)
		x.must(out.Send("offer"))
		ofBob := bob.rings()
		x.receives(ofBob, "offer")
		x.must(errors.Join(ofBob.Send("from bob"), ofBob.Flush(x.soon())))
		ofCarol := x.user("carol").rings() // as if a push had woken her phone
		x.receives(ofCarol, "offer")
		x.must(ofCarol.Accept(x.soon(), ""))
		x.answered(invitation.Accepted, out, ofCarol)
		x.ended(ofBob, client.CallEnd{Reason: invitation.CallNotAccepted, By: client.ByServer})
		x.must(ofCarol.Send("answer"))
		x.receives(out, "answer")
		if out.Peer() != "carol" || len(out.Invitations()) != 1 {
			x.Fatal(out.Peer(), out.Invitations())
		}
	})
}

func TestACallSurvivesAnAbsenceWithinTheGrace(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, in := x.connect(alice, bob)
		states := make(chan client.PeerState, 8)
		out.OnPeer(func(s client.PeerState) { states <- s })
		synctest.Wait()
		bob.setOffline(true)
		var texts []string
		for i := range 100 {
			texts = append(texts, strconv.Itoa(i))
			x.must(errors.Join(out.Send(texts[i]), in.Send(texts[i])))
		}
		time.Sleep(50 * time.Second)
		bob.setOffline(false)
		x.receives(in, texts...)
		x.receives(out, texts...)
		synctest.Wait()
		if got := fmt.Sprint(<-states, <-states, <-states, len(states)); got != "connected reconnecting connected 0" {
			x.Fatal(got)
		}
	})
}

func TestACallIsLostAfterTheGrace(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, in := x.connect(alice, bob)
		time.Sleep(time.Minute)
		bob.setOffline(true)
		x.must(out.Send("anybody?"))
		x.fails(out.Flush(x.soon()), client.ErrCallEnded, "")
		x.ended(out, client.CallEnd{Reason: invitation.CallLost, By: client.ByPeer, Talk: time.Minute})
		x.ended(in, client.CallEnd{Reason: invitation.CallLost, By: client.BySelf, Talk: time.Minute})
		bob.setOffline(false)
		x.connect(alice, bob)
	})
}

func TestAHangUpWithoutAConnectionArrivesLater(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob := x.user("alice"), x.user("bob")
		out, in := x.connect(alice, bob)
		alice.setOffline(true)
		out.HangUp("tunnel")
		x.ended(out, client.CallEnd{Reason: invitation.CallHungUp, By: client.BySelf, Text: "tunnel"})
		time.Sleep(20 * time.Second)
		alice.setOffline(false)
		x.ended(in, client.CallEnd{Reason: invitation.CallHungUp, By: client.ByPeer, Text: "tunnel"})
	})
}

func TestLogoutAndCloseEndTheWaiting(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, bob, carol := x.user("alice"), x.user("bob"), x.user("carol")
		out, in := x.connect(alice, bob)
		x.must(alice.Logout(x.soon()))
		x.ended(out, client.CallEnd{Reason: invitation.CallLoggedOut, By: client.BySelf})
		x.ended(in, client.CallEnd{Reason: invitation.CallLoggedOut, By: client.ByPeer})
		_, err := alice.Call(x.soon(), "bob", client.CallOptions{})
		x.fails(err, client.ErrNotLoggedIn, "")

		out, _ = x.connect(carol, bob)
		time.AfterFunc(time.Second, func() { _ = carol.Close() })
		_, err = out.Receive(x.soon())
		x.fails(err, client.ErrClosed, "")
	})
}

func TestSendNamesTheLimit(t *testing.T) {
	callTest(t, func(x *exchange) {
		out, in := x.connect(x.user("alice"), x.user("bob"))
		largest := strings.Repeat("x", invitation.MaxMessage)
		x.fails(out.Send(largest+"x"), invitation.InvalidArgument, invitation.MessageText)
		for range 16 { // bob keeps half of them unread, and the others wait at alice
			x.must(out.Send(largest))
			synctest.Wait()
		}
		x.fails(out.Send("x"), invitation.LimitExceeded, invitation.MessageBacklog)
		x.receives(in, slices.Repeat([]string{largest}, 16)...)
		for {
			if err := in.Send("x"); err != nil {
				x.fails(err, invitation.LimitExceeded, invitation.MessageRate)
				break
			}
			x.receives(out, "x")
		}
	})
}

func TestAProgramWithInvitationsOnlyHasNoCalls(t *testing.T) {
	callTest(t, func(x *exchange) {
		var kinds []client.EventKind
		bob := x.login(client.Options{
			User: "bob", OnEvent: func(e client.Event) { kinds = append(kinds, e.Kind) },
			OnRemoteInvitation: func(r *client.RemoteInvitation) { _ = r.Accept(x.Context(), "") },
		})
		for _, caller := range []invitation.User{"alice", "carol"} { // bob does not become busy
			out := x.user(caller).call("bob")
			x.answered(invitation.Accepted, out)
			x.must(out.Send("hello"))
			x.fails(out.Flush(x.soon()), errors.ErrUnsupported, "")
			x.fails(out.Send("hello"), errors.ErrUnsupported, "")
		}
		synctest.Wait()
		want := "[SessionConnected" + strings.Repeat(" RemoteInvitationReceived RemoteInvitationAccepted", 2) + "]"
		if fmt.Sprint(kinds) != want || bob.talks.Load() != 0 {
			x.Fatalf("bob has the events %v, and has sent %d frames of calls", kinds, bob.talks.Load())
		}
	})
}

func TestANodeWithoutCallsGetsNoFramesOfCalls(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice := x.user("alice")
		alice.oldNode.Store(true)
		alice.setOffline(false)
		out, _ := x.connect(alice, x.user("bob"))
		time.Sleep(time.Hour)
		x.fails(out.Send("hello"), errors.ErrUnsupported, "")
		_, err := alice.SendMessage(x.soon(), "bob", "hello")
		x.fails(err, errors.ErrUnsupported, "")
		out.HangUp("")
		x.ended(out, client.CallEnd{Reason: invitation.CallHungUp, By: client.BySelf, Talk: time.Hour})
		if n := alice.talks.Load(); n != 0 {
			x.Fatalf("alice has sent %d frames of calls", n)
		}
	})
}

func TestOnCallGetsTheCallsThatWait(t *testing.T) {
	callTest(t, func(x *exchange) {
		bob := x.user("bob")
		bob.OnCall(nil)
		out := x.user("alice").call("bob")
		time.Sleep(time.Second)
		if out.State() != client.CallSending {
			x.Fatalf("the call is %v", out.State())
		}
		bob.OnCall(func(call *client.Call) { _ = call.Accept(x.Context(), "") })
		x.answered(invitation.Accepted, out)
	})
}

func TestMessagesWithoutACall(t *testing.T) {
	withExchange(t, ringfleet.Config{PeerMessages: true}, func(x *exchange) {
		alice, got := x.user("alice"), make(chan client.Message, 8)
		x.login(client.Options{User: "bob", OnMessage: func(m client.Message) { got <- m }})
		x.user("deaf")
		if received, err := alice.SendMessage(x.soon(), "bob", "hi"); !received || err != nil {
			x.Fatal(received, err)
		}
		if m := <-got; m != (client.Message{From: "alice", Text: "hi"}) {
			x.Fatal(m)
		}
		if received, err := alice.SendMessage(x.soon(), "nobody", "hi"); received || err != nil {
			x.Fatal(received, err)
		}
		_, err := alice.SendMessage(x.soon(), "deaf", "hi")
		x.fails(err, client.ErrNoReceipt, "")
		_, err = alice.SendMessage(x.soon(), "alice", "hi")
		x.fails(err, invitation.InvalidArgument, invitation.MessagePeer)
	})
	callTest(t, func(x *exchange) {
		_, err := x.user("alice").SendMessage(x.soon(), "bob", "hi")
		x.fails(err, invitation.Forbidden, invitation.PeerMessagesOff)
	})
}
