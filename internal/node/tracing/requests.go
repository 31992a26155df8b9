package tracing

import (
	"context"
	"net/http"
	"slices"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// A request to the API that places a call gets a span in the call's trace, with a link to the back end's own span. The
// node that has received the request creates that span, so the link does not depend on the node that has the call.

// ReadTraceparent puts the span that the header traceparent names into the context of each request. A span that is
// already in the context takes precedence, because the program's middleware has created it for this request.
func (t *Tracer) ReadTraceparent(next http.Handler) http.Handler {
	if t == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ctx := r.Context(); !trace.SpanContextFromContext(ctx).IsValid() {
			r = r.WithContext(propagation.TraceContext{}.Extract(ctx, propagation.HeaderCarrier(r.Header)))
		}
		next.ServeHTTP(w, r)
	})
}

// Request notes the start of a request to the API. Pass its response, which may be nil, to the returned function.
func (t *Tracer) Request(ctx context.Context, method string, request proto.Message) func(response proto.Message) {
	link := trace.LinkFromContext(ctx)
	if t == nil || !link.SpanContext.IsValid() {
		return func(proto.Message) {}
	}
	begun := t.wallClock()
	return func(response proto.Message) {
		for _, i := range placed(request, response) {
			id, err := invitation.ParseID(i.GetId())
			if err != nil || !t.Traces(id) {
				continue
			}
			_, s := t.tracer.Start(belowRoot(id), method,
				trace.WithTimestamp(begun), trace.WithSpanKind(trace.SpanKindServer), trace.WithLinks(link))
			t.finish(s, t.wallClock())
		}
	}
}

// placed returns the invitations that a request has asked to send.
func placed(request, response proto.Message) []*apipb.Invitation {
	switch r := response.(type) {
	case *apipb.SendInvitationResponse:
		return []*apipb.Invitation{r.GetInvitation()}
	case *apipb.AddMemberResponse:
		return []*apipb.Invitation{r.GetInvitation()}
	case *apipb.SendGroupResponse:
		return r.GetGroup().GetInvitations()
	case *apipb.ChangeGroupResponse:
		change, _ := request.(*apipb.ChangeGroupRequest)
		notAdded := func(i *apipb.Invitation) bool { return !slices.Contains(change.GetAdd(), i.GetCallee()) }
		return slices.DeleteFunc(slices.Clone(r.GetGroup().GetInvitations()), notAdded)
	}
	return nil
}
