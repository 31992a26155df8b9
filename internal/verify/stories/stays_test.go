package stories_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
)

// These stories have several stays of one user, or members who leave while another has no connection.

func TestReturnsAddUp(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 1s ben answers ann
		 2s ann adds cat
		 3s cat answers ann
		10s ben hangs-up
		20s ann adds ben
		21s cat hangs-up
		30s ben answers ann
		40s ben adds cat
		41s ann hangs-up
		50s cat answers ben
		55s a restarts
		70s cat adds ann
		71s ben hangs-up
		80s ann answers cat
		90s cat hangs-up
	`)
	p.wantMemberLeft("ann", "31 s of 40 s", "10 s of 10 s")
	p.wantMemberLeft("ben", "9 s of 9 s", "32 s of 41 s")
	p.wantMemberLeft("cat", "18 s of 18 s", "31 s of 40 s")
	p.wantCallEnded("HUNG_UP 62 s")
}

func TestAMemberWhoHasLeftGetsACorrectionWhileTheCallGoesOn(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  0s ann opens ben cat
		  1s ben answers ann
		  2s cat declines ann
		 10s ben disconnects
		300s cat joins
		310s ann hangs-up
		330s ben reconnects
		340s cat hangs-up
	`)
	p.wantHistory("ann", "309 s media connected")
	p.wantCallEnded("HUNG_UP 339 s")
}

func TestAReturnDuringAnotherMembersOutageLosesNoTime(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  0s ann opens ben cat
		  1s ben answers ann
		  2s cat answers ann
		 10s ben disconnects
		 20s cat hangs-up
		300s cat joins
		310s ben reconnects
		340s cat hangs-up
		350s ann hangs-up
	`)
	p.wantHistory("ann", "349 s media connected")
	p.wantCallEnded("HUNG_UP 349 s")
}

func TestTwoMembersWithoutSignallingAreCorrected(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  0s ann dials ben
		  1s ben answers ann
		  2s ann adds cat
		  3s cat answers ann
		 10s ben disconnects
		 10s cat disconnects
		100s ann hangs-up
		300s ben hangs-up
		310s ben reconnects
		320s cat reconnects
	`)
	p.wantHistory("ann", "99 s media connected")
	p.wantHistory("ben", "299 s media connected")
	p.wantHistory("cat", "297 s media connected")
	p.wantCallEnded("HUNG_UP 299 s")
}

func TestMembersWhoLeaveAtOnceEndTheCallOnce(t *testing.T) {
	t.Parallel()
	p := script(t, `
		latency=20ms
		 0s ann opens ben cat dan
		 1s ben answers ann
		 2s cat answers ann
		 2s dan answers ann
		20s ann hangs-up
		20s ben hangs-up
		20s cat hangs-up
		20s dan hangs-up
	`)
	p.wantMemberLeft("cat", "18 s of 18 s")
	p.wantMemberLeft("dan", "18 s of 18 s")
	if ends := p.sent("call_ended"); len(ends) != 1 {
		t.Errorf("the ends are %v", ends)
	}
}

func TestAMemberWhoWasAddedAgainReportsTheWholeCall(t *testing.T) {
	t.Parallel()
	p := script(t, `
		 0s ann dials ben
		 4s ben answers ann
		 8s ann adds dan
		11s dan answers ann
		26s dan crashes
		30s dan starts
		35s ann adds dan
		36s dan answers ann
		42s ann hangs-up
		45s ben hangs-up
	`)
	p.wantCallEnded("HUNG_UP 41 s")
}

// The network returns before the app gives up the connection, which it does 5 s after its hang-up. A new connection
// would race with the old one, and its report needs no estimate.
func TestAHangUpThatWaitsInAConnectionCountsFromWhenItWasSent(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1
		 0s ann dials ben
		 1s ben answers ann
		 7s ben falls-silent
		12s ben hangs-up
		15s ben reconnects
	`, func(p played) { p.wantCallEnded("HUNG_UP 11 s estimated") })
}

// The judge does not know that the records of a rebuilt group are estimates, so this story is played without it.
func TestTheRingOfAGuestIsNoTimeAfterAllNodesWereLost(t *testing.T) {
	t.Parallel()
	p := played{t: t, Chronicle: stories.Play(t, parse(t, `
		  0s ann dials ben
		  1s ben answers ann
		  2s ann adds cat
		  3s cat answers ann
		 20s cluster replaces-key
		100s ben adds dan
		125s dan answers ben
		200s ann hangs-up
		220s ben hangs-up
		240s cat hangs-up
	`), *trace)}
	p.wantMemberLeft("dan", "115 s of 115 s")
	p.wantCallEnded("HUNG_UP 239 s estimated")
	for _, e := range p.Events {
		if e.UnconfirmedMs != 0 {
			t.Errorf("time is unconfirmed in %v", e)
		}
	}
}

// benIsSilentWhileAnnLeaves begins the stories in which Ann's first stay of 80 s has an estimate of 26 s.
const benIsSilentWhileAnnLeaves = `
	 6s ben dials ann
	 9s ann answers ben
	43s ben falls-silent
	86s ann adds cat
	87s cat answers ann
	89s ann hangs-up
	91s cat adds ann
`

// wantCorrectedCall checks the talk time in call_ended. After a lost device has returned, that time may or may not be
// marked as an estimate.
func (p played) wantCorrectedCall(want string) {
	p.t.Helper()
	var got []string
	for _, e := range p.Kept("call_ended", p.Calls()[0]) {
		got = append(got, secondsOfMs(e.TalkMs))
	}
	p.want("call_ended", got, want)
}

func TestALostMemberWhoReturnsCorrectsAStayWhoseUserHasEnteredAgain(t *testing.T) {
	t.Parallel()
	p := script(t, benIsSilentWhileAnnLeaves+`
		 99s ann answers cat
		236s ben reconnects
		242s ann hangs-up
	`)
	p.wantMemberLeft("ann", "80 s of 80 s", "143 s of 143 s")
	p.wantMemberLeft("ben", "80 s of 80 s")
	p.wantCorrectedCall("223 s")
}

func TestALostMemberWhoHasHungUpOfflineGetsACorrection(t *testing.T) {
	t.Parallel()
	p := script(t, benIsSilentWhileAnnLeaves+`
		 92s ben hangs-up
		 99s ann answers cat
		236s ben reconnects
		242s ann hangs-up
	`)
	p.wantMemberLeft("ann", "80 s of 80 s", "143 s of 143 s")
	p.wantMemberLeft("ben", "80 s of 80 s")
	p.wantHistory("ben", "80 s estimated media connected")
	p.wantCorrectedCall("223 s")
}

func TestAStayIsCorrectedAfterTwoFurtherStays(t *testing.T) {
	t.Parallel()
	p := script(t, benIsSilentWhileAnnLeaves+`
		 99s ann answers cat
		100s cat adds dan
		101s dan answers cat
		105s ann hangs-up
		110s cat adds ann
		111s ann answers cat
		115s ann hangs-up
		125s ben reconnects
		200s ben hangs-up
		210s cat hangs-up
	`)
	p.wantMemberLeft("ann", "80 s of 80 s", "6 s of 6 s", "4 s of 4 s")
}

func TestAStayIsCorrectedAfterItsUserHasJoinedAnOpenCallAgain(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  0s ann opens ben cat dan
		  1s ben answers ann
		  2s cat declines ann
		  2s dan declines ann
		 10s ben disconnects
		100s cat joins
		101s dan joins
		110s ann hangs-up
		120s ann joins
		130s ben reconnects
		140s ann hangs-up
		150s ben hangs-up
		160s cat hangs-up
	`)
	p.wantMemberLeft("ann", "109 s of 109 s", "20 s of 20 s")
}

// Ben has talked only in Ann's first stay, which his home knows only from a tally when he returns.
func TestAMemberWhoseTalkIsOnlyInATallyGetsACorrection(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  6s ben dials ann
		  9s ann answers ben
		 43s ben falls-silent
		 85s ann adds cat
		 86s ben hangs-up
		 95s cat answers ann
		 99s ann hangs-up
		101s cat adds ann
		105s ann answers cat
		236s ben reconnects
		242s ann hangs-up
	`)
	p.wantMemberLeft("ann", "81 s of 90 s", "137 s of 137 s")
	p.wantMemberLeft("ben", "77 s of 77 s")
}

// wantUnconfirmed checks the unconfirmed_ms of the call_ended that a back end keeps.
func (p played) wantUnconfirmed(want string) {
	p.t.Helper()
	var got []string
	for _, e := range p.Kept("call_ended", p.Calls()[0]) {
		got = append(got, secondsOfMs(e.UnconfirmedMs))
	}
	p.want("unconfirmed_ms", got, want)
}

func TestTheTimeWithALostMemberIsUnconfirmed(t *testing.T) {
	t.Parallel()
	t.Run("in a tally", func(t *testing.T) {
		p := script(t, benIsSilentWhileAnnLeaves+"99s ann answers cat \n 200s ben crashes \n 206s ann hangs-up")
		p.wantCallEnded("HUNG_UP 133 s estimated")
		p.wantUnconfirmed("54 s")
	})
	t.Run("without a tally", func(t *testing.T) {
		p := script(t, `
			  6s ben dials ann
			  9s ann answers ben
			 43s ben falls-silent
			 86s ann adds cat
			 87s cat answers ann
			 89s ben crashes
			206s ann hangs-up
		`)
		p.wantCallEnded("HUNG_UP 143 s estimated")
		p.wantUnconfirmed("54 s")
	})
}

// Ben's home has not called him missing yet when Ann enters again.
func TestAStayIsCorrectedAfterAQuickReturn(t *testing.T) {
	t.Parallel()
	for _, nodes := range sweep([]string{"nodes=1", "nodes=3"}, "nodes=3") {
		t.Run(nodes+", ben reconnects", func(t *testing.T) {
			p := script(t, nodes+benIsSilentWhileAnnLeaves+`
				 92s ann answers cat
				105s ben reconnects
				242s cat hangs-up
				248s ann hangs-up
			`)
			p.wantCallEnded("HUNG_UP 239 s")
		})
		t.Run(nodes+", ben is lost first", func(t *testing.T) {
			p := script(t, nodes+benIsSilentWhileAnnLeaves+`
				 92s ann answers cat
				147s ben hangs-up
				160s ben reconnects
				400s cat hangs-up
			`)
			p.wantHistory("ben", "80 s estimated media connected")
		})
	}
}

// Ann's second stay has never had media from Ben, so the end of her media says nothing about him.
func TestTheEndOfMediaKeepsNoSeatOfAMemberWhoWasNeverHeard(t *testing.T) {
	t.Parallel()
	p := script(t, `
		  6s ben dials ann
		  9s ann answers ben
		 43s ben disconnects
		 86s ann adds cat
		 87s cat answers ann
		 89s ann hangs-up
		 91s cat adds ann
		 99s ann answers cat
		125s ann loses-media
		160s ben crashes
		170s cat hangs-up
	`)
	p.wantEnds("ann", "HUNG_UP by self after 80 s", "HUNG_UP by peer after 71 s")
}

func TestACallIsAnEstimateIfALostMemberIsOnlyInATally(t *testing.T) {
	t.Parallel()
	p := script(t, `
		media=unreported
		  6s ben dials ann
		  9s ann answers ben
		 43s ben falls-silent
		 86s ann adds cat
		 87s cat answers ann
		 89s ann hangs-up
		 91s cat adds ann
		 99s ann answers cat
		200s ben crashes
		206s ann hangs-up
	`)
	p.wantCallEnded("HUNG_UP 133 s estimated")
}

func TestALostMemberWhoReturnsAfterTheEndCorrectsTheCall(t *testing.T) {
	t.Parallel()
	p := script(t, benIsSilentWhileAnnLeaves+"99s ann answers cat \n 200s cat hangs-up \n 236s ben reconnects")
	p.wantMemberLeft("ann", "80 s of 80 s", "101 s of 101 s")
	p.wantMemberLeft("ben", "80 s of 80 s")
	p.wantCorrectedCall("181 s")
}

// The judge fails a story in which the guest stays alone.
func TestAGuestWhoAcceptsAsTheCallEndsLearnsThat(t *testing.T) {
	t.Parallel()
	for _, early := range sweep([]int{0, 10, 20, 30, 40, 50, 60}, 0, 30) {
		answer := fmt.Sprintf("%dms ben answers cat \n", 23_000-early)
		const begin = "\n 0s cat dials ann \n 3s ann answers cat \n 15s cat adds ben \n"
		t.Run(fmt.Sprint("time limit ", early), func(t *testing.T) {
			script(t, "nodes=3 latency=20ms limit=20s"+begin+answer)
		})
		t.Run(fmt.Sprint("hang-up ", early), func(t *testing.T) {
			script(t, "nodes=3 latency=20ms"+begin+answer+"23s cat hangs-up \n 23s ann hangs-up")
		})
	}
}
