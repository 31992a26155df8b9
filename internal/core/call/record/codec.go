package record

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A log travels in Syncs, tickets and invitations in one form: a sequence of varints, with its durations in whole
// milliseconds. Nodes of different releases read each other's logs, so a later release may only append to the end. The
// marks of the media follow the last stay, in the order of the stays. Earlier releases neither write nor read them.

// maxDuration bounds a decoded duration, so that sums of durations stay within a timeline.
const maxDuration = 10 * 365 * 24 * time.Hour

// Encode returns the log in its form for other homes. The result is never empty.
func (g *Log) Encode() string {
	b := g.Earlier.appendTo(make([]byte, 0, 1024))
	b = appendNumbers(b, uint64(len(g.Stays)))
	for i := range g.Stays {
		b = g.Stays[i].appendTo(b)
	}
	if slices.ContainsFunc(g.Stays, func(s Stay) bool { return len(s.Marks.List) > 0 }) {
		for i := range g.Stays {
			b = g.Stays[i].Marks.appendTo(b)
		}
	}
	return string(b)
}

// Merge adds what an encoded copy knows. The result depends neither on the order of merges nor on repeats. It reports
// whether the text is a whole log. Otherwise it has added only the parts before the fault.
func (g *Log) Merge(text string) bool {
	r := reader{rest: text}
	earlier, stays := r.sum(), r.number()
	if !r.failed {
		g.Earlier.Merge(earlier)
	}
	keys := make([]Key, 0, invitation.MaxMembers)
	for ; stays > 0 && !r.failed; stays-- {
		keys = append(keys, r.mergeStay(g))
	}
	if r.rest != "" {
		for _, key := range keys {
			r.mergeMarks(&g.Find(key).Marks)
		}
	}
	return !r.failed
}

// EncodeMarks returns only the marks of some stays, for the ticket of a call of two. It returns "" if there are none.
func (g *Log) EncodeMarks(keys ...Key) string {
	b, marked := make([]byte, 0, 64), false
	for _, key := range keys {
		var marks Marks
		if stay := g.Find(key); stay != nil {
			marks = stay.Marks
		}
		b = marks.appendTo(b)
		marked = marked || len(marks.List) > 0
	}
	if !marked {
		return ""
	}
	return string(b)
}

// MergeMarks adds the result of [Log.EncodeMarks] for the same keys.
func (g *Log) MergeMarks(text string, keys ...Key) {
	r := reader{rest: text}
	for _, key := range keys {
		r.mergeMarks(&g.Enter(key).Marks)
	}
}

func (m *Marks) appendTo(b []byte) []byte {
	b = appendNumbers(appendDurations(b, m.Summed), uint64(len(m.List)))
	for _, mark := range m.List {
		b = appendNumbers(appendDurations(b, mark.At), bit(mark.Connected))
	}
	return b
}

func (r *reader) mergeMarks(into *Marks) {
	in := Marks{Summed: max(r.duration(), 0), List: make([]Mark, 0, maxMarks)}
	for n := r.number(); n > 0 && !r.failed; n-- {
		in.List = append(in.List, Mark{At: r.duration(), Connected: r.number() != 0})
	}
	if !r.failed {
		into.merge(in)
	}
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

func (r *reader) mergeStay(g *Log) Key {
	key := Key{r.user(), r.number()}
	basis, start := Basis(r.number()), r.duration()
	earlier, periods := r.sum(), r.number()
	if r.failed {
		return key
	}
	stay := g.Find(key)
	if stay == nil {
		key.User = invitation.User(strings.Clone(string(key.User))) // the log must not keep the whole text
		stay = g.Enter(key)
	}
	stay.Place(start, basis)
	stay.Earlier.Merge(earlier)
	for ; periods > 0 && !r.failed; periods-- {
		r.mergePeriod(stay)
	}
	return key
}

func (r *reader) mergePeriod(stay *Stay) {
	since, heard, givenUp := r.duration(), r.duration(), r.duration()
	observations := r.number()
	if r.failed {
		return
	}
	p := stay.Resume(since)
	p.Hear(heard)
	p.GivenUp = max(p.GivenUp, givenUp)
	for range observations {
		o := r.observation()
		if r.failed {
			return
		}
		p.keep(&o)
	}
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
	o.Clock, o.Media = Clock(r.number()), protocol.Media(r.number())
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
	rest   string
	failed bool
}

// take removes the next bytes. It fails unless there is at least one to take.
func (r *reader) take(size int) (taken string) {
	if size <= 0 || size > len(r.rest) {
		r.rest, r.failed = "", true
		return ""
	}
	taken, r.rest = r.rest[:size], r.rest[size:]
	return taken
}

// head returns enough bytes for any number.
func (r *reader) head() string { return r.rest[:min(len(r.rest), binary.MaxVarintLen64)] }

func (r *reader) number() uint64 {
	n, size := binary.Uvarint([]byte(r.head()))
	r.take(size)
	return n
}

func (r *reader) duration() time.Duration {
	const most = int64(maxDuration / time.Millisecond)
	ms, size := binary.Varint([]byte(r.head()))
	r.take(size)
	return time.Duration(min(max(ms, -most), most)) * time.Millisecond
}

func (r *reader) user() invitation.User { return invitation.User(r.take(int(r.number()))) }
