package wire_test

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The frames behind the golden files, by file name: one or more of each kind. Add samples and run the tests with
// -write-golden; an existing file is never written again, because it represents what deployed clients send and expect.

var (
	sampleID   = invitation.NewID("alice", "phone", "key-1")
	otherID    = invitation.NewID("bob", "tablet", "key-2")
	sampleTime = time.UnixMilli(1_800_000_000_123).UTC()
	someTimers = invitation.Timers{
		NoResponse: 5 * time.Second, Expire: 20 * time.Second, AcceptWindow: 3 * time.Second,
		Grace: 10 * time.Second, Linger: time.Minute,
	}
	newToken = "ddd.eee.fff"
	number   = uint64(18_000_000_000_000_000_000)
)

func callSample(c protocol.Call) wire.ClientFrame {
	return wire.ClientFrame{Up: protocol.Up{Call: &c}}
}

func wordSample(w invitation.Word) wire.ClientFrame {
	return wire.ClientFrame{Up: protocol.Up{Word: &w}}
}

func noticeSample(n protocol.Notice) wire.ServerFrame {
	return wire.ServerFrame{Down: protocol.Down{Notice: &n}, Time: sampleTime}
}

func answerSample(a protocol.Answer) wire.ServerFrame {
	f := wire.ServerFrame{Down: protocol.Down{Answer: &a}}
	if a.Notice != nil {
		f.Time = sampleTime
	}
	return f
}

var (
	seenWord = invitation.Word{ID: sampleID, Side: invitation.Callee, Kind: invitation.WordSeen}
	confWord = invitation.Word{ID: otherID, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "tablet"}
	callerOK = invitation.Word{
		ID: otherID, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote,
	}
	sentWord = invitation.Word{
		ID: sampleID, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: 12_345 * time.Millisecond,
	}
	acceptingWord = invitation.Word{
		ID: otherID, Side: invitation.Callee, Kind: invitation.WordAccepting, Response: "好", Remaining: invitation.MaxTimer,
	}
	calleeOK = invitation.Word{
		ID: sampleID, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted,
	}
)

var clientSamples = map[string]wire.ClientFrame{
	"client_login": {Login: &wire.Login{
		Login: invitation.Login{User: "alice", Device: "phone"}, Token: "aaa.bbb.ccc", MinVersion: 1, MaxVersion: 1,
	}},
	"client_login_resume": {Login: &wire.Login{
		Login: invitation.Login{
			User: "alice", Device: "phone", Resume: true, Stamp: number,
			Words: []invitation.Word{seenWord, confWord, callerOK, calleeOK},
		},
		MinVersion: 1, MaxVersion: 2,
	}},
	"client_send": callSample(protocol.Call{
		Request: protocol.Send, RequestID: number, Key: "f0e1d2c3b4a5968778695a4b3c2d1e0f", Callee: "bob",
		Content: "dinner?\n\"晚饭\"", ChannelID: "房间-7", Timers: someTimers,
	}),
	"client_login_words": {Login: &wire.Login{
		Login: invitation.Login{
			User: "alice", Device: "phone", Resume: true, Stamp: 1, Words: []invitation.Word{sentWord, acceptingWord},
		},
		MinVersion: 1, MaxVersion: 1,
	}},
	"client_send_resumed": callSample(protocol.Call{
		Request: protocol.Send, RequestID: 9, Key: "k", Callee: "bob", Resumed: &protocol.Resumed{
			Local: invitation.LocalReceivedByRemote, Remaining: 41_007 * time.Millisecond, Confirmed: "tablet",
		},
	}),
	"client_send_resumed_late": callSample(protocol.Call{
		Request: protocol.Send, RequestID: 9, Key: "k", Callee: "bob",
		Resumed: &protocol.Resumed{Local: invitation.LocalSentToRemote},
	}),
	"client_send_repeated": callSample(protocol.Call{
		Request: protocol.Send, RequestID: 9, Key: "k", Callee: "bob", Resumed: &protocol.Resumed{},
	}),
	"client_word_seen_again": wordSample(invitation.Word{
		ID: sampleID, Side: invitation.Callee, Kind: invitation.WordSeen, Remaining: time.Second,
	}),
	"client_send_plain": callSample(protocol.Call{Request: protocol.Send, RequestID: 1, Key: "k", Callee: "bob"}),
	"client_send_group": callSample(protocol.Call{
		Request: protocol.Send, RequestID: 1, Key: "k", Group: "team", Callee: "bob",
	}),
	"client_send_conference": callSample(protocol.Call{
		Request: protocol.Send, RequestID: 1, Key: "k", Group: "team", Callee: "bob", Video: true, Conference: true,
	}),
	"client_refuse_busy": callSample(protocol.Call{Request: protocol.Refuse, RequestID: 4, ID: sampleID, Busy: true}),
	"client_login_profile": {Login: &wire.Login{
		Login: invitation.Login{User: "alice", Device: "tab", Profile: zoe}, MinVersion: 1, MaxVersion: 1,
	}},
	"client_cancel_elsewhere": callSample(protocol.Call{
		Request: protocol.Cancel, RequestID: 2, ID: sampleID, Elsewhere: true,
	}),
	"client_cancel": callSample(protocol.Call{Request: protocol.Cancel, RequestID: 2, ID: sampleID}),
	"client_accept": callSample(protocol.Call{Request: protocol.Accept, RequestID: 3, ID: sampleID, Response: "好"}),
	"client_refuse": callSample(protocol.Call{Request: protocol.Refuse, RequestID: 4, ID: sampleID, Response: "busy"}),
	"client_query":  callSample(protocol.Call{Request: protocol.Query, RequestID: 5, ID: sampleID}),

	"client_word_seen":      wordSample(seenWord),
	"client_word_sent":      wordSample(sentWord),
	"client_word_accepting": wordSample(acceptingWord),
	"client_word_accepting_plain": wordSample(invitation.Word{
		ID: sampleID, Side: invitation.Callee, Kind: invitation.WordAccepting,
	}),
	"client_word_confirmed": wordSample(confWord),
	"client_word_local_done": wordSample(invitation.Word{
		ID: sampleID, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalCanceled,
	}),
	"client_word_remote_done": wordSample(invitation.Word{
		ID: sampleID, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteRefused,
	}),
	"client_logout": {Up: protocol.Up{Logout: true}},
	"client_ping":   {Ping: &number},
	"client_renew":  {Renew: &newToken},

	"client_hurry": {Hurry: true},
	"client_login_waits": {Login: &wire.Login{
		Login: invitation.Login{User: "alice", Device: "tab"}, MinVersion: 1, MaxVersion: 1,
		Waits: true, InCall: true, Active: true,
	}},
	"client_login_heartbeat": {Login: &wire.Login{
		Login: invitation.Login{User: "alice", Device: "tab"}, MinVersion: 1, MaxVersion: 1, Heartbeat: true,
	}},
	"client_login_incomplete": {Login: &wire.Login{
		Login: invitation.Login{
			User: "alice", Device: "tab", Resume: true, Stamp: 7, MoreWords: true, MissedWelcomes: 2,
		},
		MinVersion: 1, MaxVersion: 1,
	}},
	"client_login_busy": {Login: &wire.Login{
		Login:      invitation.Login{User: "alice", Device: "tab", Busy: invitation.Busy{For: time.Hour, Response: "会议"}},
		MinVersion: 1, MaxVersion: 1,
	}},
	"client_busy": {
		Up: protocol.Up{Busy: &invitation.Busy{For: 59_999 * time.Millisecond, Response: "later"}},
	},
	"client_busy_no_more": {Up: protocol.Up{Busy: &invitation.Busy{}}},
	"client_query_presence": {Request: &wire.Request{
		ID: number, Body: wire.PresenceQuery{Users: []invitation.User{"bob", "carol"}},
	}},
	"client_query_activity": {Request: &wire.Request{
		ID: number, Body: wire.PresenceQuery{Users: []invitation.User{"bob"}, WithActivity: true},
	}},
	"client_query_missed": {Request: &wire.Request{ID: number, Body: wire.MissedQuery{}}},

	"client_query_missed_by_user": {Request: &wire.Request{ID: number, Body: wire.MissedQuery{ByUser: true}}},
	"client_do_not_disturb_read": {Request: &wire.Request{
		ID: number, Body: wire.DoNotDisturb{},
	}},
	"client_do_not_disturb_end": {Request: &wire.Request{
		ID: 7, Body: wire.DoNotDisturb{Set: &invitation.Busy{}},
	}},
	"client_do_not_disturb_set": {
		Request: &wire.Request{
			ID: 7, Body: wire.DoNotDisturb{Set: &invitation.Busy{For: time.Hour, Response: "会议"}},
		},
	},
}

var serverSamples = map[string]wire.ServerFrame{
	"server_welcome": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number}},
		Info: &wire.Info{
			Version: 1, User: "alice", PingInterval: 25 * time.Second, IdleTimeout: 60 * time.Second, MaxFrame: 65_536,
			Timers: invitation.DefaultTimers, Node: "node-0",
		},
		Time: sampleTime,
	},
	"server_welcome_tell": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number, Tell: true}},
		Info: &wire.Info{Version: 1, User: "alice"},
		Time: sampleTime,
	},
	"server_welcome_token": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number}},
		Info: &wire.Info{Version: 1, User: "alice", TokenRemaining: time.Hour},
		Time: sampleTime,
	},
	"server_welcome_browser": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number}},
		Info: &wire.Info{Version: 1, User: "alice", PingInterval: 25 * time.Second, MaxPresence: 256, Heartbeat: true},
		Time: sampleTime,
	},
	"server_welcome_busy": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number}},
		Info: &wire.Info{Version: 1, User: "alice", Busy: true},
		Time: sampleTime,
	},
	"server_welcome_missed": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: number}},
		Info: &wire.Info{Version: 1, User: "alice", MaxMissed: 100},
		Time: sampleTime,
	},
	"server_missed": {Reply: &wire.Reply{ID: number, Body: wire.Missed{Calls: []invitation.MissedCall{
		{ID: sampleID, Caller: "bob", ChannelID: "room", Reason: invitation.CallerCanceled, Ended: sampleTime},
		{ID: sampleID, Caller: "carol", Reason: invitation.CalleeBusy},
	}}}},
	"server_welcome_do_not_disturb": {
		Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 7}},
		Info: &wire.Info{Version: 1, User: "alice", DoNotDisturb: true},
	},
	"server_do_not_disturb": {
		Reply: &wire.Reply{
			ID: number, Body: wire.DoNotDisturbState{State: invitation.Busy{For: time.Hour, Response: "会议"}},
		},
	},
	"server_do_not_disturb_refused": {
		Reply: &wire.Reply{
			ID: 7, Error: invitation.Unavailable, RetryAfter: time.Second, Body: wire.DoNotDisturbState{},
		},
	},
	"server_missed_refused": {Reply: &wire.Reply{
		ID: 7, Error: invitation.Unavailable, RetryAfter: time.Second, Body: wire.Missed{},
	}},
	"server_remote_busy": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Callee, Peer: "alice", Remote: invitation.RemoteRefused, Reason: invitation.CalleeBusy,
		Settled: true,
	}),
	"server_heartbeat": {Heartbeat: true},
	"server_queued":    {Queued: true},
	"server_presence": {Reply: &wire.Reply{ID: number, Body: wire.Presence{Users: map[invitation.User]invitation.Presence{
		"bob": invitation.PresenceOnline, "alice": invitation.PresenceOnline, "carol": invitation.PresenceOffline,
		"dave": invitation.PresenceUnknown,
	}}}},
	"server_presence_activity": {Reply: &wire.Reply{ID: number, Body: wire.Presence{
		Users: map[invitation.User]invitation.Presence{
			"bob": invitation.PresenceOnline, "carol": invitation.PresenceOffline, "dave": invitation.PresenceOnline,
		},
		Activities: map[invitation.User]invitation.Activity{"bob": {InCall: true}, "carol": {DoNotDisturb: true}, "dave": {}},
	}}},
	"server_presence_refused": {Reply: &wire.Reply{
		ID: 7, Error: invitation.LimitExceeded, RetryAfter: 400 * time.Millisecond, Body: wire.Presence{
			Users: map[invitation.User]invitation.Presence{},
		},
	}},
	"server_token": {Token: &wire.TokenState{Remaining: time.Minute}},
	"server_token_refused": {
		Token: &wire.TokenState{Remaining: time.Second, Refused: "it is for another user", RetryAfter: 2 * time.Second},
	},
	"server_token_cause": {Token: &wire.TokenState{
		Remaining: time.Second, Refused: "the token has expired", Cause: "TOKEN_EXPIRED",
	}},
	"server_retell_caller": {Down: protocol.Down{Retell: &protocol.Retell{ID: sampleID, Side: invitation.Caller}}},
	"server_retell_callee": {Down: protocol.Down{Retell: &protocol.Retell{ID: otherID, Side: invitation.Callee}}},
	"server_answer_ok": answerSample(protocol.Answer{
		RequestID: number, ID: sampleID, Notice: &protocol.Notice{
			ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote, Remaining: 30 * time.Second,
		},
	}),
	"server_answer_remote": answerSample(protocol.Answer{
		RequestID: 3, Notice: &protocol.Notice{
			ID: sampleID, Side: invitation.Callee, Peer: "alice", Remote: invitation.RemoteAcceptSentToLocal,
			Response: "好", Content: "dinner?", Remaining: 15 * time.Second,
		},
	}),
	"server_answer_error": answerSample(protocol.Answer{
		RequestID: 7, Error: invitation.LimitExceeded, RetryAfter: 1500 * time.Millisecond,
	}),
	"server_answer_cause": answerSample(protocol.Answer{
		RequestID: 7, Error: invitation.LimitExceeded, RetryAfter: 1500 * time.Millisecond,
		Refusal: &invitation.Refusal{Cause: "SEND_RATE", Message: "this user sends too fast"},
	}),
	"server_local_asked": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalReceivedByRemote, Response: "好",
		Confirm: "tablet", Remaining: 14_999 * time.Millisecond,
	}),
	"server_local_profile": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalReceivedByRemote, PeerProfile: zoe,
	}),
	"server_remote_profile": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Callee, Peer: "alice", Remote: invitation.RemoteInvitationReceived, PeerProfile: zoe,
		Video: true, Separate: true, Interrupts: true,
	}),
	"server_local_offline": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote, Remaining: 30 * time.Second,
		CalleeOffline: true,
	}),
	"server_local_accepted": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalAcceptedByRemote, Response: "好",
		Verdict: true, Settled: true,
	}),
	"server_local_failure": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalFailure,
		Code: uint8(invitation.LocalRemoteOffline), Reason: invitation.CalleeOffline, Verdict: true,
	}),
	"server_remote_received": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Callee, Peer: "alice", Remote: invitation.RemoteInvitationReceived,
		Content: "dinner?\n\"晚饭\"", ChannelID: "房间-7", Remaining: time.Minute,
	}),
	"server_remote_failure": noticeSample(protocol.Notice{
		ID: sampleID, Side: invitation.Callee, Peer: "alice", Remote: invitation.RemoteFailure,
		Code: uint8(invitation.RemoteAcceptFailure), Reason: invitation.AcceptNotConfirmed, Response: "好", Settled: true,
	}),
	"server_ending": {
		Down: protocol.Down{Ending: &protocol.Ending{
			End: invitation.EndShutdown, RetryAfter: 5 * time.Second, Refusal: &invitation.Refusal{Message: "the node restarts"},
		}},
	},
	"server_ending_cause": {
		Down: protocol.Down{Ending: &protocol.Ending{
			End:     invitation.EndUnauthorized,
			Refusal: &invitation.Refusal{Cause: "TOKEN_AUDIENCE", Message: "the token is for another audience"},
		}},
	},
	"server_pong": {Pong: &number},
}

var zoe = invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"}
