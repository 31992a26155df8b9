package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/device"
	"github.com/ringfleet/ringfleet/push"
)

// An invitation is "expected" from the arrival of its push until the node sends the first notice of it
// (docs/protocol.md). The node may not know it yet, so the client sends nothing about it on the connection. The links
// of the push are used instead.

const (
	pollInterval = 2 * time.Second
	linkTimeout  = 4 * time.Second
	// minPushRing is the minimum ringing time of a call that a push announces, because the device's clock may be wrong. A
	// response of the signed link can still end the ringing earlier.
	minPushRing = 5 * time.Second
	maxLinkBody = 4 << 10
)

// expectation is the state of an expected invitation. The client's mutex guards it.
type expectation struct {
	stopPolling context.CancelFunc
	refused     bool
}

func (inv *common) expected() bool { return inv.remote != nil && inv.remote.expectation != nil }

// Expect immediately returns the call that a push announces. p is the push's JSON, or the data of the event
// callee_offline. The call can be accepted and hung up before there is a connection, even before Login.
//
//	call, err := c.Expect(p) // show it, then:
//	err = c.Login(ctx)       // if the push has started the program; a client with a session reconnects by itself
//
// The client tells the caller that it rings, and ends the call if it is already over. An accept is sent when the
// invitation arrives on the connection. A refusal before that is sent by the push's link, and repeated in the
// background if that fails. The events and OnCall's function come once for each call, whether its push or the
// connection arrived first.
//
// The error is INVALID_ARGUMENT for a push that is not a ring, and [ErrCallEnded] if the client knows that the call is
// over. It is NOT_FOUND for a push to another user; the client then removes that user's registration.
func (c *Client) Expect(p push.Payload) (*Call, error) {
	id, err := invitation.ParseID(p.Invitation)
	switch {
	case err != nil || id.IsZero() || p.Caller.Check() != nil || cmp.Or(p.Kind, push.Ring) != push.Ring:
		return nil, fmt.Errorf("client: the push is not a ring with an invitation and a caller: %w",
			invitation.InvalidArgument)
	case p.Callee != "" && p.Callee != c.user:
		go c.requestLink(context.Background(), http.MethodPost, p.UnregisterURL, "")
		return nil, fmt.Errorf("client: the push is for another user: %w", invitation.NotFound)
	}
	c.mu.Lock()
	call, err := c.expect(id, &p)
	rings := err == nil && call.decider == nil
	c.unlockAndFlush()
	if rings {
		c.Reconnect()
	}
	return call, err
}

func (c *Client) expect(id invitation.ID, p *push.Payload) (*Call, error) {
	if c.phase == closed {
		return nil, ErrClosed
	}
	c.checkClock()
	phone := c.usePhone()
	for _, call := range phone.calls {
		if call.main.inv.id() == id || call.crossing != nil && call.crossing.inv.id() == id {
			return call, nil
		}
	}
	_, settled := c.finalReports.find(id, invitation.Callee)
	switch inv := c.byID.get(id); {
	case inv != nil && inv.local != nil:
		return nil, fmt.Errorf("client: this client has sent the invitation of the push: %w", invitation.InvalidArgument)
	case settled || inv != nil && inv.terminal():
		return nil, ErrCallEnded
	case inv != nil:
		return phone.addRinging(inv.remote), nil
	case !c.hasRoom():
		return nil, fmt.Errorf("client: more than Options.MaxInvitations: %w", invitation.LimitExceeded)
	}

	c.dropKeptOffer(id) // the node repeats that offer
	offer := &invitation.Notice{
		ID: id, Side: invitation.Callee, Peer: p.Caller, Content: p.Content, ChannelID: p.ChannelID,
		Remote: invitation.RemoteInvitationReceived, Remaining: invitation.DefaultTimers.NoResponse,
	}
	if !p.ExpiresAt.IsZero() {
		offer.Remaining = min(max(time.Until(p.ExpiresAt), minPushRing), invitation.MaxTimer)
	}
	ctx, stop := context.WithCancel(context.Background())
	r := newRemote(c, offer)
	r.expectation = &expectation{stopPolling: stop}
	c.live.push(&r.common)
	c.applyNotice(&r.common, offer)
	if phone.busy() {
		phone.hold(r, refuseAfter, true)
	}
	go func() {
		r.poll(ctx, p)
		r.declineByLink(p.DeclineURL)
	}()
	return phone.addRinging(r), nil
}

// receiveExpected handles the node's first notice of an expected invitation.
func (r *RemoteInvitation) receiveExpected(n *invitation.Notice) {
	c := r.c
	switch {
	case r.expectation.refused: // the link is refusing it, and the node repeats the notice
	case n.Remote == invitation.RemoteIdle || n.Remote == invitation.RemoteInvitationReceived:
		r.stopExpecting()
		r.content, r.deadline = n.Content, 0
		c.applyNotice(&r.common, n)
		c.resendRequests(&r.common)
	default:
		var unshown device.Remote
		if report := unshown.Notice(n).Word; report.Kind != invitation.NoWord {
			c.sendReport(nil, report)
		}
		if n.Remote.Terminal() && n.Remote != invitation.RemoteAccepted {
			r.endExpected(n.Remote, n.Reason)
		} else { // an earlier process of this device has accepted
			r.endExpected(invitation.RemoteFailure, invitation.OutcomeForgotten)
		}
	}
}

func (r *RemoteInvitation) stopExpecting() {
	r.expectation.stopPolling()
	r.expectation = nil
}

// refuseExpected withdraws an accept that still waits, and starts the refusal by the link.
func (r *RemoteInvitation) refuseExpected() {
	if id := r.id(); r.machine.State() == invitation.RemoteAcceptSentToLocal {
		r.machine = device.Remote{}
		r.machine.Notice(&invitation.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived})
		r.resolveRequests()
	}
	r.expectation.refused = true
	r.expectation.stopPolling()
}

// endExpected ends the invitation on this side.
func (r *RemoteInvitation) endExpected(state invitation.RemoteState, why invitation.Reason) {
	n := &invitation.Notice{ID: r.id(), Side: invitation.Callee, Remote: state, Reason: why, Settled: true}
	if state == invitation.RemoteFailure {
		n.Code = uint8(invitation.RemoteExpire)
	}
	r.endedLocally = true
	r.c.applyOutput(&r.common, r.machine.Notice(n))
	r.resolveRequests()
}

// resolveRequests answers the requests that were never sent.
func (r *RemoteInvitation) resolveRequests() {
	for _, p := range r.c.sortedPending() {
		if p.inv == &r.common {
			r.c.resolve(p, r.impliedAnswer(p.call.Request).Err())
		}
	}
}

// poll reports through the signed link that the call rings. It ends the call when the link's response says that the
// call is over, or when the time has run out. It returns when ctx is done.
func (r *RemoteInvitation) poll(ctx context.Context, p *push.Payload) {
	method, link := http.MethodPost, p.RingingURL
	if link == "" {
		method, link = http.MethodGet, p.ValidURL
	}
	for left := r.applyStatus(nil); ctx.Err() == nil; left = r.applyStatus(nil) {
		request, cancel := context.WithTimeout(ctx, left) // a request that hangs must not prolong the ringing
		status := r.c.requestLink(request, method, link, "")
		cancel()
		_ = wait(ctx, min(r.applyStatus(status), pollInterval))
	}
}

// applyStatus handles the response of a link, which is nil after a failure. It returns the time that is left.
func (r *RemoteInvitation) applyStatus(s *linkStatus) time.Duration {
	c := r.c
	c.mu.Lock()
	defer c.unlockAndFlush()
	switch {
	case !r.expected() || r.expectation.refused || c.phase == closed:
	case s != nil && !s.Valid:
		r.endExpected(s.end())
	case s != nil && s.RemainingMs > 0:
		r.deadline = c.now() + min(time.Duration(s.RemainingMs)*time.Millisecond, invitation.MaxTimer)
	case r.deadline <= c.now():
		r.endExpected(invitation.RemoteFailure, invitation.Expired)
	}
	return r.deadline - c.now()
}

// declineByLink sends the refusal of an expected invitation, if there is one. The invitation ends after the first
// attempt. Further attempts follow until its time is over or the client is closed.
func (r *RemoteInvitation) declineByLink(link string) {
	c := r.c
	c.mu.Lock()
	refused, response := r.expected() && r.expectation.refused, r.response
	c.mu.Unlock()
	for again := refused; again; {
		status := c.requestLink(context.Background(), http.MethodPost, link, response)
		c.mu.Lock()
		if r.expected() && c.phase != closed {
			r.endExpected(invitation.RemoteRefused, invitation.NoReason)
		}
		again = status == nil && link != "" && c.now() < r.deadline
		c.unlockAndFlush()
		if again {
			select {
			case <-time.After(pollInterval):
			case <-c.whenClosed():
				return
			}
		}
	}
}

// linkStatus is the response of a signed link.
type linkStatus struct {
	Valid       bool   `json:"valid"`
	RemainingMs int64  `json:"remaining_ms"`
	Reason      string `json:"reason"`
}

// end returns how an invitation that is not valid ends for this device.
func (s *linkStatus) end() (invitation.RemoteState, invitation.Reason) {
	for state, reasons := range linkEnds {
		for _, why := range reasons {
			if why.String() == s.Reason {
				return state, why
			}
		}
	}
	return invitation.RemoteFailure, invitation.OutcomeForgotten
}

var linkEnds = map[invitation.RemoteState][]invitation.Reason{
	invitation.RemoteCanceled: {
		invitation.CallerCanceled, invitation.CallerLoggedOut, invitation.CallerGone, invitation.AnsweredElsewhere,
		invitation.RejectedElsewhere,
	},
	invitation.RemoteFailure: {invitation.CalleeOffline, invitation.NoResponse, invitation.Expired},
}

// requestLink requests a signed link. It returns nil if link is empty, and after any failure.
func (c *Client) requestLink(ctx context.Context, method, link, body string) *linkStatus {
	ctx, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, link, strings.NewReader(body))
	if err != nil || link == "" {
		return nil
	}
	response, err := cmp.Or(c.options.HTTPClient, http.DefaultClient).Do(request)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	var status linkStatus
	if response.StatusCode != http.StatusOK ||
		json.NewDecoder(io.LimitReader(response.Body, maxLinkBody)).Decode(&status) != nil {
		return nil
	}
	return &status
}
