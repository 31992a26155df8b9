package rpc

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
)

// handler is a method on this node.
type handler struct {
	request  func() proto.Message
	response func() proto.Message
	do       func(ctx context.Context, request proto.Message) (proto.Message, error)

	resend      time.Duration // the time after which an unanswered request is sent again; 0: never
	recoverable bool
}

// An Option describes a method. Without options a request is sent once, and its response is final.
type Option func(*handler)

// ReadOnly is for a method that changes nothing. A request without a response is sent again every 300 ms.
func ReadOnly(h *handler) { h.resend = 300 * time.Millisecond }

// Idempotent is for a method whose request has a key that makes a repetition harmless. A request without a response is
// sent again every second, because it is dropped while the nodes disagree about the owner of its shard.
func Idempotent(h *handler) { h.resend = time.Second }

// Recoverable is for a method that looks up an invitation at the owner of its shard. While a device may still report an
// invitation that no node knows, the owner answers UNAVAILABLE instead of NOT_FOUND.
func Recoverable(h *handler) { h.recoverable = true }

// message is a pointer to a protobuf message.
type message[T any] interface {
	*T
	proto.Message
}

// Handle registers the handler of a method. Call it before the node sends or receives its first request. A node needs
// the handler for sending the method's requests, too, because the type of the response and the options come from it.
// Handle panics if the method has a handler already.
func Handle[In, Out any, I message[In], O message[Out]](
	n *Nodes, method string, do func(context.Context, I) (O, error), options ...Option,
) {
	if _, taken := n.handlers[method]; taken {
		panic("rpc: a second handler for " + method)
	}
	h := handler{
		request:  func() proto.Message { return I(new(In)) },
		response: func() proto.Message { return O(new(Out)) },
		do: func(ctx context.Context, request proto.Message) (proto.Message, error) {
			out, err := do(ctx, request.(I))
			if err != nil {
				return nil, apierror.Typed(err)
			}
			return out, nil
		},
	}
	for _, apply := range options {
		apply(&h)
	}
	n.handlers[method] = h
}

func unknown(method string) error {
	return apierror.New(connect.CodeUnimplemented, "this node does not know %q", method)
}

// doHere handles a request of this node.
func (n *Nodes) doHere(ctx context.Context, method string, request proto.Message) (proto.Message, error) {
	h, ok := n.handlers[method]
	if !ok {
		return nil, unknown(method)
	}
	return h.do(ctx, request)
}

// serve handles an encoded request from another node, and returns the encoded response.
func (n *Nodes) serve(ctx context.Context, method string, body []byte) ([]byte, error) {
	h, ok := n.handlers[method]
	if !ok {
		return nil, apierror.New(connect.CodeUnimplemented, "the other node has an older version without this method")
	}
	request := h.request()
	if err := proto.Unmarshal(body, request); err != nil {
		return nil, apierror.New(connect.CodeInternal, "the other node could not read the request")
	}
	response, err := h.do(ctx, request)
	if err != nil {
		return nil, err
	}
	answer, err := proto.Marshal(response)
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the answer could not be encoded")
	}
	return answer, nil
}
