package sim

import (
	"hash/maphash"
	"io"
	"slices"
	"time"
	"unsafe"
)

// Explored is the result of exploring a small world.
type Explored struct {
	States, Moves, Rests int
	Closed               bool // all states were visited
	Failure              Failure

	explorer *explorer
	first    state
	way      []move // the moves that lead to the failure
}

// waypoint is the first move that led to a state.
type waypoint struct {
	from uint32
	by   move
}

// Explore visits the states of a small world, breadth first, until all were visited, one has failed, or the limit is
// reached.
func Explore(small *Small, limit int) (r Explored) {
	x, first := newExplorer(small)
	r.explorer, r.first = x, first
	seed := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	hash := func(s *state) [2]uint64 {
		return [2]uint64{maphash.Comparable(seed[0], *s), maphash.Comparable(seed[1], *s)}
	}
	seen, ways := map[[2]uint64]struct{}{hash(&first): {}}, []waypoint{{}}
	frontier, further := []state{first}, []state(nil) // the current level of the search, and the next one
	fail := func(at int, f Failure) Explored {
		for ; at > 0; at = int(ways[at].from) {
			r.way = append(r.way, ways[at].by)
		}
		slices.Reverse(r.way)
		r.Failure = f
		return r
	}
	for at := 0; len(frontier) > 0; frontier, further = further, frontier[:0] {
		for i := range frontier {
			if r.States++; r.States > limit {
				return fail(at, Failure{})
			}
			moves := x.moves(&frontier[i])
			if !slices.ContainsFunc(moves, func(m move) bool { return m.goesOn() || x.AtOnce && m.kind == accepts }) {
				r.Rests++
				if f := x.judgeRest(&frontier[i]); f.Kind != "" {
					return fail(at, f)
				}
			}
			for _, m := range moves {
				r.Moves++
				s, f := x.next(frontier[i], m)
				if h := hash(&s); f.Kind == "" {
					if _, known := seen[h]; known {
						continue
					}
					seen[h] = struct{}{}
				}
				further, ways = append(further, s), append(ways, waypoint{uint32(at), m})
				if f.Kind != "" {
					return fail(len(ways)-1, f)
				}
			}
			at++
		}
	}
	r.Closed = true
	return r
}

// goesOn reports whether a move happens by itself, without a fault or a user.
func (m move) goesOn() bool {
	return m.kind <= isDue && (m.kind != connects || m.a != 0) && m.kind != loses && m.kind != doubles
}

// Trace prints the moves that lead to the failure.
func (r *Explored) Trace(out io.Writer) {
	x, s := r.explorer, r.first
	x.world.trace, x.world.failure = out, Failure{}
	for _, m := range r.way {
		clear(x.steps)
		s, _ = x.next(s, m)
	}
	if x.world.failure.Kind == "" {
		x.judgeRest(&s)
	}
}

// newExplorer returns an explorer and its first state, in which the phones have been connected for a while.
func newExplorer(small *Small) (*explorer, state) {
	x := &explorer{Small: small, steps: map[stepKey]stepResult{}, timers: map[uint32][]Time{}}
	w := emptyWorld(0, small.Mutant, nil)
	w.explorer, w.single, x.world = x, small.Single, w
	w.startNodes(small.Nodes)
	for _, p := range small.Phones {
		w.phone(p.User, p.Name)
	}
	x.encoder = encoder{names: map[unsafe.Pointer]byte{}, seen: map[unsafe.Pointer]int{}}
	for _, n := range w.nodes {
		x.encoder.names[unsafe.Pointer(n)] = byte(len(x.encoder.names) + 1)
	}
	for _, p := range w.phones {
		x.encoder.names[unsafe.Pointer(p)] = byte(len(x.encoder.names) + 1)
	}
	s := state{now: w.now, people: x.save()}
	for i, n := range w.nodes {
		s.nodes[i] = put(x, &x.sites, n)
	}
	for i, p := range small.Phones {
		if !p.Late {
			s, _ = x.next(s, move{kind: connects, node: int8(p.Node), b: int8(i)})
		}
	}
	for s.now < begin.Add(time.Minute) {
		m := x.moves(&s)
		if len(m) == 0 || !m[0].goesOn() {
			s.now = begin.Add(time.Minute)
		} else {
			s, _ = x.next(s, m[0])
		}
	}
	if small.AtOnce {
		for m := (move{kind: sends, node: int8(small.Phones[small.Calls[0].From].Node)}); m.kind != accepts; m = x.moves(&s)[0] {
			s, _ = x.next(s, m)
		}
	}
	s.faults = small.Faults
	return x, s
}
