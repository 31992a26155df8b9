package testport

import (
	"net"
	"net/netip"
	"testing"
)

func TestAnUnusedPortStaysReserved(t *testing.T) {
	reserved := map[netip.AddrPort]bool{}
	for range count / 5 { // without the locks, about 20 ports would repeat
		address := Address(t)
		if reserved[address] {
			t.Fatalf("%v is reserved twice", address)
		}
		reserved[address] = true
		listener, err := net.Listen("tcp", address.String())
		if err != nil {
			t.Fatal(err)
		}
		_ = listener.Close()
	}
}
