package replication

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

type outcomeEntry = replica.Entry[*outcomes.Outcome]

// outcomeCopies chooses the nodes that keep the outcome of an invitation: the nodes where queries look for it.
type outcomeCopies struct{ group *Group }

// NewOutcomes returns an empty, replicated store. It sets config.NewTable.
func NewOutcomes(g *Group, config outcomes.Config) *outcomes.Store {
	c := &outcomeCopies{group: g}
	config.NewTable = func(table replica.Config[*outcomes.Outcome]) *replica.Table[*outcomes.Outcome] {
		table.Holders = c.holders
		return NewTable(g, Spec[*outcomes.Outcome]{
			Name: "outcomes", Encode: peerwire.EncodeOutcome,
			Decode: func(data []byte, _ time.Duration) (*outcomes.Outcome, error) { return peerwire.DecodeOutcome(data) },
		}, table)
	}
	return outcomes.New(config)
}

// holders implements replica.Config.Holders. The holders are the owners of the caller and of the callee. If one node
// owns both, its successor holds the second replica. If both holders are in one zone, there is a third in another
// zone.
func (c *outcomeCopies) holders(e *outcomeEntry) []string {
	if e.Value == nil { // another node has sent a tombstone
		return nil
	}
	l := c.group.current()
	r := l.ranking(invitation.ShardOf(e.Value.Caller))
	switch ofCaller, ofCallee := r.first, c.owner(e.Value.Callee); {
	case len(ofCaller) == 0:
		return nil
	case l.zones.apart(ofCaller[0], ofCallee):
		return []string{ofCaller[0], ofCallee}
	case ofCallee != ofCaller[0]:
		return r.withHeir([]string{ofCaller[0], ofCallee})
	case len(ofCaller) > 1:
		return r.withHeir(ofCaller[:2])
	}
	return r.first[:1]
}

func (c *outcomeCopies) owner(user invitation.User) string {
	if ranked := c.group.Ranked(invitation.ShardOf(user)); len(ranked) > 0 {
		return ranked[0]
	}
	return ""
}
