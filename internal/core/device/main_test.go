package device

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// TestMain draws many sequences, because each costs only microseconds.
func TestMain(m *testing.M) { testmain.RunRapid(m, 5000) }
