package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

const (
	maxConnections = 8
	// maxLifetime limits the age of connections, so that they follow a host name that now points to another server.
	maxLifetime = 30 * time.Minute
	// A connection that was idle for pingAfter must answer a ping within pingTimeout before it is used again.
	pingAfter   = time.Second
	pingTimeout = 2 * time.Second

	readOnlyTransaction = "25006" // the SQLSTATE with which a standby rejects a write
	stateKey            = "ringfleet"
)

// pool replaces all connections when one of them leads to a standby or hangs. After a failover the other connections
// lead to the same server, and each of them would fail one more operation.
type pool struct {
	generation atomic.Uint64 // connections of earlier generations are not used again
}

// connectionState is in the CustomData of each connection.
type connectionState struct {
	generation uint64
	used       time.Time
}

func openPool(config *pgx.ConnConfig) *sql.DB {
	p := new(pool)
	staysOpen := config.OnPgError
	config.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if err.Code == readOnlyTransaction {
			p.generation.Add(1)
			return false
		}
		return staysOpen(conn, err)
	}
	db := stdlib.OpenDB(*config, stdlib.OptionAfterConnect(p.connected), stdlib.OptionResetSession(p.reuse),
		stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false })) // it has no timeout
	db.SetMaxOpenConns(maxConnections)
	db.SetMaxIdleConns(maxConnections)
	db.SetConnMaxLifetime(maxLifetime)
	return db
}

func (p *pool) connected(_ context.Context, conn *pgx.Conn) error {
	conn.PgConn().CustomData()[stateKey] = &connectionState{p.generation.Load(), time.Now()}
	return nil
}

// reuse returns driver.ErrBadConn if an operation must take another connection.
func (p *pool) reuse(ctx context.Context, conn *pgx.Conn) error {
	state := conn.PgConn().CustomData()[stateKey].(*connectionState)
	if state.generation != p.generation.Load() {
		return driver.ErrBadConn
	}
	if time.Since(state.used) > pingAfter {
		pinging, cancel := context.WithTimeout(ctx, pingTimeout)
		defer cancel()
		if conn.Ping(pinging) != nil {
			if ctx.Err() == nil {
				p.generation.Add(1)
			}
			return driver.ErrBadConn
		}
	}
	state.used = time.Now()
	return nil
}
