package node_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// goOffline takes the network from an app until comeBack. The other apps on its node reconnect at once.
func (w *lasting) goOffline(r *roamer) {
	node := r.node
	r.reconnectTo("")
	w.Process(node).Disconnect()
	w.wait(time.Second)
}

// comeBack gives an app its network back, and returns 15 s later.
func (w *lasting) comeBack(r *roamer, node string) {
	r.reconnectTo(node)
	r.Reconnect()
	w.wait(15 * time.Second)
}

func (w *lasting) restartInTurn() {
	for _, name := range []string{"a", "b", "c"} {
		w.Kill(name)
		w.wait(20 * time.Second)
		w.Start(name)
		w.wait(20 * time.Second)
	}
}

// runRestarts runs a test with each kind of restart that an order must outlast.
func runRestarts(t *testing.T, name string, test func(w *lasting, restart func())) {
	withoutStore := func(c *ringfleet.Config) { c.Store, c.HistoryRetention = nil, 0 }
	runLasting(t, name+"/in turn without a store", withoutStore, func(w *lasting) { test(w, w.restartInTurn) })
	runLasting(t, name+"/all at once", nil, func(w *lasting) { test(w, w.restartAll) })
}

func (w *lasting) orderLimit(user invitation.User, limit time.Duration) {
	w.t.Helper()
	must(w.t, w.Nodes()[0], "CallLimitService/SetCallLimit", &apipb.SetCallLimitRequest{
		User: string(user), InvitationId: w.in.ID().String(), MaxTalkMs: new(uint32(limit.Milliseconds())),
	}, new(apipb.SetCallLimitResponse))
}

func (w *lasting) expectLimit(user invitation.User, want time.Duration) {
	w.t.Helper()
	var list apipb.ListUserCallsResponse
	must(w.t, w.Nodes()[0], "CallService/ListUserCalls", &apipb.ListUserCallsRequest{User: string(user)}, &list)
	if len(list.GetCalls()) != 1 || int64(list.GetCalls()[0].GetMaxTalkMs()) != want.Milliseconds() {
		w.t.Fatalf("%s has the calls {%v}, want one with the limit %v", user, &list, want)
	}
}

func (w *lasting) endSession(user invitation.User) {
	w.t.Helper()
	must(w.t, w.Nodes()[0], "UserService/EndSession", &apipb.EndSessionRequest{User: string(user)},
		new(apipb.EndSessionResponse))
}

// endDevice accepts NOT_FOUND, which is the answer for a device without a home.
func (w *lasting) endDevice(user invitation.User, device string) {
	w.t.Helper()
	request := &apipb.EndDeviceRequest{User: string(user), Device: device}
	f := call(w.t, w.Nodes()[0], "UserService/EndDevice", request, new(apipb.EndDeviceResponse))
	if f.Code != "" && f.Code != "not_found" {
		w.t.Fatal(f)
	}
}

func (w *lasting) expectLoggedOut(r *roamer) {
	w.t.Helper()
	if !r.loggedOut.Swap(false) {
		w.t.Fatalf("%s has not learned of the logout", r.User())
	}
}

func (w *lasting) expectLoggedIn(r *roamer) {
	w.t.Helper()
	if !r.Connected() {
		w.t.Fatalf("%s is not connected; logged out: %t", r.User(), r.loggedOut.Load())
	}
}

func TestLimitForAbsentPhonesOutlastsRestarts(t *testing.T) {
	for name, limit := range map[string]time.Duration{"lowered": 10 * time.Minute, "raised": time.Hour, "removed": 0} {
		runRestarts(t, name, func(w *lasting, restart func()) {
			w.answerWith(invitation.Decision{Allow: true, MaxTalk: 20 * time.Minute})
			w.talk(true)
			w.goOffline(w.alice)
			w.goOffline(w.bob)
			w.orderLimit("bob", 15*time.Minute)
			w.orderLimit(w.alice.User(), limit)
			w.wait(time.Second)
			restart()
			w.comeBack(w.alice, "a")
			w.expectLimit(w.alice.User(), limit)
			w.comeBack(w.bob, "b")
			w.expectLimit("bob", limit)
			w.expectActive()
		})
	}
}

func TestOfflinePhoneLearnsOfItsLogout(t *testing.T) {
	for name, order := range map[string]func(*lasting){
		"EndSession": func(w *lasting) { w.endSession(w.alice.User()) },
		"EndDevice":  func(w *lasting) { w.endDevice(w.alice.User(), "phone") },
	} {
		runRestarts(t, name, func(w *lasting, restart func()) {
			w.goOffline(w.alice)
			order(w)
			hangUp := &apipb.HangUpRequest{User: string(w.alice.User())}
			must(w.t, w.Nodes()[0], "CallService/HangUp", hangUp, new(apipb.HangUpResponse))
			w.wait(time.Second)
			restart()
			w.comeBack(w.alice, "a")
			w.expectLoggedOut(w.alice)

			w.must(w.alice.Login(w.t.Context()))
			w.talk(true)
			w.expectActive()
		})
	}
}

func TestLogoutOutlastsTheHangUps(t *testing.T) {
	runLasting(t, "two days", nil, func(w *lasting) {
		w.goOffline(w.alice)
		w.endSession(w.alice.User())
		w.wait(time.Second)
		w.KillAll() // because idle nodes make the wait expensive
		w.wait(48 * time.Hour)
		w.startAll()
		w.comeBack(w.alice, "a")
		w.expectLoggedOut(w.alice)
	})
}

func TestLogoutDoesNotGoByTheClocksOfNodes(t *testing.T) {
	skewed := func(c *ringfleet.Config) {
		skew := map[string]time.Duration{"a": time.Minute, "b": -time.Minute}[c.Name]
		c.WallClock = func() time.Time { return time.Now().Add(skew) }
	}
	runLasting(t, "an earlier login on a fast node", skewed, func(w *lasting) {
		w.goOffline(w.alice)
		w.endSession(w.alice.User())
		w.wait(time.Second)
		w.restartAll()
		w.comeBack(w.alice, "b")
		w.expectLoggedOut(w.alice)
	})
	runLasting(t, "a later login on a slow node", skewed, func(w *lasting) {
		w.endSession("carol")
		carol := w.login("carol", "b")
		w.wait(time.Second)
		w.restartAll()
		w.comeBack(carol, "a")
		w.expectLoggedIn(carol)
	})
}

func TestEndedLoginDoesNotReplaceALaterLoginOfItsDevice(t *testing.T) {
	for _, node := range []string{"a", "b"} {
		runLasting(t, "on node "+node, nil, func(w *lasting) {
			w.goOffline(w.alice)
			w.endSession(w.alice.User())
			later := w.login(w.alice.User(), "a")
			w.wait(time.Second)
			w.comeBack(w.alice, node)
			w.expectLoggedOut(w.alice)
			w.expectLoggedIn(later)
		})
	}
}

func TestEndDeviceSparesOtherDevices(t *testing.T) {
	runLasting(t, "offline", nil, func(w *lasting) {
		w.goOffline(w.alice)
		w.endDevice(w.alice.User(), "tablet")
		w.comeBack(w.alice, "b")
		w.expectLoggedIn(w.alice)
	})
}

// The nodes have had no failure, so their directory is sure of its orders. Both phones come back with only their
// tickets, and the answer to a registration must not spare the other side its question.
func TestOrderForAbsentPhonesOutlastsARollout(t *testing.T) {
	runLasting(t, "hang-up", nil, func(w *lasting) {
		w.talk(true)
		w.goOffline(w.alice)
		w.goOffline(w.bob)
		for _, name := range []string{"a", "b", "c"} {
			w.Stop(name)
			w.Start(name)
			w.wait(20 * time.Second)
		}
		must(w.t, w.Nodes()[0], "CallService/HangUp", &apipb.HangUpRequest{User: string(w.alice.User())},
			new(apipb.HangUpResponse))
		w.wait(5 * time.Minute)
		w.alice.reconnectTo("a")
		w.bob.reconnectTo("b")
		w.alice.Reconnect()
		w.bob.Reconnect()
		w.expectEnd(w.in, time.Second, invitation.CallHungUp)
		w.expectEnd(w.out, time.Second, invitation.CallHungUp)
	})
}

// Only the lost node and the store have the order. The owner has long told alice's home that there are none.
func TestAnOrderThatReachesTheOwnerLateEndsAReturnedCall(t *testing.T) {
	for name, user := range map[string]func(invitation.User) invitation.User{
		"a user": func(u invitation.User) invitation.User { return u }, "an erased user": pseudonym.User,
	} {
		runLasting(t, name, nil, func(w *lasting) {
			w.talk(true)
			w.goOffline(w.bob)
			w.comeBack(w.bob, "a")
			w.goOffline(w.alice)
			w.comeBack(w.alice, "a")
			w.wait(5 * time.Minute)
			order := sqlstore.Order{User: user(w.alice.User()), ID: w.in.ID(), At: time.Now()}
			w.must(w.rows.PutOrders(w.t.Context(), []sqlstore.Order{order}))
			w.Kill("b")
			w.expectEnd(w.in, 20*time.Second, invitation.CallHungUp)
			w.expectEnd(w.out, time.Second, invitation.CallHungUp)
		})
	}
}
