package trycmd

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rsc.io/qr"
)

// output passes on what the command prints.
type output chan string

func (o output) Write(p []byte) (int, error) {
	o <- string(p)
	return len(p), nil
}

func TestOnlyTheLinkGetsIn(t *testing.T) {
	c, out, done := &Command{address: "127.0.0.1:0"}, make(output, 1), make(chan error, 1)
	if err := c.Resolve(); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	go func() { done <- c.Run(ctx, out); close(out) }()
	defer func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	printed := <-out
	link := regexp.MustCompile(`(https://\S+:(\d+))(/\?key=\w{26})#bob`).FindStringSubmatch(printed)
	if link == nil {
		t.Fatalf("there is no link in %q", printed)
	}
	wantCode(t, printed, link[0])

	jar, _ := cookiejar.New(nil)
	browser := http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	get := func(path string, want int, header ...string) *http.Response {
		t.Helper()
		r, _ := http.NewRequestWithContext(ctx, http.MethodGet, link[1]+path, nil)
		r.Header = http.Header{
			"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"},
			"Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="}, "Origin": {link[1]},
		}
		if header != nil {
			r.Header.Set(header[0], header[1])
		}
		response, err := browser.Do(r)
		if err != nil || response.StatusCode != want {
			t.Fatalf("%s with %v: %v, %v, want status %d", path, header, response, err, want)
		}
		return response
	}
	for _, path := range []string{"/", "/?key=", link[3] + "A", "/page/phones.js", "/v1/connect", "/authority.cer"} {
		get(path, http.StatusForbidden)
		get(path, http.StatusForbidden, "Cookie", "__Host-ringfleet-try-"+link[2]+"=old")
	}
	get(link[3], http.StatusOK)
	get("/page/phones.js", http.StatusOK)
	get("/v1/connect", http.StatusSwitchingProtocols).Body.Close()
	get("/v1/connect", http.StatusForbidden, "Origin", "https://127.0.0.1:1")

	response := get("/authority.cer", http.StatusOK)
	der, _ := io.ReadAll(response.Body)
	authority, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots, leaf := x509.NewCertPool(), response.TLS.PeerCertificates[0]
	roots.AddCert(authority)
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "127.0.0.1"}); err != nil {
		t.Error(err)
	}
	if sum := sha256.Sum256(leaf.Raw); !strings.Contains(printed, fmt.Sprintf("% X", sum[:12])) {
		t.Errorf("the fingerprint % X is not in %s", sum, printed)
	}
}

// wantCode checks that the output begins with the QR code of a link.
func wantCode(t *testing.T, printed, link string) {
	t.Helper()
	code, _ := qr.Encode(link, qr.L)
	lines := strings.Split(printed, "\n")
	for y := range code.Size + 8 {
		for x := range code.Size + 8 {
			if light := strings.ContainsRune([]string{"█▀", "█▄"}[y%2], []rune(lines[y/2])[x]); light == code.Black(x-4, y-4) {
				t.Fatalf("module %d, %d is wrong in\n%s", x, y, printed)
			}
		}
	}
}

func TestWiFiComesFirst(t *testing.T) {
	got := rank([]address{
		{"docker0", net.ParseIP("172.17.0.1")},
		{"utun3", net.ParseIP("10.8.0.2")},
		{"vEthernet (WSL)", net.ParseIP("172.20.0.1")},
		{"en0", net.ParseIP("fd00::5")},
		{"en0", net.ParseIP("192.168.1.20")},
	})
	if want := []string{"192.168.1.20", "fd00::5", "172.17.0.1", "10.8.0.2", "172.20.0.1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
