package node_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// liar is a device of eve that sends what a test tells it to.
type liar struct {
	t        *testing.T
	link     wire.Link
	requests uint64

	mu     sync.Mutex
	stamp  uint64
	notice protocol.Notice // the last one
}

func newLiar(t *testing.T, node *ringfleet.Node) *liar {
	l := &liar{t: t}
	l.connect(node)
	return l
}

// connect logs in, or resumes without any report.
func (l *liar) connect(node *ringfleet.Node) {
	link, err := node.Dial(l.t.Context(), invitation.Login{
		User: "eve", Device: "d", Resume: l.stamp != 0, Stamp: l.stamp,
	}, l)
	if err != nil {
		l.t.Fatal(err)
	}
	l.link = wire.LinkOf(link)
	l.t.Cleanup(func() { link.Close() })
	synctest.Wait()
}

// Receive implements wire.Receiver.
func (l *liar) Receive(d protocol.Down) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case d.Welcome != nil:
		l.stamp = d.Welcome.Stamp
	case d.Notice != nil:
		l.notice = *d.Notice
	}
}

// Lost implements wire.Receiver.
func (l *liar) Lost(error) {}

func (l *liar) say(up protocol.Up) {
	if err := l.link.Say(up); err != nil {
		l.t.Error(err)
	}
	synctest.Wait()
}

func liarsID(key string) invitation.ID { return invitation.NewID("eve", "d", key) }

func (l *liar) send(key string, to invitation.User, resumed *protocol.Resumed) {
	l.requests++
	l.say(protocol.Up{
		Call: &protocol.Call{Request: protocol.Send, RequestID: l.requests, Key: key, Callee: to, Resumed: resumed},
	})
}

// report reports on the call with a key, as its caller.
func (l *liar) report(key string, w invitation.Word) {
	w.ID, w.Side = liarsID(key), invitation.Caller
	l.say(protocol.Up{Word: &w})
}

// ringer is a phone that counts its calls, and never answers.
type ringer struct {
	*client.Client
	calls chan *client.RemoteInvitation
}

func newRinger(t *testing.T, carrier client.Carrier, user invitation.User) *ringer {
	r := &ringer{calls: make(chan *client.RemoteInvitation, 100)}
	r.Client = dial(t, carrier, client.Options{User: user, OnRemoteInvitation: func(i *client.RemoteInvitation) {
		r.calls <- i
	}})
	return r
}

// TestCallerAloneCannotAccept: whatever the caller's device reports, neither the back end nor the callee's phone is
// told that the callee has answered.
func TestCallerAloneCannotAccept(t *testing.T) {
	confirmed := func(d invitation.Device) invitation.Word {
		return invitation.Word{Kind: invitation.WordConfirmed, Named: d}
	}
	accepted := invitation.Word{Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote}
	for name, lie := range map[string]func(eve *liar, phone invitation.Device){
		"an invented device": func(eve *liar, _ invitation.Device) {
			eve.send("k", "bob", nil)
			eve.report("k", confirmed("invented"))
			eve.report("k", accepted)
		},
		"the real device": func(eve *liar, phone invitation.Device) {
			eve.send("k", "bob", nil)
			eve.report("k", confirmed(phone))
			eve.report("k", accepted)
		},
		"only the confirm": func(eve *liar, _ invitation.Device) {
			eve.send("k", "bob", nil)
			eve.report("k", confirmed("invented"))
		},
		"a resumed send": func(eve *liar, phone invitation.Device) {
			eve.send("k", "bob", &protocol.Resumed{
				Local: invitation.LocalReceivedByRemote, Remaining: time.Minute, Confirmed: phone,
			})
			eve.report("k", accepted)
		},
		"reports before the send": func(eve *liar, phone invitation.Device) {
			eve.report("k", confirmed(phone))
			eve.report("k", accepted)
			eve.send("k", "bob", nil)
		},
	} {
		for _, online := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, online %v", name, online), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b, outcomes := &backEnd{}, make(chan ringfleet.Outcome, 10)
					node := start(t, ringfleet.Config{Events: b.config(), OnOutcome: func(o ringfleet.Outcome) { outcomes <- o }})
					rang := make(chan *client.RemoteInvitation, 1)
					if online {
						dial(t, node, client.Options{User: "bob", Device: "phone", OnRemoteInvitation: func(r *client.RemoteInvitation) {
							rang <- r
						}})
					}
					lie(newLiar(t, node), "phone")
					time.Sleep(2 * time.Minute)
					synctest.Wait()
					if d := b.last(t, invitation.EventEnded).Data; d.Outcome != "forgotten" || d.CalleeDevice != "" {
						t.Errorf("the back end gets %+v", d)
					}
					if len(outcomes) != 1 || (<-outcomes).Outcome != invitation.Forgotten {
						t.Error("OnOutcome is not called once with the outcome forgotten")
					}
					if strings.Contains(b.kinds(), "ringing") != (len(rang) > 0) {
						t.Errorf("%d phones rang, and the back end gets: %s", len(rang), b.kinds())
					}
					if len(rang) > 0 {
						if r := <-rang; r.State() != invitation.RemoteFailure {
							t.Errorf("the phone gets %v %v", r.State(), r.Reason())
						}
					}
				})
			})
		}
	}
}

// TestCallerCannotHideAnAccept: the caller confirms, and then moves to another node before the callee has reported.
// There it does not mention its call. The back end still learns that the call was accepted.
func TestCallerCannotHideAnAccept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, b := newFleet(t, peers.NetworkOptions{}), &backEnd{}
		f.Config.Events = b.config()
		first, second := f.Start("a"), f.Start("b")
		time.Sleep(10 * time.Second)
		slow := &muted{Carrier: first}
		bob, eve := newRinger(t, slow, "bob"), newLiar(t, first)
		eve.send("k", "bob", nil)
		call := <-bob.calls
		slow.on.Store(true)
		if err := call.Accept(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		eve.report("k", invitation.Word{Kind: invitation.WordConfirmed, Named: eve.notice.Confirm})
		time.Sleep(100 * time.Millisecond)
		eve.connect(second)
		time.Sleep(100 * time.Millisecond)
		slow.on.Store(false)
		bob.Reconnect()
		time.Sleep(time.Minute)
		if d := b.last(t, invitation.EventEnded).Data; call.State() != invitation.RemoteAccepted || d.Outcome != "accepted" {
			t.Errorf("bob gets %v, and the back end %+v", call.State(), d)
		}
		f.StopAll()
	})
}

// TestCalleeCannotCancel: the callee's device reports an outcome or a remaining time that no node has sent to it. The
// call expires on time.
func TestCalleeCannotCancel(t *testing.T) {
	for name, w := range map[string]invitation.Word{
		"canceled":      {Kind: invitation.WordDone, Remote: invitation.RemoteCanceled},
		"accepted":      {Kind: invitation.WordDone, Remote: invitation.RemoteAccepted},
		"ten minutes":   {Kind: invitation.WordSeen, Remaining: invitation.MaxTimer},
		"a short while": {Kind: invitation.WordSeen, Remaining: 56 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backEnd{}
				node := start(t, ringfleet.Config{Events: b.config()})
				eve, call, began := newLiar(t, node), dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("eve"),
					time.Now()
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				w.ID, w.Side = call.ID(), invitation.Callee
				eve.say(protocol.Up{Word: &w})
				_ = call.Wait(t.Context()) // the state is checked
				took := time.Since(began).Truncate(time.Second)
				time.Sleep(time.Second)
				if d := b.last(t, invitation.EventEnded).Data; call.Reason() != invitation.Expired || d.Outcome != "expired" ||
					took != time.Minute {
					t.Errorf("after %v alice gets %v %v, and the back end %s", took, call.State(), call.Reason(), d.Outcome)
				}
			})
		})
	}
}

// disguises are the ways in which a new send can look like the repetition of an earlier send.
var disguises = map[string]func(eve *liar, key string, to invitation.User){
	"unanswered": func(eve *liar, key string, to invitation.User) { eve.send(key, to, &protocol.Resumed{}) },
	"sent": func(eve *liar, key string, to invitation.User) {
		eve.send(key, to, &protocol.Resumed{Local: invitation.LocalSentToRemote})
	},
	"ringing": func(eve *liar, key string, to invitation.User) {
		eve.send(key, to, &protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: time.Minute})
	},
	"reported first": func(eve *liar, key string, to invitation.User) {
		eve.report(key, invitation.Word{Kind: invitation.WordSent})
		eve.send(key, to, nil)
	},
}

// TestResumedSendsCount: a device makes 50 new sends that are disguised as repetitions. Only as many ring as the send
// rate allows, and only these cause events.
func TestResumedSendsCount(t *testing.T) {
	for name, send := range disguises {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backEnd{}
				node := start(t, ringfleet.Config{Events: b.config(), UserLimits: invitation.Limits{SendRate: 0.1, SendBurst: 2}})
				eve := newLiar(t, node)
				var rang atomic.Int32
				for i := range 50 {
					user := invitation.User(fmt.Sprint("user", i))
					dial(t, node, client.Options{User: user, OnRemoteInvitation: func(*client.RemoteInvitation) { rang.Add(1) }})
					send(eve, fmt.Sprint("k", i), user)
				}
				time.Sleep(9 * time.Second)
				if sent := strings.Count(b.kinds(), "sent"); rang.Load() != 2 || sent != 2 {
					t.Errorf("%d phones ring, and the back end gets events of %d calls; want 2", rang.Load(), sent)
				}
			})
		})
	}
}

// TestResumedSendsAreRefused: no disguise makes the phone of a busy user ring.
func TestResumedSendsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := start(t, ringfleet.Config{})
		bob, eve := newRinger(t, node, "bob"), newLiar(t, node)
		if err := bob.SetBusy(time.Hour, ""); err != nil {
			t.Fatal(err)
		}
		for name, send := range disguises {
			send(eve, name, "bob")
			time.Sleep(10 * time.Second)
			if len(bob.calls) > 0 {
				t.Errorf("%s: it rings", name)
				<-bob.calls
			}
		}
	})
}

// TestEscapedTexts: callers send and cancel the texts that are longest in JSON. The callee's connection survives that.
func TestEscapedTexts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 40
		node := start(t, ringfleet.Config{})
		var calls []*client.LocalInvitation
		for i := range callers {
			call := dial(t, node, client.Options{User: invitation.User(fmt.Sprint("caller", i))}).NewLocalInvitation("bob")
			if err := call.SetContent(strings.Repeat("\x01", invitation.MaxContent)); err != nil {
				t.Fatal(err)
			}
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			calls = append(calls, call)
		}
		b := &loadBalancer{}
		b.serve(t, node)
		var rang, canceled, lost atomic.Int32
		dial(t, &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: b.slowly, JSON: true}, client.Options{
			User: "bob",
			OnEvent: func(e client.Event) {
				switch e.Kind {
				case client.RemoteInvitationReceived:
					rang.Add(1)
				case client.RemoteInvitationCanceled:
					canceled.Add(1)
				case client.SessionReconnecting:
					lost.Add(1)
				default:
				}
			},
		})
		time.Sleep(20 * time.Second)
		for _, call := range calls {
			if err := call.Cancel(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(20 * time.Second)
		if rang.Load() != callers || canceled.Load() != callers || lost.Load() > 0 {
			t.Errorf("of %d calls %d rang and %d were canceled; %d connections were lost", callers, rang.Load(), canceled.Load(),
				lost.Load())
		}
	})
}
