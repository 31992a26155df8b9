// Package repocheck checks the repository itself: who imports whom, the links and names in documents, and habits of the
// code.
package repocheck

import (
	"path/filepath"
	"testing"
)

// atRoot makes a test run in the root of the repository. TestMain cannot do that, because Go's test cache would not see
// which files the tests read.
func atRoot(t *testing.T) {
	t.Helper()
	t.Chdir(root)
}

var root = func() string {
	dir, err := filepath.Abs("../../..")
	if err != nil {
		panic(err)
	}
	return dir
}()
