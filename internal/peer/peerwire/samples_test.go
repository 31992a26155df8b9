package peerwire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// now is the time at which samples are encoded and decoded.
const now = mono.Time(7 * time.Hour)

func codecAt(t mono.Time) peerwire.Codec {
	return peerwire.Codec{Now: func() mono.Time { return t }}
}

// sample is a message of some kind.
type sample struct {
	kind    cluster.Kind
	payload any
}

var (
	sampleID = invitation.NewID("alice", "phone", "f0e1d2c3b4a5968778695a4b3c2d1e0f")
	otherID  = invitation.NewID("carol", "web", "k")

	sampleTerms = &protocol.Terms{
		ID: sampleID, Caller: "alice", Device: "phone", Callee: "bob", Content: "dinner?\n\"晚饭\"", ChannelID: "房间-7",
		Group: "team",
		Timers: invitation.Timers{
			NoResponse: 30 * time.Second, Expire: time.Minute, AcceptWindow: 15 * time.Second, Grace: 1_500 * time.Millisecond,
			Linger: 5 * time.Minute,
		},
	}
	sampleEvent = &protocol.Undelivered{
		Event: protocol.Event{
			Kind: invitation.EventEnded, ID: sampleID, At: 1_763_884_800_000_001, Caller: "alice", CallerDevice: "phone",
			Callee: "bob", CalleeDevice: "tablet", ChannelID: "房间-7", Group: "team", Content: "dinner?", Response: "好",
			Remaining: 29 * time.Second, Remote: invitation.RemoteCanceled, Outcome: invitation.Canceled,
			Local: invitation.LocalCanceled, Code: invitation.LocalExpire, Reason: invitation.CallerLoggedOut,
			SetUp: 40 * time.Millisecond, Ring: 3 * time.Second, Total: 3_050 * time.Millisecond, Recovered: true,
			SentOnly: true,
		},
		Age: 90 * time.Second, Sinks: []string{"crm", "history"},
	}

	alicePhone = facts.Device{User: "alice", Name: "phone"}
	bobTablet  = facts.Device{User: "bob", Name: "tablet"}
	aliceHome  = facts.Address{Node: facts.NewMember("node-1", 7), Device: alicePhone}
	bobHome    = facts.Address{Node: facts.NewMember("node-3", 9), Device: bobTablet}
	bobEntry   = facts.Address{Node: facts.NewMember("node-2", 1<<60), Device: facts.Device{User: "bob"}}
	alicePlace = facts.Place{Number: 1 << 61, Node: aliceHome.Node}
	bobPlace   = facts.Place{Number: 1<<61 + 5, Node: bobHome.Node}
)

// homes are what homes, invitations and the directory send each other: each kind, each field set at least once, and an
// accepted call.
var homes = map[string]*facts.Message{
	"register": {From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{
		Place: facts.Place{Number: 1 << 61, Node: bobHome.Node, Lost: true, Empty: true}, Round: 3,
		ConnectedAt: now.Add(-time.Hour), LoginAt: now.Add(-2 * time.Hour), FindCallers: true,
	}},
	"register_raised": {
		From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{Place: bobPlace, Round: 2, RaisedFrom: 1 << 40},
	},
	"registered_raised": {From: bobEntry, To: bobHome, SentAt: now, Registered: &facts.Registered{
		Number: 1 << 60, Place: bobPlace, Raise: true, RaisedFrom: 1 << 40,
	}},
	"registered_after_logout": {
		From: bobEntry, To: bobHome, SentAt: now, Registered: &facts.Registered{Place: bobPlace, EndedThrough: 1 << 40},
	},
	"release_busy": {
		From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{Place: bobPlace, ReleaseBusy: true},
	},
	"leased_ring": {
		From:   aliceHome,
		To:     bobHome,
		SentAt: now,
		Sync:   &facts.Sync{ID: sampleID, Side: invitation.Callee, LeaseTerm: 1 << 31},
	},
	"leased_busy": {
		From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{Place: bobPlace, LeaseTerm: 1 << 31},
	},
	"wants_orders": {
		From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{Place: bobPlace, WantsOrders: true},
	},
	"no_orders": {
		From: bobEntry, To: bobHome, SentAt: now, Registered: &facts.Registered{Place: bobPlace, NoOrders: true},
	},
	"no_callers": {
		From: bobEntry, To: bobHome, SentAt: now, Registered: &facts.Registered{Place: bobPlace, NoCallers: true},
	},
	"busy": {From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{
		Place: bobPlace, Round: 4, ConnectedAt: now.Add(-time.Hour), LoginAt: now.Add(-2 * time.Hour),
		Busy: facts.Busy{Until: now.Add(time.Hour), Response: "会议"},
	}},
	"busy_except": {From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{
		Place: bobPlace, Busy: facts.Busy{Until: now.Add(time.Minute), Except: "alice"},
	}},
	"busy_with": {From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{
		Place: bobPlace, Busy: facts.Busy{Until: now.Add(time.Minute), With: "alice"},
	}},
	"profiles": {From: bobHome, To: aliceHome, SentAt: now, Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Caller, Facts: facts.Facts{
			Invite: &protocol.Terms{
				ID: sampleID, Caller: "alice", Device: "phone", Callee: "bob", Video: true, Conference: true,
				Profile: invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"},
			},
			Recipients: []facts.Recipient{{
				Name: "phone", Place: bobPlace, Reply: protocol.Refuse, Busy: true,
				Profile: &invitation.Profile{Name: "Bob", Picture: "https://example.com/bob.png"},
			}},
		},
	}},
	"max_talk": {From: aliceHome, To: bobHome, SentAt: now, Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Invite: &protocol.Terms{ID: sampleID, Caller: "alice", Device: "phone", Callee: "bob", MaxTalkSeconds: 900},
		},
	}},
	"important": {
		From: aliceHome, To: bobEntry, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Ring: true, Facts: facts.Facts{
			Invite: &protocol.Terms{ID: sampleID, Caller: "alice", Device: "phone", Callee: "bob", Important: true},
		}},
	},
	"registered": {From: bobEntry, To: bobHome, SentAt: now, Registered: &facts.Registered{
		Number: 1 << 61, Place: bobPlace, Round: 3, LoginAt: now.Add(-time.Second), Raise: true,
		End: invitation.EndRemoteLogin, Callers: []invitation.ID{sampleID, otherID},
	}},
	"offer": {From: aliceHome, To: bobEntry, SentAt: now, Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Callee, WantReply: true, Ring: true, Facts: facts.Facts{
			Invite: sampleTerms, Caller: alicePlace,
			Deadlines: [3]mono.Time{now.Add(30 * time.Second)},
		},
	}},
	"seen": {From: bobHome, To: aliceHome, Route: facts.Forwarded, SentAt: now.Add(-time.Second), Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Caller, Facts: facts.Facts{
			Recipients: []facts.Recipient{{Name: "tablet", Place: bobPlace, Seen: true}},
			Deadlines:  [3]mono.Time{1: now.Add(time.Minute)},
		},
	}},
	"accept": {From: bobHome, To: aliceHome, SentAt: now, Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Caller, WantReply: true, Facts: facts.Facts{Recipients: []facts.Recipient{{
			Name: "tablet", Place: bobPlace, Seen: true, Reply: protocol.Accept, Response: "好\xff",
		}}},
	}},
	"confirmed": {From: aliceHome, To: bobHome, SentAt: now, Sync: &facts.Sync{
		ID: sampleID, Side: invitation.Callee, WantReply: true, Facts: facts.Facts{
			Caller: alicePlace, Confirmed: "tablet", Decision: facts.Decision{Number: alicePlace.Number, Answerer: "tablet"},
			Deadlines: [3]mono.Time{2: now.Add(15 * time.Second)},
		},
	}},
	"accepted": {
		From: bobHome, To: aliceHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Caller, Facts: facts.Facts{
			Recipients: []facts.Recipient{{Name: "tablet", Place: bobPlace, End: invitation.RemoteAccepted}},
		}},
	},
	"settled": {
		From: aliceHome, To: bobHome, SentAt: now, Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Settled: true},
	},
	"nobody": {
		From: bobEntry, To: aliceHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Caller, CalleeOffline: true, CalleeFull: true},
	},
	"canceled": {
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Cancel: invitation.CallerCanceled, CallerEnd: invitation.LocalCanceled,
			Recipients: []facts.Recipient{{Name: "tablet", Skipped: true, Full: true, HomeReason: invitation.CallerGone}},
			Decision:   facts.Decision{Number: 1, Outcome: invitation.Canceled, Reason: invitation.CallerCanceled, GaveUp: true},
		}},
	},
}

// eventSamples are further events for [bodies].
var eventSamples = map[string]*protocol.Undelivered{}

// samples has each kind of message at least once, and each field set at least once.
var samples = map[string]sample{
	"replicas_entries": {
		peerwire.KindReplicas, &peerwire.Replicas{From: "node-1", Table: "busy", Entries: []peerwire.Replica{
			{Key: "alice", Version: 1 << 60, Value: []byte("later"), Remaining: 49 * 24 * time.Hour, Keep: 50 * 24 * time.Hour},
			{Key: "\xff", Version: 7, Deleted: true, Keep: time.Minute},
		}},
	},
	"replicas_acks": {peerwire.KindReplicas, &peerwire.Replicas{
		From: "node-2", Table: "busy", Acks: []replica.Ack{{Key: "alice", Version: 1 << 60}},
	}},

	"lease_request": {peerwire.KindLease, &lease.Message{From: facts.NewMember("node-1", 7), AskedAt: 5}},
	"lease_grant": {peerwire.KindLease, &lease.Message{
		From: facts.NewMember("node-2", 8), Grants: true, AskedAt: 5, Term: 1 << 31, Received: 3, More: true,
		Revocations: []lease.Revocation{
			{Device: aliceHome.Device, Call: sampleID}, {Device: bobHome.Device, Number: 1 << 60, Round: 4},
		},
	}},

	"mark":     {peerwire.KindMark, &pace.Mark{From: facts.NewMember("node-1", 7), Number: 1}},
	"mark_lag": {peerwire.KindMark, &pace.Mark{From: facts.NewMember("node-1", 7), Number: 2, Lag: time.Second}},
	"mark_called": {peerwire.KindMark, &pace.Mark{
		From: facts.NewMember("node-1", 7), Number: 3, QueuesLogins: true, Called: []invitation.User{"bob"},
	}},
	"mark_echo": {peerwire.KindMark, &pace.Mark{
		From: facts.NewMember("node-2", 1<<62), Number: 9, Echo: true, Placement: 1 << 63, Registering: true,
		Wanted: []invitation.User{"alice", "bob"},
	}},

	"node_request": {peerwire.KindRequest, &ask.Request{
		ID: 1 << 61, Node: "node-2", Method: "GetUser", Remaining: 2_500 * time.Millisecond, Body: []byte("\x0a\x05alice"),
	}},
	"node_request_origin": {peerwire.KindRequest, &ask.Request{ID: 8, Node: "node-2", Method: "SendGroup", Origin: 9}},
	"node_response":       {peerwire.KindResponse, &ask.Response{ID: 1 << 61, Body: []byte("\x00\xff")}},
	"node_response_error": {
		peerwire.KindResponse, &ask.Response{ID: 7, Code: 14, Message: "try again", Detail: []byte("\x10\x01")},
	},
}

func init() {
	for name, m := range homes {
		maps.Copy(samples, map[string]sample{"home_" + name: {peerwire.KindHome, m}})
	}
}
