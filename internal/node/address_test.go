package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
)

// TestAddressErrorsNameTheirCause: the error of a login says which part of the address is wrong.
func TestAddressErrorsNameTheirCause(t *testing.T) {
	node := start(t, ringfleet.Config{})
	serve := func(h http.Handler, start func(*httptest.Server)) string {
		s := httptest.NewUnstartedServer(h)
		s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
		start(s)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	plain, secure := serve(node.Handler(), (*httptest.Server).Start), serve(node.Handler(), (*httptest.Server).StartTLS)
	other := serve(http.NotFoundHandler(), (*httptest.Server).Start)
	dialOwn := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != plain && address != secure && address != other {
			return nil, fmt.Errorf("%s is not a server of this test", address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	for address, want := range map[string]string{
		"ws://" + plain + "?tenant=a":    "",
		"ws://" + plain + "/#top":        "",
		plain:                            "has no scheme",
		"ftp://" + plain:                 `has the scheme "ftp"`,
		"ws:///v1/connect":               "has no host",
		"ws://" + plain + "/ws?tenant=a": `the path "/ws" does not exist`,
		"wss://" + plain:                 "the scheme must be ws:",
		"ws://" + secure:                 "the scheme must be wss:",
		"ws://" + other:                  "not a node's address for clients",
	} {
		carrier := &client.WebSocket{URLs: []string{address}, NetDial: dialOwn}
		ctx, giveUp := context.WithCancel(t.Context())
		c, err := client.Dial(ctx, carrier, client.Options{User: "alice", OnEvent: func(e client.Event) {
			if e.Kind == client.LoginAttemptFailed {
				giveUp()
			}
		}})
		giveUp()
		if err == nil {
			_ = c.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", address, err, want)
		}
	}
}
