package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The samples of history; see samples_test.go.

func init() {
	missed := serverSamples["server_missed"].Reply.Body.(wire.Missed).Calls[0]
	zoe := invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"}
	members := &[]invitation.Member{{User: "zoe", Profile: zoe}, {User: "bob"}}
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_query_missed_mark_seen": {Request: &wire.Request{ID: 7, Body: wire.MissedQuery{MarkSeen: missed.Ended}}},
		"client_query_missed_delete": {Request: &wire.Request{ID: 7, Body: wire.MissedQuery{
			Delete: &invitation.Deletion{IDs: []invitation.ID{missed.ID}, Until: missed.Ended},
		}}},
		"client_query_history": {Request: &wire.Request{
			ID: number, Body: wire.HistoryQuery{Token: "AwAAAZ"},
		}},
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_history": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 7}},
			Info: &wire.Info{Version: 1, User: "alice", History: true},
		},
		"server_welcome_missed_seen": {
			Down: protocol.Down{Welcome: &protocol.Welcome{}},
			Info: &wire.Info{Version: 1, User: "alice", MissedSeen: true},
		},
		"server_welcome_deletes_calls": {
			Down: protocol.Down{Welcome: &protocol.Welcome{}},
			Info: &wire.Info{Version: 1, User: "alice", DeletesCalls: true},
		},
		"server_missed_profile": {Reply: &wire.Reply{ID: 7, Body: wire.Missed{Calls: []invitation.MissedCall{
			{ID: missed.ID, Caller: "zoe", CallerProfile: zoe, Video: true, Seen: true},
		}}}},
		"server_history_profile": {Reply: &wire.Reply{ID: 7, Body: wire.History{Page: invitation.HistoryPage{
			Calls: []invitation.PastCall{{ID: missed.ID, Side: invitation.Callee, Peer: "zoe", PeerProfile: zoe, Video: true}},
		}}}},
		"server_missed_members": {Reply: &wire.Reply{ID: 7, Body: wire.Missed{Calls: []invitation.MissedCall{
			{ID: missed.ID, Caller: "zoe", Members: members},
		}}}},
		"server_history_members": {Reply: &wire.Reply{ID: 7, Body: wire.History{Page: invitation.HistoryPage{
			Calls: []invitation.PastCall{{ID: missed.ID, Side: invitation.Callee, Members: members}},
		}}}},
		"server_history": {Reply: &wire.Reply{ID: number, Body: wire.History{Page: invitation.HistoryPage{
			Next: "AwAAAZ",
			Calls: []invitation.PastCall{
				{
					ID: missed.ID, Side: invitation.Caller, Peer: "bob", ChannelID: "房间-7", Group: "team", Accepted: true,
					Ended: missed.Ended, Talk: time.Minute,
				},
				{
					ID: missed.ID, Side: invitation.Callee, Peer: "carol", Missed: true, Reason: invitation.CallerCanceled,
					Ended: missed.Ended,
				},
			},
		}}}},
		"server_history_unavailable": {
			Reply: &wire.Reply{
				ID: 7, Error: invitation.Unavailable, RetryAfter: time.Second, Body: wire.History{},
			},
		},
	})
}
