package peerwire_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// known is what a node knows of a user, with each field set at least once.
func known() *peerwire.Known {
	return &peerwire.Known{
		Devices: []peerwire.KnownDevice{
			{Name: "phone", Node: "node-2", Conn: 1<<63 + 7, Connected: true},
			{Name: "tablet", Node: "node-3", Conn: 1, LoggedOut: true},
		},
		Invitations: []peerwire.KnownInvitation{{
			View: protocol.View{
				Terms:         &protocol.Terms{ID: invitation.ID{1: 1}, Caller: "carol", Device: "web", Callee: "alice"},
				CalleeOffline: true,
			},
		}, {
			View: protocol.View{
				Terms: sampleTerms, Stage: protocol.Ended, Chosen: "tablet", Response: "好", Outcome: invitation.Refused,
				Reason: invitation.RejectedElsewhere, Settled: true, Deadline: now.Add(15 * time.Second),
			},
			Sent: now.Add(-time.Minute), Reached: now.Add(-time.Second),
		}},
	}
}

// TestKnown: another node decodes a Known, using its own clock.
func TestKnown(t *testing.T) {
	want := known()
	message := peerwire.KnownMessage(want, now)
	if got, err := peerwire.KnownOf(message, now); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\ngot  %+v\nwant %+v", err, got, want)
	}
	const theirs = mono.Time(10_000 * time.Hour)
	got, err := peerwire.KnownOf(message, theirs)
	if err != nil {
		t.Fatal(err)
	}
	ended := got.Invitations[1]
	if ended.Sent != theirs.Add(-time.Minute) || ended.Reached != theirs.Add(-time.Second) ||
		ended.View.Deadline != theirs.Add(15*time.Second) {
		t.Errorf("on another clock it was sent at %d and ended at %d, until %d", ended.Sent, ended.Reached,
			ended.View.Deadline)
	}
}

// TestKnownAdd: if several nodes know an invitation, the latest stage wins.
func TestKnownAdd(t *testing.T) {
	all, ringing := new(peerwire.Known), known()
	ringing.Devices = nil
	ringing.Invitations[1].View.Stage = protocol.Ringing
	for _, k := range []*peerwire.Known{new(peerwire.Known), ringing, known(), ringing} {
		all.Add(k)
	}
	if !reflect.DeepEqual(all, known()) {
		t.Errorf("got %+v", all)
	}
}

func TestKnownRefuses(t *testing.T) {
	terms := termsOf(1)
	for name, c := range map[string]struct {
		message *peerpb.HomeLookResponse
		want    error
	}{
		"a device without a name": {
			&peerpb.HomeLookResponse{Devices: []*peerpb.KnownDevice{{Node: "n"}}}, peerwire.ErrMalformed,
		},
		"a device on no node": {
			&peerpb.HomeLookResponse{Devices: []*peerpb.KnownDevice{{Name: "d"}}}, peerwire.ErrMalformed,
		},
		"no terms": {
			&peerpb.HomeLookResponse{Invitations: []*peerpb.KnownInvitation{{}}}, peerwire.ErrMalformed,
		},
		"no id": {
			&peerpb.HomeLookResponse{Invitations: []*peerpb.KnownInvitation{{Terms: &peerpb.Terms{}}}}, peerwire.ErrMalformed,
		},
		"one twice": {
			&peerpb.HomeLookResponse{Invitations: []*peerpb.KnownInvitation{{Terms: terms}, {Terms: terms}}},
			peerwire.ErrMalformed,
		},
		"a later stage": {
			&peerpb.HomeLookResponse{Invitations: []*peerpb.KnownInvitation{{Terms: terms, Stage: 99}}}, cluster.ErrUnknown,
		},
	} {
		if got, err := peerwire.KnownOf(c.message, now); !errors.Is(err, c.want) || got != nil {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func termsOf(id byte) *peerpb.Terms {
	return &peerpb.Terms{InvitationId: append(make([]byte, 15), id), Caller: "alice", CallerDevice: "d", Callee: "bob"}
}
