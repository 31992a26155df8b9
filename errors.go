package ringfleet

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/node"
	"github.com/ringfleet/ringfleet/internal/node/peers"
)

// The reasons why a node is not ready; see [Node.Ready].
var (
	// ErrStopping means that the node is shutting down.
	ErrStopping = node.ErrStopping
	// ErrJoining means that the node is joining its cluster. The error that wraps it says what the node waits for.
	ErrJoining = peers.ErrJoining
	// ErrCutOff means that the node sees less than half of its cluster. It serves again when it sees more, or after
	// [Node.AcceptMembers].
	ErrCutOff = peers.ErrCutOff
	// ErrDrained means that the node was drained. Restart it to serve again. The reason of a node whose drain is not
	// complete also matches it with [errors.Is], but has another text.
	ErrDrained = node.ErrDrained
)

// The errors of [Node.Drain] and [Node.AcceptMembers].
var (
	// ErrNotClustered means that the node is in no cluster.
	ErrNotClustered = peers.ErrNotClustered
	// ErrLastNode means that no other node serves, so this one cannot be drained.
	ErrLastNode = node.ErrLastNode
)

// ErrStatusUnknown is returned by [Node.InvitationStatus] if the node that has the invitation is unreachable, or has
// just taken over from a lost node. It is also returned if 1,024 such queries are already pending. The caller should
// retry.
var ErrStatusUnknown = apiserver.ErrStatusUnknown

// errNoGossip is the error of [Node.SetGossipKeys] for a node without gossip.
var errNoGossip = errors.New("ringfleet: the node does not gossip")
