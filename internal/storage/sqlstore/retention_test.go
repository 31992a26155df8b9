package sqlstore_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

const day = 24 * time.Hour

func request(
	t *testing.T,
	s *sqlstore.Store,
	now time.Time,
	cluster string,
	retention time.Duration,
) sqlstore.Retention {
	t.Helper()
	r, err := s.RequestRetention(t.Context(), now, sqlstore.RetentionRequest{Cluster: cluster, Retention: retention})
	must(t, err)
	return r
}

func testRetention(t *testing.T, d database) {
	s, now := d.open(t), start
	for _, step := range []struct {
		what       string
		wait       time.Duration
		cluster    string
		want, keep time.Duration
	}{
		{"the first request", 0, "prod", 30 * day, 30 * day},
		{"a longer retention", 0, "prod", 90 * day, 90 * day},
		{"a typo", 0, "prod", time.Minute, 90 * day},
		{"its correction", time.Hour, "prod", 90 * day, 90 * day},
		{"the same typo later", 2 * day, "prod", time.Minute, 90 * day},
		{"another shorter retention", day, "prod", 7 * day, 90 * day},
		{"almost a day later", day - time.Second, "prod", 7 * day, 90 * day},
		{"a day later", time.Second, "prod", 7 * day, 7 * day},
		{"another cluster", 0, "staging", day, 7 * day},
		{"that cluster after a week", 7 * day, "staging", day, 7 * day},
		{"a shorter retention", 0, "prod", day, 7 * day},
		{"another cluster that needs the records", time.Hour, "other", 30 * day, 7 * day},
		{"a day after that", day, "prod", day, 7 * day},
	} {
		now = now.Add(step.wait)
		if r := request(t, s, now, step.cluster, step.want); r.Cluster != "prod" || r.Keep != step.keep {
			t.Errorf("%s: got %+v, want to keep %v", step.what, r, step.keep)
		}
	}
	r, err := s.RequestRetention(
		t.Context(),
		now,
		sqlstore.RetentionRequest{Cluster: "new", Retention: day, Confirmed: true},
	)
	must(t, err)
	same(t, "confirmed", r, sqlstore.Retention{Cluster: "new", Keep: day})
	_, err = s.RequestRetention(t.Context(), now, sqlstore.RetentionRequest{Cluster: "new", Confirmed: true})
	fails(t, "no retention", err, "more than 0")
}

// A typo comes together with the upgrade from a format that remembers no retention.
func testFirstRetention(t *testing.T, d database) {
	s := d.open(t)
	add(t, s, ended("old", "alice", "bob", invitation.Accepted, -1_000_000))
	for i, want := range []string{"old", "old", ""} {
		now := start.Add(time.Duration(i) * 23 * time.Hour)
		must(t, s.Expire(t.Context(), now, request(t, s, now, "prod", 12*time.Minute).Keep))
		same(t, "history", names(t, s, sqlstore.Query{}), want)
	}
}

func testClockAhead(t *testing.T, d database) {
	now, err := d.open(t).CapTime(t.Context(), start.Add(365*day))
	if err != nil || now.Before(start) || now.After(start.Add(day)) {
		t.Errorf("got %v, %v; want the server's time", now, err)
	}
}
