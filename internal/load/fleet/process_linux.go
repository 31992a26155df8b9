package fleet

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// attributes makes a child process die with this process, and shields it from the terminal's signals.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// onProcessor calls start on a thread that is bound to one processor, counted from 1, so that the started process
// inherits the binding. If cpu is 0, the thread is not bound.
func onProcessor(cpu int, start func() error) error {
	if cpu == 0 {
		return start()
	}
	var before, one unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return os.NewSyscallError("sched_getaffinity", err)
	}
	one.Set(cpu - 1)
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		return os.NewSyscallError("sched_setaffinity", err)
	}
	return errors.Join(start(), os.NewSyscallError("sched_setaffinity", unix.SchedSetaffinity(0, &before)))
}

// checkProc returns an error if the owners of connections cannot be found.
func checkProc() error {
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		return fmt.Errorf("fleet: the proxy needs /proc to know who connects: %w", err)
	}
	return nil
}

// socketOf returns the inode of a TCP socket by its two addresses, or an error if there is none.
func socketOf(local, remote netip.AddrPort) (string, error) {
	table, err := os.Open("/proc/net/tcp")
	if err != nil {
		return "", err
	}
	defer table.Close()
	ends := inTable(local) + " " + inTable(remote) + " "
	for s := bufio.NewScanner(table); s.Scan(); {
		if _, rest, ok := strings.Cut(s.Text(), ends); ok {
			// state, queues, timer, retransmissions, uid, timeout, inode
			if fields := strings.Fields(rest); len(fields) > 6 {
				return fields[6], nil
			}
		}
	}
	return "", errors.New("fleet: no such socket")
}

// inTable formats an address as the kernel's table does: an IPv4 address as a number in native byte order, and the
// port.
func inTable(a netip.AddrPort) string {
	ip := a.Addr().Unmap()
	if !ip.Is4() {
		return "-" // matches no line
	}
	four := ip.As4()
	return fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(four[:]), a.Port())
}

// has reports whether a process has a socket.
func has(pid int, inode string) bool {
	dir := "/proc/" + strconv.Itoa(pid) + "/fd"
	open, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer open.Close()
	names, err := open.Readdirnames(-1)
	if err != nil {
		return false
	}
	want := "socket:[" + inode + "]"
	for _, name := range names {
		if link, err := os.Readlink(dir + "/" + name); err == nil && link == want {
			return true
		}
	}
	return false
}
