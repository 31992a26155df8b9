package home

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/rapidtest"
)

// TestMain has many sequences drawn: they cost microseconds each.
func TestMain(m *testing.M) { rapidtest.Main(m, 1000) }
