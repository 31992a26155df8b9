package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

// expireLag is how long a record may outlive its retention, because nodes call Expire only now and then.
const expireLag = 20 * time.Minute

// RetentionRequest is the retention that a node's settings ask for.
type RetentionRequest struct {
	Cluster   string
	Retention time.Duration
	// Confirmed means that an operator has confirmed this retention for this cluster. Both then apply at once.
	Confirmed bool
	// Default means that nobody has chosen this retention. It then applies only to a history that has no records yet.
	Default bool
}

// Retention is what the database remembers about its history.
type Retention struct {
	// Cluster is the cluster that the history belongs to. Only its nodes change the retention.
	Cluster string
	// Keep is the age below which no record may be deleted.
	Keep time.Duration
	// Shorter will replace Keep at the time ShorterAt. Both are zero if no change is pending.
	Shorter   time.Duration
	ShorterAt time.Time
	// BeganByDefault means that the history has begun with a request whose field Default was set.
	BeganByDefault bool
}

// RequestRetention records a node's retention, and returns the retention that applies. A longer retention applies at
// once. A shorter retention applies after a day in which no node has asked for a longer one. A node calls
// RequestRetention before each [Store.Expire]. The result is zero if a default finds records without a retention.
func (s *Store) RequestRetention(ctx context.Context, now time.Time, want RetentionRequest) (r Retention, err error) {
	if want.Retention = want.Retention.Truncate(time.Millisecond); want.Retention <= 0 {
		return r, errors.New("store: want a retention of more than 0")
	}
	err = s.write(ctx, opExpire, "", func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, retentionLock); err != nil {
			return err
		}
		stored, err := readRetention(ctx, tx)
		if want.Default && err == nil {
			r = stored
			return nil
		}
		if errors.Is(err, sql.ErrNoRows) {
			stored, err = firstRetention(ctx, tx, now, want)
		}
		if err != nil || stored == (Retention{}) {
			return err
		}
		r = stored.after(want, now)
		_, err = tx.ExecContext(
			ctx,
			`INSERT INTO ringfleet_retention (id, `+retentionColumns+`) VALUES (1, $1, $2, $3, $4, $5)
			ON CONFLICT (id) DO UPDATE SET cluster_name = $1, keep_ms = $2, shorter_ms = $3, shorter_at = $4`,
			r.Cluster,
			r.Keep.Milliseconds(),
			r.Shorter.Milliseconds(),
			toMillis(r.ShorterAt),
			r.BeganByDefault,
		)
		return err
	})
	return r, err
}

const historyCluster = `SELECT coalesce(max(cluster_name), '') FROM ringfleet_retention`

// HistoryCluster is for package ringfleet. It returns the cluster that the history belongs to, or "".
func (s *Store) HistoryCluster(ctx context.Context) (cluster string, err error) {
	err = s.do(ctx, opCheck, "", func() error { return s.config.DB.QueryRowContext(ctx, historyCluster).Scan(&cluster) })
	return cluster, err
}

// after returns the state that follows a request.
func (r Retention) after(want RetentionRequest, now time.Time) Retention {
	if want.Cluster != r.Cluster && !want.Confirmed {
		if want.Retention > r.Shorter { // the other cluster may be the one that was given this database by mistake
			r.Shorter, r.ShorterAt = 0, time.Time{}
		}
		return r
	}
	limit := saved.Limit[time.Duration]{Keep: r.Keep, Lower: r.Shorter, LowerAt: r.ShorterAt}
	limit = limit.After(want.Retention, want.Confirmed, now)
	r.Cluster, r.Keep = want.Cluster, limit.Keep
	r.Shorter, r.ShorterAt = limit.Lower, limit.LowerAt
	return r
}

const retentionColumns = `cluster_name, keep_ms, shorter_ms, shorter_at, began_by_default`

func readRetention(ctx context.Context, tx *sql.Tx) (r Retention, err error) {
	var keep, shorter, at int64
	err = tx.QueryRowContext(ctx, `SELECT `+retentionColumns+` FROM ringfleet_retention`).
		Scan(&r.Cluster, &keep, &shorter, &at, &r.BeganByDefault)
	r.Keep, r.Shorter = time.Duration(keep)*time.Millisecond, time.Duration(shorter)*time.Millisecond
	r.ShorterAt = fromMillis(at)
	return r, err
}

// firstRetention returns the state of a database that remembers no retention. A database of format 1 may have records
// all the same. If they are older than the request allows, the result keeps all of them for saved.LowerDelay. If the
// request is only the default, the result is zero.
func firstRetention(ctx context.Context, tx *sql.Tx, now time.Time, want RetentionRequest) (Retention, error) {
	r := Retention{Cluster: want.Cluster, Keep: want.Retention, BeganByDefault: want.Default}
	var oldest sql.NullInt64
	err := tx.QueryRowContext(ctx, `SELECT min(ended_at) FROM ringfleet_history`).Scan(&oldest)
	if oldest.Valid && want.Default {
		return Retention{}, err
	}
	if age := now.Sub(time.UnixMilli(oldest.Int64)); oldest.Valid && age-expireLag > r.Keep {
		r.Keep = age.Truncate(saved.LowerDelay) + 2*saved.LowerDelay
	}
	return r, err
}
