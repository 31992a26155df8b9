package stories_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

func TestTheTimeAfterACrashIsNoTalk(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		 0s ann dials ben
		 1s ben answers ann
		11s ben crashes
		66s ann hangs-up
	`, func(p played) {
		p.wantEnds("ann", "HUNG_UP by self after 10 s")
		p.wantHistory("ann", "10 s estimated media connected")
		p.wantHistory("ben", "10 s estimated media connected")
		p.wantCallEnded("HUNG_UP 10 s estimated")
	})
}

func TestTalkWithoutSignallingCountsWhenTheDeviceReturns(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		   0s ann dials ben
		   1s ben answers ann
		  12s ann disconnects
		1212s ben hangs-up
		1222s ann reconnects
	`, func(p played) {
		p.wantHistory("ann", "1211 s media connected")
		p.wantHistory("ben", "1211 s media connected")
		p.wantCallEnded("HUNG_UP 1211 s")
		var got []string
		for _, e := range p.sent("call_ended") {
			times := secondsOfMs(e.TalkMs) + " and " + secondsOfMs(e.UnconfirmedMs)
			got = append(got, times+flagged(e.Correction, "correction"))
		}
		p.want("the talk and the unconfirmed time", slices.Compact(got), "11 s and 1200 s", "1211 s and 0 s correction")
	})
}

func TestWaitingAloneIsNoTalk(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 2s ann adds cat
		 3s ben hangs-up
		13s cat answers ann
		15s ann hangs-up
	`)
	p.wantEnds("ann", "HUNG_UP by self after 4 s")
	p.wantHistory("ann", "4 s media connected")
	p.wantHistory("ben", "2 s media connected")
	p.wantHistory("cat", "2 s media connected")
	p.wantMemberLeft("ann", "4 s of 14 s")
	p.wantCallEnded("HUNG_UP 4 s")
}

func TestACallBackAfterACrashRings(t *testing.T) {
	t.Parallel()
	for _, users := range [][]any{{"ben", "ann"}, {"ann", "ben"}} {
		t.Run(fmt.Sprint("from ", users[0]), func(t *testing.T) {
			scriptOfTwo(t, fmt.Sprintf(`
				 0s ann dials ben
				 1s ben answers ann
				11s ben crashes
				14s ben starts
				16s %[1]s dials %[2]s
				18s %[2]s answers %[1]s
			`, users...), func(p played) {
				p.wantResult(16, "accepted")
				p.wantHistory("ann", "10 s estimated media connected")
			})
		})
	}
}

func TestAMemberWhoHasCrashedCanBeAddedAgain(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 2s ann adds cat
		 3s cat answers ann
		11s ben crashes
		14s ben starts
		16s cat adds ben
		18s ben answers cat
		28s ben hangs-up
	`)
	p.wantResult(16, "accepted")
	p.wantHistory("ben", "20 s estimated media connected")
}

func TestACallBackCutsNoThirdMemberOff(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 2s ann adds cat
		 3s cat answers ann
		11s ben crashes
		14s ben starts
		16s ben dials ann
		18s ann answers ben
		43s cat hangs-up
	`)
	p.wantResult(16, "callee_busy")
	p.wantEnds("cat", "HUNG_UP by self after 40 s")
}

func TestMediaThatNeverConnectsIsRecorded(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		media=blocked
		 0s ann dials ben
		 1s ben answers ann
		21s ann hangs-up
		30s backend explains ben
	`, func(p played) {
		p.wantHistory("ann", "20 s media never")
		p.wantHistory("ben", "20 s media never")
		if !strings.Contains(p.Explanation, "never") {
			p.t.Errorf("the explanation does not say that the media has never connected: %s", p.Explanation)
		}
	})
}

func TestACallOutlastsItsTicketKey(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		  0s ann dials ben
		  1s ben answers ann
		 11s cluster replaces-key
		101s ann hangs-up
	`, func(p played) {
		if !slices.ContainsFunc(p.Questions, func(q judge.Question) bool { return q.InProgress }) {
			p.t.Error("may-invite was not asked with in_progress")
		}
		p.wantEnds("ben", "HUNG_UP by peer after 100 s")
		p.wantHistory("ann", "100 s media connected")
		p.wantCallEnded("HUNG_UP 100 s")
	})
}

func TestALateHangUpChangesNothingForTheOthers(t *testing.T) {
	t.Parallel()
	p := script(t, `
		   0s ann dials ben
		   1s ben answers ann
		   2s ann adds cat
		   3s cat answers ann
		  11s cat disconnects
		  13s cat hangs-up
		1201s ann hangs-up
		1231s cat reconnects
	`)
	p.wantHistory("ann", "1200 s media connected")
	p.wantHistory("ben", "1200 s media connected")
	p.wantMemberLeft("ann", "1200 s of 1200 s")
	p.wantMemberLeft("ben", "1200 s of 1200 s")
	var got []string
	for _, e := range p.sent("call_ended") {
		got = append(got, e.Reason+" "+secondsOfMs(e.TalkMs))
	}
	p.want("all call_ended", got, "HUNG_UP 1200 s")
}

func TestAJoinIsAskedAboutWhoCameMeanwhile(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann opens cat eve
		 1s cat answers ann
		 2s eve declines ann
		 4s ann adds ben
		 5s ben answers ann
		10s eve joins
	`)
	p.wantEnds("eve")
	if !slices.ContainsFunc(p.Questions, func(q judge.Question) bool { return q.Entering && q.Callee == "eve" }) {
		t.Error("may-invite was not asked about eve's entry")
	}
}

// TestAJoinAsTheLastButOneLeavesTalksOrFails moves a hang-up through the 120 ms that cat's join takes.
func TestAJoinAsTheLastButOneLeavesTalksOrFails(t *testing.T) {
	t.Parallel()
	for leaver, last := range map[string]string{"ann": "ben", "ben": "ann"} {
		for _, at := range sweep([]string{"11.03s", "11.07s", "11.09s", "11.11s", "11.13s"}, "11.07s", "11.09s") {
			t.Run(leaver+" at "+at, func(t *testing.T) {
				p := script(t, fmt.Sprintf(`
					latency=20ms
					 0s ann opens ben cat
					 1s ben answers ann
					 2s cat declines ann
					11s cat joins
					%s %s hangs-up
					21s cat hangs-up
				`, at, leaver))
				if joined := slices.ContainsFunc(p.Legs, func(l *judge.Leg) bool { return l.Joined }); joined {
					p.wantEnds("cat", "HUNG_UP by self after 10 s")
					p.wantEnds(last, "HUNG_UP by peer after 20 s")
				} else {
					p.wantEnds(last, "HUNG_UP by peer after 10 s")
				}
			})
		}
	}
}
