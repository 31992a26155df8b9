//go:build !linux

package generator

import "syscall"

// allOfLoopback reports whether each address of 127.0.0.0/8 belongs to this machine.
const allOfLoopback = false

func bindLate(_, _ string, _ syscall.RawConn) error { return nil }
