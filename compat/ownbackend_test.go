package compat

import (
	"context"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/api"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// ownBackend is a program's own backend of the API.
type ownBackend struct{ asked api.Target }

func (b *ownBackend) Do(_ context.Context, to api.Target, _ string, request proto.Message) (proto.Message, error) {
	b.asked = to
	return &apipb.GetUserResponse{User: &apipb.User{User: request.(*apipb.GetUserRequest).GetUser()}}, nil
}

func (*ownBackend) Cluster() (*apipb.Cluster, <-chan struct{}) { return &apipb.Cluster{}, nil }

func (*ownBackend) Stopped() <-chan struct{} { return nil }

// TestOwnBackend serves the API with a backend that is not a node.
func TestOwnBackend(t *testing.T) {
	backend := &ownBackend{}
	server, err := api.New(api.Config{Backend: backend, Rate: api.DefaultRate, Timeout: api.DefaultTimeout})
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(server.Handler())
	defer web.Close()
	users := apipbconnect.NewUserServiceClient(web.Client(), web.URL)
	answer, err := users.GetUser(t.Context(), connect.NewRequest(&apipb.GetUserRequest{User: "alice"}))
	if err != nil {
		t.Fatal(err)
	}
	if got := answer.Msg.GetUser().GetUser(); got != "alice" || backend.asked.Node != "" {
		t.Errorf("the API answered with %q, and asked %+v", got, backend.asked)
	}
}
