package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// Limits for requests to signed links, which come from the internet.
const (
	statusTimeout     = 2 * time.Second
	declineTimeout    = 5 * time.Second
	devicesTimeout    = 500 * time.Millisecond
	maxStatusRequests = 1_024 // concurrent requests
)

// ErrStatusUnknown is returned by [Links.InvitationStatus] if the node that has the invitation is unreachable or has
// just taken over from a lost node, or if 1,024 requests are pending. The caller should retry.
var ErrStatusUnknown = errors.New("ringfleet: the status of the invitation is temporarily unknown")

// retryInterval is the time between two attempts of [Links.InvitationStatus].
const retryInterval = 300 * time.Millisecond

// Links serves the signed links, which return the status of an invitation, acknowledge it or refuse it, without a
// token.
type Links struct {
	// Do calls a method on the node that owns a shard. Required.
	Do func(ctx context.Context, shard invitation.Shard, method string, request proto.Message) (proto.Message, error)
	// Signed checks the links. If it is nil, there are no links.
	Signed    *events.Links
	WallClock func() time.Time // required
	// AllowsOrigin reports whether the page that has sent a request may read the response. Required.
	AllowsOrigin func(*http.Request) bool
	// SingleDevice means that a login ends the login of the user's other device.
	SingleDevice bool
	// MayReturn reports whether a device may still bring back an invitation that no node knows. It may be nil.
	MayReturn func(context.Context, invitation.ID) bool

	pending atomic.Int32 // status requests in progress
}

// Register adds the handlers for signed links.
func (l *Links) Register(mux *http.ServeMux) {
	valid := l.withCORS(http.MethodGet, l.serveLink)
	mux.HandleFunc("GET "+events.ValidPath, valid)
	mux.HandleFunc("OPTIONS "+events.ValidPath, valid)
	mux.HandleFunc(events.DeclinePath, l.withCORS(http.MethodPost, l.serveDecline))
	mux.HandleFunc(events.RingingPath, l.withCORS(http.MethodPost, l.serveRinging))
}

// InvitationStatus returns the status of an invitation. It retries until ctx is done, so ctx should have a deadline.
// The error is [ErrStatusUnknown], joined with the error of ctx.
func (l *Links) InvitationStatus(ctx context.Context, id invitation.ID) (events.Validity, error) {
	return l.status(ctx, id, false)
}

// status is [Links.InvitationStatus]. forDevice is set for a signed link, and adds the field LoginDisplaces.
func (l *Links) status(ctx context.Context, id invitation.ID, forDevice bool) (events.Validity, error) {
	defer l.pending.Add(-1)
	if l.pending.Add(1) > maxStatusRequests {
		return events.Validity{}, ErrStatusUnknown
	}
	request := &apipb.GetInvitationRequest{InvitationId: id.String()}
	for {
		answer, err := l.Do(ctx, id.Shard(), rpc.GetInvitation, request)
		switch found, _ := answer.(*apipb.GetInvitationResponse); {
		case err == nil:
			v := validityOf(found.GetInvitation())
			if v.Valid && forDevice && l.SingleDevice {
				v.LoginDisplaces = l.mayBeInUse(ctx, found.GetInvitation().GetCallee())
			}
			return v, nil
		case forDevice && l.awaits(ctx, id, err):
		case connect.CodeOf(err) == connect.CodeNotFound:
			return events.Validity{State: "UNKNOWN"}, nil
		}
		select {
		case <-ctx.Done():
			return events.Validity{}, errors.Join(ErrStatusUnknown, ctx.Err())
		case <-time.After(retryInterval): // the nodes are recovering the invitation
		}
	}
}

// awaits reports whether err says that no node knows the invitation of a signed link, although it may come back. The
// link proves that the invitation has existed, and a phone that hears "unknown" stops ringing.
func (l *Links) awaits(ctx context.Context, id invitation.ID, err error) bool {
	return connect.CodeOf(err) == connect.CodeNotFound && l.MayReturn != nil && l.MayReturn(ctx, id)
}

// mayBeInUse reports whether a device of the user is connected or in a call, or whether that is unknown.
func (l *Links) mayBeInUse(ctx context.Context, user string) bool {
	ctx, cancel := context.WithTimeout(ctx, devicesTimeout)
	defer cancel()
	shard := invitation.ShardOf(invitation.User(user))
	answer, err := l.Do(ctx, shard, rpc.GetUser, &apipb.GetUserRequest{User: user})
	found, _ := answer.(*apipb.GetUserResponse)
	switch devices := found.GetUser().GetDevices(); {
	case err != nil, slices.ContainsFunc(devices, (*apipb.Device).GetConnected):
		return true
	case len(found.GetUser().GetBusyDevices()) > 0: // a device whose node was lost has no home, but its call goes on
		return true
	case len(devices) == 0:
		return false
	}
	answer, err = l.Do(ctx, shard, rpc.ListUserCalls, &apipb.ListUserCallsRequest{User: user})
	calls, _ := answer.(*apipb.ListUserCallsResponse)
	return err != nil || len(calls.GetCalls()) > 0
}

var stateNames = map[apipb.Stage]string{
	apipb.Stage_STAGE_OFFERING: "SENT", apipb.Stage_STAGE_RINGING: "RINGING", apipb.Stage_STAGE_ACCEPTING: "ANSWERED",
	apipb.Stage_STAGE_CONFIRMED: "ANSWERED", apipb.Stage_STAGE_ENDED: "ENDED",
}

func validityOf(found *apipb.Invitation) events.Validity {
	stage := found.GetStage()
	view := protocol.View{
		Stage: protocol.Stage(stage - 1), Chosen: invitation.Device(found.GetCalleeDevice()),
		Outcome: invitation.Outcome(found.GetOutcome()), Reason: invitation.Reason(found.GetReason()),
	}
	_, _, reason := view.Remote("")
	return events.Validity{
		Valid:       stage == apipb.Stage_STAGE_OFFERING || stage == apipb.Stage_STAGE_RINGING,
		State:       stateNames[stage],
		RemainingMs: int64(found.GetRemainingMs()),
		Reason:      reason.String(),
	}
}

// serveLink answers a signed link with the status.
func (l *Links) serveLink(w http.ResponseWriter, r *http.Request) {
	if id, ok := l.checkLink(w, r, l.Signed.Check); ok {
		l.serveStatus(w, r, id, true)
	}
}

// checkLink returns the invitation of a signed link. check verifies this kind of link. If the link is invalid,
// checkLink answers the request.
func (l *Links) checkLink(
	w http.ResponseWriter, r *http.Request, check func(*http.Request, time.Time) (invitation.ID, error),
) (id invitation.ID, ok bool) {
	id, err := check(r, l.WallClock())
	switch {
	case errors.Is(err, events.ErrExpired):
		writeValidity(w, events.Validity{State: "UNKNOWN"})
	case err != nil:
		http.Error(w, "invalid link", http.StatusForbidden)
	}
	return id, err == nil
}

// serveDecline refuses the invitation of a signed link. The request's body is the response for the caller. It answers
// with the resulting status, because the invitation may have been answered before. The query parameter
// busy=true says that the app refuses by itself, because its user is in a call.
func (l *Links) serveDecline(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost { // link previews must not decline calls
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "this link declines a call: POST to it", http.StatusMethodNotAllowed)
		return
	}
	id, ok := l.checkLink(w, r, l.Signed.CheckDecline)
	if !ok {
		return
	}
	response, err := io.ReadAll(http.MaxBytesReader(w, r.Body, invitation.MaxResponse))
	if err != nil || !invitation.ValidText(string(response), invitation.MaxResponse) {
		http.Error(w, fmt.Sprintf("the body is the response for the caller: want nothing, or at most %d bytes of UTF-8",
			invitation.MaxResponse),
			http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), declineTimeout)
	defer cancel()
	_, err = answerAnywhere(ctx, l.Do, id, reply{response: string(response), missed: r.URL.Query().Get("busy") == "true"})
	code := connect.CodeOf(err)
	isOver := err == nil || code == connect.CodeFailedPrecondition || code == connect.CodeNotFound
	if !isOver || l.awaits(ctx, id, err) {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "the call could not be declined: retry", http.StatusServiceUnavailable)
		return
	}
	l.ServeStatus(w, r, id)
}

// serveRinging acknowledges the invitation of a signed link, and answers with the resulting status.
func (l *Links) serveRinging(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "this link reports that a call rings: POST to it", http.StatusMethodNotAllowed)
		return
	}
	id, ok := l.checkLink(w, r, l.Signed.CheckRinging)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	v, err := l.status(ctx, id, true) // this also waits until the shard's owner knows where the invitation is
	if err == nil && v.State == stateNames[apipb.Stage_STAGE_OFFERING] {
		_, err = l.Do(ctx, id.Shard(), rpc.Acknowledge, &apipb.GetInvitationRequest{InvitationId: id.String()})
		if err == nil {
			v, err = l.status(ctx, id, true)
		}
	}
	if err != nil {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "the call could not be acknowledged: retry", http.StatusServiceUnavailable)
		return
	}
	writeValidity(w, v)
}

// ServeStatus answers a request with the status of an invitation.
func (l *Links) ServeStatus(w http.ResponseWriter, r *http.Request, id invitation.ID) {
	l.serveStatus(w, r, id, false)
}

func (l *Links) serveStatus(w http.ResponseWriter, r *http.Request, id invitation.ID, forDevice bool) {
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	v, err := l.status(ctx, id, forDevice)
	if err != nil {
		w.Header().Set("Retry-After", "1")
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if v.State == "UNKNOWN" && looksLikeCallUUID(r.PathValue("id")) { // only the operator's route has this value
		w.Header().Set(warningHeader, callUUIDHint)
	}
	writeValidity(w, v)
}

func writeValidity(w http.ResponseWriter, v events.Validity) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(v) // an error means that the client has gone
}
