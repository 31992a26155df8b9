//go:build !linux

package testdb

import (
	"os"
	"syscall"
	"testing"
)

func processAttributes(t testing.TB, _ string) *syscall.SysProcAttr {
	t.Helper()
	t.Skip("the tests start PostgreSQL on Linux only")
	return nil
}

func killAll(server *os.Process) error { return server.Kill() }
