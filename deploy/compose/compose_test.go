// Package compose_test tests compose.yaml without a Docker engine. Docker Compose parses the file, and the test starts
// each service as a process on a loopback address of its own. `make compose-test` runs it.
package compose_test

import (
	"context"
	"flag"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var enabled = flag.Bool("compose", false, "run the test, which needs Linux, docker-compose, HAProxy and PostgreSQL")

func TestCallThroughTheBalancer(t *testing.T) {
	if !*enabled {
		t.Skip("run `make compose-test`")
	}
	p := loadProject(t)
	p.start()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()

	apiURL := "http://" + p.published("balancer", "9190")
	withToken := connect.WithInterceptors(bearer(p.read("secrets/api-token")))
	cluster := apipbconnect.NewClusterServiceClient(http.DefaultClient, apiURL, withToken)
	until(ctx, t, "three nodes serve", func() bool {
		response, err := cluster.GetCluster(ctx, connect.NewRequest(&apipb.GetClusterRequest{}))
		if err != nil {
			return false
		}
		serving := 0
		for _, member := range response.Msg.GetCluster().GetMembers() {
			if member.GetLifecycle() == apipb.Lifecycle_LIFECYCLE_SERVING {
				serving++
			}
		}
		return serving == 3
	})

	login := func(user string) *client.Client {
		carrier := &client.WebSocket{
			URLs:  []string{"ws://" + p.published("balancer", "8080")},
			Token: client.StaticToken(p.output("../make-token", "secrets/tokens-key.pem", user)),
		}
		var c *client.Client
		until(ctx, t, user+" logs in", func() bool { // the balancer checks the nodes for clients separately
			var err error
			c, err = client.Dial(ctx, carrier, client.Options{User: invitation.User(user)})
			return err == nil
		})
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	alice, bob := login("alice"), login("bob")
	bob.OnRemoteInvitation(func(call *client.RemoteInvitation) {
		_ = call.Accept(ctx, "coming") // the caller's state shows a failure
	})
	call := alice.NewLocalInvitation("bob")
	if err := call.Send(ctx); err != nil {
		t.Fatal(err)
	}
	if err := call.Wait(ctx); err != nil || call.State() != invitation.LocalAcceptedByRemote {
		t.Fatalf("the call has ended as %v, %v", call.State(), err)
	}

	history := apipbconnect.NewHistoryServiceClient(http.DefaultClient, apiURL, withToken)
	until(ctx, t, "the database has the call", func() bool {
		response, err := history.ListHistory(ctx, connect.NewRequest(&apipb.ListHistoryRequest{User: "bob"}))
		return err == nil && len(response.Msg.GetRecords()) == 1
	})
}

func TestTheDeploymentIDIsRequired(t *testing.T) {
	if !*enabled {
		t.Skip("run `make compose-test`")
	}
	p := loadProject(t)
	id := p.read("secrets/deployment-id")
	if got := p.Services["node-1"].Environment["RINGFLEET_DEPLOYMENT_ID"]; got != id {
		t.Errorf("a new installation has the id %q, want %q", got, id)
	}
	p.output("rm", ".env")
	config := exec.Command("docker-compose", "config")
	config.Dir = p.dir
	if out, err := config.CombinedOutput(); err == nil || !strings.Contains(string(out), "make-secrets") {
		t.Errorf("without an id Compose says %v:\n%s", err, out)
	}
}

func TestNodesHaveTimeToDrain(t *testing.T) {
	if !*enabled {
		t.Skip("run `make compose-test`")
	}
	p := loadProject(t)
	reference, err := os.ReadFile("../../docs/operators/reference.md")
	p.check(err)
	row := regexp.MustCompile("`--shutdown-timeout[^|]*\\| `(\\w+)`").FindSubmatch(reference)
	if row == nil {
		t.Fatal("the reference has no default of shutdown-timeout")
	}
	takes, err := time.ParseDuration(string(row[1]))
	p.check(err)
	for name, s := range p.Services {
		if s.Image != "ringfleet" {
			continue
		}
		given, err := time.ParseDuration(s.StopGrace)
		p.check(err)
		if given < takes+5*time.Second {
			t.Errorf("%s is killed after %v, but may drain for %v", name, given, takes)
		}
	}
}

func bearer(token string) connect.UnaryInterceptorFunc {
	return func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, request connect.AnyRequest) (connect.AnyResponse, error) {
			request.Header().Set("Authorization", "Bearer "+strings.TrimSpace(token))
			return next(ctx, request)
		}
	}
}

func until(ctx context.Context, t *testing.T, what string, done func() bool) {
	t.Helper()
	for !done() {
		select {
		case <-ctx.Done():
			t.Fatalf("timeout while waiting until %s", what)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
