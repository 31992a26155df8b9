package facts

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func merged(copies ...Facts) Facts {
	var f Facts
	for i := range copies {
		f.Merge(&copies[i])
	}
	return f
}

func TestMergeInAnyOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		a, b, c := randomFacts(r), randomFacts(r), randomFacts(r)
		all := merged(a, b, c)
		for what, other := range map[string]Facts{
			"commutative": merged(c, b, a),
			"associative": merged(a, merged(b, c)),
			"idempotent":  merged(all, b, a, all),
		} {
			if !all.equal(&other) {
				t.Fatalf("not %s\na: %+v\nb: %+v\nc: %+v\n%+v\n%+v", what, a, b, c, all, other)
			}
		}
	}
}

// TestMergeReportsNews: Merge returns whether it has changed anything, and changes nothing that other copies share.
func TestMergeReportsNews(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	for range 5_000 {
		a, b := randomFacts(r), randomFacts(r)
		before, shared, text := a, a, fmt.Sprintf("%+v", a)
		if news := a.Merge(&b); news == a.equal(&before) {
			t.Fatalf("reported %v\nbefore: %+v\nafter:  %+v", news, before, a)
		}
		if a.Merge(&b) || a.Merge(&before) {
			t.Fatalf("nothing was new in %+v for %+v", b, a)
		}
		if got := fmt.Sprintf("%+v", shared); got != text {
			t.Fatalf("a copy has changed\nfrom %s\nto   %s", text, got)
		}
	}
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// The callee's devices.
const phone, pad, desk = invitation.Device("phone"), invitation.Device("pad"), invitation.Device("desk")

var someInvite = &protocol.Terms{Caller: "alice", Device: "a", Callee: "bob", Timers: invitation.DefaultTimers}

var someProfiles = []*invitation.Profile{nil, {Name: "Bob"}, {Name: "Bob", Picture: "https://a.test"}, {Name: "Rob"}}

// Each decoded message has its own copy of a profile. If that counted as news, it would restart the retry timers.
func TestEqualProfileIsNoNews(t *testing.T) {
	var a, b Facts
	a.Set(Recipient{Name: phone, Profile: &invitation.Profile{Name: "Bob"}})
	b.Set(Recipient{Name: phone, Profile: &invitation.Profile{Name: "Bob"}})
	if a.Merge(&b) {
		t.Error("the merge has reported a change")
	}
}

func randomPlace(r *rand.Rand) Place {
	return Place{
		Number: LoginNumber(r.Uint64N(3)) + r.Uint64N(2), Node: NewMember(pick(r, "n1", "n2"), r.Uint64N(2)),
		Lost: pick(r, true, false), Empty: pick(r, true, false),
	}
}

func randomFacts(r *rand.Rand) Facts {
	f := Facts{
		Invite: pick(r, nil, someInvite),
		Caller: randomPlace(r), Cancel: invitation.Reason(r.IntN(4)), Confirmed: pick(r, "", "", phone, pad, desk),
		CallerEnd: invitation.LocalState(r.IntN(3) * 3),
		Decision: Decision{
			Number: r.Uint64N(3), Answerer: pick(r, "", phone, pad, desk), Outcome: invitation.Outcome(r.IntN(4)),
			Reason: invitation.Reason(r.IntN(3)), GaveUp: r.IntN(4) == 0,
		},
	}
	for i := range f.Deadlines {
		f.Deadlines[i] = Time(r.IntN(3))
	}
	for _, d := range []invitation.Device{phone, pad, desk} {
		if r.IntN(2) == 0 {
			f.Set(Recipient{
				Name: d, Place: randomPlace(r), Seen: pick(r, true, false), Skipped: pick(r, true, false),
				Full: pick(r, true, false), Reply: pick(r, protocol.NoRequest, protocol.Accept, protocol.Refuse),
				Response: pick(r, "", "yes", "no"), End: invitation.RemoteState(r.IntN(3) * 2),
				HomeReason: invitation.Reason(r.IntN(3)), Busy: pick(r, true, false), Profile: pick(r, someProfiles...),
			})
		}
	}
	return f
}

// TestRandomFactsSetAllFields: the tests of Merge would miss a field that randomFacts leaves empty.
func TestRandomFactsSetAllFields(t *testing.T) {
	r, set, all := rand.New(rand.NewPCG(3, 1)), map[string]bool{}, map[string]bool{}
	note := func(v any) {
		s := reflect.ValueOf(v)
		for i := range s.NumField() {
			name := s.Type().Name() + "." + s.Type().Field(i).Name
			all[name], set[name] = true, set[name] || !s.Field(i).IsZero()
		}
	}
	for range 1_000 {
		f := randomFacts(r)
		note(f)
		note(f.Decision)
		for _, one := range f.Recipients {
			note(one)
		}
	}
	for name := range all {
		if !set[name] {
			t.Errorf("randomFacts never sets %s: add it there, and to the method merge", name)
		}
	}
}

// TestLaterLogin: a later login of a device starts without reports, but an earlier report "accepted" stays true. A
// home's facts are valid until the device has a later home.
func TestLaterLogin(t *testing.T) {
	place := func(login, connection uint64) Place { return Place{Number: LoginNumber(login) + connection} }
	for _, c := range []struct {
		what                string
		earlier, later, get Recipient
	}{
		{
			"the app was started again after a refusal",
			Recipient{Place: place(1, 0), Seen: true, Reply: protocol.Refuse, End: invitation.RemoteRefused},
			Recipient{Place: place(2, 0)},
			Recipient{Place: place(2, 0)},
		},
		{
			"the app was started again after it was told \"accepted\"",
			Recipient{Place: place(1, 0), Seen: true, Reply: protocol.Accept, End: invitation.RemoteAccepted},
			Recipient{Place: place(2, 0)},
			Recipient{Place: place(2, 0), End: invitation.RemoteAccepted},
		},
		{
			"the home before knows nothing of the call",
			Recipient{Place: place(1, 0), Skipped: true, HomeReason: invitation.Expired},
			Recipient{Place: place(1, 1), Seen: true},
			Recipient{Place: place(1, 1), Seen: true},
		},
	} {
		var a, b Facts
		c.earlier.Name, c.later.Name, c.get.Name = phone, phone, phone
		a.Set(c.earlier)
		b.Set(c.later)
		a.Merge(&b)
		if got := a.Recipient(phone); got != c.get {
			t.Errorf("%s: got %+v, want %+v", c.what, got, c.get)
		}
	}
}
