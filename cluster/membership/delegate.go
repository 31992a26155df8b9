package membership

import (
	"errors"
	"log/slog"

	"github.com/hashicorp/memberlist"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

// These are the callbacks of memberlist. It holds a lock while it calls them, so they must not call memberlist or wait.

// delegate returns this node's metadata, and receives messages.
type delegate Membership

var _ memberlist.Delegate = (*delegate)(nil)

func (d *delegate) NodeMeta(int) []byte {
	m := (*Membership)(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	data, err := encodeMeta(m.config.place(), m.roster.self)
	if err != nil { // cannot happen: Start has encoded it, and only the lifecycle has changed
		m.config.Logger.Error("failed to encode this node's metadata", slog.Any("error", err))
	}
	return data
}

func (d *delegate) NotifyMsg(data []byte)           { (*Membership)(d).receive(data) }
func (*delegate) GetBroadcasts(int, int) [][]byte   { return nil }
func (*delegate) LocalState(bool) []byte            { return nil }
func (*delegate) MergeRemoteState(_ []byte, _ bool) {}

// events receives the changes of nodes.
type events Membership

var _ memberlist.EventDelegate = (*events)(nil)

func (e *events) NotifyJoin(n *memberlist.Node)   { (*Membership)(e).nodeChanged(n) }
func (e *events) NotifyUpdate(n *memberlist.Node) { (*Membership)(e).nodeChanged(n) }
func (e *events) NotifyLeave(n *memberlist.Node)  { (*Membership)(e).nodeLeft(n.Name) }

// nodeChanged handles a new or changed node.
func (m *Membership) nodeChanged(n *memberlist.Node) {
	if n.Name == m.gossip {
		return
	}
	member, err := decodeMeta(m.config.place(), n.Name, n.Address(), n.Meta)
	if err != nil {
		return // NotifyAlive has rejected it
	}
	m.mu.Lock()
	changed := m.roster.set(n.Name, member)
	if changed {
		m.roster.noteChange()
	}
	m.mu.Unlock()
	if changed {
		signal(m.changed)
	}
}

// admission rejects nodes that do not belong to the cluster.
type admission Membership

var (
	_ memberlist.AliveDelegate = (*admission)(nil)
	_ memberlist.MergeDelegate = (*admission)(nil)
)

// NotifyAlive rejects a node that does not belong to the cluster.
func (a *admission) NotifyAlive(n *memberlist.Node) error {
	_, err := (*Membership)(a).admit(n)
	return err
}

// NotifyMerge refuses to compare lists with a node of another cluster, and with a node whose list has only nodes that
// would be rejected.
func (a *admission) NotifyMerge(nodes []*memberlist.Node) error {
	var first error
	suitable := false
	for _, n := range nodes {
		if n.State != memberlist.StateAlive && n.State != memberlist.StateSuspect || n.Name == a.gossip {
			continue
		}
		cause, err := (*Membership)(a).admit(n)
		if cause == "cluster" || cause == "shards" {
			return err
		}
		suitable = suitable || err == nil
		if first == nil {
			first = err
		}
	}
	if suitable {
		return nil
	}
	return first
}

// admit logs and returns the reason why a node is rejected.
func (m *Membership) admit(n *memberlist.Node) (cause string, err error) {
	if n.Name == m.gossip {
		return "", nil
	}
	member, err := decodeMeta(m.config.place(), n.Name, n.Address(), n.Meta)
	if err == nil {
		err = m.checkRelease(n.Name, member)
	}
	if err == nil {
		return "", nil
	}
	r := new(refusal)
	errors.As(err, &r)
	m.mu.Lock()
	m.stats.Refusals++
	m.mu.Unlock()
	logRefusal(m.once, r, member, n)
	return r.cause, err
}

func logRefusal(once *logsample.Logger, r *refusal, member cluster.Member, n *memberlist.Node) {
	once.Log(slog.LevelWarn, "refused "+r.cause+" "+n.Name, "node refused: it does not belong to this cluster",
		slog.String("node", member.Name), slog.String("gossip", n.Address()), slog.String("reason", r.text))
}
