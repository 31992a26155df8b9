//go:build !linux

package generator

import "time"

// timerError is zero, because there is nothing more precise than the runtime's timers.
const timerError = 0

func sleepPrecisely(time.Duration) {}
