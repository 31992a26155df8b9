//go:build !linux

package fleet

import (
	"errors"
	"net/netip"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// attributes shields a child process from the terminal's signals.
func attributes() *syscall.SysProcAttr { return osproc.Group() }

// onProcessor calls start. Processes cannot be bound here.
func onProcessor(_ int, start func() error) error { return start() }

// checkProc returns an error, because the owners of connections cannot be found here.
func checkProc() error {
	return errors.New("fleet: the proxy must know which process has a socket, and can on Linux only")
}

func socketOf(_, _ netip.AddrPort) (string, error) { return "", checkProc() }

func has(int, string) bool { return false }
