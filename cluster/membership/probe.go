package membership

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

const (
	// helpers is how many other members are asked to probe a member.
	helpers = 3
	// maxMissed is how many rounds of probes a member may miss before it counts as dead. extraMissed is how many more
	// rounds it may miss while this node may be slow itself. A round does not count if this node was late by more than
	// maxLate. maxRounds limits all rounds, including the ones that do not count.
	maxMissed   = 3
	extraMissed = 2
	maxRounds   = 8
	maxLate     = 100 * time.Millisecond
	// maxHelping is how many probe requests are handled at once; further ones are dropped, and the sender has two other
	// helpers.
	maxHelping = 16
)

// errContested is the evidence against a member whose name another node claims, too.
var errContested = errors.New("another node has this name")

// Evidence reports a sign that a member is dead: a connection that was refused or that broke. The member is probed at
// once, and removed from the view if it cannot be reached. boot is the member's boot number, and 0 means the boot in
// the view. Evidence does not wait, and may be called often.
func (m *Membership) Evidence(name string, boot uint64, cause error) {
	m.mu.Lock()
	gossip, ok := m.roster.find(name, boot)
	m.mu.Unlock()
	if ok {
		m.startProbe(gossip, cause)
	}
}

// startProbe probes a node, unless a probe of it is running.
func (m *Membership) startProbe(gossip string, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossip]
	if e == nil || m.probing[gossip] || m.ctx.Err() != nil {
		return
	}
	m.probing[gossip] = true
	address := e.member.Gossip
	m.running.Go(func() {
		alive := m.probe(gossip, address)
		if m.ctx.Err() == nil {
			m.finishProbe(gossip, alive, cause)
		}
	})
}

// probe reports whether a node answers this node or one of a few helpers. A node that gets no CPU time looks dead, so
// it may miss one round. It may miss more rounds while this node may be slow itself, which is the case if memberlist's
// health score says so or if the round took longer than its timeouts.
func (m *Membership) probe(gossip, address string) bool {
	pong := m.nextPong(gossip) // shared by all rounds, so that a late pong counts, too
	for round, silent := 0, 0; silent < maxMissed+min(m.list.GetHealthScore(), extraMissed) && round < maxRounds; round++ {
		began := time.Now()
		alive, timeout := m.probeOnce(gossip, address, pong)
		if alive {
			return true
		}
		if time.Since(began) < timeout+maxLate {
			silent++
		}
	}
	return false
}

// probeOnce is one round of probe. It also returns how long the round was allowed to take.
func (m *Membership) probeOnce(gossip, address string, pong <-chan struct{}) (alive bool, timeout time.Duration) {
	number, answers, asked, furthest := m.askHelpers(gossip, address)
	defer m.removeQuestion(number)
	// The request travels to the helper and back. The helper's own ping is assumed to take no longer than a detour through
	// this node would.
	timeout = 2*m.config.Timing.ProbeTimeout + 2*furthest + m.roundTripTo(gossip)
	late := time.NewTimer(timeout)
	defer late.Stop()
	if m.ping(gossip, address, pong) {
		return true, timeout
	}
	for range asked {
		select {
		case reached := <-answers:
			if reached {
				return true, timeout
			}
		case <-pong:
			return true, timeout
		case <-late.C:
			return false, timeout
		case <-m.ctx.Done():
			return true, timeout // this node stops: the result is ignored
		}
	}
	return false, timeout
}

// ping sends a direct probe, and waits for the measured round trip plus the probe timeout. pong is the result of
// nextPong. If it is nil, ping uses memberlist's ping, which waits for the probe timeout only.
func (m *Membership) ping(gossip, address string, pong <-chan struct{}) bool {
	m.mu.Lock()
	m.stats.Probes++
	m.mu.Unlock()
	if pong == nil {
		return m.answersPing(gossip, address)
	}
	m.sendPing(memberlist.Address{Addr: address, Name: gossip})
	late := time.NewTimer(m.config.Timing.ProbeTimeout + m.roundTripTo(gossip))
	defer late.Stop()
	select {
	case <-pong:
		return true
	case <-late.C:
	case <-m.ctx.Done():
	}
	return false
}

// finishProbe handles the result of a probe.
func (m *Membership) finishProbe(gossip string, alive bool, cause error) {
	m.mu.Lock()
	delete(m.probing, gossip)
	if e := m.roster.others[gossip]; e != nil && !alive && m.spares(e) {
		m.stats.Spared++
		m.mu.Unlock()
		return
	}
	changed := m.roster.setDead(gossip, !alive)
	switch {
	case changed && alive:
		m.stats.Revivals++
	case changed:
		m.stats.Verdicts++
	}
	var owner cluster.Member // the member that holds a contested name
	if e := m.roster.others[gossip]; e != nil && alive && errors.Is(cause, errContested) {
		owner = e.member
	}
	m.mu.Unlock()
	switch {
	case changed && alive:
		m.config.Logger.Info("member answers again", slog.String("gossip", gossip))
	case changed:
		m.config.Logger.Warn("member does not answer", slog.String("gossip", gossip), slog.Any("evidence", cause))
	case owner.Name == m.config.Name && owner.Boot < m.config.Boot:
		m.nameTaken(gossip, owner.Lifecycle)
	case owner.Name != "":
		m.once.Log(slog.LevelWarn, "name "+gossip, "a node claims a name that is in use, and is ignored",
			slog.String("member", owner.Name), slog.String("in_use_by", gossip))
	}
	if changed {
		signal(m.changed)
	}
}

// nameTaken handles an answer from an earlier node that has this node's name. That node may be about to stop, for
// example in a pod that was deleted by force. So the conflict is reported only after Config.NameTimeout, and only once.
// It is never reported while that node drains.
func (m *Membership) nameTaken(gossip string, owner cluster.Lifecycle) {
	m.mu.Lock()
	first, told := m.nameTakenAt.IsZero(), m.conflict
	if first {
		m.nameTakenAt = time.Now()
	}
	waits := owner >= cluster.Draining || time.Since(m.nameTakenAt) < m.config.NameTimeout
	m.conflict = told || !waits
	m.mu.Unlock()
	if waits && first {
		m.config.Logger.Warn("name in use: waiting for the other node with this name to end",
			slog.String("in_use_by", gossip), slog.Duration("timeout", m.config.NameTimeout))
	}
	if waits || told {
		return
	}
	err := fmt.Errorf("membership: the name %s is in use by %s, which answers: give this node another name, or "+
		"stop that one",
		m.config.Name, gossip)
	m.config.Logger.Error("name conflict: this node is not a member of the cluster", slog.Any("error", err))
	if m.config.OnConflict != nil {
		m.config.OnConflict(err)
	}
}

// probeAgain probes dead members, and members whose name is contested.
func (m *Membership) probeAgain() {
	m.mu.Lock()
	judged := m.roster.deadNodes()
	_, contested := m.roster.members()
	m.mu.Unlock()
	for _, gossip := range judged {
		m.startProbe(gossip, errors.New("judged before"))
	}
	for _, gossip := range contested {
		m.startProbe(gossip, errContested)
	}
}

// askHelpers asks some other members to probe a node, and returns how many it asked and the longest round trip to them.
func (m *Membership) askHelpers(
	gossip, address string,
) (number uint64, answers chan bool, asked int, furthest time.Duration) {
	m.mu.Lock()
	m.asked++
	number = m.asked
	answers = make(chan bool, helpers)
	m.waiting[number] = answers
	from := m.roster.self.Gossip
	var others []memberlist.Address
	for name, e := range m.roster.others {
		if name != gossip && !e.dead {
			others = append(others, memberlist.Address{Addr: e.member.Gossip, Name: name})
		}
	}
	m.mu.Unlock()
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for _, other := range others[:min(len(others), helpers)] {
		err := m.send(other, &peerpb.GossipMessage{Message: &peerpb.GossipMessage_Probe{Probe: &peerpb.Probe{
			Number: number, GossipName: gossip, GossipAddress: address, FromName: m.gossip, FromAddress: from,
		}}})
		if err == nil {
			asked++
			furthest = max(furthest, m.roundTripTo(other.Name))
		}
	}
	return number, answers, asked, furthest
}

func (m *Membership) removeQuestion(number uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.waiting, number)
}

func (m *Membership) send(to memberlist.Address, message *peerpb.GossipMessage) error {
	data, err := proto.Marshal(message)
	if err != nil {
		return fmt.Errorf("membership: encode a message: %w", err)
	}
	return m.list.SendToAddress(to, data)
}

// receive handles a message of another node. It keeps no reference to data.
func (m *Membership) receive(data []byte) {
	if !m.opened.Load() {
		return
	}
	var message peerpb.GossipMessage
	if len(data) > 2*maxMeta || proto.Unmarshal(data, &message) != nil {
		m.once.Log(slog.LevelWarn, "gossip message", "gossip: dropped a malformed message")
		return
	}
	switch p := message.GetMessage().(type) {
	case *peerpb.GossipMessage_Ping:
		m.answerPing(p.Ping)
	case *peerpb.GossipMessage_Pong:
		m.receivePong(p.Pong)
	case *peerpb.GossipMessage_Probe:
		m.answerProbe(p.Probe)
	case *peerpb.GossipMessage_ProbeAnswer:
		m.mu.Lock()
		answers := m.waiting[p.ProbeAnswer.GetNumber()]
		m.mu.Unlock()
		select {
		case answers <- p.ProbeAnswer.GetReached(): // a nil channel if the request is over
		default:
		}
	case *peerpb.GossipMessage_Connections:
		m.mu.Lock()
		defer m.mu.Unlock()
		if e := m.roster.others[p.Connections.GetFromName()]; e != nil {
			e.connections, e.countedAt = int(p.Connections.GetCount()), time.Now()
		}
	}
}

// answerProbe probes a node for another member. It probes only known nodes, so that it cannot be used to send packets
// elsewhere.
func (m *Membership) answerProbe(p *peerpb.Probe) {
	m.mu.Lock()
	defer m.mu.Unlock()
	target, asker := m.roster.others[p.GetGossipName()], m.roster.others[p.GetFromName()]
	if asker == nil || m.helping >= maxHelping || m.ctx.Err() != nil {
		return
	}
	to := memberlist.Address{Addr: asker.member.Gossip, Name: p.GetFromName()}
	address := ""
	if target != nil {
		address = target.member.Gossip
	}
	m.helping++
	m.running.Go(func() {
		reached := address != "" && m.ping(p.GetGossipName(), address, m.nextPong(p.GetGossipName()))
		// If the answer is lost, the sender still has other helpers.
		_ = m.send(to, &peerpb.GossipMessage{Message: &peerpb.GossipMessage_ProbeAnswer{
			ProbeAnswer: &peerpb.ProbeAnswer{Number: p.GetNumber(), Reached: reached},
		}})
		m.mu.Lock()
		m.helping--
		m.mu.Unlock()
	})
}
