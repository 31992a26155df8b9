package generator

import (
	"syscall"
	"time"
)

// timerError is how late the runtime's timers may fire. So the last part of a wait uses sleepPrecisely instead.
const timerError = 2 * time.Millisecond

// sleepPrecisely sleeps with a precision of about ten microseconds. It blocks a thread meanwhile.
func sleepPrecisely(d time.Duration) {
	t := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&t, nil) // a signal may end it early, by a few microseconds
}
