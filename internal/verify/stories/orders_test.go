package stories_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

func TestALimitForAbsentPhonesOutlastsARollingRestart(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		  0s ann dials ben
		  1s ben answers ann
		 10s ann disconnects
		 10s ben disconnects
		 12s backend limits ann 150s
		 15s a restarts
		 40s b restarts
		 65s c restarts
		100s ann reconnects
		100s ben reconnects
		200s ann hangs-up
	`, func(p played) { p.wantCallEnded("HUNG_UP 150 s") })
}

func TestALimitOutlastsTheGuestWhomItNames(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		  3s ann adds cat
		  4s cat answers ann
		 10s ann disconnects
		 10s ben disconnects
		 12s backend limits cat 150s
		 13s cat hangs-up
		 15s cat crashes
		 20s a restarts
		 50s ann reconnects
		 50s ben reconnects
		200s ann hangs-up
	`).wantCallEnded("HUNG_UP 150 s")
}

func TestAPhoneThatMissedEndSessionIsLoggedOut(t *testing.T) {
	t.Parallel()
	script(t, `
		 0s ann dials ben
		 1s ben answers ann
		10s ben disconnects
		12s backend logs-out ben
		40s ben reconnects
		50s ben starts
		55s ann dials ben
		56s ben answers ann
	`).wantResult(55, "accepted")
}

func TestARemovalOfAnAbsentMemberOutlastsARestart(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		  3s ann adds cat
		  4s cat answers ann
		 10s ann disconnects
		 10s ben disconnects
		 10s cat disconnects
		 12s backend removes ann cat
		 13s backend limits ann 0s
		 20s a restarts
		 50s ann reconnects
		 50s ben reconnects
		 50s cat reconnects
		101s ann hangs-up
	`).wantCallEnded("HUNG_UP 100 s")
}

func TestAHangUpKeepsAFormerMemberOutOfALongCall(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		   0s ann opens ben cat
		   1s ben answers ann
		   1s cat answers ann
		  11s cat hangs-up
		  20s backend hangs-up cat
		2600s cat joins
		2650s ann hangs-up
	`).wantEnds("cat", "HUNG_UP by self after 10 s")
}

func TestAHangUpKeepsAnAddFromRingingAFormerMember(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3
		 0s ann dials ben
		 1s ben answers ann
		 3s ann adds cat
		 4s cat answers ann
		10s cat hangs-up
		20s backend hangs-up cat
		30s ann adds cat
		40s ann hangs-up
	`).wantResult(30, "member_removed")
}

// The judge checks that cat does not ring.
func TestAHangUpKeepsATransferFromReturningToAFormerMember(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		 40s cat dials dan
		 41s dan answers cat
		 90s cat transfers ben
		118s backend hangs-up cat
	`)
}

func TestALogoutHoldsForAMemberWhoseTicketIsOld(t *testing.T) {
	t.Parallel()
	p := script(t, `
		nodes=1
		 0s cat opens ann ben
		 3s ann answers cat
		 4s ben declines cat
		40s cat disconnects
		45s backend logs-out ann
		50s a restarts
		70s cat reconnects
	`)
	for _, l := range p.Legs {
		if l.End.Reason != "LOGGED_OUT" {
			t.Errorf("%s has the end %+v", l.App.User, l.End)
		}
	}
}

func TestAnAppShowsItsTalkTimeIfAnOrderEndsTheCallOnItsReturn(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1
		  0s ann dials ben
		  1s ben answers ann
		 30s ann disconnects
		 30s ben disconnects
		 32s backend hangs-up ann
		 33s a restarts
		121s ben reconnects
	`).wantEnds("ben", "HUNG_UP by server after 120 s")
}

// Ben's app returns together with ann's, and his home learns of the order from the roster of her home.
func TestALogoutByTheBackEndKeepsItsReasonAfterARestart(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1 latency=20ms devices=multi
		  0s a is-off -15s
		  0s ben dials ann
		  3s ann answers ben
		 88s ben disconnects
		 88s ann disconnects
		 92s backend logs-out ben
		 96s a restarts
		130s ben reconnects
		130s ann reconnects
	`, func(p played) {
		for _, l := range p.Legs {
			if l.End.Reason != judge.LoggedOut {
				p.t.Errorf("an app has the end %+v", l.End)
			}
		}
	})
}
