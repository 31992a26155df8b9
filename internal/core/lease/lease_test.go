package lease

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

var grantor, holder = facts.NewMember("grantor", 1), facts.NewMember("holder", 1)

// link has two tables, and the messages between them. Only the holder's timer runs.
type link struct {
	now             Time
	grantor, holder *Table
	underWay        []*Message
	revoked         []uint64 // the rounds of the revocations that the holder has passed on
	behindUntil     Time
	lapses          int
	restatements    int
}

func newLink() *link {
	l := &link{now: Time(time.Hour)}
	l.grantor, l.holder = l.start(grantor, 100), l.start(holder, 200)
	return l
}

func (l *link) start(self facts.Member, firstTerm uint32) *Table {
	t := New(Config{
		Self: self, FirstTerm: firstTerm, Now: func() Time { return l.now },
		Send:    func(_ facts.Member, m *Message) { l.underWay = append(l.underWay, m) },
		Enqueue: func(f func()) { f() },
		After:   func(time.Duration, func()) {},
		Behind:  func(facts.Member) (from, until Time) { return 0, l.behindUntil },
		Revoked: func(_ facts.Member, r Revocation) { l.revoked = append(l.revoked, r.Round) },
		Lapsed:  func(facts.Member) { l.lapses++ },
		Restate: func() { l.restatements++ },
	})
	t.SetMembers(facts.Members{grantor, holder})
	return t
}

func (l *link) tick() {
	l.now = l.now.Add(renewEvery)
	l.holder.tick()
}

func (l *link) take(i int) *Message {
	m := l.underWay[i]
	l.underWay = slices.Delete(l.underWay, i, i+1)
	return m
}

func (l *link) deliver(m *Message) {
	if m.From == holder {
		l.grantor.Receive(m)
	} else {
		l.holder.Receive(m)
	}
}

func (l *link) renew() {
	l.tick()
	for len(l.underWay) > 0 {
		l.deliver(l.take(0))
	}
}

func (l *link) holds() bool { return l.holder.Holds(grantor, l.grantor.Term(holder)) }

func TestARenewalFollowsAllEarlierRevocations(t *testing.T) {
	for seed := range uint64(50) {
		l, random := newLink(), rand.New(rand.NewPCG(seed, 1))
		var revokedAt []Time
		for range 300 {
			switch kind := random.IntN(10); {
			case kind == 0:
				for range random.IntN(3 * MaxRevocations) {
					l.grantor.RevokeBusy(holder, facts.Device{}, 0, uint64(len(revokedAt)))
					revokedAt = append(revokedAt, l.now)
				}
			case kind == 1, len(l.underWay) == 0:
				l.tick()
			case kind == 2: // a message is lost
				l.take(0)
			case kind == 3: // a message is duplicated
				l.deliver(l.underWay[0])
			default:
				l.deliver(l.take(random.IntN(len(l.underWay))))
			}
			owed, _ := slices.BinarySearch(revokedAt, l.holder.RenewedAt(grantor, l.grantor.Term(holder)))
			if len(l.revoked) < owed {
				t.Fatalf("seed %d: the lease is renewed after %d of %d revocations", seed, len(l.revoked), owed)
			}
		}
		l.renew()
		l.renew()
		if len(l.revoked) != len(revokedAt) || !slices.IsSorted(l.revoked) || !l.holds() {
			t.Fatalf("seed %d: %d of %d revocations have arrived", seed, len(l.revoked), len(revokedAt))
		}
		if l.grantor.find(holder).granted.waiting != nil {
			t.Fatalf("seed %d: acknowledged revocations are kept", seed)
		}
	}
}

func TestALeaseLapsesOnceAndALateGrantDoesNotRenewIt(t *testing.T) {
	l := newLink()
	l.renew()
	for range 3 {
		l.tick()
	}
	if !l.holds() {
		t.Fatal("the lease has lapsed after 15 s")
	}
	l.tick()
	l.tick()
	l.underWay = l.underWay[:1]
	l.deliver(l.take(0))
	l.deliver(l.take(0))
	if l.holds() || l.lapses != 1 {
		t.Fatalf("the lease holds: %v, after %d lapses", l.holds(), l.lapses)
	}
	l.renew()
	if !l.holds() {
		t.Error("the lease has not returned")
	}
}

func TestANewTermEndsTheEarlierStatements(t *testing.T) {
	for name, begin := range map[string]func(*link){
		"a restart as the same member": func(l *link) { l.grantor = l.start(grantor, 300) },
		"too many revocations": func(l *link) {
			for l.restatements == 0 {
				l.grantor.RevokeBusy(holder, facts.Device{}, 0, 0)
			}
		},
		"a long loss of the holder": func(l *link) {
			l.grantor.SetMembers(nil)
			l.now = l.now.Add(lostKept)
			l.grantor.tick()
			l.grantor.SetMembers(facts.Members{holder})
		},
	} {
		l := newLink()
		l.renew()
		term, renewedAt := l.grantor.Term(holder), l.now
		begin(l)
		l.renew()
		if l.holder.Holds(grantor, term) || !l.holds() || l.lapses != 1 {
			t.Errorf("%s: the holder has %+v after %d lapses", name, l.holder.find(grantor).held.Load(), l.lapses)
		}
		if got := l.holder.RenewedAt(grantor, term); got != renewedAt {
			t.Errorf("%s: the earlier term was renewed at %v, want %v", name, got, renewedAt)
		}
	}
}

func TestANodeGrantsNothingToALostMember(t *testing.T) {
	l := newLink()
	l.grantor.SetMembers(nil)
	l.grantor.RevokeBusy(holder, facts.Device{}, 0, 7)
	l.renew()
	if l.holds() {
		t.Error("the lease holds")
	}
	l.grantor.SetMembers(facts.Members{holder})
	l.renew()
	if !l.holds() || !slices.Equal(l.revoked, []uint64{7}) {
		t.Errorf("after its return the member has the revocations %v", l.revoked)
	}
}

func TestALeaseOutlastsAQueueButNotTheSilenceAfterIt(t *testing.T) {
	l := newLink()
	l.renew()
	for range 12 {
		l.behindUntil = l.now
		l.tick()
	}
	firstAskedAt := l.underWay[0].AskedAt
	l.underWay = l.underWay[:1]
	l.deliver(l.take(0))
	l.deliver(l.take(0))
	if !l.holds() || l.holder.RenewedAt(grantor, l.grantor.Term(holder)) != firstAskedAt {
		t.Fatal("want a lease that holds, and that is dated by its last answered request")
	}
	l.tick()
	if l.holds() || l.lapses != 1 {
		t.Errorf("the lease holds: %v, after %d lapses", l.holds(), l.lapses)
	}
}

func TestTheLeaseOfAMemberThatStaysBehindLapses(t *testing.T) {
	l := newLink()
	l.renew()
	for range maxLateness / renewEvery {
		l.behindUntil = l.now
		l.tick()
	}
	if l.holds() {
		t.Errorf("the lease holds after %v without a renewal", maxLateness)
	}
}
