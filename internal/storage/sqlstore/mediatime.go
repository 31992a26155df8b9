package sqlstore

import (
	"database/sql"
	"strconv"
	"time"
)

// mediaColumn returns the stored form of a time with media. It is NULL if the app has reported no media.
func mediaColumn(d *time.Duration) any {
	if d == nil {
		return nil
	}
	return d.Milliseconds()
}

// mediaText is mediaColumn for a statement whose values are texts. It returns "" for NULL.
func mediaText(d *time.Duration) string {
	if d == nil {
		return ""
	}
	return strconv.FormatInt(d.Milliseconds(), 10)
}

// mediaTimeOf is the inverse of mediaColumn. The result is at most the talk time, because a node of an earlier version
// can replace the talk time of a row and leave its time with media.
func mediaTimeOf(ms sql.NullInt64, talk time.Duration) *time.Duration {
	if !ms.Valid {
		return nil
	}
	return new(min(time.Duration(ms.Int64)*time.Millisecond, talk))
}
