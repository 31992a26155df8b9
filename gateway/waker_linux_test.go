package gateway

import (
	"errors"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestWaker: a paced waker wakes without input, again and again, and input that came meanwhile wakes it when the pacing
// ends.
func TestWaker(t *testing.T) {
	var pipe [2]int
	sockets, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err = errors.Join(err, unix.Pipe2(pipe[:], unix.O_CLOEXEC)); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _, _ = unix.Close(sockets), unix.Close(pipe[0]), unix.Close(pipe[1]) }()
	if err := unix.EpollCtl(sockets, unix.EPOLL_CTL_ADD, pipe[0], &unix.EpollEvent{Events: epollWatch}); err != nil {
		t.Fatal(err)
	}
	w, err := newWaker(sockets)
	if err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, w.stop).Stop()
	const ticks = 5
	wakes := 0
	w.run(func() (wait time.Duration) {
		if wakes++; wakes == ticks {
			_, err = unix.Write(pipe[1], []byte{0})
		} else if wakes > ticks {
			w.stop()
		}
		if wakes < ticks {
			return paceInterval
		}
		return 0
	})
	if err != nil || wakes <= ticks {
		t.Errorf("woken %d times, want %d: %v", wakes, ticks+1, err)
	}
}
