package figures

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/load/stats"
)

// Version is the version of the result's schema. Results without a version count as 0.
const Version = 1

// The steps that are timed. Each step is timed from when the schedule or scenario made it due, even if the generator
// started it later.
const (
	Connect        = "connect"                   // from when a login was due, to Welcome
	Reconnect      = "reconnect"                 // from the loss of a connection to the next Welcome
	Sent           = "due_to_sent"               // how late the generator sent the invitation
	Taken          = "send_to_taken"             // from when the call was due, to the node's answer to the send
	Ringing        = "send_to_ringing"           // from when the call was due, to ReceivedByPeer
	Service        = "said_to_ringing"           // from when the invitation was sent, to ReceivedByPeer
	CallerAccepted = "accept_to_caller_accepted" // from when the accept was due, to LocalInvitationAccepted
	CalleeAccepted = "accept_to_callee_accepted" // from when the accept was due, to RemoteInvitationAccepted
	CallerRefused  = "refuse_to_caller_refused"  // from when the refusal was due, to LocalInvitationRefused
	CalleeRefused  = "refuse_to_callee_refused"  // from when the refusal was due, to RemoteInvitationRefused
	CallerCanceled = "cancel_to_canceled"        // from when the cancel was due, to LocalInvitationCanceled
	CalleeCanceled = "cancel_to_callee_canceled" // from when the cancel was due, to RemoteInvitationCanceled
	Late           = "timer_lateness"            // from when a timer was due, to the event that it caused
)

// Steps are all steps, in the order in which they are shown.
var Steps = []string{
	Connect, Reconnect, Sent, Taken, Ringing, Service, CallerAccepted, CalleeAccepted, CallerRefused, CalleeRefused,
	CallerCanceled,
	CalleeCanceled, Late,
}

// Run is the result of a run.
type Run struct {
	Version  int       `json:"version"`
	Build    string    `json:"build,omitempty"`   // of the generator
	Command  []string  `json:"command,omitempty"` // its command line, without tokens
	Mode     string    `json:"mode"`              // calls, storm, hold or chaos
	Loop     string    `json:"loop"`              // open or closed
	Arrivals string    `json:"arrivals,omitempty"`
	Stages   []Stage   `json:"stages,omitempty"`
	About    string    `json:"about,omitempty"` // description in the plan
	Started  time.Time `json:"started"`
	Seconds  float64   `json:"seconds"`
	Seed     uint64    `json:"seed"`
	Targets  []string  `json:"targets"`
	// if true, the node_… figures include the generator, which runs in the same process
	SelfHosted bool                        `json:"self_hosted"`
	Part       string                      `json:"part,omitempty"`    // for example 2/4; "" for a whole run
	Workers    int                         `json:"workers,omitempty"` // processes that made the calls, if several
	Users      int                         `json:"users"`
	Calls      int64                       `json:"calls"`
	Completed  int64                       `json:"completed"`
	Abandoned  int64                       `json:"abandoned"` // not started before the run ended
	CallsPerS  float64                     `json:"calls_per_s"`
	Outcomes   map[string]int64            `json:"outcomes"`
	Scenarios  map[string]map[string]int64 `json:"scenarios"`
	Violations int64                       `json:"violations"`
	Errors     int64                       `json:"errors"`
	ErrorTexts map[string]int64            `json:"error_texts"`
	Codes      map[string]int64            `json:"error_codes"` // errors by the code that the node sent
	// sends that were rejected with LIMIT_EXCEEDED, and retried
	Limited    int64            `json:"limited"`
	Repeats    int64            `json:"repeats"`    // requests that were retried because there was no answer
	Reconnects int64            `json:"reconnects"` // connections lost
	Losses     map[string]int64 `json:"reconnect_causes"`
	Delayed    int64            `json:"delayed"` // calls during which a side was disconnected
	Failed     int64            `json:"failed"`
	FailedBy   map[string]int64 `json:"failed_causes"`
	Excused    int64            `json:"excused"`
	ExcusedBy  map[string]int64 `json:"excused_causes"`
	// calls with an outcome that only a fault of the nodes excuses
	AllowedBy map[string]int64 `json:"allowed_causes"`
	// calls in which a client withheld an event from its application
	KeptBy     map[string]int64             `json:"kept_causes"`
	LagMs      float64                      `json:"generator_lag_ms"`
	Latency    map[string]stats.Percentiles `json:"latency"`
	Histograms map[string]*stats.Histogram  `json:"histograms"` // the histograms of Latency
	Nodes      []Node                       `json:"nodes"`
	Windows    []Window                     `json:"windows"`
	Phases     []Window                     `json:"phases,omitempty"`
	Slowest    []SlowCall                   `json:"slowest,omitempty"`
	NodeCPU    *float64                     `json:"node_cpu_us_per_call,omitempty"` // per completed call
	NodeRSS    *float64                     `json:"node_rss_bytes,omitempty"`
	CPUPerCall *float64                     `json:"cpu_us_per_call,omitempty"` // per accepted call
	Bytes      *float64                     `json:"peer_bytes_per_call,omitempty"`
	Messages   *float64                     `json:"peer_messages_per_call,omitempty"`
	Storm      *Storm                       `json:"storm,omitempty"`
	Held       *Held                        `json:"held,omitempty"`
	Checks     []Check                      `json:"checks,omitempty"` // thresholds
	Verdict    string                       `json:"verdict"`          // pass or fail
	Chaos      *Chaos                       `json:"chaos,omitempty"`
}

// The verdicts.
const (
	Pass = "pass"
	Fail = "fail"
)

// Stage is a stage of an open loop.
type Stage struct {
	From    float64 `json:"from"` // calls per second
	To      float64 `json:"to"`
	Seconds float64 `json:"seconds"` // 0: until the run ended
}

// Window is a part of the run: an interval, or a phase.
type Window struct {
	T          float64     `json:"t"` // seconds from the start of the run; for a phase, until it first began
	Phase      string      `json:"phase,omitempty"`
	Seconds    float64     `json:"seconds"`
	Begun      int64       `json:"begun"`
	Completed  int64       `json:"completed"`
	CallsPerS  float64     `json:"calls_per_s"`
	InFlight   int64       `json:"in_flight"` // at its end
	Online     int64       `json:"online"`    // users with a session at its end
	Setup      stats.Quick `json:"setup_ms"`
	Connected  stats.Quick `json:"setup_connected_ms"`
	Accept     stats.Quick `json:"accept_ms"`
	Connects   stats.Quick `json:"connect_ms"` // logins and reconnects
	Errors     int64       `json:"errors"`
	Violations int64       `json:"violations"`
	Failed     int64       `json:"failed"`
	Reconnects int64       `json:"reconnects"`

	// Counted has the histograms that Merge needs. Merge removes them.
	Counted *Counted `json:"counted,omitempty"`
}

// Counted has the histograms of a window.
type Counted struct {
	Setup     *stats.Histogram `json:"setup"`
	Connected *stats.Histogram `json:"connected"`
	Accept    *stats.Histogram `json:"accept"`
	Connects  *stats.Histogram `json:"connects"`
}

// Node is the result for one node.
type Node struct {
	Target     string      `json:"target"`          // "" for a node without users
	Placed     int64       `json:"placed"`          // sessions when the run began
	Sessions   int64       `json:"sessions"`        // when it ended
	Calls      int64       `json:"calls_as_caller"` // calls whose caller was connected here when they began
	Setup      stats.Quick `json:"setup_ms"`
	Accept     stats.Quick `json:"accept_ms"`
	Reconnects int64       `json:"reconnects"` // connections lost
	Gained     int64       `json:"gained"`     // users who came here after they had lost their connection
	Failed     int64       `json:"failed_dials"`
	Errors     int64       `json:"errors"`

	Metrics   string   `json:"metrics,omitempty"`
	CPU       *float64 `json:"cpu_s,omitempty"`
	RSSBefore *float64 `json:"rss_before_bytes,omitempty"`
	RSSAfter  *float64 `json:"rss_after_bytes,omitempty"`
	RSSMost   *float64 `json:"rss_most_bytes,omitempty"`
	Bytes     *float64 `json:"peer_sent_bytes,omitempty"`
	Messages  *float64 `json:"peer_sent_messages,omitempty"`
	Restarts  int      `json:"restarts,omitempty"`
	Missed    int      `json:"missed_scrapes,omitempty"`
	Samples   []Sample `json:"samples,omitempty"`

	// Counted has the histograms that Merge needs. Merge removes them.
	Counted *Counted `json:"counted,omitempty"`
}

// Sample is a reading of a node's metrics. Missing values are 0.
type Sample struct {
	T          float64 `json:"t"`     // seconds from the start of the run
	CPU        float64 `json:"cores"` // average since the previous sample
	RSS        float64 `json:"rss_bytes"`
	Heap       float64 `json:"heap_bytes"`
	Goroutines float64 `json:"goroutines"`
	GCs        float64 `json:"gc_per_s"`
	Pause      float64 `json:"gc_pause_ms_per_s"`
	Sessions   float64 `json:"connections"`
}

// SlowCall is one of the slowest calls.
type SlowCall struct {
	T        float64 `json:"t"` // when it was due, in seconds from the start of the run
	Ms       float64 `json:"ms"`
	Scenario string  `json:"scenario"`
	Caller   string  `json:"caller_target"` // the caller's node when the call began
	// the callee's node when the call was judged; "" if the callee never logged in
	Callee  string   `json:"callee_target"`
	Away    float64  `json:"away_ms"` // how long a side was disconnected during the call
	History []string `json:"history"`
}

// Storm is the result of --storm.
type Storm struct {
	Rate    float64 `json:"connect_rate"` // per second; 0: all at once
	Seconds float64 `json:"connect_s"`    // until all users were connected
	Cuts    []Cut   `json:"cuts"`
}

// Cut is a moment at which connections were cut.
type Cut struct {
	T       float64 `json:"t"`
	Users   int64   `json:"users"`
	Back    int64   `json:"back"`   // reconnected before the next cut, or after the last one within --reconnect-timeout
	Seconds float64 `json:"back_s"` // until the last of them was connected
}

// Held is the part of the result that is about the invitations of --hold.
type Held struct {
	Invitations int64   `json:"invitations"`
	Rang        int64   `json:"rang"`     // at once
	UntilS      float64 `json:"rang_s"`   // until all rang
	Seconds     float64 `json:"held_s"`   // from then until the first was answered
	Answered    int64   `json:"answered"` // accepted, refused or canceled; the others expired
}

// Check is a threshold with the measured value.
type Check struct {
	Rule  string   `json:"rule"`            // the run fails if this holds
	Value *float64 `json:"value,omitempty"` // in the unit of the figure; missing: it was not measured
	Shown string   `json:"shown"`           // for people
	Fails bool     `json:"fails"`
}

// Chaos is the part of the result of loadtest/internal/chaos that the report shows.
type Chaos struct {
	Seed   uint64  `json:"seed"`
	Repeat string  `json:"repeat"`
	Faults []Fault `json:"faults"`
}

// Fault is a fault that was injected.
type Fault struct {
	T       float64 `json:"t"`
	Kind    string  `json:"kind"`
	Node    string  `json:"node"`
	What    string  `json:"what"`
	Seconds float64 `json:"seconds"`
	Settled float64 `json:"settled_s"`
}
