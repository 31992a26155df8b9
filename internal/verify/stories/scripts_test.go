package stories_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// This file has the helpers of scripted stories. The judge checks each of them, and the test adds exact values.

// played is a scripted story that is over. Its methods are about the story's first call, and round to seconds.
type played struct {
	*judge.Chronicle
	t *testing.T
}

// sweep returns the values of a parameter that a test tries: all of them at full size, and otherwise only the chosen
// values.
func sweep[T any](all []T, chosen ...T) []T { return testmain.Pick(chosen, all) }

// script plays a story, which the judge must find right.
func script(t *testing.T, text string) played {
	t.Helper()
	return play(t, parse(t, text))
}

// scriptOfTwo plays a story as it is, and after a declined add. Both runs must have the same values.
func scriptOfTwo(t *testing.T, text string, check func(played)) {
	t.Helper()
	story := parse(t, text)
	t.Run("without an add", func(t *testing.T) { check(play(t, story)) })
	t.Run("after a declined add", func(t *testing.T) { check(play(t, story.AfterDeclinedAdd())) })
}

func play(t *testing.T, story stories.Story) played {
	t.Helper()
	chronicle := stories.Play(t, story, *trace)
	for _, f := range judge.Judge(chronicle).Faults() {
		t.Errorf("%s: %s", f.Check, f.Fault)
	}
	if len(chronicle.Legs) == 0 {
		t.Fatal("no call was answered")
	}
	return played{chronicle, t}
}

func (p played) want(what string, got []string, want ...string) {
	p.t.Helper()
	if !slices.Equal(got, want) {
		p.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.0f s", d.Seconds()) }

func secondsOfMs(ms int64) string { return seconds(time.Duration(ms) * time.Millisecond) }

func flagged(set bool, name string) string {
	if set {
		return " " + name
	}
	return ""
}

// wantEnds checks what a user's apps show, such as "HUNG_UP by peer after 10 s".
func (p played) wantEnds(user string, want ...string) {
	p.t.Helper()
	var got []string
	for _, l := range p.Legs {
		if l.App.User == user && l.Call == p.Calls()[0] && l.Ended != judge.Never {
			got = append(got, fmt.Sprintf("%s by %s after %s", l.End.Reason, l.End.By, seconds(l.End.Talk)))
		}
	}
	p.want(user+"'s app", got, want...)
}

// wantHistory checks a user's record, such as "10 s estimated media connected".
func (p played) wantHistory(user, want string) {
	p.t.Helper()
	var got []string
	for _, r := range p.RecordsOf(user, p.Calls()[0]) {
		got = append(got, seconds(r.Talk)+flagged(r.Estimated, "estimated")+flagged(r.Media != "", "media "+r.Media))
	}
	p.want(user+"'s history", got, want)
}

// wantCallEnded checks the call_ended that a back end keeps, such as "HUNG_UP 10 s estimated".
func (p played) wantCallEnded(want string) {
	p.t.Helper()
	var got []string
	for _, e := range p.Kept("call_ended", p.Calls()[0]) {
		got = append(got, e.Reason+" "+secondsOfMs(e.TalkMs)+flagged(e.Estimated, "estimated"))
	}
	p.want("call_ended", got, want)
}

// wantMemberLeft checks the member_left events that a back end keeps for a user, such as "4 s of 14 s".
func (p played) wantMemberLeft(user string, want ...string) {
	p.t.Helper()
	var got []string
	for _, e := range p.Kept("member_left", p.Calls()[0]) {
		if e.Member == user {
			got = append(got, secondsOfMs(e.TogetherMs)+" of "+secondsOfMs(e.TalkMs))
		}
	}
	p.want(user+"'s member_left", got, want...)
}

// sent returns all events of a type, also those that a stronger event has replaced.
func (p played) sent(kind string) []judge.Event {
	return slices.DeleteFunc(slices.Clone(p.Events), func(e judge.Event) bool { return e.Type != kind })
}

// wantResult checks what the caller was told about the ring that began at a given second.
func (p played) wantResult(second int, want string) {
	p.t.Helper()
	var got []string
	for _, r := range p.Rings {
		if r.At == time.Duration(second)*time.Second {
			got = append(got, strings.ToLower(r.Result))
		}
	}
	p.want(fmt.Sprintf("the ring at %d s", second), got, want)
}
