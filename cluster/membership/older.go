package membership

import (
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// A node that is too old never enters the gossip here, so memberlist does not notice when it stops. This file keeps
// track of such nodes, because their cluster may still serve this node's users.

const (
	// maxOlder is how many older nodes are tracked. One that answers is enough to show that their cluster still runs.
	maxOlder = 16
	// maxOlderMissed is how many pings in a row an older node may miss before it counts as stopped.
	maxOlderMissed = 5
)

type olderNode struct {
	member cluster.Member // never changes
	missed int            // pings in a row; guarded by Membership.mu
}

// Older returns some of the nodes that Config.TooOld has rejected, that own shards in their own cluster, and that
// still answer. They are sorted by name. A node is dropped from the result about 5 s after it has stopped.
func (m *Membership) Older() []cluster.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	var members []cluster.Member
	for _, o := range m.older {
		members = append(members, o.member)
	}
	slices.SortFunc(members, func(a, b cluster.Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}

// checkRelease returns a *refusal if a node is too old, and then tracks that node.
func (m *Membership) checkRelease(gossip string, member cluster.Member) error {
	err := m.config.TooOld(member)
	if err == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	ownsShards := member.Lifecycle == cluster.Serving || member.Lifecycle == cluster.Draining
	if known := m.older[gossip]; known != nil {
		known.missed = 0 // it may be too far away to answer a ping in time
	} else if ownsShards && len(m.older) < maxOlder {
		m.older[gossip] = &olderNode{member: member}
		signal(m.metOlder)
	}
	return refuse("release", "%v", err)
}

// watchOlder pings the older nodes for as long as there are any.
func (m *Membership) watchOlder() {
	for {
		var again <-chan time.Time
		met := m.metOlder
		if len(m.Older()) > 0 {
			again, met = time.After(reprobeInterval), nil
		}
		select {
		case <-m.ctx.Done():
			return
		case <-met:
		case <-again:
			m.pingOlder()
		}
	}
}

// pingOlder pings each older node once, and forgets the nodes that have missed too many pings.
func (m *Membership) pingOlder() {
	m.mu.Lock()
	nodes := maps.Clone(m.older)
	m.mu.Unlock()
	var pings sync.WaitGroup
	for gossip, o := range nodes {
		pings.Go(func() {
			answers := m.answersPing(gossip, o.member.Gossip)
			m.mu.Lock()
			defer m.mu.Unlock()
			o.missed++
			if answers {
				o.missed = 0
			}
			if o.missed >= maxOlderMissed {
				delete(m.older, gossip)
			}
		})
	}
	pings.Wait()
}

// answersPing sends memberlist's own ping, and waits for the probe timeout.
func (m *Membership) answersPing(gossip, address string) bool {
	udp, err := net.ResolveUDPAddr("udp", address) // an IP:port, so nothing is looked up
	if err == nil {
		_, err = m.list.Ping(gossip, udp)
	}
	return err == nil
}
