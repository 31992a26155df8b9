package stories_test

import (
	"slices"
	"testing"
)

// In these stories the members of a group return from an outage when the nodes have given up their call.

func TestMembersWhoReturnTogetherJustTooLateKeepTheirTimes(t *testing.T) {
	t.Parallel()
	p := script(t, "nodes=1 media=unreported"+annTalksToBen+`
		  4s ann adds cat
		  6s cat answers ann
		 67s ben disconnects
		 67s cat disconnects
		129s ben reconnects
		129s cat reconnects
	`)
	p.wantMemberLeft("ben", "66 s of 66 s")
	p.wantMemberLeft("cat", "61 s of 61 s")
}

// Cat's new leg meets the homes of ann and ben, which know that the call is over.
func TestAReturnToACallThatIsOverLengthensNoStay(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 media=unreported
		  0s ann dials ben
		  3s ben answers ann
		  6s ben adds cat
		  8s cat answers ben
		 70s ben falls-silent
		 71s ann disconnects
		 72s cat falls-silent
		154s ann reconnects
		186s cat reconnects
		189s ben reconnects
	`).wantMemberLeft("cat", "40 s of 40 s")
}

// The apps notice the silence 37 s late, and their new homes know nothing better than their word.
func TestSilentMembersDoNotBillTheTimeUntilTheyNoticeTheOutage(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1 media=unreported
		  0s dan opens ann cat ben
		  1s ann answers dan
		  3s cat answers dan
		  4s ben answers dan
		 54s ann disconnects
		 55s cat falls-silent
		 55s ben falls-silent
		 56s dan falls-silent
		298s cat reconnects
		298s ben reconnects
	`)
	p.wantCallEnded("LOST 76 s estimated")
	p.want("unconfirmed_ms", []string{secondsOfMs(p.Kept("call_ended", p.Calls()[0])[0].UnconfirmedMs)}, "15 s")
}

// A kill breaks the connections at once, so the times of the apps are right.
func TestALongOutageOfTheOnlyNodeShortensNoBill(t *testing.T) {
	t.Parallel()
	for killedAt, talk := range map[string]string{"15s": "14 s", "25s": "24 s"} {
		outage := "\n" + killedAt + " a dies \n 170s a recovers \n 200s ann holds"
		t.Run("two at "+killedAt, func(t *testing.T) {
			t.Parallel()
			scriptOfTwo(t, "nodes=1 media=unreported"+annTalksToBen+outage, func(p played) {
				p.wantCallEnded("LOST " + talk + " estimated")
			})
		})
		t.Run("three at "+killedAt, func(t *testing.T) {
			t.Parallel()
			script(t, "nodes=1 media=unreported"+annTalksToBenAndCat+outage).wantCallEnded("LOST " + talk + " estimated")
		})
	}
}

func TestTheWordOfASilentMemberMakesNoRecordExact(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1 media=unreported"+annTalksToBenAndCat+`
		 63s ann falls-silent
		 63s cat falls-silent
		 65s ben falls-silent
		 70s ann hangs-up
		235s ben reconnects
		235s cat reconnects
		235s ann reconnects
	`).wantHistory("ann", "69 s estimated")
}

// Ann talks to cat until cat hangs up. The correction must outrank the estimate of cat's home, which has that reason.
func TestACorrectionKeepsTheReasonOfTheHangUp(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1"+annTalksToBenAndCat+`
		  9s ann falls-silent
		 10s ben loses-media
		 11s ben disconnects
		 66s cat hangs-up
		156s ann reconnects
		156s ben reconnects
	`).wantCallEnded("HUNG_UP 65 s")
}

// Ben's home has waited for dan, and has not kept the estimate of cat's home.
func TestALateEventHasTheReasonOfTheHangUp(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1"+annTalksToBenAndCat+`
		 86s ben falls-silent
		 86s ann disconnects
		 87s ann loses-media
		187s cat hangs-up
		360s ben reconnects
	`).wantCallEnded("HUNG_UP 186 s")
}

// Cat's ticket is of a call of two, and her first home is gone. Ann's home has forgotten the call before its end.
func TestAMemberWhoHasMissedAWholeGroupLearnsAtOnceThatItIsOver(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=20ms media=unreported
		  0s ann dials cat
		  4s cat answers ann
		115s cat falls-silent
		144s c restarts
		156s ann transfers dan
		170s dan answers ann
		175s dan hangs-up
		250s cat reconnects
		300s ben holds
	`).wantLeg("cat", "4 s to 251 s")
}

// Ann's grace was over long before cat's return, so the start of her app keeps no seat.
func TestAnAppThatStartsAfterItsGraceLetsNoLateMemberWait(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=20ms media=unreported
		  0s ann dials ben
		  4s ben answers ann
		  5s ann adds cat
		  7s cat answers ann
		 87s ann crashes
		 87s cat falls-silent
		210s cat reconnects
		211s ann starts
		240s dan holds
	`).wantLeg("cat", "7 s to 214 s")
}

func TestAFirstUserWhoseNodeIsGoneJoinsWhenTheCallBecomesAGroup(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 media=unreported
		 0s ann dials cat
		 4s cat answers ann
		20s cat disconnects
		21s c restarts
		40s ann adds dan
		41s dan answers ann
		99s dan hangs-up
	`)
	var joined []string
	for _, e := range p.Kept("member_joined", p.Calls()[0]) {
		joined = append(joined, e.Member)
	}
	slices.Sort(joined)
	p.want("member_joined", joined, "ann", "cat", "dan")
}

// Ann's app says only on its return that it has stopped hearing ben.
func TestAMemberWhoHasHungUpVouchesForNoLaterTime(t *testing.T) {
	t.Parallel()
	p := script(t, "nodes=1"+annTalksToBen+`
		  6s ann adds dan
		  7s dan answers ann
		 50s dan disconnects
		 51s ann falls-silent
		 51s ben falls-silent
		 74s ben loses-media
		 79s ann hangs-up
		208s ann reconnects
		208s ben reconnects
		208s dan reconnects
	`)
	var unconfirmed []string
	for _, r := range p.RecordsOf("ben", p.Calls()[0]) {
		unconfirmed = append(unconfirmed, seconds(r.Unconfirmed))
	}
	p.want("ben's unconfirmed time", unconfirmed, "5 s")
}

// Dan's new home gives his leg up without a word. Ben's home reports that stay once more.
func TestAnotherHomeCountsNoTimeOfAMemberWhoReturnsTooLate(t *testing.T) {
	t.Parallel()
	script(t, "nodes=3 latency=20ms media=unreported"+annTalksToBen+`
		  2s ann adds cat
		  3s cat answers ann
		  4s ben adds dan
		  6s dan answers ben
		 54s ann falls-silent
		 54s cat disconnects
		 54s dan falls-silent
		188s cat reconnects
		188s dan reconnects
		190s ann reconnects
	`).wantMemberLeft("dan", "42 s of 42 s")
}

// Ann's leg ends with ben's hang-up, and cat's leg ends with ann's.
func TestAMemberWhoReturnsIsNotBlamedForTheHangUpOfAnother(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms media=blocked
		  0s ann dials ben
		  3s ben answers ann
		  6s ben adds cat
		  8s cat answers ben
		 51s cat disconnects
		 52s ben disconnects
		 53s ann falls-silent
		 76s ben hangs-up
		134s ann reconnects
		134s ben reconnects
		134s cat reconnects
	`).wantEnds("cat", "HUNG_UP by peer after 43 s")
}

// Ben's new leg has renewed the claim of the call, and closes it again just as dan's leg asks for it.
func TestTheSecondMemberWhoReturnsTooLateLearnsOfTheEnd(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1 latency=20ms media=unreported"+annTalksToBen+`
		  3s ann adds cat
		  5s cat answers ann
		  6s ben adds dan
		  7s dan answers ben
		 13s ann disconnects
		 13s cat disconnects
		 13s dan disconnects
		 14s ben disconnects
		128s ben reconnects
		129s dan reconnects
		200s ann holds
	`).wantLeg("dan", "7 s to 130 s")
}

// Ann's home gives up the whole call in the instant before the return, and the other tickets are just 75 s old.
func TestMembersWhoWereGivenUpWithoutAWordJoinAgain(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=1ms media=unreported
		  0s ann dials ben
		  4s ben answers ann
		  5s ann adds cat
		  6s cat answers ann
		  8s ben adds dan
		  9s dan answers ben
		 72s cat disconnects
		 73s ann disconnects
		 73s dan falls-silent
		 74s ben disconnects
		148s ann reconnects
		148s ben reconnects
		148s cat reconnects
		148s dan reconnects
		170s ann holds
	`).wantTogether("ben", "dan", 170)
}

// Ben's home is gone. The home of the silent ann knows since when he is missing.
func TestAMemberWhoReturnsDoesNotWaitASecondGraceForAnother(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 media=unreported
		  0s ann dials ben
		  4s ben answers ann
		  7s ann adds dan
		  8s dan answers ann
		 55s ann falls-silent
		 55s ben disconnects
		 55s dan disconnects
		173s dan reconnects
		232s ben reconnects
	`).wantLeg("dan", "8 s to 178 s")
}

// Ben and cat talk on after ann's hang-up. An estimate with her reason would outrank their correction.
func TestAnEstimateHasNoReasonOfAHangUpThatTheTalkMayHaveOutlasted(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		  0s ann dials ben
		  4s ben answers ann
		  7s ben adds cat
		  8s cat answers ben
		 11s cat falls-silent
		 12s ann disconnects
		 12s ben falls-silent
		 44s ann hangs-up
		 86s cat loses-media
		109s ann reconnects
		156s ben reconnects
		159s cat reconnects
	`).wantCallEnded("LOST 82 s estimated")
}

// Ann hears cat until she leaves. Dan returns first, and confirms her talk time only up to the loss of his media.
func TestACorrectionWaitsForTheMissingMemberWhoWasHeardLongest(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=20ms
		  0s ann dials ben
		  3s ben answers ann
		  8s ben transfers dan
		 14s dan wakes
		 15s dan answers ben
		 24s dan adds cat
		 25s cat answers dan
		 84s dan falls-silent
		 84s cat disconnects
		 96s dan loses-media
		126s ann hangs-up
		130s dan reconnects
		135s cat reconnects
	`).wantMemberLeft("ann", "116 s of 123 s")
}

func TestMembersWhoReturnLateLearnThatAnotherHasReturnedTooLate(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 latency=2ms devices=single media=unreported
		292s ann opens cat dan
		294s cat answers ann
		298s ann adds ben
		304s dan answers ann
		311s ben answers ann
		314s backend removes dan cat
		353s ann disconnects
		353s dan disconnects
		353s ben disconnects
		465s ann reconnects
		467s dan reconnects
		467s ben reconnects
	`).wantEnds("dan", "HUNG_UP by peer after 169 s")
}

func TestAResumedCallDoesNotWaitAgainForAMemberWhoStaysAway(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 latency=2ms media=unreported
		  0s ann opens cat dan ben
		  2s cat answers ann
		  3s dan answers ann
		  4s ben answers ann
		 20s ann disconnects
		 20s dan disconnects
		 20s ben disconnects
		 20s cat disconnects
		132s ann reconnects
		134s dan reconnects
		134s ben reconnects
		136s cat crashes
		137s cat starts
		143s cat joins
		150s dan adds ann
		152s ann answers dan
		200s ann hangs-up
	`).wantMemberLeft("cat", "18 s of 18 s")
}

func TestALateReturnThatProvesALongerTimeMayChangeTheReason(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 latency=20ms devices=single no-media=15.2s
		   0s ann opens ben cat dan
		   2s ben answers ann
		  10s cat joins
		  31s cat falls-silent
		  52s ann hangs-up
		  58s ben reconnects
		  59s cat reconnects
		  64s dan hangs-up
		 142s ben holds
		 147s cat loses-media
		 157s cat falls-silent
		 171s ben resumes
		1043s cat reconnects
	`).wantCallEnded("LOST 146 s estimated")
}
