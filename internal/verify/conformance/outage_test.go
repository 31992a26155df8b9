package conformance

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

// TestKillExcusesOnlyItsCalls checks which calls may end late, and which may have two kinds of outcome.
func TestKillExcusesOnlyItsCalls(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, _, _, err := ws.UpgradeHTTP(r, w); err == nil {
			_ = conn.Close() // the proxy notes the connection
		}
	}))
	defer server.Close()
	node, now := new(fleet.Node), time.Now()
	newPhone := func() *phone {
		f, err := front.Listen(server.Listener.Addr().String(), func(front.Frame) {})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(f.Close)
		return &phone{setup: setup{nodes: []*fleet.Node{node}}, fronts: []*front.Front{f}}
	}
	there, elsewhere := newPhone(), newPhone()
	conn, _, _, err := ws.Dial(t.Context(), "ws://"+there.fronts[0].Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	kill := now.Add(-time.Hour)
	at := &site{outages: []outage{{period{kill, kill.Add(time.Second)}, node, kill}}}
	for name, c := range map[string]struct {
		phones         []*phone
		began          time.Duration // after the kill
		late, twoKinds bool
	}{
		"both phones":  {[]*phone{there, there}, -time.Second, true, true},
		"one phone":    {[]*phone{there, elsewhere}, -time.Second, false, true},
		"no phone":     {[]*phone{elsewhere, elsewhere}, -time.Second, false, false},
		"a later call": {[]*phone{there, there}, time.Minute, false, false},
	} {
		s, began := &scene{site: at, phones: c.phones}, kill.Add(c.began)
		if late, two := s.lostTogether(began), s.hadOutage(period{began, now}); late != c.late || two != c.twoKinds {
			t.Errorf("%s: it may end late: %t; it may have two kinds of outcome: %t", name, late, two)
		}
	}
}
