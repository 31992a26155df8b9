package peerwire_test

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// fill sets each unset field of a value to something other than its zero value, so that a field that is not encoded is
// noticed.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i))
		}
	case reflect.Bool:
		v.SetBool(true)
	default:
		if !v.IsZero() {
			return
		}
		switch {
		case v.Type() == reflect.TypeFor[mono.Time]():
			v.SetInt(int64(now.Add(3 * time.Second)))
		case v.CanInt():
			v.SetInt(5)
		case v.CanUint():
			v.SetUint(5)
		case v.CanFloat():
			v.SetFloat(5)
		case v.Kind() == reflect.String:
			v.SetString("some")
		}
	}
}

// homeMessages returns a message of each kind, in which every field is set.
func homeMessages() map[string]*facts.Message {
	register, registered := &facts.Register{}, &facts.Registered{Callers: []invitation.ID{sampleID, otherID}}
	sync := &facts.Sync{
		ID: sampleID, Side: invitation.Callee,
		Facts: facts.Facts{Invite: sampleTerms, Recipients: []facts.Recipient{{Response: "好\xff", Reply: protocol.Accept}}},
	}
	for _, v := range []any{register, registered, sync} {
		fill(reflect.ValueOf(v).Elem())
	}
	return map[string]*facts.Message{
		"register":   {From: aliceHome, To: bobEntry, SentAt: now, Register: register},
		"registered": {From: bobEntry, To: aliceHome, SentAt: now.Add(-time.Second), Registered: registered},
		"sync":       {From: aliceHome, To: bobEntry, Route: facts.Forwarded, SentAt: now, Sync: sync},
		"empty sync": {From: aliceHome, To: bobEntry, SentAt: now, Sync: &facts.Sync{ID: sampleID, Side: invitation.Caller}},
	}
}

// difference names the first field in which two values differ; "": they are equal.
func difference(path string, got, want reflect.Value) string {
	switch {
	case got.Kind() == reflect.Pointer && !got.IsNil() && !want.IsNil():
		return difference(path, got.Elem(), want.Elem())
	case got.Kind() == reflect.Slice && got.Len() == want.Len():
		for i := range got.Len() {
			if d := difference(path, got.Index(i), want.Index(i)); d != "" {
				return d
			}
		}
	case got.Kind() == reflect.Struct:
		for i := range got.NumField() {
			if d := difference(path+"."+got.Type().Field(i).Name, got.Field(i), want.Field(i)); d != "" {
				return d
			}
		}
	default:
		if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
			return fmt.Sprintf("%s is %q, want %q", path, g, w)
		}
	}
	return ""
}

// TestHomeMessages finds fields that are lost on the way. Add each new field to peer.proto, and to both conversions in
// home.go.
func TestHomeMessages(t *testing.T) {
	for name, want := range homeMessages() {
		data, err := codecAt(now).Append(nil, peerwire.KindHome, want)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := codecAt(now).Decode(peerwire.KindHome, data)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v %s", name, err, difference("Message", reflect.ValueOf(got), reflect.ValueOf(want)))
		}
		// The receiver's clock is an hour ahead, and the message was in transit for a second.
		got, err = codecAt(now.Add(time.Hour)).DecodeAged(peerwire.KindHome, data, time.Second)
		if shifted := want.Shift(time.Hour - time.Second); err != nil || !reflect.DeepEqual(got, shifted) {
			t.Errorf("%s, an hour later: %v %s", name, err,
				difference("Message", reflect.ValueOf(got), reflect.ValueOf(shifted)))
		}
	}
}

func TestWrongHomeMessages(t *testing.T) {
	if _, err := codecAt(now).Append(nil, peerwire.KindHome, &facts.Message{From: aliceHome, To: bobEntry}); err == nil {
		t.Error("a message that says nothing was encoded")
	}
	to := &peerpb.HomeAddress{Device: &peerpb.DeviceName{User: "bob"}}
	id := sampleID[:]
	for name, c := range map[string]struct {
		message *peerpb.HomeMessage
		want    error
	}{
		"nobody": {
			&peerpb.HomeMessage{Message: &peerpb.HomeMessage_Register{Register: &peerpb.Register{}}}, peerwire.ErrMalformed,
		},
		"nothing": {&peerpb.HomeMessage{From: to, To: to}, cluster.ErrUnknown},
		"another route": {
			&peerpb.HomeMessage{From: to, To: to, Route: 9, Message: &peerpb.HomeMessage_Register{Register: &peerpb.Register{}}},
			cluster.ErrUnknown,
		},
		"no id": {
			&peerpb.HomeMessage{From: to, To: to, Message: &peerpb.HomeMessage_Sync{Sync: &peerpb.Sync{Side: 1}}},
			peerwire.ErrMalformed,
		},
		"a caller without an id": {&peerpb.HomeMessage{From: to, To: to, Message: &peerpb.HomeMessage_Registered{
			Registered: &peerpb.Registered{Callers: [][]byte{nil}},
		}}, peerwire.ErrMalformed},
		"no side": {
			&peerpb.HomeMessage{From: to, To: to, Message: &peerpb.HomeMessage_Sync{Sync: &peerpb.Sync{InvitationId: id}}},
			peerwire.ErrMalformed,
		},
		"a later outcome": {&peerpb.HomeMessage{From: to, To: to, Message: &peerpb.HomeMessage_Sync{Sync: &peerpb.Sync{
			InvitationId: id, Side: 1, Facts: &peerpb.Facts{Decision: &peerpb.Decision{Outcome: 99}},
		}}}, cluster.ErrUnknown},
	} {
		data, err := proto.Marshal(c.message)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := codecAt(now).Decode(peerwire.KindHome, data); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

var (
	texts     = rapid.StringN(0, 40, 64)
	rawTexts  = rapid.Map(rapid.SliceOfN(rapid.Byte(), 0, 40), func(b []byte) string { return string(b) })
	durations = rapid.Map(rapid.Int64Range(-1e12, 1e12), func(us int64) time.Duration {
		return time.Duration(us) * time.Microsecond
	})
)

func termsGen(t *rapid.T, id invitation.ID) *protocol.Terms {
	text := func() string { return texts.Draw(t, "text") }
	duration := func() time.Duration { return durations.Draw(t, "timer") }
	return &protocol.Terms{
		ID: id, Caller: invitation.User(text()), Device: invitation.Device(text()), Callee: invitation.User(text()),
		Content: text(), ChannelID: text(), Group: text(),
		Timers: invitation.Timers{
			NoResponse: duration(), Expire: duration(), AcceptWindow: duration(), Grace: duration(), Linger: duration(),
		},
	}
}

func momentGen(t *rapid.T) mono.Time {
	if rapid.Bool().Draw(t, "no time") {
		return 0
	}
	return now.Add(durations.Draw(t, "time"))
}

func homeGen(t *rapid.T) *facts.Message {
	flag := func() bool { return rapid.Bool().Draw(t, "flag") }
	below := func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "number") }
	member := func() facts.Member {
		if flag() {
			return facts.Member{}
		}
		return facts.NewMember(texts.Draw(t, "node"), rapid.Uint64().Draw(t, "start"))
	}
	name := func() invitation.Device { return invitation.Device(texts.Draw(t, "device")) }
	device := func() facts.Device { return facts.Device{User: invitation.User(texts.Draw(t, "user")), Name: name()} }
	place := func() facts.Place {
		return facts.Place{Number: rapid.Uint64().Draw(t, "number"), Node: member(), Lost: flag(), Empty: flag()}
	}
	m := &facts.Message{
		From: facts.Address{Node: member(), Device: device()}, To: facts.Address{Node: member(), Device: device()},
		Route: facts.Route(below(3)), SentAt: momentGen(t),
	}
	s := &facts.Sync{
		ID: invitation.NewID("alice", "d", texts.Draw(t, "key")), Side: invitation.Side(below(3)), WantReply: flag(),
		Ring: flag(), Settled: flag(), CalleeOffline: flag(), CalleeFull: flag(),
	}
	f := &s.Facts
	if flag() {
		f.Invite = termsGen(t, s.ID)
	}
	for range below(3) {
		r := facts.Recipient{
			Name: name(), Place: place(), Seen: flag(), Reply: protocol.Request(below(protocol.Requests)),
			Response: rawTexts.Draw(t, "response"), End: invitation.RemoteState(below(invitation.RemoteStates)), Skipped: flag(),
			Full: flag(), HomeReason: invitation.Reason(below(256)),
		}
		f.Set(r)
	}
	f.Caller, f.Cancel, f.CallerEnd = place(), invitation.Reason(below(256)),
		invitation.LocalState(below(invitation.LocalStates))
	if flag() {
		f.Confirmed = name()
		f.Decision = facts.Decision{
			Number: rapid.Uint64().Draw(t, "number"), Answerer: name(), Outcome: invitation.Outcome(below(invitation.Outcomes)),
			Reason: invitation.Reason(below(256)), GaveUp: flag(),
		}
	}
	for i := range f.Deadlines {
		f.Deadlines[i] = momentGen(t)
	}
	m.Sync = s
	return m
}
