package pushes

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// state is what another node needs to continue the pushes of an invitation. Its JSON is part of the peer protocol. The
// zero value loses against every other state, so a node writes it to ask the holders for the state that they have.
type state struct {
	// Epoch identifies the [invitationActor] that sends the pushes. An actor that takes over chooses a higher epoch. Step
	// counts the changes and the checks within an epoch.
	Epoch int64 `json:"epoch"`
	Step  int   `json:"step"`
	// Node is the node of that actor. It is empty after the invitation has left the node.
	Node string `json:"node,omitempty"`
	// Targets has only the targets with an unsent close once Ended is set.
	Targets []savedTarget `json:"targets,omitempty"`
	Ended   bool          `json:"ended,omitempty"`
	// Close is the payload of the unsent closes, and Chosen is the device that has answered.
	Close  push.Payload      `json:"close,omitzero"`
	Chosen invitation.Device `json:"chosen,omitempty"`
}

// savedTarget is a [target] in a [state].
type savedTarget struct {
	Row     push.Registration `json:"row"`
	Rung    bool              `json:"rung,omitempty"`    // a ring may have reached the device
	Pending bool              `json:"pending,omitempty"` // a push is waiting or in progress
	Standby bool              `json:"standby,omitempty"`
	Failed  bool              `json:"failed,omitempty"`
}

// stateKey returns the key of an invitation's state. It depends on the callee, because a caller may use the same id for
// another callee.
func stateKey(t *protocol.Terms) string {
	callee := sha256.Sum256([]byte(t.Callee))
	return string(t.ID[:]) + string(callee[:8])
}

func idOf(key string) (id invitation.ID) {
	copy(id[:], key)
	return id
}

func stateConfig() replica.Config[state] {
	return replica.Config[state]{
		Max: 3 * maxInvitations,
		Order: func(a, b state) int { // the node decides between two holders that have claimed the same epoch
			return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Step, b.Step), cmp.Compare(a.Node, b.Node))
		},
		Size: func(s state) int { return 100 + 600*len(s.Targets) },
	}
}

// Connect replicates the states of this node's pushes to the owner of each caller, and to that owner's successors.
// cutOff reports whether the node sees less than half of the members. A node that is not part of a cluster does not
// call Connect.
func (p *Pushes) Connect(g *replication.Group, cutOff func() bool) {
	if p == nil {
		return
	}
	p.cutOff = cutOff
	p.holders = func(key string) []string {
		return g.Holders(idOf(key).Shard()%invitation.Shards, 2) // the key may come from another node
	}
	config := stateConfig()
	config.Holders = func(e *replica.Entry[state]) []string { return p.holders(e.Key) }
	p.states = replication.NewTable(g, replication.Spec[state]{
		Name: "pushes", Fenced: true,
		Encode: func(s state) ([]byte, error) { return json.Marshal(s) },
		Decode: func(data []byte, _ time.Duration) (s state, err error) {
			err = json.Unmarshal(data, &s)
			return s, err
		},
	}, config)
}

// Lost takes over the unsent closes of the members that have left, were lost or have restarted.
func (p *Pushes) Lost(nodes []string) {
	if p == nil || p.states == nil || len(nodes) == 0 {
		return
	}
	for _, e := range p.states.Select(func(e *replica.Entry[state]) bool {
		return e.Value.Ended && len(e.Value.Targets) > 0 && slices.Contains(nodes, e.Value.Node)
	}) {
		s := e.Value
		end := &event{
			kind: invitation.EventClose, at: e.Expires.Add(-closeTime), close: s.Close, chosen: s.Chosen,
			terms: &protocol.Terms{ID: idOf(e.Key), Caller: s.Close.Caller, Callee: s.Close.Callee},
		}
		first := slices.Index(p.holders(e.Key), p.config.Self) == 0
		p.tell(push.Close, end.terms, orphaned{end, s.Epoch, s.Step, first})
	}
}

// Suspended notes that the process was resumed after a pause, in which its invitations may have moved.
func (p *Pushes) Suspended() {
	if p != nil {
		p.resumed.Store(new(time.Now()))
	}
}

// resumedAt returns the time of the last [Pushes.Suspended]. It is zero if there was none, or no other node exists.
func (p *Pushes) resumedAt() time.Time {
	if at := p.resumed.Load(); at != nil && p.states != nil {
		return *at
	}
	return time.Time{}
}
