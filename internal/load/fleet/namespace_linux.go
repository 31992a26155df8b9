package fleet

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// device is the name of the TUN device of each host.
const device = "fleet"

// A Namespace is a [Host] of a [Network]: a network namespace with one address.
type Namespace struct {
	addr      netip.Addr
	namespace *os.File
	tun       *os.File
}

// newNamespace creates a host in a new namespace or, if ownNamespace is true, in the namespace of this process.
func newNamespace(addr netip.Addr, ownNamespace bool) (*Namespace, error) {
	h := &Namespace{addr: addr}
	err := onOwnThread(func() (err error) {
		if !ownNamespace {
			if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
				return os.NewSyscallError("unshare", err)
			}
		}
		if h.namespace, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return err
		}
		h.tun, err = openTUN()
		return err
	})
	if err == nil {
		err = h.run(fmt.Sprintf("link set lo up\naddress add %s/24 dev %s\nlink set %[2]s up\n", addr, device), "ip",
			"-batch", "-")
	}
	if err != nil {
		h.close()
		return nil, fmt.Errorf("fleet: host %s: %w", addr, err)
	}
	return h, nil
}

// openTUN creates the device in the namespace of the calling thread.
func openTUN() (*os.File, error) {
	request, err := unix.NewIfreq(device)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(os.NewSyscallError("ioctl TUNSETIFF", err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), device), nil
}

// onOwnThread calls the function `do` on a thread that ends afterwards, so that the function may change the thread's
// namespace.
func onOwnThread(do func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		done <- do()
	}()
	return <-done
}

// Addr returns the host's address.
func (h *Namespace) Addr() netip.Addr { return h.addr }

// Enter returns the command prefix that makes a command run on the host. The command keeps the process id.
func (h *Namespace) Enter() []string {
	return []string{"nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), h.namespace.Fd())}
}

// Do calls a function on the host. Sockets that the function opens on its own goroutine belong to the host.
func (h *Namespace) Do(do func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(h.namespace.Fd()), unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("setns", err)
		}
		return do()
	})
}

// RejectTCP makes the host answer with a reset to each TCP packet from or to one of the ports. Calling it without ports
// ends that.
func (h *Namespace) RejectTCP(ports ...string) error {
	rules := "add table ip fleet\nflush table ip fleet\n"
	if len(ports) > 0 {
		rules += "add chain ip fleet input { type filter hook input priority 0; }\n"
		for _, end := range []string{"sport", "dport"} {
			rules += fmt.Sprintf("add rule ip fleet input tcp %s { %s } reject with tcp reset\n", end,
				strings.Join(ports, ", "))
		}
	}
	return h.run(rules, "nft", "-f", "-")
}

// run runs a command on the host.
func (h *Namespace) run(input string, words ...string) error {
	words = append(h.Enter(), words...)
	command := exec.Command(words[0], words[1:]...)
	command.Stdin = strings.NewReader(input)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, out)
	}
	return nil
}

// close closes the files of the host, which may be nil. Nothing is buffered, so errors do not matter.
func (h *Namespace) close() { _, _ = h.tun.Close(), h.namespace.Close() }
