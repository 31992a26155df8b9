package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// tracedHosts are two nodes that use their program's provider. That provider samples none of its own root spans.
type tracedHosts struct {
	t        *testing.T
	nodes    []*ringfleet.Node
	recorder *tracetest.SpanRecorder
	tracer   trace.Tracer
}

func runTracedHosts(t *testing.T, test func(*testing.T, *tracedHosts)) {
	synctest.Test(t, func(t *testing.T) {
		recorder := tracetest.NewSpanRecorder()
		provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(recorder),
			sdk.WithSampler(sdk.ParentBased(sdk.NeverSample())))
		m := testnode.NewCluster(t, peers.NetworkOptions{})
		t.Cleanup(m.StopAll)
		m.Config = ringfleet.Config{
			API: new(ringfleet.APIConfig), Trace: ringfleet.TraceConfig{TracerProvider: provider, Ratio: 1},
		}
		nodes := []*ringfleet.Node{m.Start("a"), m.Start("b")}
		m.Stop(m.Start("c").Name()) // this must not shut the provider down
		time.Sleep(10 * time.Second)
		test(t, &tracedHosts{t, nodes, recorder, provider.Tracer("host")})
	})
}

func (h *tracedHosts) must(errs ...error) {
	h.t.Helper()
	if err := errors.Join(errs...); err != nil {
		h.t.Fatal(err)
	}
}

// expectTrace waits for the end of an invitation, and checks its trace. Each link is a span's name and a span id.
func (h *tracedHosts) expectTrace(invitationID string, wantLinks ...string) {
	h.t.Helper()
	time.Sleep(2 * time.Minute)
	id, err := invitation.ParseID(invitationID)
	h.must(err)
	var names, links []string
	for _, s := range h.recorder.Ended() {
		if s.SpanContext().TraceID() != trace.TraceID(id) {
			continue
		}
		names = append(names, s.Name())
		for _, l := range s.Links() {
			links = append(links, s.Name(), l.SpanContext.SpanID().String())
		}
	}
	for _, want := range []string{"invitation", "ringing", "caller's connection", "callee's connection"} {
		if !slices.Contains(names, want) {
			h.t.Errorf("the trace lacks %q: %q", want, names)
		}
	}
	if !slices.Equal(links, wantLinks) {
		h.t.Errorf("the links are %q, want %q", links, wantLinks)
	}
}

func TestATraceLinksToTheSpanInTheContext(t *testing.T) {
	for entry := range 2 { // one of the nodes forwards the requests
		runTracedHosts(t, func(t *testing.T, h *tracedHosts) {
			api, rings := h.nodes[entry].API(), make(chan *client.Call, 8)
			var apps []*client.Client
			for i, user := range []invitation.User{"ann", "ben", "cat", "dan", "eve", "fay"} {
				options := client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { rings <- c }}
				apps = append(apps, dial(t, h.nodes[i%2], options))
			}
			talk, err := apps[0].Call(t.Context(), "ben", client.CallOptions{})
			h.must(err, (<-rings).Accept(t.Context(), ""))
			h.expectTrace(talk.ID().String())

			ctx, span := h.tracer.Start(t.Context(), "request")
			defer span.End()
			added, err := api.AddMember(ctx, connect.NewRequest(&apipb.AddMemberRequest{
				User: "ann", CallId: talk.ID().String(), Member: "cat", Key: "add",
			}))
			h.must(err)
			sent, err := api.SendInvitation(ctx, connect.NewRequest(&apipb.SendInvitationRequest{
				Caller: "taxi", Callee: "dan", Key: "one",
			}))
			h.must(err)
			_, err = api.SendGroup(ctx, connect.NewRequest(&apipb.SendGroupRequest{
				Caller: "taxi", Callees: []string{"eve"}, Key: "team",
			}))
			h.must(err)
			changed, err := api.ChangeGroup(ctx, connect.NewRequest(&apipb.ChangeGroupRequest{
				Caller: "taxi", Add: []string{"fay"}, Key: "team",
			}))
			h.must(err)

			request, team := span.SpanContext().SpanID().String(), changed.Msg.GetGroup().GetInvitations()
			h.expectTrace(added.Msg.GetInvitation().GetId(), "AddMember", request)
			h.expectTrace(sent.Msg.GetInvitation().GetId(), "SendInvitation", request)
			h.expectTrace(team[0].GetId(), "SendGroup", request)
			h.expectTrace(team[1].GetId(), "ChangeGroup", request)
		})
	}
}

func TestATraceLinksToTheTraceparent(t *testing.T) {
	runTracedHosts(t, func(t *testing.T, h *tracedHosts) {
		dial(t, h.nodes[0], client.Options{User: "ben", OnCall: func(*client.Call) {}})
		for header, links := range map[string][]string{
			"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01": {"SendInvitation", "b7ad6b7169203331"},
			"malformed": nil,
		} {
			for i, node := range h.nodes {
				key := fmt.Sprint(header, i)
				r := testnode.LocalRequest(t.Context(), http.MethodPost,
					"/ringfleet.api.v1.InvitationService/SendInvitation",
					strings.NewReader(`{"caller":"taxi","callee":"ben","key":"`+key+`"}`))
				r.RemoteAddr = "127.0.0.1:1"
				r.Header.Set("Content-Type", "application/json")
				r.Header.Set("Traceparent", header)
				node.APIHandler().ServeHTTP(httptest.NewRecorder(), r)
				h.expectTrace(invitation.NewID("taxi", invitation.Agent, key).String(), links...)
			}
		}
	})
}
