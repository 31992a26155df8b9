package faultproxy

import "time"

// Any stands for all nodes in [Proxy.Set]. The most specific rule applies. The order is: the exact pair, the sender to
// Any, Any to the receiver, and Any to Any.
const Any = "*"

// Pair is a direction: from one node to another.
type Pair struct{ From, To string }

// Rule is what happens to data from one node to another. The zero Rule lets everything pass. Probabilities are from 0,
// never, to 1, always.
type Rule struct {
	// Only is the kind of doors that the rule applies to. The default is all.
	Only string
	// Cut blocks all data silently: datagrams are lost, and streams stall.
	Cut bool
	// Reset resets the existing and new connections between the two nodes, in either direction.
	Reset bool
	// Delay is the latency, with up to Jitter more. Streams stay in order, datagrams may overtake each other.
	Delay, Jitter time.Duration
	// Drop, Duplicate and Reorder are the probabilities that a datagram, or a frame with known framing, is lost, comes
	// twice, or comes after later data.
	Drop, Duplicate, Reorder float64
}

// late is the extra delay of a reordered datagram.
const late = 30 * time.Millisecond

// Stats are the counts for one direction since the proxy was created. They cover datagrams, and frames or pieces of
// streams.
type Stats struct {
	Passed, Bytes                  uint64
	Dropped, Duplicated, Reordered uint64
	Connections                    uint64 // connections that From has dialed to To
	Resets                         uint64 // connections that a rule has reset
}

// fate is the decision about one datagram or frame.
type fate struct {
	drop, twice, reorder bool
	delay                time.Duration
}

// Set sets the rule for data from one node to another, and replaces any earlier rule for that pair. from and to are
// node names or [Any].
func (p *Proxy) Set(from, to string, rule Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rule == (Rule{}) && from != Any && to != Any && !p.general() {
		delete(p.rules, Pair{from, to})
	} else {
		p.rules[Pair{from, to}] = rule
	}
	p.notifyChange()
}

// general reports whether there are rules with Any. If so, a zero rule must be kept as an exception to them.
func (p *Proxy) general() bool {
	for pair := range p.rules {
		if pair.From == Any || pair.To == Any {
			return true
		}
	}
	return false
}

// Clear removes all rules.
func (p *Proxy) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.rules)
	p.notifyChange()
}

// notifyChange wakes all goroutines that wait for a change of the rules.
func (p *Proxy) notifyChange() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// way is a direction through one kind of doors.
type way struct {
	Pair
	kind string
}

// rule returns the rule of a way, and a channel that is closed when any rule changes.
func (p *Proxy) rule(w way) (Rule, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.find(w), p.changed
}

func (p *Proxy) find(w way) Rule {
	for _, key := range []Pair{w.Pair, {w.From, Any}, {Any, w.To}, {Any, Any}} {
		rule, ok := p.rules[key]
		switch {
		case ok && (rule.Only == "" || rule.Only == w.kind):
			return rule
		case ok:
			return Rule{}
		}
	}
	return Rule{}
}

// fate randomly decides what happens to a datagram or frame, and counts it.
func (p *Proxy) fate(w way, size int) fate {
	p.mu.Lock()
	defer p.mu.Unlock()
	rule, stats := p.find(w), p.of(w.Pair)
	draw := func(chance float64) bool { return chance > 0 && p.random.Float64() < chance }
	f := fate{drop: draw(rule.Drop), twice: draw(rule.Duplicate), reorder: draw(rule.Reorder), delay: rule.Delay}
	if rule.Jitter > 0 {
		f.delay += time.Duration(p.random.Int64N(int64(rule.Jitter) + 1))
	}
	if f.drop {
		stats.Dropped++
		return f
	}
	stats.Passed++
	stats.Bytes += uint64(size)
	if f.twice {
		stats.Duplicated++
	}
	if f.reorder {
		stats.Reordered++
	}
	return f
}

// delay returns a random latency for a piece of a stream, and counts the piece. For the end of a stream, size is 0.
func (p *Proxy) delay(w way, size int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	rule, stats := p.find(w), p.of(w.Pair)
	if size > 0 {
		stats.Passed++
		stats.Bytes += uint64(size)
	}
	d := rule.Delay
	if rule.Jitter > 0 {
		d += time.Duration(p.random.Int64N(int64(rule.Jitter) + 1))
	}
	return d
}

func (p *Proxy) of(pair Pair) *Stats {
	s := p.stats[pair]
	if s == nil {
		s = new(Stats)
		p.stats[pair] = s
	}
	return s
}

func (p *Proxy) count(pair Pair, change func(*Stats)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(p.of(pair))
}

// Stats returns the counts of each direction in which anything was sent.
func (p *Proxy) Stats() map[Pair]Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make(map[Pair]Stats, len(p.stats))
	for pair, s := range p.stats {
		all[pair] = *s
	}
	return all
}
