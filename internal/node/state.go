package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// State is the state of a node. It is not a consistent snapshot.
type State struct {
	Ready        error // why the node is not ready, or nil if it is ready
	Homes        int
	Devices      int              // connected and logged in
	Invitations  map[string]int64 // by stage
	Callers      int              // calls in progress whose caller is on this node
	Callees      int              // calls in progress whose callee is on this node
	CallShare    int              // calls in progress that this node counts for the cluster
	CallsPresent int              // calls in progress with a user on this node
	Uptime       time.Duration
	Gone         []peers.Gone
	Periods      []observe.Period
	Failures     []observe.Failure
	Faults       []observe.Failure
	QueuedActors int
	ClientBytes  int64                 // queued for clients
	Cluster      *observe.ClusterState // nil for a node that is alone
	GossipKeys   []string              // short names of the keys
	Store        *storage.Status       // nil for a node without a store
	Unrecorded   []string              // warnings about records that do not reach the history
	Sinks        []delivery.SinkStatus
}

// State returns the node's state.
func (n *Node) State() State {
	live, _ := n.homes.Live()
	s := State{
		Ready: n.Ready(), Homes: live, Devices: n.gateway.Devices(), Invitations: map[string]int64{},
		Periods: n.metrics.recent.Periods(), Failures: n.metrics.recent.Failures(), QueuedActors: n.system.Stats().Queued,
		ClientBytes: n.gateway.Buffered(), Faults: n.metrics.recent.Faults(),
	}
	s.Callers, s.Callees = n.homes.Talking()
	s.CallShare, s.CallsPresent = n.homes.CallCounts()
	s.Uptime, s.Gone = n.peers.Uptime(), n.peers.Gone()
	for stage := range protocol.Stage(protocol.Stages) {
		s.Invitations[stage.String()] = n.metrics.invitations.Live(stage)
	}
	if state, ok := n.peers.State(); ok {
		s.Cluster = &state
	}
	if g := n.peers.Gossip(); g != nil {
		s.GossipKeys = g.KeyIDs()
	}
	s.Store, s.Unrecorded = n.storage.Status(), n.storage.Warnings()
	if stream := n.Events(); stream != nil {
		s.Sinks = stream.Status()
	}
	return s
}

// Reason says why the node is not ready, or returns "". For a node that sends its devices away, it adds how many calls
// are left.
func (s State) Reason() string {
	if s.Ready == nil {
		return ""
	}
	_, draining := errors.AsType[unfinishedDrain](s.Ready)
	switch {
	case !draining && !errors.Is(s.Ready, ErrStopping):
		return s.Ready.Error()
	case s.CallsPresent == 1:
		return s.Ready.Error() + ", 1 call left"
	}
	return fmt.Sprintf("%v, %d calls left", s.Ready, max(s.CallsPresent, 0))
}

// missingMembers returns a sentence for each member that has left and not come back. The sentences have no time,
// because ringctl merges equal warnings of different nodes.
func (s State) missingMembers() (warnings []string) {
	for _, gone := range s.Gone {
		if _, back := s.Cluster.View.Member(gone.Name); back {
			continue
		}
		how := "was lost"
		if gone.Stopped {
			how = "has stopped"
		}
		warnings = append(warnings, fmt.Sprintf("The node %s %s in the last ten minutes.", gone.Name, how))
	}
	return warnings
}

// longQueue is the number of queued events above which a node warns. The alert RingfleetEventsWait has the same limit.
const longQueue = 10_000

// Warnings returns sentences for an operator about a store that fails and about events that wait. It never returns
// nil, because ringctl takes a status without the list for the status of an older node.
func (s State) Warnings() []string {
	warnings := []string{}
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if s.Store != nil && s.Store.Error != "" {
		warn("The store fails, so it saves no calls or push registrations: %s.", s.Store.Error)
	}
	warnings = append(warnings, s.Unrecorded...)
	for _, sink := range s.Sinks {
		if sink.Disabled {
			warn("The sink %q gets no events, because its receiver has answered that it is gone (410).", sink.Sink)
		}
		if sink.Backlog > 0 {
			age := sink.BacklogAge.Round(time.Second)
			warn("Events wait in the store for the sink %q: %d, the oldest for %v.", sink.Sink, sink.Backlog, age)
		}
		if sink.Queued > longQueue {
			warn("Events wait in memory for the sink %q: %d.", sink.Sink, sink.Queued)
		}
	}
	return warnings
}

// getNode handles [rpc.GetNode].
func (n *Node) getNode(context.Context, *apipb.GetNodeRequest) (*apipb.GetNodeResponse, error) {
	s := n.State()
	out := &apipb.Node{
		Name: n.config.Name, Ready: s.Ready == nil, Sessions: uint32(s.Homes), Invitations: map[string]uint32{},
		ShardsHeld: invitation.Shards, Callers: uint32(max(s.Callers, 0)), Callees: uint32(max(s.Callees, 0)),
		Warnings: append(s.Warnings(), s.missingMembers()...), Reason: s.Reason(),
	}
	for stage, live := range s.Invitations {
		out.Invitations[stage] = uint32(max(live, 0))
	}
	if s.Cluster != nil {
		out.ShardsHeld = uint32(s.Cluster.Owned[n.config.Name])
	}
	return &apipb.GetNodeResponse{Node: out}, nil
}

// getStatus handles [rpc.GetStatus].
func (n *Node) getStatus(context.Context, *peerpb.StatusRequest) (*peerpb.StatusResponse, error) {
	status, err := n.statusJSON()
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the node's status cannot be encoded")
	}
	return &peerpb.StatusResponse{Status: status}, nil
}

func (n *Node) statusJSON() ([]byte, error) { return json.Marshal(n.config.Status(n.State())) }

// nodeStatus is the status of one node of the cluster, for the operators' page.
type nodeStatus struct {
	Node   string          `json:"node"`
	Status json.RawMessage `json:"status,omitempty"` // as Config.Status makes it
	Error  string          `json:"error,omitempty"`  // why the status is missing
}

// statusTimeout bounds the wait for the status of the other nodes.
const statusTimeout = time.Second

// statusOfAll returns the status of all nodes of the cluster, waiting at most a second for their answers.
func (n *Node) statusOfAll(ctx context.Context) any {
	names := n.peers.Names()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	all := make([]nodeStatus, len(names))
	var group sync.WaitGroup
	for i, name := range names {
		group.Go(func() {
			status, err := n.statusOf(ctx, name)
			all[i] = nodeStatus{Node: name, Status: status}
			if err != nil {
				all[i].Error = err.Error()
			}
		})
	}
	group.Wait()
	return struct {
		Node  string       `json:"node"` // the node that answers
		Time  time.Time    `json:"time"` // by that node's clock
		Nodes []nodeStatus `json:"nodes"`
	}{n.config.Name, n.config.WallClock().UTC(), all}
}

// statusOf returns the status of a node as JSON.
func (n *Node) statusOf(ctx context.Context, name string) (json.RawMessage, error) {
	if name == n.config.Name {
		return n.statusJSON()
	}
	response, err := n.remote.DoAt(ctx, name, rpc.GetStatus, &peerpb.StatusRequest{})
	if err != nil {
		return nil, err
	}
	status, ok := response.(*peerpb.StatusResponse)
	if !ok || !json.Valid(status.GetStatus()) {
		return nil, errors.New("the node has left, or has sent no valid status")
	}
	return status.GetStatus(), nil
}
