// Package judge decides whether the apps, the nodes and the back end were right about one story. It is a model of the
// promises in docs/apps, and imports nothing of the product.
//
// A [Chronicle] has what happened to people and machines, and what the product said about it. From the first part the
// judge works out who was in which call, and for how long (presence.go). Each check compares that with one thing that
// the product said.
package judge

import "time"

// Time is the time since the beginning of the story.
type Time = time.Duration

// Never is the time of something that has not happened. It is later than any other time.
const Never Time = 1 << 60

// The promises of docs/apps/calls.md and docs/apps/long-calls.md, for the default settings.
const (
	atOnce         = 2 * time.Second  // also the error of an exact talk time
	estimateError  = 27 * time.Second // of an estimate
	lostNodeError  = 70 * time.Second // of an estimate if a node was lost, too
	callGrace      = 60 * time.Second
	idleTimeout    = 60 * time.Second // until a node notices that a device is silent
	joinWait       = 15 * time.Second // from a new login until the old app's call ends
	pingTime       = 30 * time.Second // the longest time between two signs of life of a device
	arrivalTime    = 15 * time.Second // for which members wait for a guest who has accepted
	busyWhenAbsent = 75 * time.Second
	maxAbsence     = 30 * time.Minute // of a device whose media is connected
	correctionTime = 5 * time.Minute
	saveTime       = 3 * time.Second  // until the store has a new call
	ringGrace      = 30 * time.Second // for which an invitation waits for a device that is away
	ringTime       = 60 * time.Second // from the first ring until the invitation expires
	slowTime       = 10 * time.Second // for which a node still counts as slow
	briefTime      = 3 * time.Second  // until a ring shows a change of its call, or stops after the call's end
	settleTime     = 5 * time.Second  // for which a home frees no seat after its device has connected
	hookTimeout    = 5 * time.Second  // for which a node waits for may-invite
	hangUpWait     = time.Second      // for which an app waits for a node's view of its own hang-up
	longestRing    = 95 * time.Second
)

// ReplayTime is how long a modified app says that it is in a call which is over.
const ReplayTime = 6500 * time.Millisecond

// The limits of the users in a story with low limits.
const (
	LowBurst    = 2           // the calls that a user may begin at once
	LowInterval = time.Minute // after which the user may begin one more
)

// The reasons for which a call ends, and the parties that end it.
const (
	HungUp    = "HUNG_UP"
	LoggedOut = "LOGGED_OUT"
	Lost      = "LOST"

	Self   = "self"
	Peer   = "peer"
	Server = "server"
)

// Chronicle is all that is known about one run of a story.
type Chronicle struct {
	Nodes        int
	ReportsMedia bool          // the apps report their media
	Limit        time.Duration // the time limit that may-invite gives to each call that begins with two users
	NoMedia      time.Duration // the nodes' no-media timeout
	Apart        [2]string     // the users whom may-invite keeps apart
	Desk         string        // the user whose apps have call waiting
	LowLimits    bool          // the users have [LowBurst] and [LowInterval]
	Tags         bool          // may-invite answers with [TagFor]
	Aliases      Aliases       // that may-invite gives to the users of each call
	OldTickets   []OldTicket   // that modified apps have shown
	Lies         bool          // modified apps use their keys again, and show old tickets
	LastStep     Time          // of the story; what follows only ends the calls
	End          Time

	Unable    []Time // the steps that were left out for lack of a connection, and the joins that have failed
	Apps      []*App
	Legs      []*Leg
	Joins     []*JoinAttempt
	Flows     []*Flow
	Rings     []*Ring
	Quiets    []*Quiet
	Pushes    []Push
	Orders    []*Order
	Faults    []*Fault
	Looks     []Look
	Questions []Question

	Disclosures []Disclosure // only with Aliases
	ICEAnswers  []ICEAnswer  // only if may-invite demands the relay

	StoreOutages []*Span
	HookOutages  []Span // the times in which may-invite has failed or hung
	KeyReplaced  Time   // when all nodes were last killed, and lost the key of the tickets; 0: never

	Explanation string // the last one that the back end has asked for
	Events      []Event
	Bills       []Bill              // that the manual's recipe has kept
	History     map[string][]Record // by user
	Logs        map[string][]Record // by user; without Call and the fields of the estimate
	MissedCalls map[string][]Record // by user; with Invitation, Missed and Members
	Listed      map[string]int      // by user, the calls that the API still lists at the end
	Backlog     int                 // the events that still wait in the store at the end
}

// App is one run of a user's app.
type App struct {
	User       string
	Started    Time
	Crashed    Time
	Reloaded   bool // at Crashed it was a page that has logged out without a hang-up
	LoggedOut  Time // by its user
	Dismissed  Time // when it learned that its session is over
	Registered Time // for pushes
	Absences   []Absence
}

// Absence is a time in which an app could not exchange frames with a working node.
type Absence struct {
	Span
	Silent bool // the node has not seen the connection break
}

// Leg is the part of one app in a call that was answered.
type Leg struct {
	App        *App
	Call       string // the id that the back end has for the call
	Invitation string
	Group      bool
	Joined     bool // it began with a join
	From       Time
	HungUp     Time // when the user hung up
	Ended      Time // when the app showed End
	End        End
	Holds      []Span // the times in which the user had put the call on hold
}

// JoinAttempt is the attempt of an app to join the first call that it lists.
type JoinAttempt struct {
	App     *App
	At      Time
	Failure string // "": it has not failed
}

// End is what an app shows at the end of a call.
type End struct {
	Reason    string
	By        string
	Talk      time.Duration
	Moved     bool
	TimeLimit bool

	NobodyCame bool
	NoMedia    bool
}

// Flow is a time in which two people could hear each other.
type Flow struct {
	Span
	Legs [2]*Leg
}

// Ring is an attempt to ring somebody.
type Ring struct {
	Caller, Callee string
	Call           string // the call to which it adds the callee; "": it begins a call
	Open           bool
	Team           bool // the caller rings other users at the same moment, and only one can answer
	ByBackEnd      bool
	Transfer       bool
	HandedOver     bool   // the transfer has succeeded, so the caller has left
	Stopped        Time   // when the callee's app stopped ringing without an answer; 0: it has not
	Sent           string // the invitation, if the caller's app or a push has shown its id
	Invitation     string // "" if the callee's app has not shown it
	At             Time
	Rang           Time // on the callee's app
	Accepted       Time // by the callee
	Declined       Time
	Canceled       Time // by the caller
	Over           Time // for the caller
	// Result is what the caller was told: "accepted", a reason such as CALLEE_BUSY, or a cause such as ALREADY_MEMBER.
	Result string

	TakenBack Time  // when the caller has asked to get the transfer back at once; 0: never
	ReturnOf  *Ring // the transfer that returns with this ring; nil: it is no return
	Replayed  bool  // a modified app has sent it with an old ticket
	// Undecided is set if may-invite was asked, but has never answered. If it has answered late, At is the time of that
	// answer.
	Undecided bool
	Requested Time // when the caller has asked for the ring
	Looks     []RingLook

	Address string // that the caller has dialed; "": the callee's own id
	Dialed  string // with Address: the invitation in the question about it
	Screen  string // with Address: whom the caller's app has shown as its peer before the answer
}

// RingLook is whom the callee's app showed as the members of a call while it rang.
type RingLook struct {
	At        Time
	AfterStep bool // a step of the same instant has come before the look
	Members   map[string]Member
}

// Quiet is a time in which a user has do-not-disturb.
type Quiet struct {
	Span
	User string
}

// Push is a push that has reached its provider.
type Push struct {
	At             Time
	Kind           string // "ring" or "close"
	Invitation     string
	Caller, Callee string
	Missed         bool
	Others         int

	Transferred, TransferredName string
	ReturnReason                 string
}

// NameOf returns the name with which a user logs in.
func NameOf(user string) string { return "Dr. " + user }

// OrderKind is a procedure of the API.
type OrderKind string

// The orders that end a stay or a call.
const (
	HangUp       OrderKind = "HangUp"
	RemoveMember OrderKind = "RemoveMember"
	SetCallLimit OrderKind = "SetCallLimit"
	EndSession   OrderKind = "EndSession"
)

// Order is a request of the back end.
type Order struct {
	Kind         OrderKind
	User         string
	Call         string // "" for EndSession
	Limit        time.Duration
	At           Time
	Acknowledged bool // an order that has failed may still have an effect
}

// FaultKind says what has happened to a node.
type FaultKind string

// The faults of nodes.
const (
	Restart    FaultKind = "restart"
	Kill       FaultKind = "kill"
	Pause      FaultKind = "pause"
	Slow       FaultKind = "slow"
	Cut        FaultKind = "cut"
	WrongClock FaultKind = "wrong clock"
)

// Fault is a time in which a node did not work.
type Fault struct {
	Span
	Kind   FaultKind
	Node   string
	Offset time.Duration // of a wrong clock
}

// Look is what an app showed about its call at one moment.
type Look struct {
	Leg      *Leg
	At       Time
	Holds    bool
	Members  map[string]Member
	Profiles map[string]Profile // of the members who are connected
}

// Member is another user as an app shows it.
type Member struct {
	State string
	Holds bool
}

// Question is a request to may-invite.
type Question struct {
	Purpose    string `json:"purpose"`
	Caller     string `json:"caller"`
	Callee     string `json:"callee"`
	Invitation string `json:"invitation"`
	Returned   bool   `json:"returned"`
	InProgress bool   `json:"in_progress"`
	Entering   bool   `json:"entering"`
	Tag        string `json:"tag"`
	Call       *struct {
		ID      string   `json:"id"`
		Members []string `json:"members"`
		Open    bool     `json:"open"`
	} `json:"call"`
}

// Event is the data of an event, with the last part of its type.
type Event struct {
	ID   string `json:"-"`
	Type string `json:"-"`
	At   Time   `json:"-"`
	// Made is the event's own time. After an outage of the receiver, events can arrive in another order.
	Made Time `json:"-"`

	Invitation        string   `json:"invitation"`
	ChannelID         string   `json:"channel_id"`
	Tag               string   `json:"tag"`
	Bills             []Bill   `json:"bills"`
	CallID            string   `json:"call_id"`
	Caller            string   `json:"caller"`
	Callee            string   `json:"callee"`
	Address           string   `json:"address"`
	Group             string   `json:"group"`
	Outcome           string   `json:"outcome"`
	State             string   `json:"state"`
	Member            string   `json:"member"`
	Reason            string   `json:"reason"`
	EndedBy           string   `json:"ended_by"`
	TalkMs            int64    `json:"talk_ms"`
	TogetherMs        int64    `json:"together_ms"`
	UnconfirmedMs     int64    `json:"unconfirmed_ms"`
	Media             string   `json:"media"`
	CallerMediaMs     *int64   `json:"caller_media_ms"`
	CalleeMediaMs     *int64   `json:"callee_media_ms"`
	MemberMediaMs     *int64   `json:"member_media_ms"`
	NoMedia           bool     `json:"no_media"`
	Estimated         bool     `json:"estimated"`
	TogetherEstimated bool     `json:"together_estimated"`
	Correction        bool     `json:"correction"`
	OneSided          bool     `json:"one_sided"`
	Rank              int64    `json:"rank"`
	Others            string   `json:"others"`
	ReturnReason      string   `json:"return_reason"`
	Callees           []Callee `json:"callees"`
}

// Bill is an entry of the bills of an event.
type Bill struct {
	Call      string `json:"-"`
	ID        string `json:"id"`
	Rank      int64  `json:"rank"`
	User      string `json:"user"`
	TalkMs    int64  `json:"talk_ms"`
	Estimated bool   `json:"estimated"`
	Tag       string `json:"tag"`
}

// Callee is an entry in a group_ended event.
type Callee struct {
	Invitation string `json:"invitation"`
	Missed     string `json:"missed"`
}

// Record is an entry of a user's history or call log.
type Record struct {
	Invitation  string
	Call        string
	Tag         string // only in the history
	Missed      bool
	Ended       bool // it has the fields below
	Talk        time.Duration
	Unconfirmed time.Duration
	Estimated   bool
	Media       string
	MediaTime   *time.Duration // of the user; nil: the record has none
	NoMedia     bool
	Members     map[string]string // their names, by user
}
