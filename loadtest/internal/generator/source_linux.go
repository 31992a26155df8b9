package generator

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// allOfLoopback reports whether each address of 127.0.0.0/8 belongs to this machine.
const allOfLoopback = true

// bindLate makes Linux choose the source port when it knows the target, so that several targets can share a port.
func bindLate(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	})
	return errors.Join(err, failed)
}
