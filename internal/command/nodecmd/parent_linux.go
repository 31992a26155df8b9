package nodecmd

import "syscall"

// endsWithParent makes a child process shut down gracefully when this process dies, and shields it from the terminal's
// signals.
func endsWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
}
