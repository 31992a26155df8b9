//go:build !linux

package nodecmd

import (
	"runtime"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// endsWithParent would end the nodes with their parent, which only Linux can. On Windows the nodes get a process group
// of their own, without the terminal's Ctrl-C, so that the parent can stop them one after the other. Elsewhere they
// stay in the terminal's group: otherwise they would outlive a terminal that is closed.
func endsWithParent() *syscall.SysProcAttr {
	if runtime.GOOS == "windows" {
		return osproc.Group()
	}
	return nil
}
