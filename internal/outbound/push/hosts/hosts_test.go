package hosts

import (
	"net/netip"
	"strings"
	"testing"
)

// These tests call functions only. They resolve no name and open no connection.

func TestCheckNamesTheSetting(t *testing.T) {
	for _, endpoint := range []string{"http://127.0.0.1:8090/secret", "https://push.example/secret"} {
		_, err := List{}.Check(endpoint)
		if err == nil || !strings.Contains(err.Error(), "hosts in the node's apps file") {
			t.Errorf("the error for %s does not say where to allow it: %v", endpoint, err)
		}
	}
}

func TestCheckNamesAMissingEndpoint(t *testing.T) {
	if _, err := (List{}).Check(""); err == nil || err.Error() != "the endpoint is missing" {
		t.Errorf("the error is %v", err)
	}
}

func TestCheck(t *testing.T) {
	const rejected, listed, unlisted, trusted = "rejected", "listed", "unlisted", "trusted"
	for _, c := range []struct{ hosts, endpoint, want string }{
		{"", "https://fcm.googleapis.com/fcm/send/secret", listed},
		{"", "https://jmt17.google.com/fcm/send/secret", listed},
		{"", "https://WEB.push.apple.com:443/secret", listed},
		{"", "https://updates.push.services.mozilla.com/wpush/v2/secret", listed},
		{"", "https://db5p.notify.windows.com/w/?token=secret", listed},
		{"", "https://push.example/secret", rejected},
		{"", "https://push.apple.com/secret", rejected},
		{"", "https://notpush.apple.com/secret", rejected},
		{"", "https://fcm.googleapis.com.push.example/secret", rejected},
		{"", "https://fcm.googleapis.com@push.example/secret", rejected},
		{"", "https://push.example/.push.apple.com/secret", rejected},
		{"", "https://user@fcm.googleapis.com/secret", rejected},
		{"", "https://fcm.googleapis.com:8443/secret", rejected},
		{"", "http://fcm.googleapis.com/secret", rejected},
		{"", "http://fcm.googleapis.com:443/secret", rejected},
		{"", "https://fcm.googleapis.com/secret#x", rejected},
		{"", "https://fcm.googleapis.com/secret x", rejected},
		{"", "secret", rejected},

		{"push.example", "https://push.example/secret?up=1", listed},
		{"push.example", "https://a.push.example/secret", rejected},
		{"*.push.example", "https://a.b.push.example/secret", listed},

		{"*", "https://push.example/secret", unlisted},
		{"*", "https://fcm.googleapis.com/secret", listed},
		{"*", "https://push.example:444/secret", rejected},
		{"*", "https://localhost/secret", rejected},
		{"*", "https://192.0.2.1/secret", rejected},
		{"*", "https://127.1/secret", rejected},
		{"*", "https://0x7f.0x1/secret", rejected},
		{"*", "https://2130706433/secret", rejected},
		{"*", "https://[::1]/secret", rejected},

		{"http://10.0.0.7:8080", "http://10.0.0.7:8080/secret", trusted},
		{"http://10.0.0.7:8080", "http://10.0.0.7:8081/secret", rejected},
		{"http://10.0.0.7:8080", "https://10.0.0.7:8080/secret", rejected},
		{"http://10.0.0.7:8080", "http://user@10.0.0.7:8080/secret", rejected},
		{"https://Push.internal:443/", "https://push.internal/secret", trusted},
		{"https://[fd00::1]:8443", "https://[fd00::1]:8443/secret", trusted},
	} {
		list, err := Parse(strings.Fields(c.hosts))
		if err != nil {
			t.Fatal(err)
		}
		got := listed
		switch e, err := list.Check(c.endpoint); {
		case err != nil && strings.Contains(err.Error(), "secret"):
			got = err.Error()
		case err != nil:
			got = rejected
		case e.Trusted:
			got = trusted
		case e.Unlisted:
			got = unlisted
		}
		if got != c.want {
			t.Errorf("with the hosts %q, %s is %s, want %s", c.hosts, c.endpoint, got, c.want)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, entry := range []string{
		"", "localhost", "10.0.0.7", "push.example:8443", "*example.com", "a.*.example", "https://*.example.com",
		"https://push.example/path", "https://user@push.example", "https://push.example:0", "ftp://push.example",
	} {
		if _, err := Parse([]string{entry}); err == nil {
			t.Errorf("the entry %q is accepted", entry)
		}
	}
}

func TestPublic(t *testing.T) {
	for want, addresses := range map[bool]string{
		true: `17.0.0.1 100.63.255.255 100.128.0.0 172.32.0.1 2a00::1 ::ffff:17.0.0.1 64:ff9b::17.0.0.1`,
		false: `0.0.0.0 0.1.2.3 127.0.0.1 10.1.2.3 172.16.0.1 192.168.1.1 169.254.0.1 100.64.0.1 100.127.255.255
			192.0.0.1 198.18.0.1 224.0.0.1 240.0.0.1 255.255.255.255 :: ::1 fe80::1 fe80::1%eth0 fec0::1 fd00::1 ff02::1
			::10.0.0.1 ::ffff:10.0.0.1 ::ffff:100.64.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1:: 2001::1 2001:db8::1`,
	} {
		for text := range strings.FieldsSeq(addresses) {
			if got := Public(netip.MustParseAddr(text)); got != want {
				t.Errorf("Public(%s) is %v", text, got)
			}
		}
	}
}
