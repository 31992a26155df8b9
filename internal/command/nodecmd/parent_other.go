//go:build !linux

package nodecmd

import (
	"runtime"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// endsWithParent cannot stop the nodes when their parent dies, because only Linux supports that. On Windows the nodes
// get their own process group, which does not receive the terminal's Ctrl-C, so that the parent can stop them one after
// the other. Elsewhere they stay in the terminal's group, because they would otherwise keep running after the terminal
// is closed.
func endsWithParent() *syscall.SysProcAttr {
	if runtime.GOOS == "windows" {
		return osproc.Group()
	}
	return nil
}
