package faults

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// Fault is one entry of a schedule.
type Fault struct {
	N    int // number, from 1
	Kind Kind
	Node int // index of the node, except for All
	// Wait is the quiet time before this fault. It starts when the nodes have recovered from the previous fault.
	Wait time.Duration
	// Lasts is the time until the fault ends: the node is started, continued or reachable again. 0: at once.
	Lasts time.Duration
	// Hears applies to OneWay. If it is true, the node receives messages, but the messages that it sends are lost. If it
	// is false, the node's messages arrive, but it receives none.
	Hears bool
	// Offset is for Clock: the error of the wall clock.
	Offset time.Duration
}

// String describes the fault in a few words.
func (f Fault) String() string {
	text := fmt.Sprintf("#%d %v of node %d", f.N, f.Kind, f.Node+1)
	switch f.Kind {
	case All:
		return fmt.Sprintf("#%d kill of all nodes", f.N)
	case OneWay:
		text += map[bool]string{true: ", which is not heard", false: ", which hears nothing"}[f.Hears]
	case Clock:
		return text + fmt.Sprintf(", wrong by %v from now on", f.Offset)
	default:
	}
	if f.Lasts > 0 {
		text += fmt.Sprintf(" for %v", f.Lasts)
	}
	return text
}

// ScheduleConfig determines a schedule.
type ScheduleConfig struct {
	Seed    uint64
	Nodes   int // 1 or more
	Weights Weights
	// Every is the average time between two faults. The actual time varies from 0.5 to 1.5 times this value.
	Every time.Duration
	// Longest limits the duration of faults. If it is 0, the range of each kind applies.
	Longest time.Duration
}

// Schedule is an endless list of faults. Each round has every kind as often as its weight says, in random order, so
// that a short run has many kinds. Not safe for concurrent use.
type Schedule struct {
	config ScheduleConfig
	n      int
	round  []Kind // the rest of the current round
	rounds uint64
}

// NewSchedule returns a schedule before its first fault.
func NewSchedule(config ScheduleConfig) *Schedule { return &Schedule{config: config} }

// roundStream is the random stream of the rounds.
const roundStream = 1 << 32

// Next returns the next fault.
func (s *Schedule) Next() Fault {
	if len(s.round) == 0 {
		s.shuffle()
	}
	kind := s.round[0]
	s.round = s.round[1:]
	s.n++
	random := rand.New(rand.NewPCG(s.config.Seed, uint64(s.n)))
	// Draw all random values in this order, whatever the kind, so that one fault's kind does not change later faults.
	node := random.IntN(s.config.Nodes)
	wait := s.config.Every/2 + time.Duration(random.Float64()*float64(s.config.Every))
	lasts := s.lasts(kind, random.Float64())
	hears := random.IntN(2) == 0
	fault := Fault{
		N: s.n, Kind: kind, Node: node, Wait: wait.Round(time.Millisecond), Lasts: lasts, Hears: hears && kind == OneWay,
	}
	if kind == Clock {
		fault.Offset = clockOffset
		if random.IntN(2) == 0 {
			fault.Offset = -clockOffset
		}
	}
	return fault
}

// clockOffset is the error of the wall clock.
const clockOffset = 30 * time.Second

// lasts returns how long a fault lasts, for a random number from 0 to 1.
func (s *Schedule) lasts(kind Kind, draw float64) time.Duration {
	least, most := facts[kind].least, facts[kind].most
	if most == 0 {
		return 0
	}
	if longest := s.config.Longest; longest > 0 {
		least, most = min(least, longest), min(most, longest)
	}
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), draw)).Round(time.Millisecond)
}

// shuffle draws the order of a round.
func (s *Schedule) shuffle() {
	for kind, weight := range s.config.Weights {
		for range weight {
			s.round = append(s.round, Kind(kind))
		}
	}
	random := rand.New(rand.NewPCG(s.config.Seed, roundStream+s.rounds))
	random.Shuffle(len(s.round), func(i, j int) { s.round[i], s.round[j] = s.round[j], s.round[i] })
	s.rounds++
}
