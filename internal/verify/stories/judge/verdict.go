package judge

import (
	"fmt"
	"time"
)

// Check names one comparison of the product with the model.
type Check string

// The checks. docs/contributors/verification.md describes them.
const (
	Busy        Check = "busy"
	Answer      Check = "answer"
	RingLasts   Check = "a ring lasts"
	RingShows   Check = "a ring shows"
	RingEnds    Check = "a ring ends"
	Return      Check = "return"
	Consent     Check = "consent"
	Join        Check = "join"
	Roster      Check = "roster"
	EndCause    Check = "cause of the end"
	NotAlone    Check = "nobody stays alone"
	Obeyed      Check = "orders and limits"
	Released    Check = "nothing stays"
	AppTalk     Check = "time in the app"
	History     Check = "history"
	CallLog     Check = "call log"
	Missed      Check = "missed calls"
	Members     Check = "members in the log"
	Pushed      Check = "pushes"
	CallEnded   Check = "call_ended"
	MemberLeft  Check = "member events"
	Billed      Check = "bills"
	Estimate    Check = "estimated"
	Unconfirmed Check = "unconfirmed_ms"
	Media       Check = "media"
	MediaTime   Check = "time with media"
	NoMedia     Check = "no_media"
	Tagged      Check = "tags"
	Named       Check = "names"
	Relayed     Check = "relay"
	Addressed   Check = "addresses"
	SameAsPair  Check = "declined add"
)

// Checks lists all checks.
var Checks = []Check{
	Busy, Answer, RingLasts, RingShows, RingEnds, Return, Consent, Join, Roster, EndCause, NotAlone, Obeyed, Released,
	AppTalk, History, CallLog, Missed, Members, Pushed, CallEnded, MemberLeft, Billed, Estimate, Unconfirmed, Media,
	MediaTime, NoMedia, Tagged, Named, Relayed, Addressed, SameAsPair,
}

// Ruling is the result of one check for one call. For the checks of rings, each ring is a call.
type Ruling struct {
	Check Check
	Call  string
	// Fault says what is wrong. It is "" if nothing is.
	Fault string
	// Skipped says why the check has no result.
	Skipped Allowance
	// Widened says why the check has accepted further results.
	Widened Allowance
}

// Measure is the error of a talk time in the history.
type Measure struct {
	Error       time.Duration // the distance from the right range
	Estimated   bool
	Width       time.Duration // of the right range
	RejectsZero bool          // a record of 0 s would have failed the check
}

// Verdict is the judge's result for a story.
type Verdict struct {
	Rulings  []Ruling
	Measures []Measure
}

// Add adds the verdict of another run. The prefix names that run in its faults.
func (v *Verdict) Add(prefix string, other Verdict) {
	for _, r := range other.Rulings {
		r.Call = prefix + r.Call
		if r.Fault != "" {
			r.Fault = prefix + r.Fault
		}
		v.Rulings = append(v.Rulings, r)
	}
	v.Measures = append(v.Measures, other.Measures...)
}

// Faults returns the rulings by which the story fails.
func (v Verdict) Faults() (faults []Ruling) {
	for _, r := range v.Rulings {
		if r.Fault != "" {
			faults = append(faults, r)
		}
	}
	return faults
}

// trial is the work on one chronicle.
type trial struct {
	*Chronicle
	Verdict
}

// Judge runs all checks but SameAsPair, which [Compare] runs. In a story with lies it checks only the bills, the
// names and the relay.
func Judge(c *Chronicle) Verdict {
	t := &trial{Chronicle: c}
	t.checkStrayBills()
	t.checkNames()
	t.checkRelay()
	if c.Lies {
		t.checkLiars()
		return t.Verdict
	}
	for _, r := range c.Rings {
		t.checkRing(r)
	}
	for _, j := range c.Joins {
		t.checkReload(j)
	}
	for _, l := range c.Legs {
		t.checkJoin(l)
		t.checkEndCause(l)
		t.checkNotAlone(l)
		t.checkObeyed(l)
		t.checkAppTalk(l)
	}
	for _, o := range c.Orders {
		t.checkLoggedOut(o)
	}
	for _, call := range c.Calls() {
		t.checkConsent(call)
		t.checkRosters(call)
		t.checkReleased(call)
		t.checkRecords(call)
		t.checkNoMedia(call)
	}
	t.checkInventedCalls()
	t.checkBacklog()
	t.checkTags()
	return t.Verdict
}

func (t *trial) checkRing(r *Ring) {
	switch {
	case r.Replayed:
		t.checkReplay(r)
	case r.Undecided:
		t.checkUndecided(r)
	case r.Result == sendRate:
		t.checkRate(r)
	default:
		t.checkBusy(r)
		t.checkTransferToBusy(r)
		t.checkAnswer(r)
		t.checkLateAnswer(r)
		t.checkReaches(r)
		t.checkLasts(r)
		t.checkAwaited(r)
		t.checkStopped(r)
		t.checkEndsWithCall(r)
		t.checkShown(r)
		t.checkReturn(r)
		t.checkTakenBack(r)
		t.checkMarked(r)
		t.checkMissed(r)
		t.checkPushes(r)
		t.checkAddress(r)
	}
}

// subject is what a check is about.
type subject struct {
	check Check
	call  string
	leg   *Leg  // may be nil
	ring  *Ring // may be nil
	app   *App  // may be nil
}

func aboutLeg(check Check, l *Leg) subject {
	return subject{check: check, call: l.Call, leg: l, app: l.App}
}

func aboutRing(check Check, r *Ring) subject {
	return subject{check: check, call: fmt.Sprint(r.Caller, " rings ", r.Callee, " at ", r.At), ring: r}
}

// expect records the result of a check. The text describes the fault.
func (t *trial) expect(s subject, ok bool, format string, args ...any) {
	ruling := Ruling{Check: s.check, Call: s.call}
	if !ok {
		ruling.Fault = fmt.Sprintf(format, args...)
	}
	t.Rulings = append(t.Rulings, ruling)
}
