package trycmd

import (
	"errors"
	"net"
	"regexp"
	"slices"
)

var (
	hostName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$`)
	// virtualInterface matches the interfaces of containers, virtual machines and VPNs.
	virtualInterface = regexp.MustCompile(
		`(?i)^(docker|podman|br-|bridge|veth|virbr|vmnet|vmware|vbox|virtualbox|lx[cd]|cni|u?tun|tap|wg|tailscale|zt)`)
)

func checkHost(host string) error {
	if net.ParseIP(host).IsUnspecified() {
		return errors.New("a phone cannot open that address: leave the flag out, because every interface is the default")
	}
	if net.ParseIP(host) == nil && !hostName.MatchString(host) {
		return errors.New("want a name or an IP address such as 192.168.1.20, without a scheme or a port")
	}
	return nil
}

// An address is an IP address of a network interface.
type address struct {
	device string
	ip     net.IP
}

// localAddresses returns the addresses under which other machines may reach this one. It skips what it cannot read.
func localAddresses() (list []address) {
	devices, _ := net.Interfaces()
	for _, device := range devices {
		networks, _ := device.Addrs()
		for _, network := range networks {
			if n, ok := network.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && device.Flags&net.FlagRunning != 0 {
				list = append(list, address{device.Name, n.IP})
			}
		}
	}
	return list
}

// rank orders addresses by how likely a phone in the same Wi-Fi reaches them. The default route does not show that,
// because it often leads into a VPN.
func rank(list []address) (hosts []string) {
	place := func(a address) int {
		switch {
		case virtualInterface.MatchString(a.device):
			return 3
		case a.ip.To4() == nil:
			return 2
		case !a.ip.IsPrivate():
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b address) int { return place(a) - place(b) })
	for _, a := range list {
		hosts = append(hosts, a.ip.String())
	}
	return hosts
}
