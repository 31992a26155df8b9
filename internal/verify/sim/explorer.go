package sim

import (
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Small is a small world, of which [Explore] visits every state. Messages within a node, and between a phone and its
// node, arrive at once; messages between nodes arrive in every order. Time passes only when no message is in flight.
type Small struct {
	Nodes  int
	Phones []SmallPhone
	Calls  []SmallCall
	Back   []int // nodes to which disconnected phones may reconnect
	Single bool  // a user may be logged in on one device only
	AtOnce bool  // the calls ring in the first state, and users answer before time passes

	Faults int // the maximum number of the following faults
	Loss   bool
	Double bool
	Crash  []int // nodes that may crash
	Break  []int // phones that may lose their connection

	Mutant Mutant
}

// SmallPhone is a phone that connects to a node: before the first state, or at any time if it is late.
type SmallPhone struct {
	User invitation.User
	Name invitation.Device
	Node int
	Late bool
}

// SmallCall is a call, and what its users may do, at any time.
type SmallCall struct {
	From                   int // index in Phones
	To                     invitation.User
	Accept, Refuse, Cancel bool
	Group                  bool // it is sent together with the other calls of the group
}

// smallTimers are short, so that little else happens meanwhile.
var smallTimers = invitation.Timers{
	NoResponse: 3 * time.Second, Expire: 8 * time.Second, AcceptWindow: 4 * time.Second, Grace: 6 * time.Second,
	Linger: 20 * time.Second,
}

// farAhead is how far in the future a deadline must be for the explorer to ignore it. Without this limit there would
// always be a next deadline, because homes register again every 10 minutes.
const farAhead = 5 * time.Minute

// Limits of a small world.
const (
	maxNodes    = 4
	maxCalls    = 2
	maxUnderway = 26
)

// state is a state of a small world. Its parts are indexes in the explorer's stores.
type state struct {
	now      Time
	nodes    [maxNodes]uint32 // 0: crashed
	people   uint32
	faults   int                 // that may still happen
	underway [maxUnderway]uint32 // messages between nodes, ascending; 0: none
}

// people is the state of all phones, with everything that their users were told.
type people struct {
	phones      []handset
	calls       []*call
	connections uint64
	faults      int
	apart       bool
	did         [maxCalls]did
}

// did records what the caller has done for a call of the world.
type did struct {
	sent     int // index in calls, from 1; 0: not sent
	canceled bool
}

// move is something that may happen in a state, at one node at most.
type move struct {
	kind moveKind
	node int8 // -1: at none
	b    int8
	a    uint32
}

type moveKind uint8

const (
	passes   moveKind = iota // time passes until the next timer is due
	arrives                  // message a arrives
	loses                    // message a is lost
	doubles                  // message a arrives, and stays in flight
	connects                 // phone b connects to the node; a is its pending reconnect, 0 for a first login
	isDue                    // the timer of the node's machine a
	sends                    // call a is sent
	cancels                  // call a is canceled
	accepts                  // phone b accepts call a
	refuses                  // phone b refuses call a
	breaks                   // phone a loses its connection
	crashes                  // the node crashes
)

// stepKey is a move with everything that its effect depends on.
type stepKey struct {
	move
	now          Time
	up           [maxNodes]bool
	site, people uint32
}

type stepResult struct {
	site, people uint32
	posted       []uint32
	failure      Failure
}

// explorer visits the states of a small world. It computes the effect of each move on each state of a node only once.
type explorer struct {
	*Small
	world    *World
	encoder  encoder
	sites    store[node]
	people   store[people]
	arrivals store[arrival]
	steps    map[stepKey]stepResult
	timers   map[uint32][]Time // deadlines of the machines, by state of a node
	buffer   []byte

	did    [maxCalls]did
	atOnce []arrival // messages within the current node, or to its phones
	posted []arrival // messages to other nodes
}

// store keeps each distinct value of one type that occurs in the states, once.
type store[T any] struct {
	numbers map[string]uint32
	values  []*T
}

func put[T any](x *explorer, s *store[T], v *T) uint32 {
	clear(x.encoder.seen)
	x.buffer = x.encoder.encode(x.buffer[:0], layoutFor[T](), unsafe.Pointer(v))
	n, known := s.numbers[string(x.buffer)]
	if !known {
		if s.numbers == nil {
			s.numbers, s.values = map[string]uint32{}, []*T{nil}
		}
		n = uint32(len(s.values))
		s.numbers[string(x.buffer)] = n
		s.values = append(s.values, copied(v))
	}
	return n
}

// post accepts a message of a machine or phone.
func (x *explorer) post(local bool, a arrival) {
	if _, unknown := a.(script); unknown {
		panic("sim: the explorer cannot copy a script")
	}
	if local {
		x.atOnce = append(x.atOnce, a)
	} else {
		x.posted = append(x.posted, a)
	}
}

// load sets the world to the state of the phones and of one node. A site of -1 selects no node.
func (x *explorer) load(s *state, site int8) {
	w := x.world
	w.now = s.now
	for i, n := range w.nodes {
		if i == int(site) {
			*n = *copied(x.sites.values[s.nodes[i]])
		}
		n.up = s.nodes[i] != 0
	}
	all := copied(x.people.values[s.people])
	for i, p := range w.phones {
		*p = all.phones[i]
		p.Now = s.now
	}
	w.calls, w.connections, w.faults, w.apart, x.did = all.calls, all.connections, all.faults, all.apart, all.did
}

// save returns the index of the current state of the phones.
func (x *explorer) save() uint32 {
	w := x.world
	all := people{calls: w.calls, connections: w.connections, faults: w.faults, apart: w.apart, did: x.did}
	for _, p := range w.phones {
		phone := *p.Phone
		phone.Now = 0 // set before each step
		h := *p
		h.Phone = &phone
		all.phones = append(all.phones, h)
	}
	return put(x, &x.people, &all)
}

// step computes the effect of a move on its node and on the phones.
func (x *explorer) step(s *state, m move) stepResult {
	key := stepKey{move: m, now: s.now, people: s.people}
	for i := range x.world.nodes {
		key.up[i] = s.nodes[i] != 0
	}
	if m.node >= 0 {
		key.site = s.nodes[m.node]
	}
	if r, known := x.steps[key]; known {
		return r
	}
	x.load(s, m.node)
	x.begin(m)
	for n := 0; len(x.atOnce) > 0 && x.world.failure.Kind == ""; n++ {
		a := x.atOnce[0]
		x.atOnce = x.atOnce[1:]
		a.arrive(x.world)
		if n > 1000 {
			x.world.fail(Endless, "within a node")
		}
	}
	r := stepResult{people: x.save(), failure: x.world.failure}
	if m.node >= 0 && x.world.nodes[m.node].up {
		r.site = put(x, &x.sites, x.world.nodes[m.node])
	}
	for i := range x.posted {
		r.posted = append(r.posted, put(x, &x.arrivals, &x.posted[i]))
	}
	x.atOnce, x.posted = nil, nil
	x.steps[key] = r
	return r
}

// begin starts the effect of a move.
func (x *explorer) begin(m move) {
	w := x.world
	call := func() *call { return w.calls[x.did[m.a].sent-1] }
	switch m.kind {
	case arrives, doubles:
		(*x.arrivals.values[m.a]).arrive(w)
	case connects:
		if p := w.phones[m.b]; p.node == nil && !p.Over {
			p.connectTo(w.nodes[m.node])
		}
	case isDue:
		n := w.nodes[m.node]
		if int(m.a) < len(n.Homes) {
			h := n.Homes[m.a]
			w.log("timer of %s/%s on %s", h.Key.User, h.Key.Name, n.name())
			n.AtHome(h, h.Machine.Update)
			return
		}
		v := n.Invitations[int(m.a)-len(n.Homes)]
		w.log("timer of an invitation on %s", n.name())
		n.AtInvitation(v, v.Machine.Update)
	case sends:
		for i, c := range x.Calls {
			switch {
			case c.Group && x.Calls[m.a].Group:
				x.did[i].sent = len(w.calls) + 1
				w.sendIn("group", w.phones[c.From], c.To, smallTimers)
			case i == int(m.a):
				x.did[i].sent = len(w.calls) + 1
				w.send(w.phones[c.From], c.To, smallTimers)
			}
		}
	case cancels:
		x.did[m.a].canceled = true
		call().cancel()
	case accepts, refuses:
		w.phones[m.b].answer(call(), m.kind == refuses)
	case breaks:
		w.apart = true
		w.phones[m.a].disconnect(0, 0)
	case crashes:
		w.nodes[m.node].crash()
		for _, n := range w.nodes {
			if n.up {
				x.post(false, memberCheck{n})
			}
		}
	case passes, loses: // no machine is involved
	}
}

// next returns the state after a move.
func (x *explorer) next(s state, m move) (state, Failure) {
	switch m.kind {
	case passes:
		s.now = x.due(&s)
		return s, x.judgeTime(&s)
	case loses:
		x.world.log("LOST: %s", x.describe(m.a))
		s.remove(m.a)
		s.faults--
		return s, Failure{}
	case doubles, breaks, crashes:
		s.faults--
	case arrives, connects:
		s.remove(m.a)
	case isDue, sends, cancels, accepts, refuses:
	}
	if m.kind == connects {
		s.now++ // messages sent before are older than the connection
	}
	r := x.step(&s, m)
	s.people = r.people
	if m.node >= 0 {
		s.nodes[m.node] = r.site
	}
	if m.kind == crashes {
		for i := 0; i < maxUnderway && s.underway[i] != 0; {
			if x.to(s.underway[i]) == m.node {
				s.remove(s.underway[i])
			} else {
				i++
			}
		}
	}
	for _, a := range r.posted {
		if to := x.to(a); to < 0 || s.nodes[to] != 0 {
			s.add(a)
		}
	}
	return s, r.failure
}

// to returns the node at which a message arrives, -1 if it may be any.
func (x *explorer) to(number uint32) int8 {
	switch a := (*x.arrivals.values[number]).(type) {
	case messageArrives:
		return int8(slices.Index(x.world.nodes, a.at))
	case lossArrives:
		return int8(slices.Index(x.world.nodes, a.at))
	case memberCheck:
		return int8(slices.Index(x.world.nodes, a.node))
	}
	return -1
}

// add adds a message that is in flight.
func (s *state) add(a uint32) {
	i := slices.Index(s.underway[:], 0)
	if i < 0 {
		panic("sim: more is on its way than there is room for")
	}
	for ; i > 0 && s.underway[i-1] > a; i-- {
		s.underway[i] = s.underway[i-1]
	}
	s.underway[i] = a
}

// remove removes a message that was in flight; 0: none.
func (s *state) remove(a uint32) {
	if a == 0 {
		return
	}
	i := slices.Index(s.underway[:], a)
	copy(s.underway[i:], s.underway[i+1:])
	s.underway[maxUnderway-1] = 0
}

// moves returns all moves that are possible in a state.
func (x *explorer) moves(s *state) []move {
	var all []move
	for i, a := range s.underway {
		if a == 0 {
			break
		}
		if i > 0 && s.underway[i-1] == a {
			continue
		}
		if p, connecting := (*x.arrivals.values[a]).(phoneArrives); connecting {
			for _, n := range x.Back {
				if s.nodes[n] != 0 {
					all = append(all, move{connects, int8(n), int8(slices.Index(x.world.phones, p.phone)), a})
				}
			}
			continue
		}
		all = append(all, move{kind: arrives, node: x.to(a), a: a})
		if _, message := (*x.arrivals.values[a]).(messageArrives); message && s.faults > 0 {
			if x.Loss {
				all = append(all, move{kind: loses, node: -1, a: a})
			}
			if x.Double {
				all = append(all, move{kind: doubles, node: x.to(a), a: a})
			}
		}
	}
	for i, number := range s.nodes {
		if number == 0 {
			continue
		}
		for j, at := range x.deadlines(number) {
			if at != 0 && at <= s.now {
				all = append(all, move{kind: isDue, node: int8(i), a: uint32(j)})
			}
		}
	}
	users := x.userMoves(s)
	if at := x.due(s); len(all) == 0 && at != 0 && at < s.now.Add(farAhead) && !(x.AtOnce && len(users) > 0) {
		all = append(all, move{kind: passes, node: -1})
	}
	return x.faultMoves(s, append(all, users...))
}

// due returns when the next timer is due, rounded up to a microsecond, so that all timers within that microsecond can
// fire in any order. It returns 0 if there is no timer.
func (x *explorer) due(s *state) (at Time) {
	for _, number := range s.nodes {
		if number != 0 {
			for _, d := range x.deadlines(number) {
				at = mono.Earliest(at, d)
			}
		}
	}
	return (at + Time(time.Microsecond) - 1) / Time(time.Microsecond) * Time(time.Microsecond)
}

// deadlines returns the deadlines of a node's machines.
func (x *explorer) deadlines(site uint32) []Time {
	all, known := x.timers[site]
	if !known {
		n := x.sites.values[site]
		for _, h := range n.Homes {
			all = append(all, h.Machine.Deadline())
		}
		for _, v := range n.Invitations {
			all = append(all, v.Machine.Deadline())
		}
		x.timers[site] = all
	}
	return all
}

// userMoves returns what users may do.
func (x *explorer) userMoves(s *state) (all []move) {
	now := x.people.values[s.people]
	at := func(phone int) int8 { return int8(slices.Index(x.world.nodes, now.phones[phone].node)) }
	for i, p := range x.Phones {
		if p.Late && now.phones[i].loggedInAt == 0 && s.nodes[p.Node] != 0 {
			all = append(all, move{kind: connects, node: int8(p.Node), b: int8(i)})
		}
	}
	for i, c := range x.Calls {
		if now.did[i].sent == 0 {
			all = append(all, move{kind: sends, node: at(c.From), a: uint32(i)})
			continue
		}
		id := now.calls[now.did[i].sent-1].id
		if l := now.phones[c.From].outgoing(id); c.Cancel && !now.did[i].canceled && l != nil && !l.Local.State().Terminal() {
			all = append(all, move{kind: cancels, node: at(c.From), a: uint32(i)})
		}
		for j := range now.phones {
			p := &now.phones[j]
			l := p.Line(id, invitation.Callee)
			if l == nil || l.Remote.State() != invitation.RemoteInvitationReceived || p.Awaits(protocol.Accept, id) ||
				p.Awaits(protocol.Refuse, id) {
				continue
			}
			if c.Accept {
				all = append(all, move{accepts, at(j), int8(j), uint32(i)})
			}
			if c.Refuse {
				all = append(all, move{refuses, at(j), int8(j), uint32(i)})
			}
		}
	}
	return all
}

// faultMoves adds the faults that may happen.
func (x *explorer) faultMoves(s *state, all []move) []move {
	if s.faults == 0 {
		return all
	}
	for _, n := range x.Crash {
		if s.nodes[n] != 0 {
			all = append(all, move{kind: crashes, node: int8(n)})
		}
	}
	for _, p := range x.Break {
		if x.people.values[s.people].phones[p].node != nil {
			all = append(all, move{kind: breaks, node: -1, a: uint32(p)})
		}
	}
	return all
}

// judgeTime finds phones that should have been told by now how a call ended.
func (x *explorer) judgeTime(s *state) Failure {
	x.load(s, -1)
	w := x.world
	w.log("time passes")
	for _, c := range w.calls {
		for _, p := range w.phones {
			if part := c.parts[p]; part != nil && part.Open() && w.now > w.latest(c, part) {
				w.fail(Late, "%s/%s was not told how %v ended", p.User, p.Device, c.id)
			}
			if x.Faults == 0 && (p.Awaits(protocol.Accept, c.id) || p.Awaits(protocol.Refuse, c.id)) {
				w.fail(Late, "%s/%s has no answer", p.User, p.Device)
			}
		}
	}
	return w.failure
}

// judgeRest checks a state in which nothing happens by itself.
func (x *explorer) judgeRest(s *state) Failure {
	x.load(s, -1)
	for i, n := range x.world.nodes {
		if s.nodes[i] != 0 {
			*n = *x.sites.values[s.nodes[i]]
		} else {
			n.Homes, n.Invitations = nil, nil
		}
	}
	x.world.judgeAll()
	return x.world.failure
}

func (x *explorer) describe(a uint32) string {
	if m, ok := (*x.arrivals.values[a]).(messageArrives); ok {
		return describe(m.message)
	}
	return fmt.Sprintf("%T", *x.arrivals.values[a])
}
