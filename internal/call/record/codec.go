package record

import (
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A log travels in Syncs, tickets and invitations in one form: a sequence of varints, with its durations in whole
// milliseconds. Nodes of different releases read each other's logs, so a later release may only append after the last
// stay.

// maxDuration bounds a decoded duration, so that sums of durations stay within a timeline.
const maxDuration = 10 * 365 * 24 * time.Hour

// Encode returns the log in its form for other homes. The result is never empty.
func (g *Log) Encode() string {
	b := g.Earlier.appendTo(make([]byte, 0, 1024))
	b = appendNumbers(b, uint64(len(g.Stays)))
	for i := range g.Stays {
		b = g.Stays[i].appendTo(b)
	}
	return string(b)
}

// Decode is the inverse of [Log.Encode]. It reports whether the text is a log. The result is only fit for [Log.Merge],
// which restores the order and the bounds.
func Decode(text string) (g Log, ok bool) {
	r := reader{rest: []byte(text)}
	g.Earlier = r.sum()
	g.Stays = make([]Stay, r.count())
	for i := range g.Stays {
		g.Stays[i] = r.stay()
	}
	if r.failed {
		return Log{}, false
	}
	return g, true
}

func (s Sum) appendTo(b []byte) []byte {
	return appendNumbers(appendDurations(b, s.Until, s.Talk), bit(s.Rough))
}

func (r *reader) sum() Sum {
	return Sum{Until: r.duration(), Talk: r.duration(), Rough: r.number() != 0}
}

func (s *Stay) appendTo(b []byte) []byte {
	b = append(appendNumbers(b, uint64(len(s.User))), s.User...)
	b = appendNumbers(b, s.Number, uint64(s.Basis))
	b = s.Earlier.appendTo(appendDurations(b, s.Start))
	b = appendNumbers(b, uint64(len(s.Periods)))
	for i := range s.Periods {
		p := &s.Periods[i]
		b = appendDurations(b, p.Since, p.HeardByOthers, p.GivenUp)
		b = appendNumbers(b, uint64(len(p.Observations)))
		for j := range p.Observations {
			b = p.Observations[j].appendTo(b)
		}
	}
	return b
}

func (r *reader) stay() Stay {
	s := Stay{Key: Key{r.user(), r.number()}, Basis: Basis(r.number()), Start: r.duration(), Earlier: r.sum()}
	s.Periods = make([]Period, r.count())
	for i := range s.Periods {
		p := Period{Since: r.duration(), HeardByOthers: r.duration(), GivenUp: r.duration()}
		p.Observations = make([]Observation, r.count())
		for j := range p.Observations {
			p.Observations[j] = r.observation()
		}
		s.Periods[i] = p
	}
	return s
}

// switches and times list the fields of an observation in the order of its encoding.
func (o *Observation) switches() [12]*bool {
	return [...]*bool{
		&o.Revision.Direct, &o.Live, &o.Open, &o.Accepted, &o.End.Done, &o.End.WentOn, &o.Note.Missing, &o.Unpaired,
		&o.Deserted, &o.End.OtherVacant, &o.Statement.Late, &o.Statement.Outlived,
	}
}

func (o *Observation) times() [9]*time.Duration {
	return [...]*time.Duration{
		&o.LastSign, &o.Ahead, &o.MediaUntil, &o.AloneFrom, &o.End.At, &o.Statement.Talk, &o.Statement.Before,
		&o.Note.Until, &o.Note.FreedAt,
	}
}

func (o *Observation) appendTo(b []byte) []byte {
	var bits uint64
	for i, set := range o.switches() {
		bits |= bit(*set) << i
	}
	b = appendNumbers(b, o.Connection.Rank, uint64(o.Connection.LegID), o.Connection.Epoch, o.Connection.Opened)
	b = appendNumbers(b, uint64(o.Revision.Round), uint64(o.Revision.Edits))
	b = appendNumbers(b, uint64(o.Clock), uint64(o.Media), uint64(o.End.Cause), uint64(o.Statement.Kind), bits)
	for _, d := range o.times() {
		b = appendDurations(b, *d)
	}
	return b
}

func (r *reader) observation() (o Observation) {
	o.Connection = Connection{Rank: r.number(), LegID: uint32(r.number()), Epoch: r.number(), Opened: r.number()}
	o.Revision = Revision{Round: uint32(r.number()), Edits: uint32(r.number())}
	o.Clock, o.Media = Clock(r.number()), invitation.Media(r.number())
	o.End.Cause, o.Statement.Kind = Cause(r.number()), Kind(r.number())
	bits := r.number()
	for i, set := range o.switches() {
		*set = bits>>i&1 != 0
	}
	for _, d := range o.times() {
		*d = r.duration()
	}
	return o
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendDurations(b []byte, durations ...time.Duration) []byte {
	for _, d := range durations {
		b = binary.AppendVarint(b, d.Milliseconds())
	}
	return b
}

// reader returns zeros once it has failed.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) skip(size int) {
	if size <= 0 {
		r.rest, r.failed = nil, true
		return
	}
	r.rest = r.rest[size:]
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.skip(size)
	return n
}

func (r *reader) duration() time.Duration {
	const most = int64(maxDuration / time.Millisecond)
	ms, size := binary.Varint(r.rest)
	r.skip(size)
	return time.Duration(min(max(ms, -most), most)) * time.Millisecond
}

// count reads a length, which cannot exceed the bytes that are left.
func (r *reader) count() int {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.rest, r.failed = nil, true
		return 0
	}
	return int(n)
}

func (r *reader) user() invitation.User {
	size := r.count()
	user := invitation.User(r.rest[:size])
	r.skip(size) // an empty id is malformed
	return user
}
