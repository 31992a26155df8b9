package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// TestOlderStore lets a node of the previous release create a store, uses it with a node of this commit, and then with
// the older node again. At each step every node writes a registration, a do-not-disturb, a call and a group call, and
// must read what all nodes have written so far. With PostgreSQL a second older node runs all the time.
func TestOlderStore(t *testing.T) {
	requireSize(t)
	t.Run("SQLite", func(t *testing.T) { testOlderStore(t, filepath.Join(t.TempDir(), "store.db"), 1) })
	t.Run("PostgreSQL", func(t *testing.T) {
		testOlderStore(t, testdb.StartPostgres(t).URL(), 2, "--deployment-id", "production")
	})
}

func testOlderStore(t *testing.T, location string, nodes int, args ...string) {
	args = append(args, "--api-address", "127.0.0.1:0", "--presence-rate", "1000", "--login-rate-per-user", "0")
	older, newer := builtOlder(t).Path("node"), built(t).Path("node")
	s := &sharedStore{mock: pushmock.Start(t)}
	s.testCluster = startCluster(t, fleet.Config{Args: append(args, storeArgs(s.mock, location)...)})
	s.addAll(older, numbered("node-", nodes))
	s.use("before")
	for _, step := range []struct{ name, binary string }{{"upgraded", newer}, {"back", older}} {
		n := s.Node("node-1")
		s.drain(n)
		s.start(n, fleet.StartOptions{Binary: step.binary})
		s.use(step.name)
	}
}

// storeArgs returns the flags of nodes with a store, a history and pushes.
func storeArgs(mock *pushmock.Mock, location string) []string {
	return []string{"--store", location, "--history-retention", "24h", "--push-apps-file", mock.AppsFile()}
}

// sharedStore is a cluster, and the users whom its store must have.
type sharedStore struct {
	*testCluster
	mock    *pushmock.Mock
	users   []invitation.User
	members []invitation.User // each was in one group call
}

func (s *sharedStore) use(step string) {
	s.Helper()
	for _, n := range s.Nodes() {
		s.write(n, invitation.User(step+"-"+n.Name()))
		s.writeGroup(n, step+"-"+n.Name())
	}
	for _, n := range s.Nodes() {
		for _, user := range s.users {
			s.eventually(fmt.Sprintf("%s: read %s at %s", step, user, n.Name()), func(ctx context.Context) error {
				return s.read(ctx, n, user)
			})
		}
		for _, user := range s.members {
			s.eventually(fmt.Sprintf("%s: read %s at %s", step, user, n.Name()), func(ctx context.Context) error {
				return readGroup(ctx, n, user)
			})
		}
	}
}

func (s *sharedStore) eventually(what string, try func(context.Context) error) {
	s.Helper()
	if err := fleet.Until(within(s.T, limit), try); err != nil {
		s.Fatalf("%s: %v", what, err)
	}
}

func (s *sharedStore) write(n *fleet.Node, user invitation.User) {
	s.Helper()
	if err := s.call("caller-of-"+user, n, user, n, invitation.Canceled); err != nil {
		s.Fatal(err)
	}
	s.users = append(s.users, user)
	token := s.mock.NewRegistration(pushmock.FCM).Token
	pushes := apipbconnect.NewPushServiceClient(http.DefaultClient, apiAddress(s.T, n))
	s.eventually("write "+string(user), func(ctx context.Context) error {
		device, err := phone(ctx, n, user)
		if err != nil {
			return err
		}
		defer device.Close()
		_, err = pushes.PutRegistration(ctx, connect.NewRequest(&apipb.PutRegistrationRequest{
			User: string(user), Device: "tablet", App: pushmock.FCM, Token: token,
		}))
		return errors.Join(err, device.SetDoNotDisturb(ctx, time.Hour, "away"))
	})
}

func (s *sharedStore) read(ctx context.Context, n *fleet.Node, user invitation.User) error {
	device, err := phone(ctx, n, user)
	if err != nil {
		return err
	}
	defer device.Close()
	page, historyErr := device.RecentCalls(ctx, "")
	busy, busyErr := device.DoNotDisturb(ctx)
	pushes := apipbconnect.NewPushServiceClient(http.DefaultClient, apiAddress(s.T, n))
	list, err := pushes.ListRegistrations(ctx, connect.NewRequest(&apipb.ListRegistrationsRequest{User: string(user)}))
	if err := errors.Join(historyErr, busyErr, err); err != nil {
		return err
	}
	switch registrations := list.Msg.GetRegistrations(); {
	case len(page.Calls) != 1 || page.Calls[0].Peer != "caller-of-"+user || !page.Calls[0].Missed:
		return fmt.Errorf("the history is %+v", page.Calls)
	case busy.Response != "away":
		return fmt.Errorf("do-not-disturb is %+v", busy)
	case len(registrations) != 1 || registrations[0].GetDevice() != "tablet" || registrations[0].GetApp() != pushmock.FCM:
		return fmt.Errorf("the registrations are %v", registrations)
	}
	return markSeen(ctx, device)
}

// writeGroup lets three users talk at a node.
func (s *sharedStore) writeGroup(n *fleet.Node, name string) {
	s.Helper()
	m := s.newMeeting(name, n)
	m.beginByAdd()
	m.check("before the end")
	s.eventually("talk", func(context.Context) error { // a record has whole milliseconds
		if talk := m.calls[m.third].Talk(); talk < 100*time.Millisecond {
			return fmt.Errorf("the third member has talked for %v", talk)
		}
		return nil
	})
	m.end()
	s.members = append(s.members, m.first, m.second, m.third)
}

// readGroup checks that a member of a group call has one record, which has a talk time.
func readGroup(ctx context.Context, n *fleet.Node, user invitation.User) error {
	device, err := phone(ctx, n, user)
	if err != nil {
		return err
	}
	defer device.Close()
	page, err := device.RecentCalls(ctx, "")
	if err != nil {
		return err
	}
	if len(page.Calls) != 1 || page.Calls[0].Talk == 0 {
		return fmt.Errorf("the history is %+v", page.Calls)
	}
	return nil
}

// markSeen marks a user's missed call as seen.
func markSeen(ctx context.Context, device *client.Client) error {
	calls, err := device.UnansweredCalls(ctx)
	if err == nil {
		err = device.MarkMissedCallsSeen(ctx, calls)
	}
	if err != nil {
		return err
	}
	if calls, err = device.UnansweredCalls(ctx); err != nil || len(calls) != 1 || !calls[0].Seen {
		return errors.Join(err, fmt.Errorf("the missed calls are %+v", calls))
	}
	return nil
}
