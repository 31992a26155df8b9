package membership

import (
	"net/netip"
	"strings"
	"testing"
)

// TestAdvertise checks, on several kinds of machines, which address a node advertises if it listens on every interface.
func TestAdvertise(t *testing.T) {
	const docker, private, other, public = "172.17.0.1", "10.0.0.5", "192.168.7.5", "203.0.113.5"
	const public6, private6, link6 = "2001:db8:1::5", "fd00::5", "fe80::5"
	for name, tt := range map[string]struct {
		addresses string            // of the machine's interfaces
		out4      string            // its address on the default route
		out6      string            // the same for IPv6
		ways      map[string]string // its address on the way to a seed, where that is another one
		wildcard  string
		seeds     []string
		want      string // "": none
	}{
		"a public address and Docker":  {addresses: public, out4: public, want: public},
		"the same, joining others":     {addresses: public, out4: public, seeds: []string{"203.0.113.9"}, want: public},
		"a private address and Docker": {addresses: private, out4: private, want: private},
		"private beside public":        {addresses: public + " " + private, out4: public, want: private},
		"the seeds are reached by public": {
			addresses: public + " " + private, out4: public, seeds: []string{"198.51.100.1"}, want: public,
		},
		"two private, one leads to a seed": {
			addresses: private + " " + other, out4: private, ways: map[string]string{"192.168.7.9": other},
			seeds: []string{"192.168.7.9"}, want: other,
		},
		"a seed is this machine": {
			addresses: private + " " + other, out4: private, seeds: []string{"10.0.0.9", other}, want: other,
		},
		"a seed on loopback says nothing": {
			addresses: private, out4: private, ways: map[string]string{"127.0.0.1": "127.0.0.1"}, seeds: []string{"127.0.0.1"},
			want: private,
		},
		"every interface of IPv6": {
			addresses: private + " " + public6, out4: private, out6: public6, wildcard: "::", want: public6,
		},
		"the same without IPv6": {
			addresses: private + " " + link6, out4: private, wildcard: "::", want: private,
		},
		"every interface of IPv4, IPv6 only": {addresses: private6, out6: private6, want: private6},
		"the same, joining by IPv4": {
			addresses: private + " " + public6, out4: private, out6: public6, wildcard: "::", seeds: []string{"10.0.0.9"},
			want: private,
		},
		"no default route": {addresses: other, want: other},
		"Docker alone":     {want: docker},
		"loopback alone":   {addresses: "-"},
	} {
		m := machine{addresses: []ownAddress{{ip: netip.MustParseAddr("127.0.0.1")}, {ip: netip.MustParseAddr("::1")}}}
		if tt.addresses == "-" {
			tt.addresses = ""
		} else {
			m.addresses = append(m.addresses, ownAddress{ip: netip.MustParseAddr(docker), virtual: true})
		}
		for _, text := range strings.Fields(tt.addresses) {
			m.addresses = append(m.addresses, ownAddress{ip: netip.MustParseAddr(text)})
		}
		m.source = func(to netip.Addr) netip.Addr {
			way, ok := tt.ways[to.String()]
			if !ok && to.Is4() {
				way = tt.out4
			} else if !ok {
				way = tt.out6
			}
			ip, _ := netip.ParseAddr(way) // none: there is no way
			return ip
		}
		wildcard := netip.IPv4Unspecified()
		if tt.wildcard != "" {
			wildcard = netip.MustParseAddr(tt.wildcard)
		}
		var seeds []netip.Addr
		for _, text := range tt.seeds {
			seeds = append(seeds, netip.MustParseAddr(text))
		}
		got, ok := m.advertise(wildcard, seeds)
		if ok != (tt.want != "") || ok && got.String() != tt.want {
			t.Errorf("%s: %v, %v; want %q", name, got, ok, tt.want)
		}
	}
}

// TestVirtualInterfaces: the name of an interface shows whether its network is internal to the machine.
func TestVirtualInterfaces(t *testing.T) {
	for name, want := range map[string]bool{
		"docker0": true, "br-0123456789ab": true, "virbr0": true, "vethab12": true, "cni0": true,
		"eth0": false, "enp3s0": false, "br-ex": false, "br0": false, "vmbr0": false, "bond0": false, "wg0": false,
		"tailscale0": false,
	} {
		if got := virtualInterface.MatchString(name); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestAdvertisedIsChecked: an unusable advertised address is an error of the configuration.
func TestAdvertisedIsChecked(t *testing.T) {
	for address, ok := range map[string]bool{
		"10.0.0.5:7946": true, "[fd00::5]:7946": true, "127.0.0.1:7946": true,
		"0.0.0.0:7946": false, "[::]:7946": false, "10.0.0.5:0": false, "10.0.0.5": false, "host:7946": false,
	} {
		if err := (Config{Name: "a", Advertise: address}).Check(); (err == nil) != ok {
			t.Errorf("%s: %v", address, err)
		}
	}
}
