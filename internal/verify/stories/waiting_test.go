package stories_test

import (
	"testing"
	"time"
)

// In these stories a user is left alone, and the call must end as soon as nobody can come.

// The decline reaches ben's home in the instant in which a timer of his ended leg is due.
func TestADeclinedReturnEndsTheCallAtOnce(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=1ms
		 0s dan dials ben
		 1s ben answers dan
		 6s ben transfers cat
		11s cat declines ben
		18s ben answers dan
		28s ben transfers cat
		33s cat declines ben
		35s ben declines dan
	`).wantLeg("dan", "1 s to 35 s nobody came")
}

// Ann's new device cannot join, because a node is slow. Her seat is kept for as long as the nodes remember that lag.
func TestAVacantSeatIsFreedWhenTheLagIsOver(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=1ms devices=single
		 7s cat dials ann
		10s ann answers cat
		27s a is-slow 48s
		61s ann moves
	`)
	// The story does not fix the times of the marks. The last slow one is sent in the second before the node recovers,
	// and takes up to 1.2 s. Its lag is remembered for 9 s, and the home looks at it once a second.
	const recovers, remembered = 75 * time.Second, 9 * time.Second
	earliest := recovers - time.Second + remembered
	latest := recovers + 1200*time.Millisecond + remembered + time.Second
	if ended := p.legOf("cat").Ended; ended < earliest || ended > latest {
		t.Errorf("cat's call ends at %v, want %v to %v", ended, earliest, latest)
	}
}

// Only ben's app knows of the call when the node is back. Without a history, no other event would ever come.
func TestTheOneWhoWaitsReportsTheEndAfterALongOutage(t *testing.T) {
	t.Parallel()
	p := script(t, "nodes=1"+annTalksToBen+`
		100s ann transfers cat
		105s ann crashes
		110s a dies
		410s a recovers
		500s dan holds
	`)
	p.wantCallEnded("LOST 99 s estimated")
	if at := p.sent("call_ended")[0].At; at.Seconds() > 430 {
		t.Errorf("call_ended comes at %v", at)
	}
}

// The leg of ben's new page has never heard ann's home.
func TestAWaitWithAReloadHasAnExactRecord(t *testing.T) {
	t.Parallel()
	script(t, annTalksToBen+`
		12s ann transfers cat
		20s ben reloads
		21s ben joins
		35s cat declines ann
	`).wantCallEnded("HUNG_UP 11 s")
}

// After the restart no home has ann's leg, so none can acknowledge ben's hang-up.
func TestTheOneWhoWaitsGetsTheTalkTimeAfterARestart(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1"+annTalksToBen+`
		  8s ann transfers cat
		 83s a restarts
		100s ben hangs-up
	`).wantEnds("ben", "HUNG_UP by self after 7 s")
}

// The app stops waiting for a view in the instant in which it gets a connection, so it shows its own time.
func TestTheOneWhoWaitsHangsUpASecondBeforeTheNetworkReturns(t *testing.T) {
	t.Parallel()
	p := script(t, annTalksToBen+`
		 8s ann transfers cat
		50s ben falls-silent
		59s ben hangs-up
		60s ben reconnects
	`)
	p.wantEnds("ben", "HUNG_UP by self after 58 s")
	p.wantHistory("ben", "7 s media connected")
}

// Cat's home ends no call for 5 s after her return, and ben could still come back meanwhile.
func TestAMemberReturnsAfterTheGraceOfTheOtherOne(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1 media=unreported"+annTalksToBen+`
		  5s ann transfers cat
		  7s cat answers ann
		 20s cat disconnects
		 20s ben disconnects
		 86s cat reconnects
		126s ben reconnects
	`).wantLeg("cat", "7 s to 91 s")
}

// Dan's second leg has the cause of the end, although it has lasted for only a second.
func TestTheLastRingIsDeclinedAsAMemberHangsUpAfterAJoin(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		 0s cat opens dan ann
		 2s dan answers cat
		 6s dan reloads
		 9s dan joins
		10s dan hangs-up
		10s ann declines cat
	`).wantEnds("cat", "HUNG_UP by peer after 8 s")
}

// Ann's last sign of life is from before cat's answer, so no home knows whether the two have talked.
func TestAMemberFallsSilentSoonAfterTheGuestHasAnswered(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 media=unreported
		  0s ann dials ben
		  1s ben answers ann
		 10s ben transfers cat
		 60s cat answers ben
		 63s cat adds dan
		 64s dan answers cat
		 70s ann falls-silent
		 70s cat disconnects
		 70s dan disconnects
		205s ann reconnects
		300s ben holds
	`).wantHistory("ann", "9 s estimated")
}
