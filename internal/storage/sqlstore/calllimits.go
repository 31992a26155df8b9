package sqlstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// CallLimit is a time limit that the back end has set for a call. Nodes read these limits when they start, so use the
// API to set a limit while nodes run. An erased user has a hash in place of the id, as in [Order].
type CallLimit struct {
	User    invitation.User // a user who was in the call at that time
	ID      invitation.ID   // of the call
	MaxTalk time.Duration   // 0: the back end has removed the limit
	Version uint64          // of two limits for one call, the higher version wins
	At      time.Time       // as in [Order]
}

const callLimitColumns = `user_id, call_id, max_talk_ms, version, ordered_at`

var callLimitTable = orderTable{
	name:    "ringfleet_call_limits",
	columns: "user_hash, " + callLimitColumns,
	onConflict: `ON CONFLICT (user_id, call_id) DO UPDATE
		SET max_talk_ms = excluded.max_talk_ms, version = excluded.version, ordered_at = excluded.ordered_at
		WHERE o.version < excluded.version`,
}

// PutCallLimits stores limits in one transaction. It skips a limit if the store has a higher version.
func (s *Store) PutCallLimits(ctx context.Context, limits []CallLimit) error {
	rows := make([]orderRow, len(limits))
	for i, l := range limits {
		rows[i] = orderRow{
			user: l.User, key: l.ID.String(), at: l.At,
			values: []any{hashOf(l.User), string(l.User), l.ID.String(), l.MaxTalk.Milliseconds(), int64(l.Version)},
		}
	}
	return s.putOrderRows(ctx, callLimitTable, rows)
}

// CallLimits returns at most count limits that were set in the last hour, the newest first.
func (s *Store) CallLimits(ctx context.Context, count int) ([]CallLimit, error) {
	scan := func(rows *sql.Rows, local func(int64) time.Time) (l CallLimit, err error) {
		var id string
		var maxTalkMs, at int64
		if err = rows.Scan(&l.User, &id, &maxTalkMs, &l.Version, &at); err != nil {
			return l, err
		}
		l.MaxTalk = time.Duration(maxTalkMs) * time.Millisecond
		l.At = local(at)
		l.ID, err = invitation.ParseID(id)
		return l, err
	}
	return readOrderRows(ctx, s, `SELECT `+callLimitColumns+` FROM ringfleet_call_limits`, orderKeep, count, scan)
}
