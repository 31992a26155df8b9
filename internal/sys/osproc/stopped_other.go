//go:build unix && !linux

package osproc

import "os"

// waitStopped does not wait: Go has waitid only on Linux.
func waitStopped(*os.Process) {}
