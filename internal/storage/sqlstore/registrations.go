package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

var _ push.Store = (*Store)(nil)

const registrationColumns = `user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error,
	skip_until_at`

// PutRegistration implements [push.Store].
func (s *Store) PutRegistration(ctx context.Context, r push.Registration) error {
	id, user := r.ID(), string(r.User)
	return s.write(ctx, opWriteRegistration, r.User, func(tx *sql.Tx) error {
		// Without the lock, two transactions would not see each other's rows, and both rows of a device would stay.
		if err := s.config.Dialect.acquire(ctx, tx, userLock(r.User)); err != nil {
			return err
		}
		if err := renameDevice(ctx, tx, r); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO ringfleet_registrations (id, `+registrationColumns+`,
				session_hash, session_at)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $10)
			ON CONFLICT (id) DO UPDATE SET user_id = $2, device = $3, fid = $6, sandbox = $7, p256dh = $8, auth = $9,
				registered_at = $10, last_error = $11, skip_until_at = $12, session_hash = $13, session_at = $10`,
			id, user, string(r.Device), r.App, r.Token, r.FID, r.Sandbox, r.P256DH, r.Auth, toMillis(r.Registered),
			storable(r.Error), toMillis(r.SkipUntil), storable(r.Session))
		if err != nil {
			return err
		}
		// The new row is never deleted here, even if other nodes' clocks make it seem the oldest, because the device will be
		// told that its registration was stored.
		_, err = tx.ExecContext(ctx, `DELETE FROM ringfleet_registrations WHERE user_id = $1 AND id <> $2 AND id NOT IN (
			SELECT id FROM ringfleet_registrations WHERE user_id = $1 AND id <> $2 AND NOT (device = $3 AND app = $4)
			ORDER BY registered_at DESC, id LIMIT $5)`,
			user, id, string(r.Device), r.App, push.MaxRegistrations-1)
		return err
	})
}

// renameDevice moves the registrations of a device to r.Device, if the user has r's token under another device name.
func renameDevice(ctx context.Context, tx *sql.Tx, r push.Registration) error {
	user, device, former := string(r.User), string(r.Device), ""
	err := tx.QueryRowContext(ctx, `SELECT device FROM ringfleet_registrations
		WHERE id = $1 AND user_id = $2 AND device <> $3`, r.ID(), user, device).Scan(&former)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `DELETE FROM ringfleet_registrations WHERE user_id = $1 AND device = $2 AND app IN (
		SELECT app FROM ringfleet_registrations WHERE user_id = $1 AND device = $3)`, user, former, device)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `UPDATE ringfleet_registrations SET device = $1 WHERE user_id = $2 AND device = $3`,
		device, user, former)
	return err
}

// Registrations implements [push.Store].
func (s *Store) Registrations(ctx context.Context, user invitation.User) (all []push.Registration, err error) {
	err = s.do(ctx, opReadRegistrations, user, func() error {
		// The age is not compared in the query, so that the database cannot choose the index of ages.
		all, err = collect(ctx, s.config.DB, scanRegistration, `SELECT `+registrationColumns+`,
				CASE WHEN session_at = registered_at THEN session_hash ELSE '' END
			FROM ringfleet_registrations WHERE user_id = $1 ORDER BY registered_at DESC, id`, string(user))
		return err
	})
	for len(all) > 0 && time.Since(all[len(all)-1].Registered) > push.Lifetime {
		all = all[:len(all)-1]
	}
	return all, err
}

func scanRegistration(rows *sql.Rows) (r push.Registration, err error) {
	var registered, skipUntil int64
	err = rows.Scan(&r.User, &r.Device, &r.App, &r.Token, &r.FID, &r.Sandbox, &r.P256DH, &r.Auth, &registered, &r.Error,
		&skipUntil, &r.Session)
	r.Registered, r.SkipUntil = fromMillis(registered), fromMillis(skipUntil)
	return r, err
}

// DeleteRegistration implements [push.Store].
func (s *Store) DeleteRegistration(
	ctx context.Context, user invitation.User, id string, notAfter time.Time,
) (bool, error) {
	n, err := s.execute(ctx, opWriteRegistration, user,
		`DELETE FROM ringfleet_registrations WHERE id = $1 AND user_id = $2 AND registered_at <= $3`,
		storable(id), string(user), upperBound(notAfter))
	return n > 0, err
}

// DeleteRegistrations implements [push.Store].
func (s *Store) DeleteRegistrations(ctx context.Context, user invitation.User, device invitation.Device) (int, error) {
	return s.execute(ctx, opWriteRegistration, user,
		`DELETE FROM ringfleet_registrations WHERE user_id = $1 AND $2 IN ('', device)`,
		string(user), string(device))
}

// RecordResult implements [push.Store].
func (s *Store) RecordResult(ctx context.Context, id string, notAfter time.Time, result push.Result) error {
	_, err := s.execute(ctx, opWriteRegistration, "", `UPDATE ringfleet_registrations
		SET last_error = $1, skip_until_at = $2, sandbox = $3 WHERE id = $4 AND registered_at <= $5`,
		storable(result.Error), toMillis(result.SkipUntil), result.Sandbox, id, upperBound(notAfter))
	return err
}

// upperBound is toMillis for a limit. The zero time sets none.
func upperBound(t time.Time) int64 {
	if t.IsZero() {
		return math.MaxInt64
	}
	return t.UnixMilli()
}

// storable replaces what PostgreSQL rejects in text: invalid UTF-8, and U+0000.
func storable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}
