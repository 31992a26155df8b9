// Package adapter drives an SDK through its adapter, a program that reads commands and writes events as lines of JSON.
// sdk/conformance/README.md defines the lines; [Command] and [Event] are their types, and [Process] is a running
// adapter. Only the conformance suite uses this package.
package adapter

import (
	"encoding/json"
	"fmt"
)

// A Command is a line for an adapter. Zero fields are left out.
type Command struct {
	N      int    `json:"n,omitempty"` // set by [Process.Send]
	Do     string `json:"do"`
	Client string `json:"client,omitempty"`
	Ref    string `json:"ref,omitempty"`

	// The fields of create.
	URLs         []string `json:"urls,omitempty"`
	User         string   `json:"user,omitempty"` // also of send, sendMessage and reportMedia
	Device       string   `json:"device,omitempty"`
	Tokens       bool     `json:"tokens,omitempty"`
	Listen       string   `json:"listen,omitempty"` // "call" or "invitation"; also of listen
	Messages     bool     `json:"messages,omitempty"`
	Consulted    bool     `json:"consulted,omitempty"`
	CallWaiting  bool     `json:"callWaiting,omitempty"`
	JoinCrossing bool     `json:"joinCrossing,omitempty"`
	Joinable     bool     `json:"joinable,omitempty"`
	Groups       bool     `json:"groups,omitempty"`
	Name         string   `json:"name,omitempty"`
	Picture      string   `json:"picture,omitempty"`
	Scripted     bool     `json:"scripted,omitempty"`
	Tunnel       bool     `json:"tunnel,omitempty"`

	// The fields of token, registerPush and unregisterPush.
	Ask     int    `json:"ask,omitempty"`
	Token   string `json:"token,omitempty"`
	Error   string `json:"error,omitempty"` // the token function fails with this message
	App     string `json:"app,omitempty"`
	Sandbox bool   `json:"sandbox,omitempty"`

	// The fields of invite, inviteGroup and call.
	Callee       string   `json:"callee,omitempty"`
	Callees      []string `json:"callees,omitempty"`
	Open         bool     `json:"open,omitempty"`
	Content      string   `json:"content,omitempty"`
	ChannelID    string   `json:"channelId,omitempty"`
	Video        bool     `json:"video,omitempty"`
	ExpireMs     int64    `json:"expireMs,omitempty"`
	NoResponseMs int64    `json:"noResponseMs,omitempty"`

	ID       string          `json:"id,omitempty"`
	On       bool            `json:"on,omitempty"`
	Push     json.RawMessage `json:"push,omitempty"`
	Response string          `json:"response,omitempty"`
	Text     string          `json:"text,omitempty"`
	Users    []string        `json:"users,omitempty"`
	Ms       int64           `json:"ms,omitempty"`
	Next     string          `json:"next,omitempty"`

	// The fields of reportMicrophone, reportMicrophoneSilence and reportStats.
	State                string `json:"state,omitempty"`
	Received             uint32 `json:"received,omitempty"`
	Lost                 uint32 `json:"lost,omitempty"`
	OutgoingLoss         uint8  `json:"outgoingLoss,omitempty"`
	RoundTripMs          int64  `json:"roundTripMs,omitempty"`
	Relayed              bool   `json:"relayed,omitempty"`
	Silence              string `json:"silence,omitempty"`
	Concealed            uint8  `json:"concealed,omitempty"`
	OutgoingLossRepeated bool   `json:"outgoingLossRepeated,omitempty"`

	// The fields of the commands that play the network for scripted clients.
	Socket       int    `json:"socket,omitempty"`
	Code         int    `json:"code,omitempty"`
	Status       int    `json:"status,omitempty"`
	RetryAfterMs int64  `json:"retryAfterMs,omitempty"`
	Request      int    `json:"request,omitempty"`
	Body         string `json:"body,omitempty"`
}

// An Event is a line of an adapter. Times are floats, because an SDK's clock may have fractions of a millisecond.
type Event struct {
	Event  string `json:"event"`
	N      int    `json:"n,omitempty"` // of result and idle
	Client string `json:"client,omitempty"`
	Ref    string `json:"ref,omitempty"`

	Lacks []string `json:"lacks,omitempty"` // of ready: the commands and features that the SDK does not have

	// The fields of result.
	Error       *Error              `json:"error,omitempty"`
	User        string              `json:"user,omitempty"`
	Same        string              `json:"same,omitempty"`
	Delivered   bool                `json:"delivered,omitempty"`
	Online      map[string]*bool    `json:"online,omitempty"` // nil for a user whose state is unknown
	Presence    map[string]Presence `json:"presence,omitempty"`
	RemainingMs float64             `json:"remainingMs,omitempty"`
	Calls       []Listed            `json:"calls,omitempty"`
	Next        string              `json:"next,omitempty"`
	RelayOnly   bool                `json:"relayOnly,omitempty"`

	// The fields of the events of clients, invitations and calls.
	Ask         int     `json:"ask,omitempty"`
	Refused     bool    `json:"refused,omitempty"`
	State       string  `json:"state,omitempty"`
	ID          string  `json:"id,omitempty"`
	CallUUID    string  `json:"callUuid,omitempty"`
	Peer        string  `json:"peer,omitempty"`
	PeerName    string  `json:"peerName,omitempty"`
	PeerPicture string  `json:"peerPicture,omitempty"`
	Video       bool    `json:"video,omitempty"`
	Direction   string  `json:"direction,omitempty"`
	Content     string  `json:"content,omitempty"`
	ChannelID   string  `json:"channelId,omitempty"`
	Outcome     string  `json:"outcome,omitempty"`
	Response    string  `json:"response,omitempty"`
	Reason      string  `json:"reason,omitempty"`
	Code        string  `json:"code,omitempty"`
	By          string  `json:"by,omitempty"`
	From        string  `json:"from,omitempty"`
	Text        string  `json:"text,omitempty"`
	TalkMs      float64 `json:"talkMs,omitempty"`
	Caller      string  `json:"caller,omitempty"`
	Own         string  `json:"own,omitempty"`
	Media       string  `json:"media,omitempty"`
	Held        bool    `json:"held,omitempty"`
	PeerHeld    bool    `json:"peerHeld,omitempty"`
	Joinable    bool    `json:"joinable,omitempty"`
	Moved       bool    `json:"moved,omitempty"`
	NobodyCame  bool    `json:"nobodyCame,omitempty"`
	NoMedia     bool    `json:"noMedia,omitempty"`
	TimeLimit   bool    `json:"timeLimit,omitempty"`

	// The fields of changed that are about the sound and the picture.
	Muted             bool   `json:"muted,omitempty"`
	CameraOff         bool   `json:"cameraOff,omitempty"`
	Microphone        string `json:"microphone,omitempty"`
	MicrophoneSilence string `json:"microphoneSilence,omitempty"`
	Quality           string `json:"quality,omitempty"`
	QualityReason     string `json:"qualityReason,omitempty"`

	// The fields of group calls.
	GroupID   string   `json:"groupId,omitempty"`
	Open      bool     `json:"open,omitempty"`
	Members   []Member `json:"members,omitempty"`
	CanAdd    bool     `json:"canAdd,omitempty"`
	RoomURL   string   `json:"roomUrl,omitempty"`
	RoomToken string   `json:"roomToken,omitempty"`

	// The fields of the events of the fake network.
	At      float64 `json:"at,omitempty"`
	Socket  int     `json:"socket,omitempty"`
	URL     string  `json:"url,omitempty"`
	Request int     `json:"request,omitempty"`
	Method  string  `json:"method,omitempty"`

	// Line is the event as the adapter wrote it. It is empty in an event that was not read from an adapter.
	Line string `json:"-"`
}

// A Member is another user of a group call.
type Member struct {
	User  string `json:"user"`
	Name  string `json:"name,omitempty"`
	State string `json:"state"`
	Held  bool   `json:"held,omitempty"`

	Muted             bool   `json:"muted,omitempty"`
	CameraOff         bool   `json:"cameraOff,omitempty"`
	Microphone        string `json:"microphone,omitempty"`
	MicrophoneSilence string `json:"microphoneSilence,omitempty"`
	Cancelable        bool   `json:"cancelable,omitempty"`
}

// An Error is what an SDK has thrown or returned.
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message,omitempty"`
	Cause   string `json:"cause,omitempty"`
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Listed is an entry in the result of missedCalls, recentCalls or ongoingCalls.
type Listed struct {
	ID          string  `json:"id"`
	Caller      string  `json:"caller,omitempty"`
	Reason      string  `json:"reason,omitempty"`
	PeerName    string  `json:"peerName,omitempty"`
	PeerPicture string  `json:"peerPicture,omitempty"`
	Video       bool    `json:"video,omitempty"`
	Seen        bool    `json:"seen,omitempty"`
	Missed      bool    `json:"missed,omitempty"`
	GroupID     string  `json:"groupId,omitempty"`
	Open        bool    `json:"open,omitempty"`
	TalkMs      float64 `json:"talkMs,omitempty"`

	Members *[]ListedMember `json:"members,omitempty"` // a pointer, so that Listed is comparable
}

// A ListedMember is another user of a group call in the call log.
type ListedMember struct {
	User string `json:"user"`
	Name string `json:"name,omitempty"`
}

// String returns the command's line.
func (c Command) String() string { return encode(c) }

// String returns the event's line.
func (e Event) String() string {
	if e.Line != "" {
		return e.Line
	}
	return encode(e)
}

func encode(v any) string {
	line, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprintf("(not JSON: %v)", err)
	}
	return string(line)
}

// Presence is what an SDK says about a user. Each field is "yes", "no" or "unknown".
type Presence struct {
	Online       string `json:"online"`
	InCall       string `json:"inCall"`
	DoNotDisturb string `json:"doNotDisturb"`
}
