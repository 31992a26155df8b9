package embedded_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestAPIHasAllProcedures(t *testing.T) {
	services := new(apipb.GetUserRequest).ProtoReflect().Descriptor().ParentFile().Services()
	for i := range services.Len() {
		methods := services.Get(i).Methods()
		for j := range methods.Len() {
			if _, ok := reflect.TypeFor[*ringfleet.API]().MethodByName(string(methods.Get(j).Name())); !ok {
				t.Errorf("API lacks %s", methods.Get(j).FullName())
			}
		}
	}
}

// getUser sends a request from an address to the handler of the API, and returns the status.
func getUser(t *testing.T, node *ringfleet.Node, from string) int {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/ringfleet.api.v1.UserService/GetUser",
		strings.NewReader(`{"user":"bob"}`))
	r.RemoteAddr = from
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	node.APIHandler().ServeHTTP(w, r)
	return w.Code
}

func TestAPIInProcessNeedsNoTokenAndHasNoRate(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	must(t, os.WriteFile(tokens, []byte("crm read "+strings.Repeat("0123456789abcdef", 4)), 0o600))
	config := ringfleet.Config{API: &ringfleet.APIConfig{TokensFile: tokens, Rate: 1}}
	embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
		c := startTalk(t, node)
		for range 1_000 {
			_, err := node.API().GetUser(t.Context(), connect.NewRequest(&apipb.GetUserRequest{User: "bob"}))
			must(t, err)
		}
		for range 20 {
			stream, err := node.API().WatchCluster(t.Context(), connect.NewRequest(new(apipb.WatchClusterRequest)))
			must(t, err)
			if !stream.Receive() || len(stream.Msg().GetCluster().GetMembers()) != 1 {
				t.Fatalf("WatchCluster: %v, %v", stream.Msg(), stream.Err())
			}
		}
		_, err := node.API().EndSession(t.Context(), connect.NewRequest(&apipb.EndSessionRequest{User: "bob"}))
		must(t, err)
		if end, err := c.out.Ended(t.Context()); end.Reason != invitation.CallLoggedOut {
			t.Errorf("the call has ended with %+v, %v", end, err)
		}
		if status := getUser(t, node, "in-process"); status != http.StatusUnauthorized {
			t.Errorf("a request to the handler without a token has got %d", status)
		}
		testnode.Shutdown(t, node)
		_, err = node.API().EndSession(t.Context(), connect.NewRequest(&apipb.EndSessionRequest{User: "alice"}))
		if connect.CodeOf(err) != connect.CodeUnavailable {
			t.Errorf("after Shutdown: %v", err)
		}
	})
}

func TestErrorsOfTheAPIInProcess(t *testing.T) {
	hangs := func(ctx context.Context, _, _ invitation.User) (bool, error) {
		<-ctx.Done()
		return false, nil
	}
	for want, c := range map[connect.Code]struct {
		api    *ringfleet.APIConfig
		callee string
	}{
		connect.CodeFailedPrecondition: {nil, "bob"},
		connect.CodeInvalidArgument:    {new(ringfleet.APIConfig), ""},
		connect.CodeDeadlineExceeded:   {new(ringfleet.APIConfig), "bob"},
	} {
		embedded(t, ringfleet.Config{API: c.api, MayInvite: hangs}, func(t *testing.T, node *ringfleet.Node) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			send := &apipb.SendInvitationRequest{Caller: "ann", Callee: c.callee, Key: "k"}
			if _, err := node.API().SendInvitation(ctx, connect.NewRequest(send)); connect.CodeOf(err) != want {
				t.Errorf("got %v, want %v", err, want)
			}
			pass(time.Minute)
		})
	}
}
