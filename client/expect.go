package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// An invitation is "expected" from the arrival of its push until the node sends the first notice of it
// (docs/clients/protocol.md). The node may not know it yet, so the client sends nothing about it on the connection. The
// links of the push are used instead.

const (
	pollInterval = 2 * time.Second
	loginPoll    = 50 * time.Millisecond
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
	accepted    chan struct{} // gets a value at the accept, so that poll requests the link at once
	mayLogIn    bool          // see [Client.LoginFor]
}

func (inv *common) expected() bool { return inv.remote != nil && inv.remote.expectation != nil }

// Expect immediately returns the call that a push announces. p is the push's JSON, or the data of the event
// callee_offline. The call can be accepted and hung up before there is a connection, even before Login.
//
//	call, err := c.Expect(p)    // show it, then:
//	err = c.LoginFor(ctx, call) // if the push has started the program; a client with a session reconnects by itself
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

// LoginFor logs in for a call from [Client.Expect], but only if the call is live and wanted. Use it instead of Login
// in a program that a push has started. With the device policy "single", a login logs out the user's other device,
// which may have answered this call already.
//
// It waits until the push's link says that the call still rings. If the login would log out another device, or the link
// fails, it waits until the user accepts. The error is [ErrCallEnded] if the call ends first, and otherwise as for
// [Client.Login]. If the client has a session, LoginFor returns nil.
func (c *Client) LoginFor(ctx context.Context, call *Call) error {
	for {
		// Another push may have begun a login. That login can still fail, so this call must wait for its result.
		if err := c.loginFor(ctx, call); !errors.Is(err, ErrLoggedIn) {
			return err
		}
		if !sleep.For(ctx, loginPoll) {
			return context.Cause(ctx)
		}
	}
}

func (c *Client) loginFor(ctx context.Context, call *Call) error {
	c.mu.Lock()
	err := call.wait(ctx, func() bool {
		inv := call.main.inv
		return c.phase == online || c.phase == away || !inv.expected() || inv.remote.expectation.mayLogIn
	})
	hasSession, over := c.phase == online || c.phase == away, call.ended || call.hungUp
	c.unlockAndFlush()
	switch {
	case err != nil || hasSession:
		return err
	case over:
		return ErrCallEnded
	}
	return c.login(ctx, call)
}

func (c *Client) expect(id invitation.ID, p *push.Payload) (*Call, error) {
	if c.phase == closed {
		return nil, ErrClosed
	}
	c.checkClock()
	phone := c.usePhone()
	c.showKeptOffer(id)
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

	offer := &protocol.Notice{
		ID: id, Side: invitation.Callee, Peer: p.Caller, Content: p.Content, ChannelID: p.ChannelID,
		Remote: invitation.RemoteInvitationReceived, Remaining: invitation.DefaultTimers.NoResponse,
		PeerProfile: invitation.Profile{Name: p.CallerName, Picture: p.CallerPicture},
		Video:       p.Video, Separate: p.Separate, Interrupts: p.Interrupts,
	}
	if !p.ExpiresAt.IsZero() {
		offer.Remaining = min(max(time.Until(p.ExpiresAt), minPushRing), invitation.MaxTimer)
	}
	ctx, stop := context.WithCancel(context.Background())
	r := newRemote(c, offer)
	accepted, noLinks := make(chan struct{}, 1), p.RingingURL == "" && p.ValidURL == ""
	r.expectation = &expectation{stopPolling: stop, accepted: accepted, mayLogIn: noLinks}
	c.live.push(&r.common)
	c.applyNotice(&r.common, offer)
	if phone.turnsAway(r) {
		phone.hold(r, refuseAfter, true)
	}
	go func() {
		r.poll(ctx, p, accepted)
		r.declineByLink(p.DeclineURL)
	}()
	return phone.addRinging(r), nil
}

// receiveExpected handles the node's first notice of an expected invitation.
func (r *RemoteInvitation) receiveExpected(n *protocol.Notice) {
	c := r.c
	switch {
	case r.expectation.refused: // the link is refusing it, and the node repeats the notice
	case n.Remote == invitation.RemoteIdle || n.Remote == invitation.RemoteInvitationReceived:
		r.stopExpecting()
		r.content, r.roster, r.deadline = n.Content, n.Roster, 0
		r.video, r.neverMerges, r.interrupts = r.video || n.Video, r.neverMerges || n.Separate, r.interrupts || n.Interrupts
		c.lazy.phone.reviewHeld()
		c.applyNotice(&r.common, n)
		c.resendRequests(&r.common)
		c.lazy.phone.offered(r)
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
		r.machine.Notice(&protocol.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived})
		r.resolveRequests()
	}
	r.expectation.refused = true
	r.expectation.stopPolling()
}

// endExpected ends the invitation on this side.
func (r *RemoteInvitation) endExpected(state invitation.RemoteState, why invitation.Reason) {
	n := &protocol.Notice{ID: r.id(), Side: invitation.Callee, Remote: state, Reason: why, Settled: true}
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
func (r *RemoteInvitation) poll(ctx context.Context, p *push.Payload, accepted <-chan struct{}) {
	method, link := http.MethodPost, p.RingingURL
	if link == "" {
		method, link = http.MethodGet, p.ValidURL
	}
	afterAccept := false
	for left := r.applyStatus(nil, false); ctx.Err() == nil; left = r.applyStatus(nil, false) {
		request, cancel := context.WithTimeout(ctx, left) // a request that hangs must not prolong the ringing
		status := r.c.requestLink(request, method, link, "")
		cancel()
		select {
		case <-time.After(min(r.applyStatus(status, afterAccept), pollInterval)):
		case <-accepted:
			afterAccept = true
		case <-ctx.Done():
		}
	}
}

// applyStatus handles the response of a link, which is nil after a failure. afterAccept is set if the request began
// after the user had accepted. It returns the time that is left.
func (r *RemoteInvitation) applyStatus(s *linkStatus, afterAccept bool) time.Duration {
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
	if r.expected() && (afterAccept || s != nil) {
		r.expectation.mayLogIn = afterAccept || !s.LoginDisplaces
		r.branch.call.wake()
	}
	return r.deadline - c.now()
}

// declineByLink sends the refusal of an expected invitation, if there is one. The invitation ends after the first
// attempt. Further attempts follow until its time is over or the client is closed.
func (r *RemoteInvitation) declineByLink(link string) {
	c := r.c
	c.mu.Lock()
	refused, response := r.expected() && r.expectation.refused, r.response
	if r.busy {
		link = busyLink(link)
	}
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

// busyLink returns the link that refuses a call with the reason CALLEE_BUSY.
func busyLink(decline string) string {
	switch {
	case decline == "":
		return ""
	case strings.Contains(decline, "?"):
		return decline + "&busy=true"
	}
	return decline + "?busy=true"
}

// linkStatus is the response of a signed link.
type linkStatus struct {
	Valid       bool   `json:"valid"`
	RemainingMs int64  `json:"remaining_ms"`
	Reason      string `json:"reason"`
	// LoginDisplaces is set if a new login would log out another device of the user.
	LoginDisplaces bool `json:"login_displaces"`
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
