package osproc

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// CPUTime returns the CPU time that this process has used; 0 if it is unknown.
func CPUTime() time.Duration {
	var created, exited, kernel, user windows.Filetime
	if err := windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user); err != nil {
		return 0
	}
	return span(kernel) + span(user)
}

// span converts a duration that Windows counts in steps of 100 ns.
func span(t windows.Filetime) time.Duration {
	return time.Duration(int64(t.HighDateTime)<<32|int64(t.LowDateTime)) * 100
}

// OpenFiles returns 0: Windows does not limit open files and sockets.
func OpenFiles() int { return 0 }

// Group returns attributes for a child process that does not get the console's Ctrl-C, so that its parent decides when
// it stops.
func Group() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// Stop sends Ctrl-Break to a process that was started with the attributes of Group. A Go program gets it as
// os.Interrupt.
func Stop(p *os.Process) error {
	return os.NewSyscallError("GenerateConsoleCtrlEvent",
		windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(p.Pid)))
}

var errPause = errors.New("a process cannot be suspended on Windows")

// Pause returns an error: Windows has no signal for it.
func Pause(*os.Process) error { return errPause }

// Resume returns an error, like Pause.
func Resume(*os.Process) error { return errPause }
