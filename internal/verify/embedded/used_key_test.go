package embedded_test

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// shop is a node with a history, whose back end rings bob. Alice and carol are in a call.
type shop struct {
	*testnode.Cluster
	t      *testing.T
	callID string
	rings  atomic.Int32 // at bob
}

// keyedRequests are the requests that ring bob under a key.
var keyedRequests = map[string]func(s *shop, key string) error{
	"SendInvitation": func(s *shop, key string) error {
		return errorOf(s.t.Context(), s.api().SendInvitation,
			&apipb.SendInvitationRequest{Caller: "shop", Callee: "bob", Key: key})
	},
	"SendGroup": func(s *shop, key string) error {
		// Only bob is in each team, and he is not its first callee.
		other := string(numbered("other", int(s.rings.Load())))
		return errorOf(s.t.Context(), s.api().SendGroup,
			&apipb.SendGroupRequest{Caller: "shop", Callees: []string{other, "bob"}, Key: key})
	},
	"AddMember": func(s *shop, key string) error {
		return errorOf(s.t.Context(), s.api().AddMember,
			&apipb.AddMemberRequest{User: "alice", CallId: s.callID, Member: "bob", Key: key})
	},
}

func (s *shop) api() *ringfleet.API { return s.Process("node").Node.API() }

func (s *shop) login(options client.Options) *client.Client {
	options.Groups = true
	return testnode.Dial(s.t, s.Cluster, options)
}

func (s *shop) restart() {
	s.Kill("node")
	s.Start("node")
	pass(time.Minute)
}

func (s *shop) wantRings(want int32) {
	s.t.Helper()
	pass(time.Minute) // bob refuses, and the other invitations expire
	if got := s.rings.Load(); got != want {
		s.t.Errorf("bob's device has rung %d times, want %d", got, want)
	}
}

// afterTheFirstOrder runs a test for each kind of request, after bob has refused a call with the key order-17.
func afterTheFirstOrder(t *testing.T, test func(t *testing.T, s *shop, request func(key string) error)) {
	t.Helper()
	for name, request := range keyedRequests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &shop{t: t, Cluster: restartable(t, ringfleet.Config{Store: testdb.SQLite(t), API: &ringfleet.APIConfig{}})}
				s.login(client.Options{User: "bob", OnCall: func(c *client.Call) {
					s.rings.Add(1)
					time.AfterFunc(5*time.Second, func() { c.HangUp("") })
				}})
				s.login(client.Options{User: "carol", OnCall: func(c *client.Call) { _ = c.Accept(t.Context(), "") }})
				call, err := s.login(client.Options{User: "alice"}).Call(t.Context(), "carol", client.CallOptions{})
				must(t, err)
				pass(time.Second)
				s.callID = call.ID().String()
				must(t, request(s, "order-17"))
				pass(time.Second)
				must(t, request(s, "order-17")) // a retry during the ring
				s.wantRings(1)
				test(t, s, func(key string) error { return request(s, key) })
			})
		})
	}
}

func TestAKeyInTheHistoryDoesNotRingAgain(t *testing.T) {
	for name, forget := range map[string]func(*shop){
		"restart":    (*shop).restart,
		"much later": func(*shop) { pass(2 * time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			afterTheFirstOrder(t, func(t *testing.T, s *shop, request func(string) error) {
				forget(s)
				if err := request("order-17"); callErrorOf(err) != invitation.AlreadyEnd {
					t.Errorf("the second request with the key got %v, want ALREADY_END", err)
				}
				s.wantRings(1)
				must(t, request("order-18"))
				s.wantRings(2)
			})
		})
	}
}

func TestTheAPIRingsWhileTheHistoryIsDown(t *testing.T) {
	afterTheFirstOrder(t, func(t *testing.T, s *shop, request func(string) error) {
		file := testdb.SQL(s.Config.Store).Name()
		must(t, os.Rename(file, file+".away"))
		began := time.Now()
		must(t, request("order-18"))
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("the request took %v", waited)
		}
		s.wantRings(2)
		must(t, os.Rename(file+".away", file))
	})
}

// callErrorOf returns the code in the detail of an error of the API, or OK.
func callErrorOf(err error) invitation.CallError {
	if failure, ok := errors.AsType[*connect.Error](err); ok {
		for _, detail := range failure.Details() {
			value, _ := detail.Value()
			if d, ok := value.(*apipb.ErrorDetail); ok {
				return invitation.CallError(d.GetCode())
			}
		}
	}
	return invitation.OK
}
