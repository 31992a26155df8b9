package fleet_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/push"
)

// pushSite is three nodes with PostgreSQL and local providers.
type pushSite struct {
	*testCluster
	ctx      context.Context
	mock     *pushmock.Mock
	database *testdb.Postgres
}

func startPushSite(t *testing.T) *pushSite {
	database := testdb.StartPostgres(t)
	binaries, err := fleet.Build(within(t, 10*time.Minute), fleet.BuildOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(binaries.Remove)
	key, mock := filepath.Join(t.TempDir(), "links-key"), pushmock.Start(t)
	if err := os.WriteFile(key, base64.StdEncoding.AppendEncode(nil, make([]byte, 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	s := &pushSite{&testCluster{t, newLoadedFleet(t, fleet.Config{Binary: binaries.Path("node"), Args: []string{
		"--push-apps-file", mock.AppsFile(), "--store", database.URL(), "--api-address", "127.0.0.1:0",
		"--links-url", phonesURL, "--links-key-file", key, "--no-response", "2m", "--expire", "2m",
	}})}, within(t, 3*time.Minute), mock, database}
	for _, name := range numbered("node-", 3) {
		s.add(name)
	}
	s.settled()
	return s
}

// TestPushedPhoneStartsAndTalks: the callee's app is not running. It is pushed, starts, accepts and talks.
func TestPushedPhoneStartsAndTalks(t *testing.T) {
	s := startPushSite(t)
	s.connectedCall("alice", "bob")

	t.Log("with all nodes and the database")
	token := s.register("carol", pushmock.VoIP)
	out := s.callFrom("dave", "carol")
	s.talk(out, s.wake(s.mock.Wait(token, 1)[0].Payload))

	t.Log("with the database stopped when the call is sent")
	token = s.register("erin", pushmock.FCM)
	s.database.Stop()
	out = s.callFrom("frank", "erin")
	s.awaitRecord(out, "StoreUnavailable")
	s.connectedCall("grace", "heidi")
	for _, n := range s.Live() {
		if err := n.Ready(s.ctx); err != nil {
			t.Errorf("%s without the database: %v", n.Name(), err)
		}
	}
	s.database.Start()
	s.talk(out, s.wake(s.mock.Wait(token, 1)[0].Payload))

	t.Log("with the invitation's node killed between push and accept")
	token = s.register("ivan", pushmock.Web)
	out = s.callFrom("judy", "ivan")
	ring := s.mock.Wait(token, 1)[0].Payload
	s.check(s.Node(s.awaitRecord(out, "").GetNode()).Kill())
	s.talk(out, s.wake(ring))
	s.quiet()
}

func (s *pushSite) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *pushSite) api() apipbconnect.PushServiceClient {
	return apipbconnect.NewPushServiceClient(http.DefaultClient, apiAddress(s.T, s.Live()[0]))
}

// register registers a user's phone, and returns its token.
func (s *pushSite) register(user, app string) string {
	s.Helper()
	r := s.mock.NewRegistration(app)
	s.check(fleet.Until(s.ctx, func(ctx context.Context) error {
		_, err := s.api().PutRegistration(ctx, connect.NewRequest(&apipb.PutRegistrationRequest{
			User: user, Device: "phone", App: app, Token: r.Token, P256Dh: r.P256DH, Auth: r.Auth,
		}))
		return err
	}))
	return r.Token
}

// awaitRecord waits for the record of a call's push with that reason.
func (s *pushSite) awaitRecord(call *client.Call, reason string) (found *apipb.PushRecord) {
	s.Helper()
	s.check(fleet.Until(s.ctx, func(ctx context.Context) error {
		list, err := s.api().ListPushes(ctx, connect.NewRequest(&apipb.ListPushesRequest{InvitationId: call.ID().String()}))
		if err != nil {
			return err
		}
		for _, found = range list.Msg.GetPushes() {
			if found.GetReason() == reason {
				return nil
			}
		}
		return fmt.Errorf("no record has the reason %q: %v", reason, list.Msg)
	}))
	return found
}

// login connects a user's phone to any running node, and returns it with its incoming calls.
func (s *pushSite) login(user invitation.User) (*client.Client, <-chan *client.Call) {
	s.Helper()
	carrier, calls := carrierOf(user, s.Live()...), make(chan *client.Call, 1)
	return testnode.Dial(s.T, carrier, client.Options{
		User: user, Device: "phone", OnCall: func(c *client.Call) { calls <- c },
	}), calls
}

func (s *pushSite) callFrom(caller, callee invitation.User) *client.Call {
	s.Helper()
	phone, _ := s.login(caller)
	out, err := phone.Call(s.ctx, callee, client.CallOptions{})
	s.check(err)
	return out
}

func (s *pushSite) connectedCall(caller, callee invitation.User) {
	s.Helper()
	_, calls := s.login(callee)
	s.talk(s.callFrom(caller, callee), calls)
}

// wake does what a woken app does: it reports that it rings, and logs in.
func (s *pushSite) wake(ring push.Payload) <-chan *client.Call {
	s.Helper()
	link, err := url.Parse(ring.RingingURL)
	s.check(err)
	node, err := url.Parse(s.Live()[0].ClientURL())
	s.check(err)
	link.Scheme, link.Host = "http", node.Host
	s.check(fleet.Until(s.ctx, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, link.String(), nil)
		s.check(err)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			err = fmt.Errorf("ringing_url has answered %s", response.Status)
		}
		return errors.Join(err, response.Body.Close())
	}))
	_, calls := s.login(ring.Callee)
	return calls
}

// accept accepts the incoming call, and returns it.
func (s *pushSite) accept(out *client.Call, calls <-chan *client.Call) *client.Call {
	s.Helper()
	var in *client.Call
	select {
	case in = <-calls:
	case <-s.ctx.Done():
		s.Fatalf("the phone of %s does not ring, and the call is %v", out.Peer(), out.State())
	}
	s.check(in.Accept(s.ctx, ""))
	if answer, err := out.Answered(s.ctx); err != nil || !answer.Accepted() {
		s.Fatalf("the call to %s has the answer %+v, %v", out.Peer(), answer, err)
	}
	return in
}

// talk accepts the incoming call, sends a text in each direction, and hangs up.
func (s *pushSite) talk(out *client.Call, calls <-chan *client.Call) {
	s.Helper()
	in := s.accept(out, calls)
	for _, side := range [][2]*client.Call{{out, in}, {in, out}} {
		s.check(side[0].Send("hello"))
		if m, err := side[1].Receive(s.ctx); err != nil || m.Text != "hello" {
			s.Fatalf("%s has received %+v, %v", side[0].Peer(), m, err)
		}
	}
	out.HangUp("")
	_, err := in.Ended(s.ctx)
	s.check(err)
}
