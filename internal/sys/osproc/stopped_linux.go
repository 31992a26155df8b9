package osproc

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// waitStopped waits until all threads of a child process have stopped, or the process has exited. It leaves the exit
// status to p.Wait.
func waitStopped(p *os.Process) {
	var info unix.Siginfo
	for {
		if err := unix.Waitid(unix.P_PID, p.Pid, &info, unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil); !errors.Is(err,
			unix.EINTR) {
			return
		}
	}
}
