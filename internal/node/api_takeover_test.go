package node_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// dispatch is a back end that calls on behalf of a user whom node b owns, in a cluster of a, b and c.
type dispatch struct {
	t      *testing.T
	f      *fleet
	events *backEnd
	caller string

	mu     sync.Mutex
	rings  map[invitation.User][]*client.RemoteInvitation
	phones []*client.Client
}

// withDispatch runs a test in a bubble. Messages between nodes take 5 ms.
func withDispatch(t *testing.T, test func(*testing.T, *dispatch)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
			return peers.Fate{Delay: 5 * time.Millisecond}
		}})
		d := &dispatch{t: t, f: f, events: new(backEnd), rings: map[invitation.User][]*client.RemoteInvitation{}}
		f.Config.Events = d.events.config()
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		time.Sleep(10 * time.Second)
		d.caller = string(userOn(t, d.node(), "b"))
		defer func() {
			for _, c := range d.phones {
				_ = c.Close()
			}
			f.StopAll()
		}()
		test(t, d)
	})
}

// node returns the node that the back end asks: the node "api" if there is one, and otherwise the oldest node.
func (d *dispatch) node() *ringfleet.Node {
	if p := d.f.Process("api"); p != nil {
		return p.Node
	}
	return d.f.Nodes()[0]
}

// connect logs in a phone of each user.
func (d *dispatch) connect(carrier client.Carrier, users ...invitation.User) {
	d.t.Helper()
	for _, user := range users {
		d.phones = append(d.phones, dial(d.t, carrier, client.Options{
			User: user, Device: "phone", OnRemoteInvitation: func(r *client.RemoteInvitation) {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.rings[user] = append(d.rings[user], r)
			},
		}))
	}
}

// rang returns the one call that the phone of a user has shown.
func (d *dispatch) rang(user invitation.User) *client.RemoteInvitation {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.rings[user]); n != 1 {
		d.t.Fatalf("the phone of %s rang %d times, want once", user, n)
	}
	return d.rings[user][0]
}

// longCalls are timers under which a call outlasts a rolling restart.
var longCalls = &clientpb.Timers{NoResponseMs: 120_000, ExpireMs: 120_000}

// call calls a user, with the user's name as the key.
func (d *dispatch) call(callee string) *apipb.Invitation {
	d.t.Helper()
	sent, fail := send(d.t, d.node(), &apipb.SendInvitationRequest{
		Caller: d.caller, Key: callee, Callee: callee, Content: "taxi", Timers: longCalls,
	})
	if fail.Code != "" {
		d.t.Fatalf("the call to %s: %+v", callee, fail)
	}
	return sent
}

func (d *dispatch) callGroup(key string, callees ...string) {
	d.t.Helper()
	request := &apipb.SendGroupRequest{Caller: d.caller, Key: key, Callees: callees, Timers: longCalls}
	must(d.t, d.node(), "GroupService/SendGroup", request, new(apipb.SendGroupResponse))
}

// ends returns the outcomes that the events have reported for each callee, without repetitions.
func (d *dispatch) ends() map[string]string {
	d.events.mu.Lock()
	defer d.events.mu.Unlock()
	ends := map[string]string{}
	for _, m := range d.events.taken {
		if before := ends[m.Data.Callee]; m.Type == events.Type(invitation.EventEnded) && before != m.Data.Outcome {
			ends[m.Data.Callee] = before + m.Data.Outcome
		}
	}
	return ends
}

func (d *dispatch) wantEnds(want map[string]string) {
	d.t.Helper()
	if got := d.ends(); fmt.Sprint(got) != fmt.Sprint(want) {
		d.t.Errorf("the events report the outcomes\n\t%v, want\n\t%v", got, want)
	}
}

func (d *dispatch) rollingRestart() {
	for _, name := range []string{"b", "a", "c"} {
		d.f.Stop(name)
		time.Sleep(time.Second)
		d.f.Start(name)
		time.Sleep(2 * time.Second)
	}
}

// TestAPICallsSurviveTheirNode: calls that wait, calls that ring and calls to groups keep their ids and deadlines.
// Afterwards they can be accepted, changed and canceled, no phone rings twice, and each has one outcome.
func TestAPICallsSurviveTheirNode(t *testing.T) {
	for name, fault := range map[string]func(*dispatch){
		"a rolling restart": (*dispatch).rollingRestart,
		"a kill":            func(d *dispatch) { d.f.Kill("b") },
		"two kills, one after the other": func(d *dispatch) {
			d.f.Kill("b")
			time.Sleep(15 * time.Second)
			next := userNow(d.t, d.node(), invitation.User(d.caller)).GetNode()
			d.f.Start("d")
			d.f.Start("e")
			time.Sleep(5 * time.Second)
			d.f.Kill(next)
		},
		"a cut that heals": func(d *dispatch) {
			d.f.Cut("b")
			time.Sleep(25 * time.Second)
			d.f.Mend("b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withDispatch(t, func(t *testing.T, d *dispatch) {
				d.connect(d.f, "accepts", "rings", "ignores", "fast", "slow", "team")
				began, sent := time.Now(), map[string]*apipb.Invitation{}
				for _, callee := range []string{"accepts", "rings", "ignores", "wakes", "sleeps", "away"} {
					sent[callee] = d.call(callee)
				}
				d.callGroup("first", "fast", "slow", "asleep")
				d.callGroup("second", "team", "absent")
				time.Sleep(time.Second)
				fault(d)
				time.Sleep(time.Until(began.Add(80 * time.Second)))

				d.wantEnds(map[string]string{})
				for callee, was := range sent {
					is := lookUp(t, d.node(), was.GetId())
					if left := is.GetRemainingMs(); left < 39_500 || left > 40_700 || is.GetContent() != "taxi" {
						t.Errorf("80 s after a call for 120 s to %s it is %v", callee, is)
					}
					if again := d.call(callee); again.GetId() != was.GetId() {
						t.Errorf("the repeated call to %s is %v", callee, again)
					}
				}
				d.connect(d.f, "wakes")
				time.Sleep(time.Second)
				for _, user := range []invitation.User{"accepts", "wakes", "fast"} {
					if err := d.rang(user).Accept(t.Context(), ""); err != nil {
						t.Errorf("the accept of %s: %v", user, err)
					}
				}
				for _, callee := range []string{"rings", "sleeps"} {
					request := &apipb.CancelInvitationRequest{InvitationId: sent[callee].GetId()}
					must(t, d.node(), "InvitationService/CancelInvitation", request, new(apipb.CancelInvitationResponse))
				}
				change := &apipb.ChangeGroupRequest{Caller: d.caller, Key: "second", Add: []string{"added"}}
				must(t, d.node(), "GroupService/ChangeGroup", change, new(apipb.ChangeGroupResponse))
				must(t, d.node(), "GroupService/CancelGroup", &apipb.CancelGroupRequest{Caller: d.caller, Key: "second"},
					new(apipb.CancelGroupResponse))
				time.Sleep(time.Until(began.Add(122 * time.Second)))

				d.wantEnds(map[string]string{
					"accepts": "accepted", "wakes": "accepted", "rings": "canceled", "sleeps": "canceled", "ignores": "expired",
					"away": "undelivered", "fast": "accepted", "slow": "canceled", "asleep": "canceled", "team": "canceled",
					"absent": "canceled", "added": "canceled",
				})
				for user, want := range map[invitation.User]invitation.RemoteState{
					"accepts": invitation.RemoteAccepted, "wakes": invitation.RemoteAccepted, "fast": invitation.RemoteAccepted,
					"rings": invitation.RemoteCanceled, "slow": invitation.RemoteCanceled, "team": invitation.RemoteCanceled,
					"ignores": invitation.RemoteFailure,
				} {
					if got := d.rang(user).State(); got != want {
						t.Errorf("the phone of %s shows %v, want %v", user, got, want)
					}
				}
				if user := userNow(t, d.node(), invitation.User(d.caller)); user.GetAgentNode() != "" {
					t.Errorf("after the last call the caller is %v", user)
				}
			})
		})
	}
}

// TestAPISendsDuringARollingRestart: a back end that never retries sends and cancels all the time, and gets no error.
func TestAPISendsDuringARollingRestart(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		d.call("waits") // the caller's device is never idle
		want, stop := map[string]string{}, make(chan struct{})
		var requests sync.WaitGroup
		request := func(i int, callee string) {
			procedure, cancel := "InvitationService/SendInvitation", "InvitationService/CancelInvitation"
			var sent, canceled proto.Message = &apipb.SendInvitationRequest{Caller: d.caller, Key: callee, Callee: callee},
				&apipb.CancelInvitationRequest{
					InvitationId: invitation.NewID(invitation.User(d.caller), invitation.Agent, callee).String(),
				}
			var sendResponse, cancelResponse proto.Message = new(apipb.SendInvitationResponse), new(apipb.CancelInvitationResponse)
			if i%3 == 0 {
				procedure, cancel = "GroupService/SendGroup", "GroupService/CancelGroup"
				sent = &apipb.SendGroupRequest{Caller: d.caller, Key: callee, Callees: []string{callee}}
				canceled = &apipb.CancelGroupRequest{Caller: d.caller, Key: callee}
				sendResponse, cancelResponse = new(apipb.SendGroupResponse), new(apipb.CancelGroupResponse)
			}
			if fail := call(t, d.node(), procedure, sent, sendResponse); fail.Code != "" {
				t.Errorf("%s %s: %s", procedure, callee, fail.Message)
				return
			}
			time.Sleep(time.Second)
			if fail := call(t, d.node(), cancel, canceled, cancelResponse); fail.Code != "" {
				t.Errorf("%s %s: %s", cancel, callee, fail.Message)
			}
		}
		d.f.Start("api") // the node that the back end asks is not restarted
		requests.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(150 * time.Millisecond):
				}
				callee := fmt.Sprint("callee", i)
				want[callee] = "canceled"
				requests.Go(func() { request(i, callee) })
			}
		})
		time.Sleep(2 * time.Second)
		d.rollingRestart()
		close(stop)
		requests.Wait()
		time.Sleep(10 * time.Second)
		d.wantEnds(want)
		t.Logf("%d calls", len(want))
	})
}

// TestAPIGroupIsAcceptedOnce: the node that makes a call to a group is killed or cut off. The test tries many moments
// before and after the first accept. A second callee accepts afterwards. Exactly one of them gets the call.
func TestAPIGroupIsAcceptedOnce(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"kill", "cut"} {
		step := testmain.Pick(12*time.Millisecond, 4*time.Millisecond)
		for after := time.Duration(0); after <= 40*time.Millisecond; after += step {
			t.Run(fmt.Sprint(fault, " after ", after), func(t *testing.T) {
				withDispatch(t, func(t *testing.T, d *dispatch) {
					d.connect(d.f.Nodes()[0], "second")
					if fault == "cut" {
						d.connect(&firstAt{d.f.Nodes()[1], d.f.Nodes()[0]}, "first") // its accept reaches the node that is cut off
					} else {
						d.connect(d.f.Nodes()[2], "first")
					}
					d.callGroup("k", "first", "second")
					time.Sleep(time.Second)
					first, second := d.rang("first"), d.rang("second")
					go func() { _ = first.Accept(t.Context(), "") }()
					time.Sleep(after)
					if fault == "cut" {
						d.f.Cut("b")
					} else {
						d.f.Kill("b")
					}
					time.Sleep(20 * time.Second)
					_ = second.Accept(t.Context(), "") // it may be too late
					d.f.Mend("b")
					time.Sleep(time.Minute)
					if (first.State() == invitation.RemoteAccepted) == (second.State() == invitation.RemoteAccepted) {
						t.Errorf("the phones show %v and %v, want one that is accepted", first.State(), second.State())
					}
					if ends := d.ends(); len(ends) != 2 {
						t.Errorf("the events report %v", ends)
					}
				})
			})
		}
	}
}

// TestAPIManyCallsMove: a user's node stops while the user has almost the maximum number of waiting calls. Resuming
// them does not use up the user's send rate, and all ring at once when their callees connect.
func TestAPIManyCallsMove(t *testing.T) {
	withDispatch(t, func(_ *testing.T, d *dispatch) {
		var callees []invitation.User
		for i := range 120 {
			callees = append(callees, invitation.User(fmt.Sprint("callee", i)))
			d.call(string(callees[i]))
			time.Sleep(100 * time.Millisecond)
		}
		d.f.Stop("b")
		d.call("one more")
		d.connect(d.f, callees...)
		time.Sleep(2 * time.Second)
		for _, callee := range callees {
			d.rang(callee)
		}
	})
}

// TestAPIResumedCallIsNotCheckedAgain: the node that resumes a call would not permit that call. The call continues
// anyway, as it would have on its original node.
func TestAPIResumedCallIsNotCheckedAgain(t *testing.T) {
	withDispatch(t, func(_ *testing.T, d *dispatch) {
		d.call("waits")
		d.f.Config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
			return false, nil
		}
		d.rollingRestart()
		time.Sleep(2 * time.Minute)
		d.wantEnds(map[string]string{"waits": "undelivered"})
	})
}

// TestAPICallsEndWhenAllNodesStop: no node is left to resume the calls, so they are canceled and the back end gets an
// event for each.
func TestAPICallsEndWhenAllNodesStop(t *testing.T) {
	for _, apart := range []time.Duration{
		0, 7 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, time.Second,
	} {
		t.Run(apart.String(), func(t *testing.T) {
			withDispatch(t, func(_ *testing.T, d *dispatch) {
				d.call("waits")
				var stops sync.WaitGroup
				for _, name := range []string{"b", "a", "c"} {
					stops.Go(func() { d.f.Stop(name) })
					time.Sleep(apart)
				}
				stops.Wait()
				d.wantEnds(map[string]string{"waits": "canceled"})
			})
		})
	}
}

// TestAPICallsInAClusterOfTwo: the remaining node cannot tell a crash from a partition, so it resumes the calls only
// after the grace. Until then the other node may still be running the calls. A group is still accepted only once.
func TestAPICallsInAClusterOfTwo(t *testing.T) {
	for _, fault := range []string{"kill", "cut"} {
		t.Run(fault, func(t *testing.T) {
			withDispatch(t, func(t *testing.T, d *dispatch) {
				d.f.Stop("c")
				time.Sleep(10 * time.Second)
				d.connect(d.f.Nodes()[0], "second")
				d.connect(&firstAt{d.f.Nodes()[1], d.f.Nodes()[0]}, "first")
				d.call("waits")
				d.callGroup("k", "first", "second")
				time.Sleep(time.Second)
				if fault == "kill" {
					d.f.Kill("b")
				} else {
					d.f.Cut("b")
				}
				time.Sleep(20 * time.Second)
				for _, user := range []invitation.User{"first", "second"} {
					go func() { _ = d.rang(user).Accept(t.Context(), "") }()
				}
				time.Sleep(5 * time.Second)
				d.f.Mend("b")
				time.Sleep(2 * time.Minute)
				if first, second := d.rang("first").State(), d.rang("second").State(); first == second &&
					first == invitation.RemoteAccepted {
					t.Error("both callees have the call")
				}
				if ends := d.ends(); len(ends) != 3 || ends["waits"] != "undelivered" {
					t.Errorf("the events report %v", ends)
				}
			})
		})
	}
}

// TestAPIAnswersWhileItsNodeStops: the API accepts a call whose caller confirms only after the callee's node has
// stopped.
func TestAPIAnswersWhileItsNodeStops(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		alice := dial(t, lateCarrier{d.node()}, client.Options{User: "alice"})
		d.phones = append(d.phones, alice)
		l := alice.NewLocalInvitation(invitation.User(d.caller))
		if err := l.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		alice.Reconnect()
		answered := make(chan failure)
		go func() {
			request := &apipb.AcceptInvitationRequest{InvitationId: l.ID().String()}
			answered <- call(t, d.node(), "AnswerService/AcceptInvitation", request, new(apipb.AcceptInvitationResponse))
		}()
		time.Sleep(100 * time.Millisecond)
		d.f.Stop("b")
		if fail := <-answered; fail.Code != "" || l.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the accept returns %+v, and the caller has %v", fail, l.State())
		}
	})
}

// lateCarrier delays each reconnect by 3 s.
type lateCarrier struct{ client.Carrier }

// Dial implements client.Carrier.
func (c lateCarrier) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if login.Resume {
		time.Sleep(3 * time.Second)
	}
	return c.Carrier.Dial(ctx, login, receiver)
}

// TestAPICancelsOneCalleeOfAGroup: CancelInvitation with the id of one invitation of a group cancels only that one.
func TestAPICancelsOneCalleeOfAGroup(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		d.call("other")
		d.callGroup("k", "first", "second")
		id := getGroup(t, d.node(), invitation.User(d.caller), "k").GetInvitations()[0].GetId()
		must(t, d.node(), "InvitationService/CancelInvitation", &apipb.CancelInvitationRequest{InvitationId: id},
			new(apipb.CancelInvitationResponse))
		time.Sleep(time.Second)
		d.wantEnds(map[string]string{"first": "canceled"})
	})
}

// firstAt connects a device to one node, or to another one if the first refuses it.
type firstAt struct{ first, then client.Carrier }

// Dial implements client.Carrier.
func (c *firstAt) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if link, err := c.first.Dial(ctx, login, receiver); err == nil {
		return link, nil
	}
	return c.then.Dial(ctx, login, receiver)
}

// TestAPISendWhileNodesDisagree: the caller's node begins to drain, and the others learn that 200 ms late. They pass a
// send back to that node until the send is dropped. The send is repeated and answered.
func TestAPISendWhileNodesDisagree(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		b := d.f.Nodes()[1]
		for _, other := range []string{"a", "c"} {
			d.f.Gossip.Cut(d.f.Address("b"), d.f.Address(other))
		}
		var drain sync.WaitGroup
		defer drain.Wait()
		drain.Go(func() {
			if err := b.Drain(t.Context()); err != nil {
				t.Error(err)
			}
		})
		time.AfterFunc(200*time.Millisecond, func() { d.f.Mend("b") })
		time.Sleep(20 * time.Millisecond)
		request := &apipb.SendInvitationRequest{Caller: d.caller, Key: "k", Callee: "bob"}
		if fail := call(t, b, "InvitationService/SendInvitation", request,
			new(apipb.SendInvitationResponse)); fail.Code != "" {
			t.Error(fail.Message)
		}
	})
}
