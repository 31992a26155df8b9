package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// ErrNotWritable is the error of [Store.Check] for a database that answers queries but rejects changes, for example
// because it is a standby or its disk is full.
var ErrNotWritable = errors.New("the database rejects writes")

// rejectionMemory is how long a rejected write fails the checks, unless a write of the same kind succeeds. It is longer
// than the minute after which the alert fires.
const rejectionMemory = 2 * time.Minute

// rejection is a write that failed for a cause that an operator must remove.
type rejection struct {
	err error
	at  time.Time
}

// Check returns nil if the database answers, accepts writes, and this version can use it. It notices if the database
// was replaced, migrated or taken over since the last call. A node calls it every two seconds.
func (s *Store) Check(ctx context.Context) error {
	return s.do(ctx, opCheck, "", func() error {
		applied, err := s.applied(ctx, s.config.DB)
		if err == nil && applied >= ownerFormat {
			_, err = s.checkOwner(ctx, s.config.DB)
		}
		switch {
		case refused(err), errors.Is(err, errVanished):
			s.fail(err)
		case err == nil && applied < len(s.migrations):
			s.reset()
			return s.ready(ctx)
		case err == nil:
			return s.checkWrites(ctx)
		}
		return err
	})
}

// checkWrites finds a standby with a statement that changes nothing. Only real writes show a full disk, because a small
// trial write would still fit into the database's free pages.
func (s *Store) checkWrites(ctx context.Context) error {
	if s.config.Dialect == PostgreSQL {
		// A pooler drops its own connection to a standby only if the client disconnects within a transaction.
		err := s.transact(ctx, func(tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, `DELETE FROM ringfleet_erasures WHERE FALSE`)
			return err
		})
		if isStandby(err) || isRejectedWrite(err) {
			return fmt.Errorf("%w: %w", ErrNotWritable, err)
		}
		if err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.rejections {
		if time.Since(r.at) < rejectionMemory {
			return fmt.Errorf("%w: %w", ErrNotWritable, r.err)
		}
	}
	return nil
}

// noteWrite records the result of a write for the checks, and returns err.
func (s *Store) noteWrite(op operation, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.rejections, op)
	} else if isRejectedWrite(err) {
		s.rejections[op] = rejection{err, time.Now()}
	}
	return err
}

// checkFile returns an error if the SQLite file was deleted or replaced. Open connections would go on writing to the
// old file without an error. The driver of package sqlite has the method.
func (s *Store) checkFile() error {
	if file, ok := s.config.DB.Driver().(interface{ CheckFile() error }); ok {
		return file.CheckFile()
	}
	return nil
}
