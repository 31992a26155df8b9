package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// RemoteInvitation is an invitation from another user that rang on this client. The client creates it; see
// [Client.OnRemoteInvitation]. All methods are safe for concurrent use, and may be called from callbacks.
type RemoteInvitation struct {
	common
	machine     device.Remote
	withheld    bool // not passed to OnRemoteInvitation's function yet, because it crosses a call or came during one
	shown       bool // it was passed to that function
	replied     bool // Accept or Refuse was called
	neverMerges bool // see [protocol.Terms.Separate]
	interrupts  bool // it rings even during a call
	busy        bool // the client has refused it because the user is in a call
	response    string
	roster      *invitation.Roster // nil: it does not lead into a group call

	expectation *expectation // nil unless only a push has announced it; see expect.go
}

func newRemote(c *Client, n *protocol.Notice) *RemoteInvitation {
	r := &RemoteInvitation{common: common{
		c: c, side: invitation.Callee, peer: n.Peer, content: n.Content, channelID: n.ChannelID,
		peerProfile: n.PeerProfile.OrNil(), video: n.Video, relayOnly: n.RelayOnly,
	}, neverMerges: n.Separate, interrupts: n.Interrupts, roster: n.Roster}
	r.remote = r
	return r
}

// Caller returns the user who calls.
func (r *RemoteInvitation) Caller() invitation.User { return r.peer }

// State returns the state of the invitation.
func (r *RemoteInvitation) State() invitation.RemoteState {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	return r.machine.State()
}

// Code returns why the invitation is in FAILURE, else OK.
func (r *RemoteInvitation) Code() invitation.RemoteError {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	return r.machine.Code()
}

// Response returns this client's response, "" before Accept or Refuse.
func (r *RemoteInvitation) Response() string {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	return r.response
}

// Accept accepts the invitation, with a response of at most [invitation.MaxResponse] bytes of UTF-8, and returns when
// the node has recorded it. The call is established when RemoteInvitationAccepted arrives. Until then the invitation
// may still have another outcome, if the caller cancels or cannot confirm.
//
// The error is INVALID_ARGUMENT for an invalid response, and ALREADY_ACCEPT after an Accept. It is ALREADY_END after a
// Refuse or after the invitation has ended. In that case the terminal event follows or was already delivered. If ctx is
// done first, the accept may still be recorded, because the client repeats the request.
func (r *RemoteInvitation) Accept(ctx context.Context, response string) error {
	return r.reply(ctx, protocol.Accept, response)
}

// Refuse refuses the invitation, and returns when the node has recorded it. If it returns nil, a
// RemoteInvitationRefused event follows or was already delivered.
//
// A refusal never fails because of its response: invalid UTF-8 and U+0000 are replaced by U+FFFD, and the text is
// truncated to [invitation.MaxResponse] bytes at a character boundary. The other errors are the same as for Accept.
func (r *RemoteInvitation) Refuse(ctx context.Context, response string) error {
	return r.reply(ctx, protocol.Refuse, repairResponse(response))
}

func (r *RemoteInvitation) reply(ctx context.Context, request protocol.Request, response string) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := checkResponse(response); err != nil {
		return err
	}
	c := r.c
	c.mu.Lock()
	if c.phase == closed {
		c.unlockAndFlush()
		return ErrClosed
	}
	p, err := r.beginReply(request, response)
	if err != nil {
		c.unlockAndFlush()
		return err
	}
	w := c.addWaiter(p)
	c.unlockAndFlush()
	_, err = c.awaitAnswer(ctx, w)
	return err
}

// refuseAsBusy refuses an invitation that only rings, because the user is in a call.
func (r *RemoteInvitation) refuseAsBusy() {
	r.busy = true
	_, _ = r.beginReply(protocol.Refuse, "") // it only rings, so this cannot fail
}

// beginReply sends the request to accept or to refuse.
func (r *RemoteInvitation) beginReply(request protocol.Request, response string) (*pending, error) {
	ask := r.machine.Accept
	if request == protocol.Refuse {
		ask = r.machine.Refuse
		if r.expected() {
			r.refuseExpected()
		}
	}
	if _, err := ask(); err != invitation.OK {
		return nil, err
	}
	r.response, r.replied = response, true
	switch {
	case request != protocol.Accept:
	case !r.expected():
		r.deadline = 0 // the answer has the accept's deadline
	case r.c.phase == idle:
		r.expectation.accepted <- struct{}{} // it has room, because the machine allows one accept
	}
	p := &pending{inv: &r.common}
	p.call = protocol.Call{Request: request, ID: r.machine.ID(), Response: response, Busy: r.busy}
	r.c.startRequest(p)
	r.c.followInvitation(&r.common)
	return p, nil
}
