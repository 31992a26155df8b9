package store

import "slices"

// Format is the number of the last migration.
var Format = len(migrations)

// AddMigration makes an unused store behave like a later version.
func (s *Store) AddMigration(minReader int, statements ...string) {
	s.migrations = append(slices.Clip(s.migrations), migration{minReader, statements})
}
