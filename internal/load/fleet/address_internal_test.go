package fleet

import (
	"net"
	"testing"
)

// TestPortsStayTaken: nobody else gets a node's ports while the proxy opens its listeners, and the node gets them
// afterwards.
func TestPortsStayTaken(t *testing.T) {
	a, release, err := newAddresses()
	if err != nil {
		t.Fatal(err)
	}
	check := func(wantFree bool) {
		for _, address := range []string{a.client, a.admin, a.gossip, a.peer} {
			l, err := net.Listen("tcp", address)
			if err == nil {
				_ = l.Close()
			}
			if (err == nil) != wantFree {
				t.Errorf("%s: %v; want it free: %v", address, err, wantFree)
			}
		}
	}
	check(false)
	release()
	check(true)
}
