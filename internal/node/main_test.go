package node_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// A test in a synctest bubble must not be parallel. It never waits, so it would take the processors from the parallel
// tests, which run in real time.
func TestMain(m *testing.M) { testmain.Run(m) }
