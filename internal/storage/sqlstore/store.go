package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// Errors for a database that the store rejects. The store does not write to it, and inspects it again after 30 s.
var (
	// ErrDamaged means that the file is not a database, fails its integrity check, or lacks a table or column.
	ErrDamaged = errors.New("the database is damaged, and was left untouched: restore it from a backup, or use a new one")
	// ErrNewer means that a later version of ringfleet has changed the database in a way that this version must not
	// ignore.
	ErrNewer = errors.New("the database needs a newer version of ringfleet, and was left untouched")
)

var (
	errClosed   = errors.New("the store is closed")
	errVanished = errors.New("the tables have vanished: restore a backup, or restart a node to create empty tables")
)

// Config configures a [Store] on connections that the program has opened itself.
type Config struct {
	// DB is the database. It needs room for 8 connections. Required.
	DB *sql.DB
	// Dialect is the kind of DB. Required.
	Dialect Dialect
	// ReadOnly is the same SQLite file, opened with mode=ro. The store inspects the file with it, because a connection
	// that may write changes the file when it closes. The default is DB.
	ReadOnly *sql.DB
	// Name says in the log which database this is. It must not contain a password. The default is none.
	Name string
}

const (
	// inspectTimeout bounds the inspection of PostgreSQL, because all operations would wait for a hung connection.
	inspectTimeout = 10 * time.Second
	// prepareTimeout bounds the inspection and the migrations, which take long for a large database.
	prepareTimeout = 10 * time.Minute
	// retryFailed and retryRefused are the times for which the error of a failed preparation is returned before the
	// preparation is tried again.
	retryFailed  = 250 * time.Millisecond
	retryRefused = 30 * time.Second
	// writeAttempts bounds the attempts of a transaction that conflicts with other transactions.
	writeAttempts = 3
)

// Store is a database with the tables of ringfleet. It is safe for concurrent use, also by several nodes. Its methods
// return soon after their context is done, and report a change as done only after it is durable.
type Store struct {
	config     Config
	migrations []migration
	metrics    *metrics
	writer     *fair.Pool // for SQLite, whose own writers poll for its lock, which is slow and unfair
	limits     limits
	hadTables  atomic.Bool // a preparation has succeeded

	claim    atomic.Pointer[saved.Claim] // nil: no node uses the store, so any owner is accepted
	hasOwner atomic.Bool

	running   context.Context // done after Close
	stop      context.CancelFunc
	preparing sync.WaitGroup

	mu         sync.Mutex
	last       *preparation // nil: none has begun
	rejections map[operation]rejection
}

// preparation is one attempt to inspect and migrate the database. Its other fields are valid when done is closed.
type preparation struct {
	done    chan struct{}
	err     error
	retryAt time.Time
}

// New returns a store. It does not connect. [Store.Close] closes the databases of config.
func New(config Config) (*Store, error) {
	if config.DB == nil || config.Dialect != SQLite && config.Dialect != PostgreSQL {
		return nil, errors.New("store: want a DB, and the Dialect SQLite or PostgreSQL")
	}
	s := &Store{
		config: config, migrations: migrations, metrics: newMetrics(), writer: fair.New(1), limits: newLimits(),
		rejections: map[operation]rejection{},
	}
	s.running, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Dialect returns the kind of the database.
func (s *Store) Dialect() Dialect { return s.config.Dialect }

// Name returns the path or the address of the database, without a password.
func (s *Store) Name() string { return s.config.Name }

// Close closes the database. Call it after the Shutdown of the nodes that use the store.
func (s *Store) Close() error {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.preparing.Wait()
	var err error
	if s.config.ReadOnly != nil {
		err = s.config.ReadOnly.Close()
	}
	return errors.Join(err, s.config.DB.Close())
}

func refused(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer) || errors.Is(err, ErrForeign)
}

// ready waits until the database is prepared. The preparation has its own goroutine, so that a caller with a short
// timeout does not abort a long migration.
func (s *Store) ready(ctx context.Context) error {
	s.mu.Lock()
	if s.running.Err() != nil {
		s.mu.Unlock()
		return errClosed
	}
	if s.last == nil || s.last.due() {
		p := &preparation{done: make(chan struct{})}
		s.last = p
		s.preparing.Go(func() {
			ctx, cancel := context.WithTimeout(s.running, prepareTimeout)
			defer cancel()
			err := s.prepare(ctx)
			if err == nil {
				s.hadTables.Store(true)
			}
			p.finish(err)
		})
	}
	p := s.last
	s.mu.Unlock()
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("waiting for the database to open: %w", context.Cause(ctx))
	}
}

func (p *preparation) finish(err error) {
	p.err, p.retryAt = err, time.Now().Add(retryFailed)
	if refused(err) {
		p.retryAt = time.Now().Add(retryRefused)
	}
	close(p.done)
}

// due reports whether the preparation has failed long enough ago for another attempt.
func (p *preparation) due() bool {
	select {
	case <-p.done:
		return p.err != nil && !time.Now().Before(p.retryAt)
	default:
		return false
	}
}

// fail makes all operations return err until the database was prepared again.
func (s *Store) fail(err error) {
	p := &preparation{done: make(chan struct{})}
	p.finish(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = p
}

// reset makes the next operation prepare the database.
func (s *Store) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = nil
}

// do runs an operation on the prepared database, and counts it. user is "" unless the operation is for one user.
func (s *Store) do(ctx context.Context, op operation, user invitation.User, run func() error) (err error) {
	defer func(start time.Time) {
		s.metrics.observe(op, time.Since(start), err)
		if err != nil {
			err = fmt.Errorf("store: %w", err)
		}
	}(time.Now())
	if err := s.ready(ctx); err != nil {
		return err
	}
	if err := s.checkFile(); err != nil {
		return err
	}
	if err = s.limits.run(ctx, op, user, run); isCorruptFile(err) && !refused(err) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
		s.fail(err)
	}
	return err
}

// write is do for a change in one transaction.
func (s *Store) write(ctx context.Context, op operation, user invitation.User, change func(*sql.Tx) error) error {
	return s.do(ctx, op, user, func() error { return s.noteWrite(op, s.transact(ctx, change)) })
}

// execute is do for a change in one statement, and returns the number of changed rows. It takes one round trip, and
// leaves no lock behind if this node stops responding.
func (s *Store) execute(
	ctx context.Context, op operation, user invitation.User, statement string, args ...any,
) (n int, err error) {
	err = s.do(ctx, op, user, func() error {
		return s.noteWrite(op, s.asWriter(ctx, func() (err error) {
			n, err = affected(ctx, s.config.DB, statement, args...)
			return err
		}))
	})
	return n, err
}

// transact runs change in a transaction.
func (s *Store) transact(ctx context.Context, change func(*sql.Tx) error) error {
	return s.asWriter(ctx, func() error { return s.attempt(ctx, change) })
}

// asWriter calls write, and retries if it conflicts with another transaction. It also retries once if the connection
// led to a standby, because a new connection may lead to the primary.
func (s *Store) asWriter(ctx context.Context, write func() error) (err error) {
	if s.config.Dialect == SQLite {
		if err := s.writer.Acquire(ctx); err != nil {
			return err
		}
		defer s.writer.Release()
	}
	for attempt := range writeAttempts {
		err = write()
		if retry := isConflict(err) || isStandby(err) && attempt == 0; !retry {
			break
		}
	}
	return err
}

func (s *Store) attempt(ctx context.Context, change func(*sql.Tx) error) error {
	tx, err := s.config.DB.BeginTx(ctx, s.config.Dialect.txOptions())
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // does nothing after Commit
	if err := change(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// querier is a *sql.DB or a *sql.Tx.
type querier interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// collect runs a query, and returns what scan makes of each row.
func collect[T any](
	ctx context.Context, q querier, scan func(*sql.Rows) (T, error), query string, args ...any,
) (all []T, err error) {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		one, err := scan(rows)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, rows.Err()
}

// affected runs a statement, and returns the number of rows that it has changed.
func affected(ctx context.Context, q querier, statement string, args ...any) (int, error) {
	result, err := q.ExecContext(ctx, statement, args...)
	if err != nil {
		return 0, err
	}
	n, err := result.RowsAffected()
	return int(n), err
}

// toMillis converts a time for a column. The zero time is 0.
func toMillis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func fromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
