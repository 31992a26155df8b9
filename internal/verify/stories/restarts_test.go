package stories_test

import (
	"testing"
	"time"
)

func TestACallThatEndsDuringARestartHasARecord(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		104s ann disconnects
		104s ben disconnects
		104s a restarts
		105s ann hangs-up
		106s ann crashes
		106s ben crashes
	`, func(p played) {
		p.wantHistory("ann", "103 s estimated media connected")
		p.wantHistory("ben", "103 s estimated media connected")
		p.wantCallEnded("LOST 103 s estimated")
		if sent := p.sent("call_ended"); len(sent) != 1 || sent[0].At < 104*time.Second+35*time.Minute {
			p.t.Errorf("want one event after the tickets have expired, got %v", sent)
		}
	})
}

func TestAGroupThatDiesBeforeARollingRestartHasRecords(t *testing.T) {
	t.Parallel()
	p := script(t, `
		nodes=3
		  0s ann dials ben
		  1s ben answers ann
		 20s ann adds cat
		 21s cat answers ann
		101s ann crashes
		101s ben crashes
		101s cat crashes
		105s a restarts
		130s b restarts
		155s c restarts
	`)
	p.wantMemberLeft("ann", "100 s of 100 s")
	p.wantMemberLeft("cat", "80 s of 80 s")
	p.wantHistory("ben", "100 s estimated media connected")
	p.wantCallEnded("LOST 100 s estimated")
}

func TestAKillLosesAtMostAMinuteOfTalk(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		630s a dies
		630s ann crashes
		630s ben crashes
	`, func(p played) { p.wantCallEnded("LOST 598 s estimated") })
}

func TestACallThatOutlastsARestartHasOneEnd(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1
		   0s ann dials ben
		   1s ben answers ann
		  90s a dies
		1700s a recovers
		4001s ann hangs-up
	`, func(p played) {
		p.wantCallEnded("HUNG_UP 4000 s")
		for _, e := range append(p.sent("call_ended"), p.sent("member_left")...) {
			if e.Reason != "HUNG_UP" {
				p.t.Errorf("at %v: %v", e.At, e)
			}
		}
	})
}

func TestEventsOutlastAllNodes(t *testing.T) {
	t.Parallel()
	for _, nodes := range sweep([]string{"1", "3"}, "3") {
		for _, stop := range []string{"restarts", "dies"} {
			t.Run(nodes+" "+stop, func(t *testing.T) {
				script(t, `
					nodes=`+nodes+`
					 0s backend goes-down
					 0s ann dials ben
					 1s ben answers ann
					11s ann hangs-up
					14s cluster `+stop+`
					40s backend comes-up
				`).wantCallEnded("HUNG_UP 10 s")
			})
		}
	}
}

func TestASavedCallCorrectsTheEndFromAnOldTicket(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		 84s ann disconnects
		 84s ben disconnects
		 84s a restarts
		 85s ben crashes
		 86s ann hangs-up
		120s ann reconnects
	`).wantCallEnded("HUNG_UP 83 s estimated")
}

func TestASavedCallKeepsWhatOneDeviceHasReportedLater(t *testing.T) {
	t.Parallel()
	for limit, want := range map[string]string{"3600s": "890 s by caller", "600s": "591 s by backend"} {
		p := script(t, `
			nodes=1
			  0s ann dials ben
			  1s ben answers ann
			 10s ann disconnects
			 10s ben disconnects
			 12s backend limits ann `+limit+`
			 15s a restarts
			 40s ann reconnects
			900s ann hangs-up
			901s ben crashes
		`)
		p.wantCallEnded("HUNG_UP 9 s estimated")
		kept := p.Kept("call_ended", p.Calls()[0])[0]
		p.want("unconfirmed", []string{secondsOfMs(kept.UnconfirmedMs) + " by " + kept.EndedBy}, want)
	}
}

func TestAKillJustAfterAHangUpLosesNoEndWhileTheReceiverIsDown(t *testing.T) {
	t.Parallel()
	for _, down := range []string{"1.5s", "600s"} {
		script(t, `
			nodes=1
			    0s ann dials ben
			    1s ben answers ann
			`+down+` backend goes-down
			  601s ann hangs-up
			601.2s a dies
			  640s backend comes-up
		`).wantCallEnded("HUNG_UP 600 s")
	}
}

// Only ben and cat know of the removal after the restart, and they return late.
func TestTheFirstRingOfARemovedHostDoesNotComeBack(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		 0s ann opens cat ben dan
		 2s cat answers ann
		 3s ben answers ann
		 6s ann disconnects
		 7s backend removes ben ann
		 8s ben disconnects
		 8s cat disconnects
		 9s a restarts
		15s ann reconnects
		30s dan answers ann
		40s ben reconnects
		40s cat reconnects
		70s dan hangs-up
	`).wantEnds("dan")
}

// The call has ended before the restart, so no home tells ann's ended leg of that.
func TestAFirstRingLeadsIntoNoCallThatHasEndedBeforeARestart(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		 0s ann opens cat ben dan
		 2s cat answers ann
		 3s ben answers ann
		 5s ann hangs-up
		 6s ann disconnects
		 7s network lags 10ms
		 7s ben hangs-up
		 7s cat hangs-up
		 9s a restarts
		15s ann reconnects
		33s dan answers ann
		70s dan hangs-up
	`).wantEnds("dan")
}

// Ben confirms ann's seat, so her ring need not wait for cat. It could not come back after her hang-up.
func TestAFirstRingComesBackBeforeAllMembersHave(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1
		 0s ann opens ben cat dan
		 1s ben answers ann
		 2s cat answers ann
		 3s cat disconnects
		 3s ann disconnects
		 4s a dies
		 5s a recovers
		15s ann reconnects
		17s ann hangs-up
		18s cat reconnects
		22s dan answers ann
		40s dan hangs-up
	`)
	p.wantEnds("dan", "HUNG_UP by self after 18 s")
}

// Dan's home learns nothing of the ring after his hang-up, and cat's home changes while she waits.
func TestTheHomeOfAFormerMemberDoesNotEndAWaitThatHasMoved(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=1ms media=unreported
		 0s cat dials dan
		 2s dan answers cat
		 6s backend adds dan ann
		 7s dan hangs-up
		10s c restarts
		24s ann answers dan
		44s cat hangs-up
	`)
	p.wantCallEnded("HUNG_UP 25 s")
	if n := len(p.sent("call_ended")); n != 1 {
		t.Errorf("call_ended is sent %d times", n)
	}
}

// Ann's app brings her ended leg and the ring to the next node, where ben or cat confirms that the call goes on.
func TestAFirstRingOutlastsTheNodeOfAHostWhoHasLeft(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]string{
		"her node dies":          "nodes=3 \n 8s a dies",
		"the only node restarts": "nodes=1 \n 8s a restarts",
	} {
		t.Run(name, func(t *testing.T) {
			p := script(t, fault+`
				 0s ann opens cat ben dan
				 2s cat answers ann
				 3s ben answers ann
				 5s ann hangs-up
				30s dan answers ann
				50s dan hangs-up
			`)
			p.wantMemberLeft("dan", "20 s of 20 s")
		})
	}
}

// Ann's app cannot know that the call has ended during her absence.
func TestAHostWhoHasLeftBringsNoRingBackAfterTheEnd(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1
		 0s ann opens cat ben dan
		 2s cat answers ann
		 3s ben answers ann
		 5s ann hangs-up
		 6s ann disconnects
		 7s a dies
		 8s a recovers
		18s network lags 10ms
		18s ben hangs-up
		18s cat hangs-up
		22s ann reconnects
		25s dan answers ann
	`)
	p.wantEnds("dan")
}

// The ring has come back after the restart, and is still one of the first rings when its host leaves.
func TestAResumedFirstRingIsAwaitedAfterItsHostHasLeft(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		 0s ben opens ann dan cat
		 1s ann answers ben
		 3s dan answers ben
		 5s a restarts
		29s ben hangs-up
		48s ann hangs-up
		52s cat answers ben
		58s cat hangs-up
	`).wantMemberLeft("cat", "6 s of 6 s")
}

// The judge checks who has ended each stay.
func TestADraftDoesNotBlameTheBackEndForAMembersHangUp(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1 latency=1ms devices=multi media=reported no-media=31.2s
		  0s cat opens dan ann
		  1s dan answers cat
		 52s dan falls-silent
		 78s cat hangs-up
		335s cluster restarts
	`)
}

func TestATransferRingsOnForAMemberWhoIsNotBackAfterARestart(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1 latency=1ms
		 0s ann opens ben dan cat
		 2s ben answers ann
		 3s dan answers ann
		 8s cat answers ann
		12s ann hangs-up
		15s cat transfers ann
		16s ben disconnects
		17s a restarts
		32s dan hangs-up
		40s ben reconnects
		45s ann answers cat
		60s ben hangs-up
	`).wantEnds("ben", "HUNG_UP by self after 45 s")
}

func TestATransferDoesNotRingOnForItsDeskAfterARestart(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1 latency=1ms
		  0s ann opens ben dan cat
		  2s ben answers ann
		  3s dan answers ann
		  8s cat answers ann
		 12s ann hangs-up
		 15s cat transfers ann
		 16s ben crashes
		 16s cat logs-out
		 17s a restarts
		 32s dan hangs-up
		 34s ben starts
		 55s ann answers cat
		200s zoe hangs-up
	`).wantEnds("ann", "HUNG_UP by self after 10 s")
}
