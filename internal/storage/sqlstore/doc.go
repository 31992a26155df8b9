// Package sqlstore has the tables of the store, their migrations, and all queries, for SQLite and PostgreSQL. It links no
// driver. Programs hold a [Store] as a store.Store, which has the same underlying type and only the method Close.
//
// Opening does not connect. The first use inspects the database and creates or migrates its tables, and is repeated
// until it succeeds.
package sqlstore
