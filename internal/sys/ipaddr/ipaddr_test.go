package ipaddr

import "testing"

func TestIsLoopback(t *testing.T) {
	for want, addresses := range map[bool][]string{
		true:  {"localhost", "localhost:80", "127.0.0.1", "127.1.2.3:0", "::1", "[::1]", "[::1]:80", "[::ffff:127.0.0.1]:80"},
		false: {"", ":80", "0.0.0.0:80", "[::]:80", "192.0.2.1", "localhost.example", "127.0.0.1.example:80"},
	} {
		for _, address := range addresses {
			if IsLoopback(address) != want {
				t.Errorf("%q: want %v", address, want)
			}
		}
	}
}
