package peerwire_test

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

var writeGolden = flag.Bool("write-golden", false, "write the golden files of samples that have none")

var goldenDir = filepath.Join("..", "..", "..", "messages", "testdata", "peer")

// golden returns the content of a golden file. If there is no such file, write makes it.
func golden(t testing.TB, name string, write func() ([]byte, error)) []byte {
	t.Helper()
	file := filepath.Join(goldenDir, name+".binpb")
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) && *writeGolden {
		if data, err = write(); err == nil {
			err = os.WriteFile(file, data, 0o644)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%v: for a new sample, go test ./internal/peer/peerwire -run Golden -write-golden", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func (s sample) golden(t testing.TB, name string) []byte {
	t.Helper()
	return golden(t, name, func() ([]byte, error) { return codecAt(now).Append(nil, s.kind, s.payload) })
}

func (s sample) proto() proto.Message {
	switch s.kind {
	case peerwire.KindHome:
		return new(peerpb.HomeMessage)
	case peerwire.KindCall:
		return new(peerpb.CallEnvelope)
	case peerwire.KindLease:
		return new(peerpb.Lease)
	case peerwire.KindMark:
		return new(peerpb.Mark)
	case peerwire.KindReplicas:
		return new(peerpb.Replicas)
	case peerwire.KindRequest:
		return new(peerpb.NodeRequest)
	default:
		return new(peerpb.NodeResponse)
	}
}

// TestGolden decodes the golden files and encodes them again, to check that nodes of two versions understand each
// other.
func TestGolden(t *testing.T) {
	for name, want := range samples {
		data := want.golden(t, name)
		got, err := codecAt(now).Decode(want.kind, data)
		if err != nil || !reflect.DeepEqual(got, want.payload) {
			t.Errorf("%s: decoded %+v, %v; want %+v", name, got, err, want.payload)
		}
		again, err := codecAt(now).Append(nil, want.kind, want.payload)
		if err != nil {
			t.Fatal(err)
		}
		checkSame(t, name, data, again, want.proto(), want.proto())
		for i := range data {
			data[i] = 'x' // the buffer is used again
		}
		if !reflect.DeepEqual(got, want.payload) {
			t.Errorf("%s has changed to %+v", name, got)
		}
	}
}

// retired are the fields that golden files have, and that neither this release nor the previous one reads.
var retired = []protoreflect.FullName{
	"ringfleet.peer.v1.LegSync.leg_id", "ringfleet.peer.v1.LegSync.talk_us", "ringfleet.peer.v1.LegSync.measured",
	"ringfleet.peer.v1.LegSync.event_emitted",
}

func checkSame(t *testing.T, name string, data, again []byte, one, other proto.Message) {
	t.Helper()
	if err := errors.Join(proto.Unmarshal(data, one), proto.Unmarshal(again, other)); err != nil {
		t.Fatal(err)
	}
	size := len(data)
	if e, ok := one.(*peerpb.CallEnvelope); ok && e.GetSync() != nil {
		s := e.GetSync().ProtoReflect()
		for _, name := range retired {
			s.Clear(s.Descriptor().Fields().ByName(name.Name()))
		}
		size = proto.Size(one)
	}
	if !proto.Equal(one, other) || size != len(again) {
		t.Errorf("%s is encoded as\n%x; the golden file is\n%x", name, again, data)
	}
}

var sampleOutcomes = []outcomes.Outcome{{
	ID: sampleID, Side: invitation.Caller, Caller: "alice", CallerDevice: "phone", Callee: "bob", CalleeDevice: "tablet",
	ChannelID: "房间-7", Group: "team", Outcome: invitation.Canceled, Local: invitation.LocalCanceled,
	Code: invitation.LocalExpire, Reason: invitation.CallerLoggedOut, Sent: 1_763_884_800_000_001,
	Ended: 1_763_884_860_000_002,
}, {ID: otherID, Side: invitation.Callee, Caller: "bob", Callee: "alice", Outcome: invitation.Refused, Ended: 1}}

var repliedOutcomes = []outcomes.Outcome{
	{
		ID: otherID, Side: invitation.Caller, Caller: "bob", Callee: "alice", Outcome: invitation.Canceled, Ended: 1,
		Replied: true,
	},
}

var repliedEvents = []*protocol.Undelivered{{Event: protocol.Event{
	Kind: invitation.EventEnded, ID: otherID, Caller: "bob", Callee: "alice", Outcome: invitation.Canceled, Replied: true,
}}}

var rungOutcomes = []outcomes.Outcome{
	{
		ID:      otherID,
		Side:    invitation.Caller,
		Caller:  "bob",
		Callee:  "alice",
		Outcome: invitation.Canceled,
		Rang:    1,
		Ended:   2,
	},
}

// body is the body of a request or a response between nodes.
type body struct {
	message proto.Message // of payload
	payload any
	read    func(proto.Message) (any, error) // the inverse
}

func bodies() map[string]body {
	zoe := invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"}
	bob := invitation.Profile{Name: "Bob", Picture: "https://example.com/bob.png"}
	namedOutcomes := []outcomes.Outcome{{
		ID: otherID, Side: invitation.Caller, Caller: "zoe", Callee: "bob", Outcome: invitation.Accepted, Ended: 1,
		CallerProfile: zoe, CalleeProfile: bob, Video: true, Unattended: true,
	}}
	namedEvents := []*protocol.Undelivered{{Event: protocol.Event{
		Kind: invitation.EventEnded, ID: otherID, Caller: "zoe", Callee: "bob", CallerProfile: zoe, CalleeProfile: bob,
		Video: true, Separate: true, Interrupts: true, Unattended: true, Missed: true, Decided: 7,
	}}}
	estimates := []*protocol.Undelivered{{Event: protocol.Event{
		Kind: invitation.EventCallEnded, ID: otherID, Caller: "zoe", Callee: "bob", Estimated: true, Correction: true,
		Unconfirmed: time.Minute, Media: protocol.MediaResultOneSided,
	}}}
	members := []*protocol.Undelivered{{Event: protocol.Event{
		Kind: invitation.EventMemberLeft, ID: otherID, Caller: "zoe", Callee: "bob",
		GroupCall: &protocol.GroupCall{ID: otherID, Caller: "zoe", Callee: "bob"},
		Member: &protocol.MemberChange{
			User: "carol", Device: "phone", Name: "Carol", Stay: 7, Invitation: sampleID, Removed: true, Last: true,
		},
	}}}
	roster := &invitation.Roster{ID: sampleID, Members: []invitation.Member{
		{User: "carol", Profile: invitation.Profile{Name: "Carol"}},
	}}
	groupOutcomes := []outcomes.Outcome{{
		ID: otherID, Side: invitation.Caller, Caller: "zoe", Callee: "bob", Attended: true, Team: true, Roster: roster,
	}}
	listings := []*protocol.Undelivered{{Event: protocol.Event{
		Kind: invitation.EventEnded, ID: otherID, Team: true, Others: 1, MemberHashes: "0123456789abcdef",
	}}}
	named := known()
	named.Invitations[0].View.CalleeProfile, named.Invitations[0].View.Unattended = bob, true
	busy := &peerwire.Known{Devices: []peerwire.KnownDevice{
		{Name: "phone", Node: "node-2", SaysBusy: true, BusyCalls: []invitation.ID{{1: 9}}},
	}}
	signedIn := &peerwire.Known{Devices: []peerwire.KnownDevice{
		{Name: "phone", Node: "node-2", Session: new("s1")}, {Name: "tablet", Node: "node-2", Session: new("")},
	}}
	all := map[string]body{
		"known_sessions": {peerwire.KnownMessage(signedIn, now), signedIn, func(m proto.Message) (any, error) {
			return peerwire.KnownOf(m.(*peerpb.HomeLookResponse), now)
		}},
		"events_members": {peerwire.TakeEventsRequest(members), members, func(m proto.Message) (any, error) {
			return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
		}},
		"outcomes_members": {outcomeList(groupOutcomes), groupOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"take_events_others": {peerwire.TakeEventsRequest(listings), listings, func(m proto.Message) (any, error) {
			return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
		}},
		"known_busy": {peerwire.KnownMessage(busy, now), busy, func(m proto.Message) (any, error) {
			return peerwire.KnownOf(m.(*peerpb.HomeLookResponse), now)
		}},
		"known_named": {peerwire.KnownMessage(named, now), named, func(m proto.Message) (any, error) {
			return peerwire.KnownOf(m.(*peerpb.HomeLookResponse), now)
		}},
		"outcomes_named": {outcomeList(namedOutcomes), namedOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"take_events_estimated": {peerwire.TakeEventsRequest(estimates), estimates, func(m proto.Message) (any, error) {
			return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
		}},
		"take_events_named": {peerwire.TakeEventsRequest(namedEvents), namedEvents, func(m proto.Message) (any, error) {
			return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
		}},
		"known": {peerwire.KnownMessage(known(), now), known(), func(m proto.Message) (any, error) {
			return peerwire.KnownOf(m.(*peerpb.HomeLookResponse), now)
		}},
		"outcomes_replied": {outcomeList(repliedOutcomes), repliedOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"outcomes_tagged": {outcomeList(taggedOutcomes), taggedOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"outcomes_addressed": {outcomeList(addressedOutcomes), addressedOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"outcomes_rung": {outcomeList(rungOutcomes), rungOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"outcomes": {outcomeList(sampleOutcomes), sampleOutcomes, func(m proto.Message) (any, error) {
			return decodeOutcomeList(m.(*peerpb.Outcomes))
		}},
		"take_events_replied": {peerwire.TakeEventsRequest(repliedEvents), repliedEvents, func(m proto.Message) (any, error) {
			return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
		}},
		"take_events": {
			peerwire.TakeEventsRequest([]*protocol.Undelivered{sampleEvent}),
			[]*protocol.Undelivered{sampleEvent},
			func(m proto.Message) (any, error) {
				return peerwire.MovedEvents(m.(*peerpb.TakeEventsRequest))
			},
		},
	}
	for name, e := range eventSamples {
		list := []*protocol.Undelivered{e}
		all["take_events_"+name] = body{peerwire.TakeEventsRequest(list), list, all["take_events"].read}
	}
	return all
}

// outcomeList encodes outcomes one by one, like a replicated table. The list only keeps them in one golden file.
func outcomeList(list []outcomes.Outcome) *peerpb.Outcomes {
	m := new(peerpb.Outcomes)
	for i := range list {
		one := new(peerpb.RememberedOutcome)
		data, err := peerwire.EncodeOutcome(&list[i])
		if err := errors.Join(err, proto.Unmarshal(data, one)); err != nil {
			panic(err)
		}
		m.Outcomes = append(m.Outcomes, one)
	}
	return m
}

func decodeOutcomeList(m *peerpb.Outcomes) (list []outcomes.Outcome, err error) {
	for _, one := range m.GetOutcomes() {
		data, err := proto.Marshal(one)
		if err != nil {
			return nil, err
		}
		o, err := peerwire.DecodeOutcome(data)
		if err != nil {
			return nil, err
		}
		list = append(list, *o)
	}
	return list, nil
}

func (b *body) golden(t *testing.T, name string) (data []byte, m proto.Message) {
	t.Helper()
	data = golden(t, name, func() ([]byte, error) { return proto.Marshal(b.message) })
	m = b.message.ProtoReflect().New().Interface()
	if err := proto.Unmarshal(data, m); err != nil {
		t.Fatal(err)
	}
	return data, m
}

// TestGoldenBodies is TestGolden for the requests between nodes.
func TestGoldenBodies(t *testing.T) {
	for name, want := range bodies() {
		_, m := want.golden(t, name)
		if got, err := want.read(m); err != nil || !reflect.DeepEqual(got, want.payload) {
			t.Errorf("%s: decoded %+v, %v; want %+v", name, got, err, want.payload)
		}
		if !proto.Equal(m, want.message) {
			t.Errorf("%s is encoded as\n%v; the golden file has\n%v", name, want.message, m)
		}
	}
}

// TestGoldenIsComplete requires a golden file that sets each field, and a sample for each file.
func TestGoldenIsComplete(t *testing.T) {
	seen, names := map[protoreflect.FullName]bool{}, map[string]bool{}
	for name, s := range samples {
		m := s.proto()
		if err := proto.Unmarshal(s.golden(t, name), m); err != nil {
			t.Fatal(err)
		}
		mark(m.ProtoReflect(), seen)
		names[name] = true
	}
	for name, b := range bodies() {
		_, m := b.golden(t, name)
		mark(m.ProtoReflect(), seen)
		names[name] = true
	}
	for _, s := range samples {
		unseen(t, s.proto().ProtoReflect().Descriptor(), seen)
	}
	for _, b := range bodies() {
		unseen(t, b.message.ProtoReflect().Descriptor(), seen)
	}
	files, err := os.ReadDir(goldenDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if !names[strings.TrimSuffix(file.Name(), ".binpb")] {
			t.Errorf("%s has no sample", file.Name())
		}
	}
}

// mark notes each field that m or a message in it sets.
func mark(m protoreflect.Message, seen map[protoreflect.FullName]bool) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		seen[field.FullName()] = true
		switch {
		case field.IsList() && field.Message() != nil:
			for i := range value.List().Len() {
				mark(value.List().Get(i).Message(), seen)
			}
		case field.Message() != nil:
			mark(value.Message(), seen)
		}
		return true
	})
}

// unseen reports the fields of a message, and of the messages in it, that no golden file sets.
func unseen(t *testing.T, m protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) {
	t.Helper()
	for i := range m.Fields().Len() {
		field := m.Fields().Get(i)
		if !seen[field.FullName()] && !slices.Contains(retired, field.FullName()) {
			t.Errorf("no golden file sets %s: add a sample that does, then go test ./internal/peer/peerwire -run Golden "+
				"-write-golden", field.FullName())
			seen[field.FullName()] = true
		}
		if field.Message() != nil {
			unseen(t, field.Message(), seen)
		}
	}
}
