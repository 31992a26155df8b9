package node_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/store"
)

func (w *lasting) erase(user invitation.User) {
	w.t.Helper()
	must(w.t, w.Nodes()[0], "HistoryService/EraseUser", &apipb.EraseUserRequest{User: string(user)},
		new(apipb.EraseUserResponse))
	w.wait(time.Second)
}

// restartAlone kills all nodes, and starts only the node a.
func (w *lasting) restartAlone() {
	for len(w.Nodes()) > 0 {
		w.Kill(w.Nodes()[0].Name())
	}
	adjust := w.Adjust
	w.Adjust = func(c *ringfleet.Config) {
		adjust(c)
		c.Cluster.Join = nil
	}
	w.Start("a")
	w.Adjust = adjust
	w.wait(20 * time.Second)
}

func TestOrdersOutlastAnErasure(t *testing.T) {
	for size, restart := range map[string]func(*lasting){"one": (*lasting).restartAlone, "three": (*lasting).restartAll} {
		whileAway := func(w *lasting, order func()) {
			w.talk(true)
			w.goOffline(w.alice)
			w.goOffline(w.bob)
			order()
			w.erase(w.alice.User())
			restart(w)
			w.comeBack(w.bob, "a")
		}
		for name, logOut := range map[string]func(*lasting){
			"EndSession": func(w *lasting) { w.endSession(w.alice.User()) },
			"EndDevice":  func(w *lasting) { w.endDevice(w.alice.User(), "phone") },
		} {
			runLasting(t, size+"/"+name, nil, func(w *lasting) {
				whileAway(w, func() { logOut(w) })
				w.expectEnd(w.in, 25*time.Second, invitation.CallLoggedOut)
				w.comeBack(w.alice, "a")
				w.expectLoggedOut(w.alice)

				w.must(w.alice.Login(w.t.Context()))
				w.talk(true)
				w.expectActive()
			})
		}
		runLasting(t, size+"/HangUp", nil, func(w *lasting) {
			whileAway(w, func() {
				request := &apipb.HangUpRequest{User: string(w.alice.User())}
				must(w.t, w.Nodes()[0], "CallService/HangUp", request, new(apipb.HangUpResponse))
			})
			w.comeBack(w.alice, "a")
			w.expectEnd(w.out, 25*time.Second, invitation.CallHungUp)
		})
		runLasting(t, size+"/SetCallLimit", nil, func(w *lasting) {
			whileAway(w, func() {
				w.orderLimit(w.alice.User(), 10*time.Minute)
				w.erase("bob")
			})
			w.comeBack(w.alice, "a")
			w.expectLimit(w.alice.User(), 10*time.Minute)
		})
	}
}

func TestErasedUserConnectsBeforeTheLogoutIsLoaded(t *testing.T) {
	var db *store.Store
	runLasting(t, "late row", func(c *ringfleet.Config) { db, c.WallClock = c.Store, time.Now }, func(w *lasting) {
		w.wait(time.Minute)
		logout := sqlstore.Logout{User: w.alice.User(), Through: uint64(time.Now().UnixMilli()), At: time.Now()}
		w.must(testdb.SQL(db).PutLogouts(w.t.Context(), []sqlstore.Logout{logout}))
		w.erase(w.alice.User())
		w.expectLoggedIn(w.alice)
		w.Kill("b") // the other nodes then read the rows again
		w.wait(20 * time.Second)
		w.expectLoggedOut(w.alice)
	})
}
