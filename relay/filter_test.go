package relay

import (
	"net/netip"
	"strings"
	"testing"
)

func parseAll[T any](parse func(string) T, text string) (list []T) {
	for field := range strings.FieldsSeq(text) {
		list = append(list, parse(field))
	}
	return list
}

// TestFilter tests the pure function, and sends no packets.
func TestFilter(t *testing.T) {
	f := newFilter(
		parseAll(netip.MustParseAddr, "203.0.113.1 2001:db8::1"),
		parseAll(netip.MustParsePrefix, "10.1.0.5/20 10.1.0.6/32 198.51.100.5/25 192.0.2.0/31 fd01::5/64"),
		parseAll(netip.MustParsePrefix, "10.1.0.0/16 10.1.0.6/32 fd01::/64 0.0.0.0/32 127.0.0.0/8"),
	)
	for _, test := range []struct {
		addresses    string
		permit, send bool
	}{
		{"192.0.2.1 198.51.100.1 203.0.113.2 ::ffff:203.0.113.2 2001:db8::2 100.128.0.1 172.32.0.1", true, true},
		{"10.1.2.3 ::ffff:10.1.2.3 fd01::1 10.1.0.6", true, true},
		{"203.0.113.1 ::ffff:203.0.113.1 2001:db8::1 2001:db8::1%eth0", true, false},
		{"10.1.0.5 198.51.100.5 ::ffff:198.51.100.5 127.0.0.1 127.9.9.9 ::1 0.0.0.0 ::", false, false},
		{"10.1.0.0 10.1.15.255 198.51.100.0 198.51.100.127 fd01::", false, false},
		{"10.1.0.255 198.51.100.126 198.51.100.255", true, true},
		{"0.1.2.3 10.2.0.1 100.64.0.1 100.127.255.255 169.254.1.1 172.31.0.1 192.168.1.1 192.0.0.8", false, false},
		{"198.19.0.1 192.88.99.1 224.0.0.1 240.0.0.1 255.255.255.255", false, false},
		{"::ffff:10.2.0.1 ::10.2.0.1 64:ff9b::a02:1 64:ff9b:1::1 2002:a02:1::1 2001::1", false, false},
		{"fc00::1 fd02::1 fe80::1 fe80::1%eth0 fec0::1 ff02::1 100::1", false, false},
	} {
		for _, ip := range parseAll(netip.MustParseAddr, test.addresses) {
			if permit, send := f.mayPermit(ip), f.maySend(ip); permit != test.permit || send != test.send {
				t.Errorf("%s: permit %v and send %v, want %v and %v", ip, permit, send, test.permit, test.send)
			}
		}
	}
	if f.mayPermit(netip.Addr{}) {
		t.Error("the invalid address is permitted")
	}
}
