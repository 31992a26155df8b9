package storage_test

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestHistoryByPrefix(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "store.db")
	s := testdb.Open(t, path)
	addMissed(t, s, "old:carol", 30*time.Minute)
	db, err := sql.Open("sqlite", path)
	must(t, err)
	// Seven calls share each millisecond. The 41 calls of acme lie on both sides of the end of the first search.
	_, err = db.ExecContext(t.Context(), `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10100)
		INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, outcome)
		SELECT (1000000000 + i) || '0000000000000000', iif(i BETWEEN 80 AND 120, 'acme:', 'x') || i, 'y', $1 + i / 7, 1
		FROM n`, time.Now().Add(-time.Minute).UnixMilli())
	must(t, err)
	must(t, db.Close())
	n := start(t, configWith(s))
	for _, size := range []uint32{3, 100} {
		if got := n.list(&apipb.ListHistoryRequest{UserPrefix: "acme:", PageSize: size}); strings.Count(got, "acme:") != 41 {
			t.Errorf("pages of %d have %s", size, got)
		}
	}
	if got := n.list(&apipb.ListHistoryRequest{UserPrefix: "old:"}); got != "old:carol canceled" {
		t.Errorf("got %.200s", got)
	}
	for body, want := range map[string]string{
		`{"user_prefix":"old:"}`:                      `200 {"nextPageToken":`,
		`{"user_prefix":"old:","side":"SIDE_CALLER"}`: `"userPrefix":"old:"`,
		`{"user_prefix":"old:","user":"bob"}`:         "not both",
		`{"user_prefix":"\u0000"}`:                    "printable ASCII",
		`{"prefix":"old:"}`:                           "it has no field",
		`{"user_id_prefix":"old:"}`:                   "it has no field",
	} {
		n.answers("HistoryService/ListHistory", body, want)
	}
}
