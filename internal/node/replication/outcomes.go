package replication

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/internal/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// olderBatch is the number of entries in a request to an older member. With both sides and the longest names they
// take about 220 KiB.
const olderBatch = 96

type outcomeEntry = replica.Entry[*outcomes.Outcome]

// outcomeCopies replicates the outcomes of invitations to the nodes where queries look for them.
type outcomeCopies struct {
	store *outcomes.Store
	table *replica.Table[*outcomes.Outcome]
	group *Group
	nodes *rpc.Nodes
}

// NewOutcomes returns an empty, replicated store. It sets config.NewTable, and registers its handler with nodes.
func NewOutcomes(g *Group, nodes *rpc.Nodes, config outcomes.Config) *outcomes.Store {
	c := &outcomeCopies{group: g, nodes: nodes}
	config.NewTable = func(table replica.Config[*outcomes.Outcome]) *replica.Table[*outcomes.Outcome] {
		table.Holders = c.holders
		c.table = NewTable(g, Spec[*outcomes.Outcome]{
			Name: "outcomes", Encode: peerwire.EncodeOutcome, Older: c.sendToOlder,
			Decode: func(data []byte, _ time.Duration) (*outcomes.Outcome, error) { return peerwire.DecodeOutcome(data) },
		}, table)
		return c.table
	}
	c.store = outcomes.New(config)
	rpc.Handle(nodes, rpc.Remember, c.importOutcomes)
	return c.store
}

// DiscardOutcomes is [NewOutcomes] for a node that stores no outcomes. The node acknowledges the outcomes of older members and drops
// them, so the store stays empty.
func DiscardOutcomes(nodes *rpc.Nodes) *outcomes.Store {
	rpc.Handle(nodes, rpc.Remember, func(context.Context, *peerpb.Outcomes) (*peerpb.OutcomesHeard, error) {
		return &peerpb.OutcomesHeard{}, nil
	})
	return outcomes.New(outcomes.Config{Max: 1})
}

// holders implements replica.Config.Holders. The holders are the owners of the caller and of the callee. If one node
// owns both, its successor holds the second replica, unless the successor is an older member, which rejects outcomes of
// users that it does not own. If both holders are in one zone, there is a third in another zone.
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
	case len(ofCaller) > 1 && !c.group.Older(ofCaller[1]):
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

// sendToOlder implements Spec.Older. An older member stores an outcome once for each side that it owns.
func (c *outcomeCopies) sendToOlder(node string, entries []outcomeEntry) {
	for part := range slices.Chunk(entries, olderBatch) {
		var sides []outcomes.Outcome
		for i := range part {
			if part[i].Deleted {
				continue
			}
			o := part[i].Value
			if c.owner(o.Caller) == node {
				sides = append(sides, o.For(invitation.Caller))
			}
			if c.owner(o.Callee) == node {
				sides = append(sides, o.For(invitation.Callee))
			}
		}
		go func() {
			if len(sides) == 0 || c.remember(node, sides) {
				c.table.Acknowledge(node, replica.Acks(part))
			}
		}()
	}
}

// remember sends outcomes to an older member, and reports whether it has stored them.
func (c *outcomeCopies) remember(node string, sides []outcomes.Outcome) bool {
	for i := range sides { // an older member ignores the profiles, and with them the request might be too large
		sides[i].CallerProfile, sides[i].CalleeProfile = invitation.Profile{}, invitation.Profile{}
	}
	// DoAt has its own timeout.
	response, _ := c.nodes.DoAt(context.Background(), node, rpc.Remember, peerwire.OutcomesMessage(sides))
	return response != nil
}

// importOutcomes handles [rpc.Remember]: it stores the outcomes that an older member has sent, and passes them on
// to the other holders.
func (c *outcomeCopies) importOutcomes(_ context.Context, m *peerpb.Outcomes) (*peerpb.OutcomesHeard, error) {
	list, err := peerwire.Outcomes(m)
	for i := range list {
		if list[i].Outcome != invitation.NoOutcome { // older members also send the callers of live invitations
			c.table.Import(c.store.Entry(&list[i]), func(string) bool { return false })
		}
	}
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the other node could not read the outcomes")
	}
	return &peerpb.OutcomesHeard{}, nil
}
