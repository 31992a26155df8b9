package apiserver_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpcreflect"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
)

// The answers of grpc.health.v1.
const (
	serving    = 1
	notServing = 2
)

// TestHealth checks the health service over gRPC, without a token. It asks about all services, both once and as a
// stream. The stream ends when the node stops.
func TestHealth(t *testing.T) {
	var away atomic.Bool
	w := newWorld(t, "ops read "+goodToken+"\n", func(c *apiserver.Config) {
		c.Ready = func() error {
			if away.Load() {
				return errors.New("it is joining")
			}
			return nil
		}
	})
	// The wrappers have the same fields on the wire as the messages of the health service.
	client := func(method string) *connect.Client[wrapperspb.StringValue, wrapperspb.Int32Value] {
		return connect.NewClient[wrapperspb.StringValue, wrapperspb.Int32Value](w.h2c(),
			w.http.URL+"/grpc.health.v1.Health/"+method, connect.WithGRPC())
	}
	check := func(service string) (int32, error) {
		answer, err := client("Check").CallUnary(t.Context(), connect.NewRequest(wrapperspb.String(service)))
		if err != nil {
			return 0, err
		}
		return answer.Msg.GetValue(), nil
	}
	for _, service := range []string{"", "ringfleet.api.v1.UserService", "grpc.health.v1.Health"} {
		away.Store(false)
		if got, err := check(service); got != serving || err != nil {
			t.Errorf("%q: %d, %v, want serving", service, got, err)
		}
		away.Store(true)
		if got, err := check(service); got != notServing || err != nil {
			t.Errorf("%q: %d, %v, want not serving", service, got, err)
		}
	}
	if _, err := check("no.such.Service"); connect.CodeOf(err) != connect.CodeNotFound {
		t.Errorf("an unknown service: %v", err)
	}
	if strings.Contains(w.logged(), "result=ok") {
		t.Errorf("each check that succeeds is logged:\n%s", w.logged())
	}
	stream, err := client("Watch").CallServerStream(t.Context(), connect.NewRequest(wrapperspb.String("")))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	next := func(want int32) {
		t.Helper()
		if !stream.Receive() || stream.Msg().GetValue() != want {
			t.Fatalf("watched %v, %v, want %d", stream.Msg(), stream.Err(), want)
		}
	}
	next(notServing)
	away.Store(false)
	next(serving)
	away.Store(true)
	close(w.backend.stopped)
	next(notServing)
	ended := make(chan bool, 1)
	go func() { ended <- !stream.Receive() }()
	select {
	case over := <-ended:
		if !over {
			t.Error("it goes on after the node has stopped")
		}
	case <-time.After(30 * time.Second):
		t.Error("the stream of a node that stops does not end")
	}
}

// TestReflection lists the services and describes one, like grpcurl, with a token.
func TestReflection(t *testing.T) {
	w := newWorld(t, "ops read "+goodToken+"\n", nil)
	list := func(header http.Header) ([]protoreflect.FullName, error) {
		client := grpcreflect.NewClient(w.h2c(), w.http.URL, connect.WithGRPC())
		stream := client.NewStream(t.Context(), grpcreflect.WithRequestHeaders(header))
		defer stream.Close()
		names, err := stream.ListServices()
		if err != nil {
			return nil, err
		}
		files, err := stream.FileContainingSymbol("ringfleet.api.v1.UserService")
		if err == nil && len(files) == 0 {
			err = errors.New("no description")
		}
		return names, err
	}
	names, err := list(http.Header{"Authorization": {"Bearer " + goodToken}})
	if err != nil || !slices.Contains(names, "ringfleet.api.v1.InvitationService") ||
		!slices.Contains(names, "grpc.health.v1.Health") {
		t.Errorf("the services are %v, %v", names, err)
	}
	if _, err := list(nil); connect.CodeOf(err) != connect.CodeUnauthenticated {
		t.Errorf("without a token: %v", err)
	}
}
