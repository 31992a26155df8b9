// Package postgres opens a [store.Store] in a PostgreSQL database, for clusters. It links github.com/jackc/pgx.
package postgres

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/ringfleet/ringfleet/store"
)

const (
	maxConnections = 8
	connectTimeout = 5 * time.Second
	// maxLifetime limits the age of connections, so that they follow a host name that now points to another server.
	maxLifetime = 30 * time.Minute
)

// keepAlive closes a connection 20 s after its server has vanished, even during a long migration.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3}

// Open returns the store in the database at url, such as "postgres://user:password@host/database?sslmode=verify-full".
// It takes the same parameters as libpq, and the same variables, such as PGPASSWORD. It does not connect. The store
// uses at most 8 connections.
func Open(url string) (*store.Store, error) {
	if hasStrayAt(url) {
		return nil, errors.New("postgres: the URL has an @ in its host or database name: in a password, write / as %2F " +
			"and @ as %40, or pass the password in PGPASSWORD")
	}
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("postgres: %s", withoutURL(err))
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	config.DialFunc = (&net.Dialer{Timeout: config.ConnectTimeout, KeepAliveConfig: keepAlive}).DialContext
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "ringfleet"
	}
	db := stdlib.OpenDB(*config)
	db.SetMaxOpenConns(maxConnections)
	db.SetMaxIdleConns(maxConnections)
	db.SetConnMaxLifetime(maxLifetime)
	return store.New(store.Config{DB: db, Dialect: store.PostgreSQL})
}

// hasStrayAt reports whether a URL has an @ that neither ends the password nor is in the value of a parameter. The
// cause is an unescaped / or @ in the password. The driver would take the rest of that password for a host or database
// name, and show it in errors.
func hasStrayAt(url string) bool {
	rest, ok := strings.CutPrefix(url, "postgres://")
	if !ok {
		if rest, ok = strings.CutPrefix(url, "postgresql://"); !ok {
			return false
		}
	}
	if i := strings.IndexAny(rest, "@/"); i >= 0 && rest[i] == '@' {
		rest = rest[i+1:]
	}
	names, query, _ := strings.Cut(rest, "?")
	firstKey, _, _ := strings.Cut(query, "=")
	return strings.Contains(names+firstKey, "@")
}

// withoutURL returns the reason of a parse error. The driver cannot find and hide the password in a malformed URL.
func withoutURL(err error) string {
	const malformed = "malformed URL: want postgres://user:password@host:port/database, with special characters escaped"
	parse, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return malformed
	}
	hidden := *parse
	hidden.ConnString = ""
	_, reason, _ := strings.Cut(hidden.Error(), ": ")
	if reason == "" || strings.Contains(reason, "failed to parse") {
		return malformed
	}
	return reason
}
