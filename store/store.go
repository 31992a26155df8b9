// Package store keeps what must outlast the nodes in an SQL database: push registrations, do-not-disturb and the
// history of calls. docs/operators/store.md is its manual.
//
// This package links no driver. Open a store with package [sqlite] for one machine, or with package [postgres] for a
// cluster, and pass it to the node:
//
//	db, err := postgres.Open("postgres://ringfleet@db.example.com/ringfleet")
//	if err != nil { … }
//	defer db.Close() // after the node's Shutdown
//	node, err := ringfleet.Start(ringfleet.Config{Store: db, …})
//
// Opening does not connect. The first use inspects the database and creates or migrates its tables, and is repeated
// until it succeeds.
//
// [sqlite]: https://pkg.go.dev/github.com/ringfleet/ringfleet/store/sqlite
// [postgres]: https://pkg.go.dev/github.com/ringfleet/ringfleet/store/postgres
package store

import "github.com/ringfleet/ringfleet/internal/storage/sqlstore"

// Store is a database with the tables of ringfleet. Several nodes may share it. A program reads the history through
// the API of a node.
type Store sqlstore.Store

// Close closes the database. Call it after the Shutdown of the nodes that use the store.
func (s *Store) Close() error { return (*sqlstore.Store)(s).Close() }
