package membership

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

const (
	// maxTargets is how many addresses are joined in parallel. If other nodes already serve, it also limits the addresses
	// that one round tries.
	maxTargets = 5
	// lookup is the timeout for looking up all seeds.
	lookup = 5 * time.Second
)

// Seeds is the result of the last round of joining.
type Seeds struct {
	// Rounds counts the rounds since the start.
	Rounds int
	// Rejected are the addresses of seeds that answered but cannot be joined: their gossip keys, cluster name, number of
	// shards or protocol versions differ from this node's, or they are other programs.
	Rejected []string
	// OnlySelf reports that all seeds were looked up, and that their only address is this node's own.
	OnlySelf bool
}

// Seeds returns the result of the last round of joining.
func (m *Membership) Seeds() Seeds {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seeds
}

// join keeps joining other nodes: often while no other node serves or after a member was lost, otherwise rarely.
//
// A draining node joins nobody, because its seeds may already lead to the cluster that replaces its own. After a
// partition the serving members join the draining node.
func (m *Membership) join() {
	backoff := time.Duration(0) // 0 while another node serves
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-m.alone:
			if backoff != 0 {
				continue // already retrying
			}
		case <-m.joinNow:
		case <-timer.C:
		}
		if m.Self().Lifecycle < cluster.Draining {
			m.joinOnce()
		}
		wait := m.rejoinInterval()
		if m.othersServe() {
			backoff = 0
		} else {
			backoff = min(max(2*backoff, firstJoin), wait)
			wait = backoff
		}
		timer.Reset(wait*3/4 + rand.N(wait/2+1))
	}
}

// rejoinInterval returns the time until the next round. It is short after a loss, because calls wait for the end of a
// partition, and grows with the time since the loss. It is also short while this node is joining, because clients wait
// for that.
func (m *Membership) rejoinInterval() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := m.config.Timing.Rejoin
	wait := longest
	if m.roster.self.Lifecycle == cluster.Joining {
		wait = 0
	}
	for _, lostAt := range m.roster.lost {
		wait = min(wait, time.Since(lostAt)/20)
	}
	return max(wait, longest/10)
}

// othersServe reports whether another member serves. Such a member's list has all other members.
func (m *Membership) othersServe() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.roster.others {
		if !e.dead && e.member.Lifecycle == cluster.Serving {
			return true
		}
	}
	return false
}

// joinOnce tries the addresses of seeds and lost members that are not in the gossip, until another member serves.
func (m *Membership) joinOnce() {
	ctx, cancel := context.WithTimeout(m.ctx, lookup)
	seeds, err := addresses(ctx, m.config.Resolver, m.config.Seeds)
	cancel()
	if err != nil && m.ctx.Err() == nil {
		m.once.Log(slog.LevelWarn, "seeds "+err.Error(), "failed to look up seeds", slog.Any("error", err))
	}
	m.mu.Lock()
	targets := slices.Concat(seeds, m.roster.lostAddresses(time.Now()))
	m.mu.Unlock()
	targets = slices.DeleteFunc(targets, m.hasMember)
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	if m.othersServe() {
		targets = targets[:min(len(targets), maxTargets)]
	}
	var rejected []string
	for some := range slices.Chunk(targets, maxTargets) {
		for _, address := range m.joinAll(some) {
			if slices.Contains(seeds, address) {
				rejected = append(rejected, address)
			}
		}
		if m.ctx.Err() != nil || m.othersServe() {
			break
		}
	}
	slices.Sort(rejected)
	m.mu.Lock()
	defer m.mu.Unlock()
	onlySelf := err == nil && slices.Equal(seeds, []string{m.roster.self.Gossip})
	m.seeds = Seeds{Rounds: m.seeds.Rounds + 1, Rejected: rejected, OnlySelf: onlySelf}
}

// hasMember reports whether an address belongs to this node or to a node in the gossip.
func (m *Membership) hasMember(address string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if address == m.roster.self.Gossip {
		return true
	}
	for _, e := range m.roster.others {
		if e.member.Gossip == address && e.inGossip() {
			return true
		}
	}
	return false
}

// joinAll joins several addresses in parallel, because each attempt can take seconds. It returns the addresses of nodes
// that answered but cannot be joined.
func (m *Membership) joinAll(targets []string) (rejected []string) {
	var mu sync.Mutex
	var running sync.WaitGroup
	for _, address := range targets {
		running.Go(func() {
			_, err := m.list.Join([]string{address})
			switch {
			case err == nil || m.ctx.Err() != nil:
			case isRejection(err):
				m.once.Log(slog.LevelWarn, "rejected "+address,
					"a node answers, but cannot be joined: compare its gossip keys, cluster name and version with this node's",
					slog.String("gossip", address), slog.Any("error", err))
				mu.Lock()
				defer mu.Unlock()
				rejected = append(rejected, address)
			default:
				m.once.Log(slog.LevelInfo, "join "+address, "failed to join a node; retrying",
					slog.String("gossip", address), slog.Any("error", err))
			}
		})
	}
	running.Wait()
	return rejected
}

// rejectionTexts are parts of memberlist's errors about nodes that answered; it has no error values for them.
var rejectionTexts = []string{
	errRefused.Error(),                // another cluster, number of shards or protocol version
	"no installed keys could decrypt", // other keys
	"encryption is not configured",    // keys there, none here
	"remote state is not encrypted",   // keys here, none there
	"received invalid msgType",        // another program
}

// isRejection reports whether joining failed because the node that answered does not belong to the cluster.
func isRejection(err error) bool {
	return slices.ContainsFunc(rejectionTexts, func(part string) bool { return strings.Contains(err.Error(), part) })
}
