package agent

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func sampleRecords() []*Record {
	held := claim{epoch: 2, since: 1_234, holder: facts.NewMember("b", 9)}
	return []*Record{
		{key: callKey{"alice", "", "k", false}, claim: held, state: ended, admitted: true, lasts: time.Minute},
		{key: callKey{"alice", "", "k", true}, claim: held, state: released, lasts: 3 * time.Minute, call: client.Saved{
			Stamp: 7, Key: "k", Content: "leak", ChannelID: "room", Important: true, Open: true,
			Timers: invitation.DefaultTimers,
			Invitations: []client.SavedInvitation{
				{Callee: "bob", State: invitation.LocalReceivedByRemote, Confirmed: "phone"},
				{
					Callee: "carol", Round: 1, State: invitation.LocalSentToRemote, Remaining: 20 * time.Second,
					Cancel: invitation.AnsweredElsewhere,
				},
			},
		}},
		{key: callKey{"alice", "", "k", false}, claim: held, unusedEpochs: 1, call: inspect.WithAddition(
			(&ticket.Group{Members: []ticket.Member{{User: "alice", Status: ticket.Seated}}}).Addition("carol"),
			client.Saved{Key: "k", Invitations: []client.SavedInvitation{{Callee: "carol"}}},
		)},
	}
}

func TestOlderNodeDoesNotResumeAnAdd(t *testing.T) {
	data, _ := EncodeRecord(sampleRecords()[2])
	if m := new(peerpb.AgentCall); proto.Unmarshal(data, m) != nil || !m.GetEnded() {
		t.Errorf("the record is %v", m)
	}
}

func TestRecordsSurviveEncoding(t *testing.T) {
	for _, r := range sampleRecords() {
		data, err := EncodeRecord(r)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := DecodeRecord(data); err != nil || !reflect.DeepEqual(again, r) {
			t.Errorf("decoded it is %+v, %v; was %+v", again, err, r)
		}
	}
}

func TestRecordThatIsTooLarge(t *testing.T) {
	r := sampleRecords()[1]
	r.call.Invitations = slices.Repeat([]client.SavedInvitation{
		{Callee: invitation.User(strings.Repeat("x", 255))},
	}, 1_000)
	data, _ := EncodeRecord(r)
	if again, err := DecodeRecord(data); err != nil || again.state != ended || again.claim != r.claim {
		t.Errorf("a record of %d bytes arrives with %d bytes: %v", r.size(), len(data), err)
	}
}

// FuzzDecodeRecord: each record that is decoded can be restored.
func FuzzDecodeRecord(f *testing.F) {
	for _, r := range sampleRecords() {
		data, _ := EncodeRecord(r)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeRecord(data)
		if err != nil || r.state == ended {
			return
		}
		c, saved := client.New(nil, client.Options{User: r.key.caller, Device: Device}), r.at(r.lasts/2)
		defer c.Close()
		if r.key.group {
			_, err = c.RestoreGroup(&saved)
		} else {
			_, err = c.RestoreLocal(&saved)
		}
		if err != nil {
			t.Errorf("%+v cannot be restored: %v", r, err)
		}
	})
}
