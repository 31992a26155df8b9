package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
)

// serve runs the back-end alone until ctx is done, and prints the events and the pushes.
func serve(ctx context.Context, out io.Writer, address, secretFile string) error {
	secrets, err := events.ReadSecrets(secretFile)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	p := &printer{out: out}
	server := &http.Server{
		Handler: &backEnd{secrets: secrets, provider: p, observe: p.event}, ReadHeaderTimeout: 5 * time.Second,
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	p.print("waiting for events at http://%s", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// printer is a provider that delivers nothing, and prints what phones would get.
type printer struct {
	mu  sync.Mutex
	out io.Writer
}

func (p *printer) print(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.out, format+"\n", args...)
}

func (p *printer) event(m *events.Message) {
	kind := m.Type[strings.LastIndexByte(m.Type, '.')+1:]
	line := fmt.Sprintf("event %s: %s calls %s %s", kind, m.Data.Caller, m.Data.Callee,
		cmp.Or(m.Data.Outcome, m.Data.Reason))
	if m.Data.Member != "" {
		line = fmt.Sprintf("event %s: %s in call %s %s", kind, m.Data.Member, m.Data.CallID, m.Data.Reason)
	}
	p.print("%s", strings.TrimSpace(line))
}

// push implements provider.
func (p *printer) push(user string, m push) {
	switch {
	case m.Close && m.Except != "":
		p.print("push to %s: close the notification, but not on %q (%s)", user, m.Except, m.Why)
	case m.Close:
		p.print("push to %s: close the notification (%s)", user, m.Why)
	case m.Confirm:
		p.print("push to %s: connect, your call is answered", user)
	default:
		p.print("push to %s: %s calls until %s; ring if this is valid: %s", user, m.Caller, m.Expires.Format(time.TimeOnly),
			m.ValidURL)
	}
}
