package store_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/store"
)

func testOrders(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), time.Now()
	given := []store.Order{
		{User: "alice", Text: "later", At: now.Add(-10 * time.Minute)},
		{User: "alice", Text: "earlier", At: now.Add(-20 * time.Minute)},
		{User: "expired", At: now.Add(-2 * time.Hour)},
		{User: "erased", At: now.Add(-time.Minute)},
	}
	must(t, s.PutOrders(ctx, given))
	_, err := s.EraseUser(ctx, "erased", now)
	must(t, err)
	must(t, s.PutOrders(ctx, given[1:]))
	got, err := s.Orders(ctx, 10)
	if err != nil || len(got) != 1 || got[0].Text != "later" || got[0].At.After(given[0].At) ||
		!got[0].At.After(given[1].At) {
		t.Errorf("got %+v, %v, want %+v", got, err, given[0])
	}
	must(t, s.Expire(ctx, now, 0))
	same(t, "rows", d.count(t, "ringfleet_orders"), 1)
}
