package sqlstore

import "slices"

// Format is the number of the last migration.
var Format = len(migrations)

// AddMigration makes an unused store behave like a later version.
func (s *Store) AddMigration(minReader int, statements ...string) {
	s.migrations = append(slices.Clip(s.migrations), migration{minReader, statements})
}

// SQL returns the statement of a query.
func (q Query) SQL(d Dialect) (string, []any) { return q.sql(d, nil) }
