package observe

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The limits of a [Recent].
const (
	recentPeriod   = 30 * time.Second
	recentPeriods  = 20 // ten minutes
	recentFailures = 20
)

// Period counts what happened in 30 seconds.
type Period struct {
	Start    time.Time      `json:"start"`    // a multiple of 30 s, by the node's clock
	Sent     int            `json:"sent"`     // invitations
	Outcomes map[string]int `json:"outcomes"` // of invitations that ended, by outcome
}

// Failure is an invitation that ended as a failure. It names no user; the API returns the details for the invitation's
// id.
type Failure struct {
	Time       time.Time `json:"time"`
	Invitation string    `json:"invitation"`
	Outcome    string    `json:"outcome"`
	Reason     string    `json:"reason"`
	Seconds    float64   `json:"seconds"` // from the send to the end
}

// Recent has statistics of the invitations on this node in the last ten minutes, for the operators' page. Its methods
// are safe for concurrent use.
type Recent struct {
	now func() time.Time

	mu       sync.Mutex
	periods  []period  // ascending by start, at most recentPeriods
	failures []Failure // the newest first, at most recentFailures
	faults   []Failure // ordered and limited like failures
}

type period struct {
	start time.Time
	sent  int
	ended [invitation.Outcomes]int
}

// NewRecent returns an empty Recent. now is the node's wall clock.
func NewRecent(now func() time.Time) *Recent { return &Recent{now: now} }

// Moved records a new stage of an invitation. See [homes.Observer].
func (r *Recent) Moved(s homes.Stage) {
	if !s.First && s.View.Stage != protocol.Ended {
		return
	}
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.current(now)
	if s.First {
		p.sent++
	}
	if s.View.Stage != protocol.Ended {
		return
	}
	if int(s.View.Outcome) < len(p.ended) {
		p.ended[s.View.Outcome]++
	}
	state, _, reason := s.View.Local()
	if state != invitation.LocalFailure {
		return
	}
	f := Failure{
		Time: now.UTC(), Invitation: s.View.Terms.ID.String(), Outcome: s.View.Outcome.String(), Reason: reason.String(),
		Seconds: s.Now.Sub(s.Sent).Seconds(),
	}
	r.failures = prepend(r.failures, f)
	if s.View.Outcome != invitation.Undelivered && s.View.Outcome != invitation.Unanswered {
		r.faults = prepend(r.faults, f)
	}
}

func prepend(list []Failure, f Failure) []Failure {
	return slices.Insert(list[:min(len(list), recentFailures-1)], 0, f)
}

// current returns the current period. The caller holds mu.
func (r *Recent) current(now time.Time) *period {
	start := now.Truncate(recentPeriod)
	if n := len(r.periods); n > 0 && !r.periods[n-1].start.Before(start) {
		return &r.periods[n-1] // even if the clock was set back
	}
	if len(r.periods) == recentPeriods {
		copy(r.periods, r.periods[1:])
		r.periods = r.periods[:recentPeriods-1]
	}
	r.periods = append(r.periods, period{start: start})
	return &r.periods[len(r.periods)-1]
}

// Periods returns the periods of the last ten minutes in which something happened, the oldest first.
func (r *Recent) Periods() []Period {
	oldest := r.now().Truncate(recentPeriod).Add(-recentPeriod * (recentPeriods - 1))
	r.mu.Lock()
	defer r.mu.Unlock()
	list := []Period{}
	for i := range r.periods {
		p := &r.periods[i]
		if p.start.Before(oldest) {
			continue
		}
		out := Period{Start: p.start.UTC(), Sent: p.sent, Outcomes: map[string]int{}}
		for outcome, n := range p.ended {
			if n > 0 {
				out.Outcomes[invitation.Outcome(outcome).String()] = n
			}
		}
		list = append(list, out)
	}
	return list
}

// Failures returns the last 20 invitations that ended as a failure, the newest first.
func (r *Recent) Failures() []Failure {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.failures)
}

// Faults is [Recent.Failures] without the calls that did not reach the callee or that nobody answered.
func (r *Recent) Faults() []Failure {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.faults)
}
