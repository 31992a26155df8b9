package ringfleet

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/node"
	"github.com/ringfleet/ringfleet/internal/node/observe"
)

// Status is a node's state, as the admin address returns it. It is not a consistent snapshot.
type Status struct {
	Node        string           `json:"node"`
	Ready       bool             `json:"ready"`
	Reason      string           `json:"reason,omitempty"` // why it is not ready
	Sessions    int              `json:"sessions"`         // devices that are connected, or may still reconnect
	Devices     int              `json:"devices"`          // connected to this node and logged in
	Invitations map[string]int64 `json:"invitations"`      // by stage
	Calls       CallStatus       `json:"calls"`
	Recent      RecentStatus     `json:"recent"`
	Queues      QueueStatus      `json:"queues"`
	Cluster     *ClusterStatus   `json:"cluster,omitempty"` // nil for a node that is alone
	Store       *StoreStatus     `json:"store,omitempty"`   // nil for a node without a store
	Sinks       []SinkStatus     `json:"sinks"`
	// Warnings are sentences about a store that fails and about events that wait. Their wording may change.
	Warnings []string `json:"warnings"`
	// UptimeSeconds is how long the node has run. Its counts begin at its start.
	UptimeSeconds float64 `json:"uptime_seconds"`
}

// StoreStatus is the result of the node's last check of its store. It is zero until the first check has ended. A full
// disk shows only after a write has failed.
type StoreStatus struct {
	Up    bool   `json:"up"`
	Error string `json:"error,omitempty"` // only for operators, because it may name hosts, roles and files
}

// SinkStatus is the state of a receiver of events. The sink "store" is the history.
type SinkStatus struct {
	Name      string            `json:"name"`
	Queued    int               `json:"queued"`    // in this node's memory
	Delivered uint64            `json:"delivered"` // since the node's start
	Dropped   map[string]uint64 `json:"dropped"`   // since the node's start, by cause
	Disabled  bool              `json:"disabled"`  // the receiver has answered that it is gone
	// Backlog is the number of events that wait in the store, and BacklogSeconds is the age of the oldest. One node of
	// a cluster reports them, and the other nodes report 0. An event can be both queued and in the backlog.
	Backlog        int     `json:"backlog"`
	BacklogSeconds float64 `json:"backlog_seconds"`
}

// CallStatus counts the calls in progress on a node. A call has one caller, and each other member counts as a callee.
// A user who only uses invitations is not counted.
type CallStatus struct {
	Callers int `json:"callers"`
	Callees int `json:"callees"`
	Share   int `json:"share"`   // the sum over all nodes is the number of calls in the cluster
	Present int `json:"present"` // calls with at least one user on this node
}

// RecentStatus has statistics of the invitations on a node in the last ten minutes.
type RecentStatus struct {
	Periods  []PeriodStatus  `json:"periods"`  // periods with activity, the oldest first
	Failures []FailureStatus `json:"failures"` // the last 20, however long ago, the newest first
	// Faults is like Failures, but without the calls that did not reach the callee or that nobody answered.
	Faults []FailureStatus `json:"faults"`
}

// PeriodStatus counts the invitations in a period of 30 seconds.
type PeriodStatus struct {
	Start    time.Time      `json:"start"` // a multiple of 30 s, by the node's clock
	Sent     int            `json:"sent"`
	Outcomes map[string]int `json:"outcomes"` // the invitations that ended, by outcome
}

// FailureStatus is an invitation that ended as a failure for its caller. It names no user. While the outcome is stored,
// the API and `ringctl get invitation` return more.
type FailureStatus struct {
	Time       time.Time `json:"time"`
	Invitation string    `json:"invitation"`
	Outcome    string    `json:"outcome"`
	Reason     string    `json:"reason"`
	Seconds    float64   `json:"seconds"` // from the send to the end
}

// QueueStatus has the lengths of a node's queues.
type QueueStatus struct {
	Actors      int   `json:"actors"`       // actors that have messages and wait for a worker
	PeerBytes   int   `json:"peer_bytes"`   // for other nodes
	ClientBytes int64 `json:"client_bytes"` // buffered for incomplete frames and for clients that do not read
}

// ClusterStatus is the cluster as a node sees it.
type ClusterStatus struct {
	Name    string         `json:"name"`
	Epoch   uint64         `json:"epoch"`   // of this node's view; not comparable between nodes
	Members []MemberStatus `json:"members"` // ascending by name
	// GossipKeys are short names for the gossip keys. The key that encrypts comes first. The list is empty if gossip is
	// not encrypted.
	GossipKeys []string     `json:"gossip_keys,omitempty"`
	Shards     ShardStatus  `json:"shards"`
	Gone       []GoneStatus `json:"gone"` // the oldest first
}

// GoneStatus is a member that has left in the last ten minutes. It stays in the list if it starts again, because its
// counts are lost.
type GoneStatus struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"` // since it left
	Stopped bool    `json:"stopped"` // it had announced a drain or a shutdown; otherwise it was lost
}

// MemberStatus is a member in a node's view.
type MemberStatus struct {
	Name      string `json:"name"`
	Boot      uint64 `json:"boot,string"` // a string, because JSON numbers may lose digits
	Lifecycle string `json:"lifecycle"`
	Peer      string `json:"peer"`
	Gateway   string `json:"gateway"`
	Gossip    string `json:"gossip"`
	Build     string `json:"build"`
	Zone      string `json:"zone,omitempty"`
	Shards    int    `json:"shards"` // the shards that the member owns in this view
}

// ShardStatus counts the shards of a node.
type ShardStatus struct {
	Held int `json:"held"` // shards whose users are in this node's part of the directory
}

// Status returns the node's state.
func (n *Node) Status() Status { return statusOf(n.config.Name, n.node.State()) }

// statusOf converts the state of the node called name.
func statusOf(name string, state node.State) Status {
	s := Status{
		Node: name, Ready: state.Ready == nil, Sessions: state.Homes, Devices: state.Devices,
		Invitations: state.Invitations, Reason: state.Reason(), UptimeSeconds: state.Uptime.Seconds(),
		Calls: CallStatus{
			Callers: state.Callers, Callees: state.Callees, Share: state.CallShare, Present: state.CallsPresent,
		},
		Recent: RecentStatus{Periods: []PeriodStatus{}, Failures: []FailureStatus{}, Faults: []FailureStatus{}},
		Queues: QueueStatus{Actors: state.QueuedActors, ClientBytes: state.ClientBytes},
		Sinks:  []SinkStatus{}, Warnings: state.Warnings(),
	}
	for _, p := range state.Periods {
		s.Recent.Periods = append(s.Recent.Periods, PeriodStatus(p))
	}
	for _, f := range state.Failures {
		s.Recent.Failures = append(s.Recent.Failures, FailureStatus(f))
	}
	for _, f := range state.Faults {
		s.Recent.Faults = append(s.Recent.Faults, FailureStatus(f))
	}
	if state.Store != nil {
		s.Store = &StoreStatus{Up: state.Store.Up, Error: state.Store.Error}
	}
	for _, sink := range state.Sinks {
		s.Sinks = append(s.Sinks, SinkStatus{
			Name: sink.Sink, Queued: sink.Queued, Delivered: sink.Delivered, Dropped: sink.Dropped,
			Disabled: sink.Disabled, Backlog: sink.Backlog, BacklogSeconds: sink.BacklogAge.Seconds(),
		})
	}
	if state.Cluster != nil {
		if state.Cluster.Link != nil {
			s.Queues.PeerBytes = state.Cluster.Link.Queued
		}
		s.Cluster = clusterStatus(*state.Cluster)
		s.Cluster.GossipKeys = state.GossipKeys
		for _, gone := range state.Gone {
			s.Cluster.Gone = append(s.Cluster.Gone, GoneStatus{
				Name: gone.Name, Seconds: gone.Ago.Seconds(), Stopped: gone.Stopped,
			})
		}
	}
	return s
}

func clusterStatus(state observe.ClusterState) *ClusterStatus {
	s := &ClusterStatus{
		Name: state.Cluster, Epoch: state.View.Epoch, Members: make([]MemberStatus, 0, len(state.View.Members)),
		Shards: ShardStatus{Held: state.Owned[state.Node]}, Gone: []GoneStatus{},
	}
	for _, m := range state.View.Members {
		s.Members = append(s.Members, MemberStatus{
			Name: m.Name, Boot: m.Boot, Lifecycle: m.Lifecycle.String(), Peer: m.Peer, Gateway: m.Gateway, Gossip: m.Gossip,
			Build: m.Build, Zone: m.Zone, Shards: state.Owned[m.Name],
		})
	}
	return s
}
