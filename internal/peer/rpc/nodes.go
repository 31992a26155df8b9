package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/invitation"
)

// Timeout is how long to wait for another node. It is short, so that the loss of a node shows soon.
const Timeout = 5 * time.Second

// Peers is the cluster as this node sees it. Package peers implements it, and describes the methods.
type Peers interface {
	Has(node string) bool
	Owns(shard invitation.Shard) bool
	ShardOwner(shard invitation.Shard) string
	Changeable() bool
	Changed() <-chan struct{}
	IsCutOff() bool
	Learning(grace time.Duration) bool
	Send(node string, kind cluster.Kind, payload any) error
	SendToOwner(shard invitation.Shard, kind cluster.Kind, payload any) error
}

// Config has the arguments of [New]. All fields are required.
type Config struct {
	Self   string // this node's name
	Boot   uint64 // the node's boot number, from which its request ids start
	Peers  Peers
	Grace  time.Duration // how long a device may take to connect elsewhere when its node was lost
	Logger *slog.Logger
}

// Nodes handles requests on this node and on others. Make it with [New].
type Nodes struct {
	config   Config
	asker    *ask.Asker
	handlers map[string]handler // by method; not written after the first request
}

// New returns the nodes. Register the handlers with [Handle] before anything else.
func New(config Config) *Nodes {
	n := &Nodes{config: config, handlers: map[string]handler{}}
	n.asker = ask.New(ask.Config{
		Self: config.Self, FirstID: config.Boot, Logger: config.Logger, Reply: n.reply, SlowMethod: Decide,
	})
	return n
}

// Close cancels the requests of other nodes.
func (n *Nodes) Close() { n.asker.Close() }

// DoAtOwner sends a request to the node that owns a shard, and returns the response. The errors come from package
// apierror.
func (n *Nodes) DoAtOwner(
	ctx context.Context, shard invitation.Shard, method string, request proto.Message,
) (proto.Message, error) {
	if !n.config.Peers.Owns(shard) {
		return n.forward(ctx, method, request, func(r *ask.Request) error {
			return n.config.Peers.SendToOwner(shard, peerwire.KindRequest, r)
		})
	}
	var response proto.Message
	err := n.whileOwned(shard, method, func() (err error) {
		response, err = n.doHere(ctx, method, request)
		return err
	})
	if err != nil {
		return nil, err
	}
	return response, nil
}

// DoAt sends a request to the node of that name, and returns the response. It returns nil, nil if there is no such
// node.
func (n *Nodes) DoAt(ctx context.Context, node, method string, request proto.Message) (proto.Message, error) {
	switch {
	case node == n.config.Self:
		return n.doHere(ctx, method, request)
	case !n.config.Peers.Has(node):
		return nil, nil //nolint:nilnil // there is no such node
	}
	return n.forward(ctx, method, request, func(r *ask.Request) error {
		return n.config.Peers.Send(node, peerwire.KindRequest, r)
	})
}

// forward sends a request to another node, and waits for the response.
func (n *Nodes) forward(
	ctx context.Context, method string, request proto.Message, send func(*ask.Request) error,
) (proto.Message, error) {
	h, ok := n.handlers[method]
	if !ok {
		return nil, unknown(method)
	}
	body, err := proto.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("ringfleet: ask another node for %s: %w", method, err)
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	sendWithOrigin := func(r *ask.Request) error {
		if origin := OriginOf(ctx); origin.Node == n.config.Self {
			r.Origin = origin.Request
		}
		return send(r)
	}
	answer, err := n.asker.AskRepeatedly(ctx, h.resend, sendWithOrigin, method, body)
	if err != nil {
		return nil, apierror.FromNode(err)
	}
	response := h.response()
	if err := proto.Unmarshal(answer, response); err != nil {
		return nil, fmt.Errorf("ringfleet: the answer of another node to %s: %w", method, err)
	}
	return response, nil
}

// ReceiveRequest handles the request of another node.
func (n *Nodes) ReceiveRequest(e cluster.Envelope, r *ask.Request) {
	n.asker.HandleRequest(r, func(ctx context.Context, method string, body []byte) (answer []byte, err error) {
		if r.Origin != 0 {
			ctx = WithOrigin(ctx, Origin{r.Node, r.Origin})
		}
		do := func() error {
			answer, err = n.serve(ctx, method, body)
			return err
		}
		if e.Node != "" {
			err = do()
		} else {
			err = n.whileOwned(e.Shard, method, do)
		}
		if err != nil {
			return nil, apierror.ToNode(err)
		}
		return answer, nil
	})
}

// ReceiveResponse handles the response of another node.
func (n *Nodes) ReceiveResponse(r *ask.Response) { n.asker.HandleResponse(r) }

// reply implements ask.Config.Reply. If the response is too large, it sends an error instead.
func (n *Nodes) reply(node string, r *ask.Response) error {
	err := n.config.Peers.Send(node, peerwire.KindResponse, r)
	if errors.Is(err, cluster.ErrTooLarge) {
		tooLarge := apierror.ToNode(apierror.Call(invitation.LimitExceeded,
			"the answer is too large: ask for a smaller page"))
		err = n.config.Peers.Send(node, peerwire.KindResponse, &ask.Response{
			ID: r.ID, Code: tooLarge.Code, Message: tooLarge.Message, Detail: tooLarge.Detail,
		})
	}
	return err
}

// whileOwned calls the function `do` and returns its error. It returns a different error if this node did not own the
// shard for the whole time, or does not know all of the shard's invitations yet.
func (n *Nodes) whileOwned(shard invitation.Shard, method string, do func() error) error {
	if err := n.checkOwned(shard); err != nil {
		return err
	}
	err := do()
	if lost := n.checkOwned(shard); lost != nil {
		return lost
	}
	missing := n.handlers[method].recoverable && connect.CodeOf(err) == connect.CodeNotFound
	if missing && n.config.Peers.Learning(n.config.Grace) {
		return apierror.Unavailable("a node was lost, or the cluster has just started, and a device may still bring this " +
			"invitation back: try again")
	}
	return err
}

// checkOwned returns an error if this node cannot answer requests about a shard.
func (n *Nodes) checkOwned(shard invitation.Shard) error {
	switch {
	case n.config.Peers.IsCutOff():
		return apierror.Unavailable("the node is cut off from most of its cluster: ask another one, or try again")
	case !n.config.Peers.Owns(shard):
		return apierror.Moved()
	}
	return nil
}
