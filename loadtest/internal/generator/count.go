package generator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Limits of what is printed and kept as text.
const (
	maxErrorTexts = 32
	maxHistories  = 20
	maxPerKind    = 3 // histories of violations of the same kind
)

// countText increments the counter of a text. When there are too many different texts, it increments "others" instead.
func countText(counts map[string]int64, text string) {
	if len(counts) >= maxErrorTexts && counts[text] == 0 {
		text = "others"
	}
	counts[text]++
}

// fail counts an error.
func (r *Run) fail(err error) {
	r.series.add(func(t *tally) { t.errors++ })
	r.mu.Lock()
	defer r.mu.Unlock()
	countText(r.errors, err.Error())
	countText(r.codes, codeOf(err))
}

// codeOf returns the error code that the node sent, or "no answer" or "other" without one.
func codeOf(err error) string {
	var call invitation.CallError
	var end invitation.End
	switch {
	case errors.As(err, &call):
		return call.Row().Name
	case errors.As(err, &end):
		return end.String()
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer"
	default:
		return "other"
	}
}

// failCall counts a failed call.
func (r *Run) failCall(cause string) {
	r.series.add(func(t *tally) { t.failed++ })
	r.mu.Lock()
	defer r.mu.Unlock()
	countText(r.failed, cause)
}

// outcome counts a call that was judged, and prints its history if it broke a promise. The call's mutex must be held.
func (r *Run) outcome(c *call, cond conditions, o invitation.Outcome) {
	h := &c.history
	name := h.scenario.name
	if cond.disturbed() {
		c.noteAbsences()
	}
	if h.failed != "" {
		r.failCall(name + ": " + h.failed)
	}
	if ch := r.options.Chaos; ch != nil && h.scenario.callee == connected && c.together == nil && h.offeredAt.IsZero() {
		ch.SetUp(c.intended, NeverRang)
	}
	if len(h.violations) > 0 {
		r.series.add(func(t *tally) { t.violations++ })
	}
	r.slowest.add(c, cond, r.begin)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes[o.String()]++
	by := r.scenarios[name]
	if by == nil {
		by = map[string]int64{}
		r.scenarios[name] = by
	}
	by[o.String()]++
	if cond.disturbed() {
		r.delayed++
	}
	if h.excused != "" {
		countText(r.excused, name+": "+h.excused)
	}
	if h.allowed != "" {
		countText(r.allowed, name+": "+h.allowed)
	}
	if h.withheld != "" {
		countText(r.withheld, h.withheld)
	}
	if len(h.violations) == 0 {
		return
	}
	r.violations++
	if r.mayPrint(h.violationKind()) {
		r.printHistory("VIOLATION", c, strings.Join(h.violations, "\n  "))
	}
}

// explain prints the history of a call after a failed request.
func (r *Run) explain(c *call, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteAbsences()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mayPrint(err.Error()) {
		r.printHistory("ERROR", c, err.Error())
	}
}

// mayPrint reports whether another history may be printed, given how many of this kind have been printed.
func (r *Run) mayPrint(alike string) bool {
	if r.printed[alike]++; r.shown >= maxHistories || r.printed[alike] > maxPerKind {
		return false
	}
	r.shown++
	return true
}

// printHistory prints the history of a call.
func (r *Run) printHistory(what string, c *call, why string) {
	h, more := &c.history, ""
	if ch := r.options.Chaos; ch != nil {
		from, to := h.span()
		more = ch.Explain(r, h.sentAt, from, to)
	}
	fmt.Fprintf(r.out, "\n%s in a call of scenario %s, %v, at %.3f s, from %s:\n  %s\n%s%s%s",
		what, h.scenario.name, h.survival.id, c.intended.Sub(r.begin).Seconds(), c.node.target, why, h, c.together.others(h),
		more)
}

// violationKind returns the first promise that was broken, and why the call failed. Histories of the same kind are
// printed a few times only.
func (h *history) violationKind() string {
	promise, _, _ := strings.Cut(h.violations[0], ":")
	if strings.Contains(h.violations[0], "accepted on") {
		return promise + ": accepted on one side" // so that smaller disagreements do not hide this one
	}
	return promise + ": " + h.failed
}

// noteAbsences adds the absences of both users to the history, once.
func (c *call) noteAbsences() {
	if c.absencesNoted {
		return
	}
	c.absencesNoted = true
	note := func(side invitation.Side, u *user) {
		for _, a := range u.absences.since(c.intended) {
			c.history.moments = append(c.history.moments, moment{at: a.from, side: side, text: "connection lost"})
			if !a.to.IsZero() {
				c.history.moments = append(c.history.moments, moment{at: a.to, side: side, text: "connected again"})
			}
		}
	}
	note(invitation.Caller, c.caller)
	if c.peer != nil {
		note(invitation.Callee, c.peer)
	}
}

// errorCount returns the number of errors.
func (r *Run) errorCount() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return sum(r.errors)
}

func sum(counts map[string]int64) int64 {
	var n int64
	for _, count := range counts {
		n += count
	}
	return n
}

// judgeAway counts an error for each user who has been disconnected for too long when the run ends.
func (r *Run) judgeAway(now time.Time) {
	for _, u := range r.users {
		u.judgeAbsence(u.absences.lasting(now))
	}
}
