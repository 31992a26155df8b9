package gateway

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A waker wakes a poller: for each event of its epoll instance or, while it is paced, by a timer. It is another epoll
// instance with these two in it, for which the runtime waits. A sleep of the poller would not do, as each event would
// still wake the runtime.
type waker struct {
	file *os.File

	fd, sockets, timer int
	paced              bool
}

// newWaker returns a waker for the epoll instance sockets.
func newWaker(sockets int) (*waker, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, errors.Join(os.NewSyscallError("timerfd_create", err), unix.Close(fd))
	}
	add := func(source int) error {
		return os.NewSyscallError("epoll_ctl",
			unix.EpollCtl(fd, unix.EPOLL_CTL_ADD, source, &unix.EpollEvent{Events: unix.EPOLLIN}))
	}
	if err := errors.Join(add(sockets), add(timer), unix.SetNonblock(fd, true)); err != nil {
		return nil, errors.Join(err, unix.Close(fd), unix.Close(timer))
	}
	return &waker{file: os.NewFile(uintptr(fd), "epoll"), fd: fd, sockets: sockets, timer: timer}, nil
}

// run calls poll at once and at each wake-up until stop is called, and then closes the waker.
func (w *waker) run(poll func() (wait time.Duration)) {
	raw, _ := w.file.SyscallConn()    // fails only for a nil file
	_ = raw.Read(func(uintptr) bool { // one Read for all: each new one would forget a wake-up that came during poll
		w.schedule(poll())
		return false
	})
	_, _ = w.file.Close(), unix.Close(w.timer)
}

// stop ends run. It does not wait for that.
func (w *waker) stop() { _ = w.file.SetReadDeadline(time.Unix(1, 0)) }

// schedule sets the next wake-up: after wait, or with 0 at the next event. Its system calls do not allocate, so they
// fail only for invalid arguments.
func (w *waker) schedule(wait time.Duration) {
	paced := wait > 0
	if paced || w.paced {
		_ = unix.TimerfdSettime(w.timer, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}, nil)
	}
	if paced != w.paced {
		w.paced = paced
		events := uint32(unix.EPOLLIN)
		if paced {
			events = 0
		}
		_ = unix.EpollCtl(w.fd, unix.EPOLL_CTL_MOD, w.sockets, &unix.EpollEvent{Events: events})
	}
}
