package sim

import (
	"slices"
	"strconv"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/invitation"
)

// letter is a message without a call. Its text is its index in talks.letters.
type letter struct {
	from    *talker
	to      invitation.User
	seq     uint32
	sentAt  Time
	readers []*talker
	results int
}

// sendLetters makes a phone send a few messages to another user.
func (t *shortCalls) sendLetters() {
	w := t.world
	p, to := w.anyPhone(), w.anyPhone().User
	if !p.active() || p.talker == nil || p.User == to || p.User == talkLiar || to == talkLiar {
		return
	}
	for range 1 + w.IntN(3) {
		l, text := &letter{from: p.talker, to: to, sentAt: w.now}, strconv.Itoa(len(t.letters))
		t.letters = append(t.letters, l)
		p.talker.step(func(s *side.Step) { l.seq, _ = p.talker.SendToUser(s, to, text) })
	}
}

// judgeLetter checks a message without a call that an app has received.
func (t *shortCalls) judgeLetter(a *talker, e *side.Event) {
	i, _ := strconv.Atoi(e.Text)
	l := t.letters[i]
	if l.to != a.phone.User || l.from.phone.User != e.User {
		t.world.fail(Intruded, "%v has letter %d from %s", a.phone.device(), i, e.User)
	}
	if slices.ContainsFunc(t.letters[i:], func(o *letter) bool {
		return o.from == l.from && slices.Contains(o.readers, a)
	}) {
		t.world.fail(Garbled, "%v has letter %d twice, or after a later one", a.phone.device(), i)
	}
	l.readers = append(l.readers, a)
}

// judgeReceipt checks the receipt for a message without a call.
func (t *shortCalls) judgeReceipt(a *talker, e *side.Event) {
	w := t.world
	i := slices.IndexFunc(t.letters, func(l *letter) bool { return l.from == a && l.seq == e.Seq })
	l := t.letters[i]
	reachable := slices.ContainsFunc(w.phones, func(p *handset) bool {
		return p.User == l.to && p.talker != nil && w.loss == 0 && t.calm(l.sentAt.Add(-steady), a, p.talker)
	})
	connected := slices.ContainsFunc(t.apps, func(o *talker) bool {
		return o.phone.User == l.to && o.onlineSince() <= l.sentAt
	})
	switch l.results++; {
	case l.results > 1, e.Result == side.Delivered && len(l.readers) == 0:
		w.fail(Garbled, "letter %d has result %d, and %d readers", i, e.Result, len(l.readers))
	case e.Result != side.Delivered && reachable:
		w.fail(Stalled, "letter %d has result %d", i, e.Result)
	case e.Result != side.Delivered && connected:
		w.allow(LetterLost)
	}
}
