package wire

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Request is a frame that the gateway answers without the device's home.
type Request struct {
	ID   uint64 // not 0; chosen by the device
	Body RequestBody
}

// RequestBody is the part of a [Request] that depends on its kind. Its values are unchecked.
type RequestBody interface {
	// Announced reports whether the node that has sent info answers the request.
	Announced(info *Info) bool
	encode(id uint64) *clientpb.ClientFrame
}

// Reply answers a [Request].
type Reply struct {
	ID         uint64
	Error      invitation.CallError
	RetryAfter time.Duration    // with LimitExceeded and Unavailable: when to ask again
	Message    string           // what is wrong, for people. Only a [PushAnswer] and an [AddState] carry it
	Cause      invitation.Cause // only an [AddState] carries it
	Body       ReplyBody        // also set with an error, because its type selects the frame
}

// ReplyBody is the part of a [Reply] that depends on its kind.
type ReplyBody interface {
	encode(r *Reply) *clientpb.ServerFrame
}

// Refusal returns the cause and the message of r, or nil if it has neither.
func (r *Reply) Refusal() *invitation.Refusal {
	if r.Message == "" && r.Cause == "" {
		return nil
	}
	return &invitation.Refusal{Cause: r.Cause, Message: r.Message}
}

func (r *Reply) code() clientpb.InvitationApiCallError {
	return clientpb.InvitationApiCallError(r.Error)
}

// requestFrame completes the decoding of a request. name describes the request in an error.
func requestFrame(name string, id uint64, body RequestBody) (ClientFrame, error) {
	if id == 0 {
		return ClientFrame{}, badFrame("%s without a request id", name)
	}
	return ClientFrame{Request: &Request{ID: id, Body: body}}, nil
}

// replyMessage has the fields that the messages of all replies share.
type replyMessage interface {
	GetRequestId() uint64
	GetError() clientpb.InvitationApiCallError
	GetRetryAfterMs() uint32
}

// replyFrame completes the decoding of a reply. name describes the reply in an error.
func replyFrame(name string, m replyMessage, body ReplyBody) (ServerFrame, error) {
	code := m.GetError()
	if code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("%s with error %d", name, code)
	}
	r := &Reply{
		ID: m.GetRequestId(), Error: invitation.CallError(code), RetryAfter: duration(m.GetRetryAfterMs()), Body: body,
	}
	if explained, ok := m.(interface{ GetMessage() string }); ok {
		r.Message = explained.GetMessage()
	}
	if explained, ok := m.(interface{ GetCause() string }); ok {
		r.Cause = invitation.Cause(explained.GetCause())
	}
	return ServerFrame{Reply: r}, nil
}
