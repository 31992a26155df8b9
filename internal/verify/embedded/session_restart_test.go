package embedded_test

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// logInAnew returns the result of a first login in a session.
func logInAnew(t *testing.T, node *ringfleet.Node, user invitation.User, session string) error {
	t.Helper()
	c := client.New(&client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
		return testnode.Attach(node, ringfleet.AttachOptions{Identity: new(inSession(user, session, time.Hour))})
	}}, client.Options{User: user})
	defer c.Close()
	return c.Login(t.Context())
}

func expectOnlyTheLibraryOut(t *testing.T, node *ringfleet.Node) {
	t.Helper()
	if err := logInAnew(t, node, "ann", "library"); !errors.Is(err, invitation.EndUnauthorized) {
		t.Errorf("a login in the ended session at %s: %v", node.Name(), err)
	}
	must(t, logInAnew(t, node, "ann", "phone"))
	must(t, logInAnew(t, node, "bob", "library"))
}

func TestAnEndedSessionDoesNotLogInAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testnode.StartCluster(t, link.NetworkOptions{}, ringfleet.Config{}, "a", "b", "c")
		must(t, nodes[0].EndSession(t.Context(), "ann", "library"))
		for _, node := range nodes {
			expectOnlyTheLibraryOut(t, node)
		}
	})
}

func TestAnEndedSessionOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{Store: testdb.Quick(t, filepath.Join(t.TempDir(), "ringfleet.db"))}
		node := testnode.Start(t, config)
		must(t, node.EndSession(t.Context(), "ann", "library"))
		testnode.Shutdown(t, node)
		expectOnlyTheLibraryOut(t, testnode.Start(t, config))
	})
}

func TestADeviceThatWasOfflineAtTheEndOfItsSessionIsLoggedOut(t *testing.T) {
	embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
		ann := signIn(t, node, inSession("ann", "library", time.Hour))
		ann.offline.Store(true)
		must(t, ann.tunnel.Load().(client.Tunnel).Close())
		pass(10 * time.Minute)
		must(t, node.EndSession(t.Context(), "ann", "library"))
		ann.offline.Store(false)
		pass(time.Minute)
		if _, err := ann.Call(t.Context(), "eve", client.CallOptions{}); !errors.Is(err, client.ErrNotLoggedIn) {
			t.Errorf("a call of the ended session: %v", err)
		}
	})
}

func TestASignOutFailsIfTheDevicesHaveNoSession(t *testing.T) {
	embedded(t, ringfleet.Config{}, func(t *testing.T, node *ringfleet.Node) {
		signIn(t, node, auth.Identity{User: "ann", Expires: time.Now().Add(time.Hour)})
		if err := node.EndSession(t.Context(), "ann", "s"); connect.CodeOf(err) != connect.CodeFailedPrecondition {
			t.Errorf("got %v", err)
		}
	})
}
