package storage_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

func TestMain(m *testing.M) { testmain.Run(m) }
