package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// openPage logs a user in as a web page on a host does, in one attempt. The error is an invitation.End if a node has
// refused the login. The caller must close the connection.
func (s *site) openPage(on *fleet.Namespace, user string, header http.Header) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.Context(), limit)
	defer cancel()
	if header.Get("Origin") == "" {
		header.Set("Origin", "https://"+balancerIP)
	}
	dialer := ws.Dialer{
		Protocols: []string{wire.SubprotocolJSON}, Header: ws.HandshakeHeaderHTTP(header),
		NetDial: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
			err = on.Do(func() error {
				conn, err = new(net.Dialer).DialContext(ctx, network, address)
				return err
			})
			return conn, err
		},
	}
	conn, early, _, err := dialer.Dial(ctx, s.urls[0]+client.Path)
	if err != nil {
		return nil, err
	}
	stream := struct {
		io.Reader
		io.Writer
	}{conn, conn}
	if early != nil {
		stream.Reader = early
	}
	if err := errors.Join(conn.SetDeadline(time.Now().Add(limit)), logInPage(ctx, stream, user)); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// logInPage sends a Login in JSON, and reads the answer.
func logInPage(ctx context.Context, stream io.ReadWriter, user string) error {
	token, err := userToken(ctx, invitation.User(user))
	if err != nil {
		return err
	}
	login := fmt.Appendf(nil, `{"login": {"minVersion": 1, "maxVersion": 1, "device": "tab", "token": %q}}`, token)
	if err := wsutil.WriteClientText(stream, login); err != nil {
		return err
	}
	text, err := wsutil.ReadServerText(stream)
	if err != nil {
		return err
	}
	frame, err := wire.DecodeDown(wire.JSON, text)
	if err == nil && frame.Down.Ending != nil {
		return frame.Down.Ending.End
	}
	return err
}

// passesHeaders: the nodes see the host that a page has asked for, and the real address of each client.
func passesHeaders(t *testing.T, way string) {
	s := newSite(t, way, "--max-connections-per-address", "2")
	s.startNodes(1)
	open := func(on *fleet.Namespace, header http.Header, want error) {
		t.Helper()
		conn, err := s.openPage(on, "page-"+header.Get("X-Forwarded-For"), header)
		if !errors.Is(err, want) {
			t.Errorf("a page on %s with %v: got %v, want %v", on.Addr(), header, err, want)
		}
		if err == nil {
			t.Cleanup(func() { _ = conn.Close() })
		}
	}
	here := s.network.Own()
	open(here, http.Header{"Origin": {"https://other.example"}}, invitation.EndOriginRefused)
	open(here, http.Header{"X-Forwarded-For": {"192.0.2.1"}}, nil)
	open(here, http.Header{"X-Forwarded-For": {"192.0.2.2"}}, nil)
	open(here, http.Header{"X-Forwarded-For": {"192.0.2.3"}}, invitation.EndOverloaded)
	open(s.addHost("10.0.0.101"), http.Header{}, nil)
	// Plain requests below /v1/, such as signed links, reach a node. Other paths do not.
	for path, want := range map[string]int{client.Path: http.StatusUpgradeRequired, "/readyz": http.StatusNotFound} {
		answer, err := (&http.Client{Timeout: limit}).Get("https://" + balancerIP + path)
		s.must(err)
		s.must(answer.Body.Close())
		if answer.StatusCode != want {
			t.Errorf("GET %s: got %d, want %d", path, answer.StatusCode, want)
		}
	}
	t.Log(resultMark + "checked Host and the address of the client")
}

// openPages logs in five pages per second, until the returned function is called. That function returns the number of
// pages, and the errors. As in the SDK, a failed upgrade fails the login, and a node's SHUTDOWN leads to another
// attempt.
func (s *site) openPages() (stop func() (int, []error)) {
	const attempts = 3
	ctx, cancel := context.WithCancel(s.Context())
	done := make(chan struct{})
	var pages int
	var errs []error
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; s.wait(200 * time.Millisecond) {
			pages++
			for attempt := 1; ; attempt++ {
				conn, err := s.openPage(s.network.Own(), fmt.Sprint("page-", pages), http.Header{})
				if errors.Is(err, invitation.EndShutdown) && attempt < attempts {
					continue
				}
				if err != nil {
					errs = append(errs, fmt.Errorf("%s: %w", time.Now().Format("15:04:05.000"), err))
				} else {
					_ = conn.Close()
				}
				break
			}
		}
	}()
	return func() (int, []error) {
		cancel()
		<-done
		return pages, errs
	}
}

// drainsBehindBalancer: a node is drained and keeps running, and then all nodes restart. Each page logs in, and no call
// is lost.
func drainsBehindBalancer(t *testing.T, way string) {
	s := newSite(t, way)
	s.startNodes(3)
	l := s.calls(150, 20, "--allow-reconnects")
	stop := s.openPages()
	api := apiOf(s, "node-2", apipbconnect.NewClusterServiceClient)
	_, err := api.DrainNode(within(t, limit), connect.NewRequest(&apipb.DrainNodeRequest{Node: "node-1"}))
	s.must(err)
	l.Lasts(10 * time.Second)
	s.restartAll()
	pages, errs := stop()
	if len(errs) > 0 {
		t.Errorf("%d pages did not log in; the first ones:\n%v", len(errs), errors.Join(errs[:min(len(errs), 10)]...))
	}
	s.finish(l, "%d of %d pages did not log in", len(errs), pages)
}

// keepsCallsOfStoppingNode: a node stops while it has so many phones in calls that it waits for the calls to end. The
// phones stay connected to it, and new pages log in elsewhere. The node exits when the calls have ended.
func keepsCallsOfStoppingNode(t *testing.T, way string) {
	const (
		phones = 1100 // a node with up to 1,000 devices does not wait
		lasts  = 20 * time.Second
	)
	s := newSite(t, way, "--shutdown-timeout", "10m")
	s.startNodes(1)
	var calls []*client.Call
	for i := range phones / 2 {
		calls = append(calls, s.talk(invitation.User(fmt.Sprint("caller-", i)), invitation.User(fmt.Sprint("callee-", i))))
	}
	s.startNodes(3)
	n := s.Node("node-1")
	s.must(n.Process().Signal(osproc.Stop))
	stop := s.openPages()
	s.wait(lasts)
	pages, errs := stop()
	if len(errs) > 0 {
		t.Errorf("%d of %d pages did not log in; the first one: %v", len(errs), pages, errs[0])
	}
	metrics, err := n.Metrics(within(t, limit))
	s.must(err)
	kept := int(metrics["ringfleet_gateway_connections"])
	if kept != phones {
		t.Errorf("the node has %d of its %d phones after %v", kept, phones, lasts)
	}
	for _, call := range calls {
		call.HangUp("")
	}
	if exit, err := n.Process().Wait(within(t, 2*time.Minute)); err != nil || exit.Code != 0 {
		t.Errorf("the node ends with %+v, %v; its last lines:\n%s", exit, err, n.Log().Tail(3))
	}
	t.Logf("%sthe stopping node kept %d of %d phones for %v", resultMark, kept, phones, lasts)
}

// talk logs two users in, and returns the caller's side of an accepted call between them.
func (s *site) talk(caller, callee invitation.User) *client.Call {
	s.Helper()
	ctx := within(s.T, limit)
	rings := make(chan *client.Call, 1)
	s.login(client.Options{User: callee, OnCall: func(c *client.Call) { rings <- c }})
	call, err := s.login(client.Options{User: caller}).Call(ctx, callee, client.CallOptions{})
	s.must(err)
	select {
	case incoming := <-rings:
		s.must(incoming.Accept(ctx, ""))
	case <-ctx.Done():
		s.Fatalf("the phone of %s does not ring", callee)
	}
	return call
}

// relievesFullNode: one node has all 600 phones, which are in a call for about half of the time, and two nodes are
// added. Within four minutes no node exceeds its share by more than a fifth.
func relievesFullNode(t *testing.T, way string) {
	const phones = 600
	s := newSite(t, way)
	s.startNodes(1)
	l := s.calls(phones, 40)
	began := time.Now()
	s.startNodes(3)
	var counts []int
	err := fleet.Until(within(t, 4*time.Minute), func(ctx context.Context) error {
		s.wait(time.Second)
		var now []int
		for _, n := range s.Nodes() {
			m, err := n.Metrics(ctx)
			if err != nil {
				return err
			}
			now = append(now, int(m["ringfleet_gateway_connections"]))
		}
		if counts = now; slices.Max(counts) > phones/3*6/5 {
			return errors.New("the nodes are uneven")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	s.finish(l, "the nodes have %s phones after %v", strings.Trim(fmt.Sprint(counts), "[]"),
		time.Since(began).Round(time.Second))
}
