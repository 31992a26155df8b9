package sqlstore

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// MarkSeen records that a user has seen the missed calls that ended up to a time. The mark never moves back.
func (s *Store) MarkSeen(ctx context.Context, user invitation.User, until time.Time) error {
	_, err := s.execute(ctx, opMarkSeen, user, `INSERT INTO ringfleet_seen AS s (user_hash, until_at) VALUES ($1, $2)
		ON CONFLICT (user_hash) DO UPDATE SET until_at = $2 WHERE s.until_at < $2`, hashOf(user), toMillis(until))
	return err
}

// SeenUntil returns the mark of [Store.MarkSeen], or the zero time if the user has none.
func (s *Store) SeenUntil(ctx context.Context, user invitation.User) (time.Time, error) {
	var until int64
	err := s.do(ctx, opReadHistory, user, func() error {
		return s.config.DB.QueryRowContext(ctx,
			`SELECT coalesce(max(until_at), 0) FROM ringfleet_seen WHERE user_hash = $1`, hashOf(user)).Scan(&until)
	})
	return fromMillis(until), err
}
