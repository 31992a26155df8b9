// Package postgres opens a [store.Store] in a PostgreSQL database, for clusters. It links github.com/jackc/pgx.
package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/store"
)

const connectTimeout = 5 * time.Second

// Open returns the store in the database at url, such as "postgres://user:password@host/database?sslmode=verify-full".
// It takes the parameters of libpq, and its variables, such as PGPASSWORD. The error names a parameter that is not
// supported. Open does not connect. The store uses at most 8 connections, which may lead through a pooler.
func Open(url string) (*store.Store, error) {
	config, err := parse(url)
	if err != nil {
		return nil, fmt.Errorf("postgres: %w", err)
	}
	name := "postgres://" + net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port))) + "/" + config.Database
	s, err := sqlstore.New(sqlstore.Config{DB: openPool(config), Dialect: sqlstore.PostgreSQL, Name: name})
	return (*store.Store)(s), err
}

func parse(url string) (*pgx.ConnConfig, error) {
	if hasStrayAt(url) {
		return nil, errors.New("the URL has an @ in its host or database name: in a password, write / as %2F " +
			"and @ as %40, or pass the password in PGPASSWORD")
	}
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, errors.New(withoutURL(err))
	}
	if strings.Contains(config.Database, "password=") { // errors and the log show the name of the database
		return nil, errors.New("the URL has a password in its database name: write ? before the first parameter")
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectTimeout)
	if !strings.Contains(url, "default_query_exec_mode") {
		// A prepared statement belongs to one connection of the server, but a pooler may use another for each transaction.
		config.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	if config.ValidateConnect == nil && hasSeveralHosts(config) {
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	return config, applyParameters(config)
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
