//go:build unix

package osproc

import (
	"fmt"
	"math"
	"os"
	"syscall"
	"time"
)

// CPUTime returns the CPU time that this process has used; 0 if it is unknown.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// usualFiles is the usual limit of open files.
const usualFiles = 1_024

// OpenFiles returns how many files and sockets this process may have open, or 0 if there is no limit.
func OpenFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return usualFiles
	}
	return int(min(limit.Cur, math.MaxInt32))
}

// Group returns attributes for a child process that does not get the terminal's Ctrl-C, so that its parent decides when
// it stops.
func Group() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// Stop sends SIGTERM to a process.
func Stop(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

const pauseTimeout = 10 * time.Second

// Pause suspends a child process until Resume. On Linux it has stopped when Pause returns; elsewhere it may run a
// moment longer.
func Pause(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	stopped := make(chan struct{})
	go func() { // returns at the latest when the process exits
		waitStopped(p)
		close(stopped)
	}()
	select {
	case <-stopped:
		return nil
	case <-time.After(pauseTimeout):
		return fmt.Errorf("process %d has not stopped after %v", p.Pid, pauseTimeout)
	}
}

// Resume continues a process after Pause.
func Resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
