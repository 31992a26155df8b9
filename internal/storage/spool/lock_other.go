//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd || windows)

package spool

import "os"

// tryLock does nothing on this system.
func tryLock(*os.File) bool { return true }
