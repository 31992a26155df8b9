package initcmd

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// This file looks at what the machine already has.

// The ports that other machines connect to.
const (
	httpsPort     = 443
	relayPort     = 3478
	publicAPIPort = 9190
)

// The ports on loopback. If another program has one of them, the node gets the next free port.
const (
	usualAdminPort  = 9090
	usualClientPort = 8080 // only behind a proxy
	usualAPIPort    = 9191 // only behind a proxy
)

// Ports has the ports that the node uses on loopback.
type Ports struct{ Admin, Client, API int }

// isTaken reports whether another program listens on a TCP address. Tests replace it.
var isTaken = func(address string) bool {
	listener, err := net.Listen("tcp", address)
	if err == nil {
		_ = listener.Close()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// hostsFile is the machine's own list of names. Tests replace it.
var hostsFile = "/etc/hosts"

// hasIPv6 reports whether the kernel can open sockets for IPv6. Tests replace it.
var hasIPv6 = func() bool {
	listener, err := net.Listen("tcp6", "[::]:0")
	if err == nil {
		_ = listener.Close()
	}
	return err == nil
}

// HasIPv6 reports whether nginx may listen on IPv6.
func (*Command) HasIPv6() bool { return hasIPv6() }

// choosePorts keeps the ports in the text of the files that exist, because the node itself may listen there.
func choosePorts(earlier string) Ports {
	choose := func(lines string, port int) int {
		if m := regexp.MustCompile(`(?m)^ *(?:` + lines + `)127\.0\.0\.1:(\d+)`).FindStringSubmatch(earlier); m != nil {
			port, _ = strconv.Atoi(m[1])
			return port
		}
		for isTaken(fmt.Sprint("127.0.0.1:", port)) {
			port++
		}
		return port
	}
	return Ports{
		Admin:  choose("admin-address ", usualAdminPort),
		Client: choose("client-address |proxy_pass http://", usualClientPort),
		API:    choose("api-address |grpc_pass grpc://", usualAPIPort),
	}
}

// HasUsualAdminPort reports whether ringctl finds the operator address by itself.
func (p Ports) HasUsualAdminPort() bool { return p.Admin == usualAdminPort }

// obstacles describes what would keep new settings from working on this machine. These are no errors, because the
// operator may be about to stop the other program. hasSite says that nginx may already serve the API's port for the node.
func (c *Command) obstacles(hasSite bool) (found []string) {
	again := "stop the node, remove " + c.Folder + "/node/settings, and run this command again with "
	if !c.BehindProxy && isTaken(fmt.Sprint(":", httpsPort)) {
		found = append(found, "Another program listens on TCP port 443. If that is your web server,\n"+
			again+"--behind-proxy.")
	}
	if isTaken(fmt.Sprint(":", relayPort)) {
		found = append(found, "A program listens on port 3478, such as coturn or a node that still runs.\n"+
			"Stop it, or change relay-address in "+c.Folder+"/node/settings.")
	}
	if !hasSite && isTaken(fmt.Sprint(":", publicAPIPort)) {
		found = append(found, "Another program listens on TCP port 9190.\n"+
			"Stop it, or give the API another port in the files of "+c.Folder+".")
	}
	if c.PublicIP == "" && hasPrivateEntry(c.Domain) && !hasPublicAddress() {
		found = append(found, "The relay cannot find its public address, because this machine is behind a NAT and has\n"+
			c.Domain+" in "+hostsFile+". To tell it the address,\n"+again+"--public-ip.")
	}
	if _, err := os.Stat(c.Cert); c.BehindProxy && err != nil {
		found = append(found, c.Cert+" does not exist yet.\n"+
			"Get the certificate before you add the site, or nginx cannot start.")
	}
	for _, ip := range c.publicIPs {
		if !ipaddr.IsPublic(ip) {
			found = append(found, ip.String()+" is no public address, so only devices in its network reach the relay.")
		}
	}
	return found
}

// hasPrivateEntry reports whether the hosts file gives a name an address that is not public.
func hasPrivateEntry(name string) bool {
	hosts, _ := os.ReadFile(hostsFile) // a machine need not have that file
	for line := range strings.Lines(strings.ToLower(string(hosts))) {
		entry, _, _ := strings.Cut(line, "#")
		if fields := strings.Fields(entry); slices.Contains(fields, name) {
			ip, err := netip.ParseAddr(fields[0])
			return err == nil && !ipaddr.IsPublic(ip)
		}
	}
	return false
}

// hasPublicAddress reports whether an interface has a public IPv4 address. Tests replace it.
var hasPublicAddress = func() bool {
	interfaces, _ := ipaddr.Interfaces() // without them the warning is due
	for _, ip := range ipaddr.Addresses(interfaces) {
		if ip.Is4() && ipaddr.IsPublic(ip) {
			return true
		}
	}
	return false
}
