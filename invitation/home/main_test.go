package home

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/rapidtest"
)

// TestMain draws many sequences, because each costs only microseconds.
func TestMain(m *testing.M) { rapidtest.Main(m, 1000) }
