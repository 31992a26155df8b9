package stories_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// withoutProbes returns the records of a user without those of zoe's last rings, the oldest first.
func (p played) withoutProbes(records []judge.Record) []judge.Record {
	records = slices.DeleteFunc(slices.Clone(records), func(record judge.Record) bool {
		return slices.ContainsFunc(p.Rings, func(r *judge.Ring) bool {
			return r.Caller == "zoe" && r.Sent == record.Invitation
		})
	})
	slices.Reverse(records)
	return records
}

// describe returns one text for each record, such as "missed with ann, ben".
func (p played) describe(records []judge.Record) (texts []string) {
	for _, r := range p.withoutProbes(records) {
		text := "call"
		if r.Missed {
			text = "missed"
		}
		var names []string
		for _, user := range slices.Sorted(maps.Keys(r.Members)) {
			names = append(names, user+flagged(r.Members[user] != judge.NameOf(user), "(unnamed)"))
		}
		texts = append(texts, text+flagged(len(names) > 0, "with "+strings.Join(names, ", ")))
	}
	return texts
}

// wantLog checks a user's recent calls, history and missed calls.
func (p played) wantLog(user string, want ...string) {
	p.t.Helper()
	p.want(user+"'s call log", p.describe(p.Logs[user]), want...)
	p.want(user+"'s history", p.describe(p.History[user]), want...)
	missed := slices.DeleteFunc(want, func(text string) bool { return !strings.HasPrefix(text, "missed") })
	p.want(user+"'s missed calls", p.describe(p.MissedCalls[user]), missed...)
}

// wantPushes checks the pushes to a user, such as "ring +1" for a ring with one other user.
func (p played) wantPushes(user string, want ...string) {
	p.t.Helper()
	var got []string
	for _, push := range p.Pushes {
		if push.Callee == user && push.Caller != "zoe" {
			got = append(got, push.Kind+flagged(push.Missed, "missed")+flagged(push.Others > 0, fmt.Sprint("+", push.Others)))
		}
	}
	p.want("the pushes to "+user, got, want...)
}

func TestAfterATransferTheLogsNameEachOther(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 5s backend adds ben cat
		 6s ben hangs-up
		 7s cat answers ben
		15s ann hangs-up
	`)
	p.wantLog("ann", "call with ben, cat")
	p.wantLog("ben", "call with ann")
	p.wantLog("cat", "call with ann")
}

func TestNobodyLearnsOfLaterMembers(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 5s ben adds cat
		 6s cat answers ben
		10s ben hangs-up
		11s cat moves
		12s ann adds dan
		13s dan answers ann
		20s ann hangs-up
		25s cat hangs-up
	`)
	p.wantLog("ann", "call with ben, cat, dan")
	p.wantLog("ben", "call with ann, cat")
	p.wantLog("cat", "call with ann, ben, dan")
	p.wantLog("dan", "call with ann, cat")
}

func TestASleepingPhoneLearnsThatItIsAGroup(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s cat crashes
		 0s ann dials ben
		 1s ben answers ann
		 5s ann adds cat
		 9s ann hangs-up
	`)
	p.wantPushes("cat", "ring +1", "close missed +1")
	p.wantLog("cat", "missed with ann, ben")
	for _, kind := range []string{"callee_offline", "close"} {
		var got []string
		for _, e := range p.sent(kind) {
			if e.Caller == "ann" && e.Callee == "cat" {
				got = append(got, e.Others)
			}
		}
		p.want("others in "+kind, got, "1")
	}
}

func TestTheFirstCalleeOfAnOpenCallLearnsOfTheLaterOnes(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s cat crashes
		 1s ann opens cat ben dan
		 2s ben answers ann
		 3s dan declines ann
		50s ann hangs-up
	`)
	last := p.Pushes[len(p.Pushes)-1]
	p.want("the close", []string{fmt.Sprint(last.Callee, last.Missed, last.Others)}, "cattrue 2")
	p.want("members", slices.Sorted(maps.Keys(p.withoutProbes(p.MissedCalls["cat"])[0].Members)), "ann", "ben", "dan")
}

func TestAColleagueTalksDuringDoNotDisturb(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s cat wants-quiet 20s
		 1s ann dials-team ben cat
		 3s ben answers ann
		 9s ann hangs-up
		12s ann dials-team ben cat
		14s ann hangs-up
		21s ann hangs-up
	`)
	p.wantLog("cat", "call", "missed")
	p.wantPushes("cat")
}

func TestWhoEntersLaterHasNotMissedTheCall(t *testing.T) {
	t.Parallel()
	t.Run("by a join", func(t *testing.T) {
		p := script(t, `
			 0s cat wants-quiet 4s
			 1s ann opens ben cat
			 2s ben answers ann
			 8s cat joins
			15s ann hangs-up
		`)
		p.wantLog("cat", "call with ann, ben")
		p.wantLog("ben", "call with ann, cat")
	})
	t.Run("by another add", func(t *testing.T) {
		p := script(t, `
			 0s cat wants-quiet 6s
			 0s ann dials ben
			 1s ben answers ann
			 4s ann adds cat
			 8s ben adds cat
			 9s cat answers ben
			15s cat hangs-up
			16s cat wants-quiet 6s
			18s ann adds cat
			25s ann hangs-up
		`)
		p.wantLog("cat", "call with ann, ben", "call with ann, ben", "missed with ann, ben")
	})
}

func TestAMissedCallThatNoAppHasShownIsPushed(t *testing.T) {
	t.Parallel()
	const answeredCall = "\n20s dan dials cat\n21s cat answers dan"
	for name, story := range map[string]string{
		"suspended":   "0s ben falls-silent\n1s ann dials ben\n1.9s ann hangs-up",
		"swiped away": "1s ann dials ben\n2s ben crashes\n5s ann hangs-up",
	} {
		for _, policy := range []string{"single", "multi"} {
			t.Run(name+"/"+policy, func(t *testing.T) {
				p := script(t, "devices="+policy+"\n"+story+answeredCall)
				p.wantPushes("ben", "close missed")
				p.wantLog("ben", "missed")
			})
		}
	}
}

func TestThePushOfATransferNamesWhoWaits(t *testing.T) {
	t.Parallel()
	for verb, want := range map[string]string{"transfers": "ann" + judge.NameOf("ann"), "adds": ""} {
		p := script(t, `
			 0s cat crashes
			 0s ann dials ben
			 1s ben answers ann
			 5s ben `+verb+` cat
		`)
		i := slices.IndexFunc(p.Pushes, func(push judge.Push) bool { return push.Callee == "cat" })
		p.want("the push of "+verb, []string{p.Pushes[i].Transferred + p.Pushes[i].TransferredName}, want)
	}
}

func TestAnAnswerWithoutANetworkAfterTheCancelLeavesAMissedCall(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"answers", "declines"} {
		p := script(t, `nodes=1
			 0s ann dials cat
			 1s cat answers ann
			 3s dan dials ben
			 5s ben disconnects
			 6s dan hangs-up
			 9s ben `+verb+` dan
			12s ben reconnects
		`)
		r := ringOf(p.Chronicle, "dan", "ben")
		if min(r.Accepted, r.Declined) == judge.Never {
			t.Fatalf("the step %q was left out", verb)
		}
		p.MissedCalls["ben"] = slices.DeleteFunc(p.MissedCalls["ben"], func(m judge.Record) bool {
			return m.Invitation == r.Invitation
		})
		if !fails(judge.Judge(p.Chronicle), judge.Missed) {
			t.Errorf("after the step %q the judge does not demand a missed call", verb)
		}
	}
}

// By the clock of node a, the ring of the team ends while cat's later call rings. The judge checks her call log.
func TestARingThatAColleagueHasTakenIsNoCrossingCall(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3
		 0s a is-off 30s
		 2s ann dials-team ben cat
		 4s ben answers ann
		 7s ann hangs-up
		25s cat dials ann
		44s ann answers cat
	`)
}
