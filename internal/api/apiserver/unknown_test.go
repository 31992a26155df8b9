package apiserver_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// obliging is a backend on which SetUserBusy, SendInvitation and GetUser succeed.
type obliging struct{ *backend }

func (b obliging) Do(
	ctx context.Context, to apiserver.Target, method string, request proto.Message,
) (proto.Message, error) {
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
	return newWorld(t, "", func(c *apiserver.Config) { c.Backend = obliging{c.Backend.(*backend)} })
}

// postJSON returns the status and the body of the response.
func (w *world) postJSON(procedure, body string) (status int, text string) {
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
	return response.StatusCode, string(data)
}

// wantRejected checks that a request is a 400 whose message has a text, and that no value reaches the log.
func (w *world) wantRejected(procedure, body, want string) {
	w.t.Helper()
	status, text := w.postJSON(procedure, body)
	var answer struct{ Message string }
	if err := json.Unmarshal([]byte(text), &answer); err != nil || status != http.StatusBadRequest ||
		!strings.Contains(answer.Message, want) || !strings.Contains(text, "ErrorDetail") {
		w.t.Errorf("%s %.80s: got %d %s, want 400 and %s", procedure, body, status, text, want)
	}
	if strings.Contains(text+w.logged(), "sesame") {
		w.t.Errorf("%.80s: a value is in %s or in %s", body, text, w.logged())
	}
}

func TestUnknownJSONFieldsAreRejected(t *testing.T) {
	const busy, send = apipbconnect.BusyServiceSetUserBusyProcedure, apipbconnect.InvitationServiceSendInvitationProcedure
	w := newObligingWorld(t)
	for _, body := range []string{`{"user":"b","remaining_ms":60000}`, `{"user":"b","remainingMs":60000}`} {
		if status, text := w.postJSON(busy, body); status != http.StatusOK {
			t.Errorf("%s: got %d %s", body, status, text)
		}
	}
	for _, c := range []struct{ procedure, body, want string }{
		{busy, `{"user":"b","duration_ms":60000}`, `no field "duration_ms"; its fields are user, remaining_ms`},
		{apipbconnect.CallServiceHangUpProcedure, `{"user":"b","everyone":true}`, `"everyone"`},
		{busy, `{"user":"b","RemainingMs":1,"extra":{"secret":"sesame"}}`, `"RemainingMs", "extra"`},
		{send, `{"caller":"a","callee":"b","key":"k","timers":{"expireMs":5000,"expire":5}}`, `"timers.expire"`},
		{send, `{"caller":"a","callee":"b","key":"k","timers":null,"x":null}`, `"x"`},
		{apipbconnect.HistoryServiceListHistoryProcedure, `{"user":"b","side":"sesame"}`, ", side"},
		{busy, `{"user":"b","a\r\nb\u202e":1}`, `"a\r\nb\u202e"`},
		{busy, `{"user":"b","` + strings.Repeat("x", 9_000) + `":1}`, `"` + strings.Repeat("x", 64) + `"`},
		{
			busy, `{"user":"b","1":0,"2":0,"3":0,"4":0,"5":0,"6":0,"7":0,"8":0,"9":0}`,
			`"1", "2", "3", "4", "5", "6", "7", "8", and more`,
		},
	} {
		w.wantRejected(c.procedure, c.body, c.want)
	}
}

// TestEveryProcedureRejectsUnknownFields tries each request, and each message that is nested in one.
func TestEveryProcedureRejectsUnknownFields(t *testing.T) {
	w := newWorld(t, "", func(c *apiserver.Config) { c.Rate = 10_000 })
	var try func(procedure string, m protoreflect.MessageDescriptor, before, after, path string)
	try = func(procedure string, m protoreflect.MessageDescriptor, before, after, path string) {
		w.wantRejected(procedure, before+`{"tpyo":"sesame"}`+after, `"`+path+`tpyo"`)
		for i := range m.Fields().Len() {
			if f := m.Fields().Get(i); f.Message() != nil {
				try(procedure, f.Message(), before+`{"`+f.TextName()+`":`, "}"+after, path+f.TextName()+".")
			}
		}
	}
	services := apipb.File_ringfleet_api_v1_api_proto.Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			if m := services.Get(i).Methods().Get(j); !m.IsStreamingServer() {
				try("/"+string(m.Parent().FullName())+"/"+string(m.Name()), m.Input(), "", "", "")
			}
		}
	}
}

func TestUnknownQueryParametersAreRejected(t *testing.T) {
	const get = apipbconnect.UserServiceGetUserProcedure
	w := newObligingWorld(t)
	w.wantRejected(get+"?device=sesame", `{"user":"b"}`, `"device"`)
	w.wantRejected(get+"?message=sesame", `{"user":"b"}`, `"message"`)
	for query, want := range map[string]int{"": http.StatusOK, "&user=c": http.StatusBadRequest} {
		response, err := w.http.Client().Get(w.http.URL + get + `?connect=v1&encoding=json&message={"user":"b"}` + query)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("a GET with %q: got %d, want %d", query, response.StatusCode, want)
		}
	}
}

// TestUnknownFieldsOverGRPC: the fields of a newer schema are named by their numbers, also in a stream.
func TestUnknownFieldsOverGRPC(t *testing.T) {
	w := newObligingWorld(t)
	want := func(err error, name string) {
		t.Helper()
		if connect.CodeOf(err) != connect.CodeInvalidArgument || !strings.Contains(err.Error(), name) ||
			strings.Contains(err.Error(), "sesame") {
			t.Errorf("got %v, want an error about %s", err, name)
		}
	}
	// A client must not be able to choose the text by the field number that the server uses internally.
	for _, number := range []protowire.Number{99, 536_870_911} {
		unknown := protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), "sesame")

		end := &apipb.EndSessionRequest{Session: &apipb.UserSession{User: "b", Id: "s"}}
		end.GetSession().ProtoReflect().SetUnknown(unknown)
		users := apipbconnect.NewUserServiceClient(w.h2c(), w.http.URL, connect.WithGRPC())
		_, err := users.EndSession(t.Context(), connect.NewRequest(end))
		want(err, fmt.Sprintf(`"session.#%d"`, number))

		watch := &apipb.WatchClusterRequest{}
		watch.ProtoReflect().SetUnknown(unknown)
		nodes := apipbconnect.NewClusterServiceClient(w.h2c(), w.http.URL, connect.WithGRPC())
		stream, err := nodes.WatchCluster(t.Context(), connect.NewRequest(watch))
		if err != nil {
			t.Fatal(err)
		}
		stream.Receive()
		want(stream.Err(), fmt.Sprintf(`"#%d"`, number))
		_ = stream.Close()
	}
}

// TestHealthCheckOfANewerProbe: gRPC's own schemas may grow, and a node must not look unhealthy for that.
func TestHealthCheckOfANewerProbe(t *testing.T) {
	status, text := newObligingWorld(t).postJSON("/grpc.health.v1.Health/Check", `{"newer":1}`)
	if status != http.StatusOK {
		t.Errorf("got %d %s", status, text)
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
