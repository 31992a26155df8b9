package sqlstore_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func testUserPrefix(t *testing.T, d database) {
	s := d.open(t)
	add(t, s, ended("within", "acme:a", "acme:b", invitation.Accepted, 1),
		ended("out", "acme:a", "x", invitation.Canceled, 2),
		ended("in", "x", "acme:", invitation.Canceled, 3),
		ended("upper", "ACME:a", "acme", invitation.Accepted, 4),
		ended("percent", "a%:a", "x acme:", invitation.Accepted, 5),
		ended("underscore", "a_me:a", "acme;", invitation.Accepted, 6),
		ended("quote", `a\'~`, "x", invitation.Accepted, 7))
	for want, q := range map[string]sqlstore.Query{
		"in out within": {UserPrefix: "acme:"},
		"out within":    {UserPrefix: "acme:", Side: invitation.Caller},
		"in within":     {UserPrefix: "acme:", Side: invitation.Callee},
		"in":            {UserPrefix: "acme:", Unanswered: true},
		"":              {UserPrefix: "acme:", Side: invitation.Caller, Unanswered: true},
		"out":           {UserPrefix: "acme:", Since: after(2), Until: after(3)},
		"upper":         {UserPrefix: "ACME:"},
		"percent":       {UserPrefix: "a%"},
		"underscore":    {UserPrefix: "a_"},
		"quote":         {UserPrefix: `a\'`},
	} {
		same(t, fmt.Sprintf("%+v", q), names(t, s, q), want)
	}
}

func testHorizon(t *testing.T, d database) {
	s := d.open(t)
	fillAnswered(t, d, s)
	d.exec(t, "ANALYZE ringfleet_history")
	for _, prefix := range []string{"ali", "nobody"} {
		q := sqlstore.Query{UserPrefix: prefix, Until: after(100)}
		var err error
		q.Since, err = s.Horizon(t.Context(), q, 200)
		must(t, err)
		same(t, "horizon", q.Since.UnixMilli(), start.UnixMilli()+answeredCalls-199)
		checkPlan(t, d, s, q)
	}
	horizon, err := s.Horizon(t.Context(), sqlstore.Query{}, 2*answeredCalls)
	must(t, err)
	same(t, "a short history has no horizon", horizon.IsZero(), true)
}
