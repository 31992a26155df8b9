// Package trycmd is the command ringfleet try. It serves the demo page to the local network. The page needs HTTPS there,
// because browsers give the camera only to secure pages.
package trycmd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/pages"
)

const help = `ringfleet try: lets the phones in your Wi-Fi call each other.

It serves the demo page over HTTPS, and prints a link and its QR code. Whoever
has the link can call as any user, and nobody else gets in. Nothing is stored,
and each start makes a new link.
`

const shutdownTimeout = 3 * time.Second

// Command has the flags of the command.
type Command struct {
	address string
	host    string
	hosts   []string // under which phones may reach this machine, the most likely one first
}

// Register declares the flags, and returns the help text.
func (c *Command) Register(f *flag.FlagSet) string {
	f.StringVar(&c.address, "address", ":8443", "`host:port` to listen on; an empty host is every interface")
	f.StringVar(&c.host, "host", "",
		"`name` or IP address of this machine for the link; default: its address in the local network")
	return help
}

// Resolve returns the mistakes in the flags.
func (c *Command) Resolve() error {
	host, _, err := net.SplitHostPort(c.address)
	switch {
	case err != nil:
		return fmt.Errorf("--address %q: want host:port, such as :8443", c.address)
	case c.host != "":
		c.hosts = []string{c.host}
		return flagset.Named("--host", checkHost(c.host))
	case host != "" && !net.ParseIP(host).IsUnspecified():
		c.hosts = []string{host}
	default:
		c.hosts = rank(localAddresses())
	}
	if len(c.hosts) == 0 {
		return errors.New("this machine is in no network: connect it to the phone's Wi-Fi, or name its address with --host")
	}
	return nil
}

// Run serves until ctx is done.
func (c *Command) Run(ctx context.Context, stdout io.Writer) error {
	cert, err := newCertificate(c.hosts)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", c.address)
	if err != nil {
		advice := "choose another port, for example with --address :8444"
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			advice = "this machine does not have that address: if it is forwarded here, name it with --host instead"
		}
		return fmt.Errorf("%w: %s", err, advice)
	}
	defer listener.Close()
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: anyUser{}, PeerMessages: true, NoStore: true, TicketKeys: [][]byte{[]byte(rand.Text())},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	})
	if err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	key := rand.Text()
	server := gateway.NewServer("", requireKey(key, port, routes(node, cert)))
	// Each browser fails some handshakes before its user has accepted the certificate.
	server.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	failed := make(chan error, 1)
	go func() {
		failed <- server.Serve(tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{cert}}))
	}()

	if err = c.announce(stdout, key, port, cert); err == nil {
		select {
		case <-ctx.Done():
		case err = <-failed:
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	_ = node.Shutdown(ctx) // a phone that sleeps does not answer in time, and there is nothing to save
	return errors.Join(err, server.Close())
}

func routes(node *ringfleet.Node, cert tls.Certificate) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", node.Handler())
	mux.Handle("GET /{$}", pages.Phones())
	mux.Handle("GET /page/", pages.Phones())
	mux.HandleFunc("GET /authority.cer", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-x509-ca-cert")
		_, _ = w.Write(cert.Certificate[1])
	})
	return mux
}

// announce prints the links and what to do with them.
func (c *Command) announce(stdout io.Writer, key, port string, cert tls.Certificate) error {
	link := fmt.Sprintf("https://%s/?key=%s", net.JoinHostPort(c.hosts[0], port), key)
	code, err := qrCode(link+"#bob", hasColors(stdout))
	if err != nil {
		return err
	}
	others := ""
	if len(c.hosts) > 1 {
		others = "Choose another address of this machine with --host: " + strings.Join(c.hosts[1:], ", ") + "\n"
	}
	_, err = fmt.Fprintf(stdout, `%s
1. Scan the code with a phone in the same Wi-Fi, or open this link there:
     %s#bob
2. Open this link on this computer or on another phone, and call bob:
     %[2]s#alice

Each browser warns once, because the certificate was made just now. Go on if its
SHA-256 fingerprint begins with % X.
%sIf a phone does not connect, see %s

Whoever has the link can call as any user. Ctrl-C stops the server.
`, code, link, fingerprint(cert), others, guide.Page("apps/phones.md#in-the-phones-browser"))
	return err
}

func fingerprint(cert tls.Certificate) []byte {
	sum := sha256.Sum256(cert.Certificate[0])
	return sum[:12]
}
