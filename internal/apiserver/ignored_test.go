package apiserver_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/apiserver"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

const warning = "Ringfleet-Warning"

// obliging is a backend on which SetUserBusy, SendInvitation and GetUser succeed.
type obliging struct {
	*backend
	t *testing.T
}

func (b obliging) Do(
	ctx context.Context, to apiserver.Target, method string, request proto.Message,
) (proto.Message, error) {
	if len(request.ProtoReflect().GetUnknown()) > 0 {
		b.t.Errorf("the backend got unknown fields: %v", request)
	}
	switch request.(type) {
	case *apipb.SetUserBusyRequest:
		return &apipb.SetUserBusyResponse{}, nil
	case *apipb.SendInvitationRequest:
		return &apipb.SendInvitationResponse{}, nil
	}
	return b.backend.Do(ctx, to, method, request)
}

func newObligingWorld(t *testing.T) *world {
	t.Helper()
	return newWorld(t, "", func(c *apiserver.Config) { c.Backend = obliging{c.Backend.(*backend), t} })
}

// postJSON returns the status, the warning and the body of the response.
func (w *world) postJSON(procedure, body string) (status int, warned, text string) {
	w.t.Helper()
	response, err := w.http.Client().Post(w.http.URL+procedure, "application/json", strings.NewReader(body))
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return response.StatusCode, response.Header.Get(warning), string(data)
}

// TestIgnoredFieldsAreNamed: a request with unknown fields is served, and its response and the log name them.
func TestIgnoredFieldsAreNamed(t *testing.T) {
	const busy, send = apipbconnect.BusyServiceSetUserBusyProcedure, apipbconnect.InvitationServiceSendInvitationProcedure
	for _, c := range []struct{ procedure, body, want string }{
		{busy, `{"user":"b","remaining_ms":60000}`, ""},
		{busy, `{"user":"b","remainingMs":60000}`, ""},
		{busy, `{"user":"b","duration_ms":60000}`, `"duration_ms"`},
		{busy, `{"user":"b","RemainingMs":1,"extra":{"secret":"sesame"}}`, `"RemainingMs", "extra"`},
		{send, `{"caller":"a","callee":"b","key":"k","timers":{"expireMs":5000,"expire":5}}`, `"timers.expire"`},
		{send, `{"caller":"a","callee":"b","key":"k","timers":null,"x":null}`, `"x"`},
		{busy, `{"user":"b","a\r\nb\u202e":1}`, `"a\r\nb\u202e"`},
		{busy, `{"user":"b","` + strings.Repeat("x", 9_000) + `":1}`, `"` + strings.Repeat("x", 64) + `"`},
		{
			busy, `{"user":"b","1":0,"2":0,"3":0,"4":0,"5":0,"6":0,"7":0,"8":0,"9":0}`,
			`"1", "2", "3", "4", "5", "6", "7", "8", and more`,
		},
	} {
		w := newObligingWorld(t)
		status, warned, _ := w.postJSON(c.procedure, c.body)
		if status != http.StatusOK || strings.TrimPrefix(warned, "unknown fields were ignored: ") != c.want {
			t.Errorf("%.80s: got %d with the warning %q, want %s", c.body, status, warned, c.want)
		}
		log := w.logged()
		if strings.Contains(log, fmt.Sprintf("ignored_fields=%q", c.want)) != (c.want != "") ||
			strings.Contains(log, "sesame") {
			t.Errorf("%.80s: the log is %s", c.body, log)
		}
	}
}

// TestErrorNamesIgnoredFields: the misspelled field is the likely cause.
func TestErrorNamesIgnoredFields(t *testing.T) {
	status, _, body := newObligingWorld(t).postJSON(apipbconnect.UserServiceGetUserProcedure, `{"user_id":"b"}`)
	if status != http.StatusBadRequest || !strings.Contains(body, `ignored: \"user_id\"`) ||
		!strings.Contains(body, "ErrorDetail") {
		t.Errorf("got %d %s", status, body)
	}
}

// TestIgnoredFieldsOverGRPC: the fields of a newer schema are named by their numbers, also in a stream.
func TestIgnoredFieldsOverGRPC(t *testing.T) {
	w := newObligingWorld(t)
	// A client must not be able to choose the text by the field number that the server uses internally.
	for _, number := range []protowire.Number{99, 536_870_910} {
		unknown := protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), "sesame")
		want := fmt.Sprintf(`unknown fields were ignored: "#%d"`, number)

		get := &apipb.GetUserRequest{User: "b"}
		get.ProtoReflect().SetUnknown(unknown)
		users := apipbconnect.NewUserServiceClient(w.h2c(), w.http.URL, connect.WithGRPC())
		if response, err := users.GetUser(t.Context(), connect.NewRequest(get)); err != nil ||
			response.Header().Get(warning) != want {
			t.Errorf("GetUser: %v, %v", response, err)
		}

		watch := &apipb.WatchClusterRequest{}
		watch.ProtoReflect().SetUnknown(unknown)
		ctx, cancel := context.WithCancel(t.Context())
		nodes := apipbconnect.NewClusterServiceClient(w.h2c(), w.http.URL, connect.WithGRPC())
		stream, err := nodes.WatchCluster(ctx, connect.NewRequest(watch))
		if err != nil {
			t.Fatal(err)
		}
		if !stream.Receive() || stream.ResponseHeader().Get(warning) != want {
			t.Errorf("WatchCluster: %v, %v", stream.ResponseHeader(), stream.Err())
		}
		cancel()
		_ = stream.Close()
	}
}

// TestAuditLogHasWholeIDs: two users whose ids differ in the last byte can be told apart.
func TestAuditLogHasWholeIDs(t *testing.T) {
	w := newObligingWorld(t)
	caller, callee := strings.Repeat("x", 254)+"a", strings.Repeat("x", 254)+"b"
	w.postJSON(apipbconnect.InvitationServiceSendInvitationProcedure,
		`{"caller":"`+caller+`","callee":"`+callee+`","key":"k"}`)
	w.postJSON(apipbconnect.UserServiceGetUserProcedure, `{"user":"`+strings.Repeat("y", 9_000)+`"}`)
	if log := w.logged(); !strings.Contains(log, `target="`+caller+" to "+callee+`"`) || len(log) > 2_000 {
		t.Errorf("the log is %s", log)
	}
}
