package store

import "slices"

// Format is the number of the last migration.
var Format = len(migrations)

// AddMigration turns a store that has not been used into that of a later version.
func (s *Store) AddMigration(minReader int, statements ...string) {
	s.migrations = append(slices.Clip(s.migrations), migration{minReader, statements})
}
