package stories_test

import "testing"

// These stories have a member who returns to a group at a moment at which the other homes know little.

// The others know ann's clock only from their tickets. After the second restart her clock would count as the right one.
func TestAJoinAfterARestartGetsTheWholeClockOfItsStay(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1
		 0s cat opens dan ann
		 1s dan answers cat
		 3s ann answers cat
		 4s a restarts
		 5s ann crashes
		17s ann starts
		18s ann joins
		26s dan hangs-up
		45s a restarts
		85s cat adds dan
		86s dan answers cat
		92s ann hangs-up
	`)
	p.wantMemberLeft("ann", "89 s of 89 s")
}

// Ben's media from ann comes back a moment before his home learns that she is connected, and that she hears cat.
func TestAMemberWhoRegainsMediaDoesNotGiveUpAnotherMemberWhoTalksOn(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms devices=single
		  0s ann dials cat
		  4s cat answers ann
		 24s cat adds ben
		 26s ben answers cat
		 29s ben loses-media
		 30s cat falls-silent
		 31s ann falls-silent
		134s ben regains-media
		249s cat reconnects
		260s ann reconnects
		270s ann hangs-up
	`).wantMemberLeft("ann", "266 s of 266 s")
}

// Ann returns only to learn that the call is over. Ben's home sees her return first, and must not count her absence.
func TestAMemberWhoReturnsTooLateDoesNotConfirmALateHangUp(t *testing.T) {
	t.Parallel()
	const outage = `
		  0s ben dials ann
		  1s ann answers ben
		  8s ben adds dan
		 18s dan answers ben
		 76s dan disconnects
		 78s ben disconnects
		 78s ann disconnects
		130s ben hangs-up
		180s ben reconnects
		180s ann reconnects
	`
	script(t, "nodes=1 latency=1ms media=unreported"+outage).wantHistory("ben", "77 s estimated")

	const mediaStops = "70s ann loses-media \n 70s dan loses-media"
	script(t, "nodes=1 latency=1ms"+outage+mediaStops).wantHistory("ben", "77 s estimated media connected")
}

// The apps report the loss of their media one member after the other.
func TestAMemberWhoRegainsMediaKeepsTheMemberWhoseMediaHasStoppedFirst(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms devices=single
		  0s dan opens ann cat
		  1s ann answers dan
		  9s cat answers dan
		 69s dan falls-silent
		 70s cat loses-media
		 71s ann falls-silent
		174s cat regains-media
		288s ann reconnects
		291s dan reconnects
		300s dan hangs-up
	`).wantMemberLeft("dan", "299 s of 299 s")
}

// Ben's home has seen nobody since his hang-up. With his reason, its estimate would outrank the correction.
func TestTheHomeOfAMemberWhoHasLeftLearnsThatTheOthersHaveTalkedOn(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=20ms
		 36s ben dials cat
		 54s c restarts
		 67s cat answers ben
		 94s cat adds ann
		 96s ann answers cat
		180s cat disconnects
		180s ann disconnects
		196s ben hangs-up
		306s ann loses-media
		433s cat reconnects
		436s ann reconnects
	`).wantCallEnded("LOST 239 s estimated")
}

// Ann brings her hang-up before ben's app has brought the ring for cat back.
func TestAFirstRingThatComesBackLateKeepsTheCallForAMemberWhoHasLeft(t *testing.T) {
	t.Parallel()
	for _, back := range []string{"10.1s", "10.3s", "10.5s", "10.7s"} {
		script(t, `nodes=1 latency=20ms media=unreported
			 0s ben opens ann cat
			 1s ann answers ben
			 4s ann disconnects
			 4s ben disconnects
			 4s a dies
			 5s a recovers
			 6s ann hangs-up
			10s ben reconnects
			`+back+` ann reconnects
			12s cat answers ben
			20s ben holds
		`)
	}
}

// No node and no ticket has the marks of ann's first app.
func TestARebuiltCallKeepsTheTimeWithMediaOfAMemberWhoHasJoined(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `nodes=3
		  0s ben dials ann
		  4s ann answers ben
		 95s ann crashes
		 98s ann starts
		 99s ann joins
		120s cluster replaces-key
		160s ann hangs-up
	`, func(p played) { p.wantMediaTime("ann", "156 s of 156 s") })
}

// Ben's last sign of life is his answer, and his statement adds nothing. So cat's time with him is a guess.
func TestAMemberWhoFallsSilentBeforeHisFirstPingMakesTheRecordAnEstimate(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=1ms media=unreported
		121s cat dials ben
		125s ben answers cat
		136s cat adds ann
		144s ann answers cat
		144s ben falls-silent
		305s ben reconnects
		311s ann hangs-up
	`).wantCallEnded("HUNG_UP 167 s estimated")
}

// Both homes have forgotten the call, and only the directory has the logout.
func TestAMemberWhoReturnsToAClosedCallLearnsOfTheLogout(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `nodes=3 latency=2ms devices=single
		  0s ann dials ben
		  3s ben answers ann
		 96s ann disconnects
		 99s backend logs-out ben
		103s a restarts
		138s b restarts
		141s ann reconnects
	`, func(p played) {
		end := p.legOf("ann").End
		p.want("ann's end", []string{end.Reason, end.By}, "LOGGED_OUT", "peer")
	})
}

// Ben's home is gone. Ann's home has seen his loss, so his app need not show its own count with the whole absence.
func TestAMemberWhoReturnsTooLateSeesTheTimeThatAnotherHomeHasMeasured(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `nodes=3 latency=20ms media=unreported
		  0s ann dials ben
		  4s ben answers ann
		113s ben disconnects
		154s b restarts
		189s c restarts
		192s ben reconnects
	`, func(p played) { p.wantEnds("ben", "LOST by self after 109 s") })
}

// Ben's new home answers ann's new device before it has heard her old home.
func TestAMoveAfterARestartKeepsTheTimeWithMedia(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `nodes=3 latency=20ms
		  7s ben dials ann
		 10s ann answers ben
		110s ben falls-silent
		121s b restarts
		129s ann moves
		136s ben reconnects
		164s ann hangs-up
	`, func(p played) { p.wantMediaTime("ann", "154 s of 154 s") })
}

// Ann returns first, and her home gives up the call. Ben has heard cat for longer, who returns later.
func TestAStayIsCorrectedAgainWhenAFurtherMemberReturns(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=20ms
		  0s dan opens ann ben
		  2s ann answers dan
		  8s ben answers dan
		100s dan hangs-up
		109s ann adds cat
		110s cat answers ann
		113s cat falls-silent
		115s ann falls-silent
		117s ann loses-media
		144s ben hangs-up
		193s ann reconnects
		218s cat reconnects
	`).wantMemberLeft("ben", "136 s of 136 s")
}

// The homes of ann and cat give up the call in the instant in which all three return.
func TestMembersWhoReturnAsTheCallIsGivenUpDoNotBillTheirAbsence(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=2ms media=blocked
		  0s ann dials cat
		  1s cat answers ann
		  8s cat transfers dan
		 19s dan answers cat
		 50s dan adds cat
		 51s cat answers dan
		141s ann disconnects
		141s cat disconnects
		143s dan disconnects
		216s ann reconnects
		216s dan reconnects
		216s cat reconnects
	`)
}

// Ann returns with an old ticket, and finds no connected member. Her media proves her time, also after it has stopped.
func TestAMemberWhoReturnsAloneKeepsTheTimeThatHerMediaProves(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		  0s ann dials ben
		  1s ben answers ann
		  5s ann adds cat
		  6s cat answers ann
		 30s ann disconnects
		 30s ben disconnects
		 30s cat disconnects
		 31s a dies
		 35s a recovers
		130s ann reconnects
		200s ann loses-media
		210s ann hangs-up
		220s ben reconnects
		222s cat reconnects
		240s ben hangs-up
	`).wantMemberLeft("ann", "199 s of 209 s")
}

// No node learns that the media is back, so cat's home gives her up 37 s before she returns.
func TestTwoMembersWhoTalkOnAfterTheirCallWasGivenUpProveThatTime(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=1ms devices=single
		 12s cat dials ben
		 15s ben answers cat
		 20s cat adds ann
		 25s ann answers cat
		247s ben crashes
		264s cat loses-media
		299s cat regains-media
		299s ann disconnects
		299s cat falls-silent
		470s cat reconnects
	`).wantHistory("cat", "455 s estimated media connected")
}

// Cat's new home knows dan's hang-up only from the log. With the reason LOST, its correction would lose against the
// shorter estimate of ben's home.
func TestTheCorrectionOfALateHangUpOutranksAnEstimate(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 latency=2ms
		  0s cat opens dan ben ann
		  1s dan answers cat
		  2s ben answers cat
		 76s cat loses-media
		 77s cat disconnects
		 78s dan falls-silent
		 78s ben disconnects
		187s dan hangs-up
		227s dan reconnects
		227s ben reconnects
		228s cat reconnects
	`).wantMemberLeft("dan", "186 s of 186 s")
}

// When ben returns, the last talk that two devices confirm has ended with dan's hang-up. An exact record of that time
// could not be corrected when cat returns.
func TestARecordIsAnEstimateWhileAMissingMemberMayConfirmLaterMedia(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=20ms
		 28s dan dials cat
		 31s cat answers dan
		 61s b restarts
		101s cat adds ben
		102s ben answers cat
		189s cat disconnects
		190s ben disconnects
		312s dan hangs-up
		360s cat loses-media
		428s ben reconnects
		436s cat reconnects
	`).wantMemberLeft("cat", "329 s of 329 s")
}

// The slow node makes ann's first stay seem 2.4 s shorter than her app says. Ben's talk time includes that stay.
func TestADisputedClockOfAnEarlierStayMakesTheRecordAnEstimate(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=20ms media=unreported
		 0s ben dials cat
		 4s cat answers ben
		11s cat transfers ann
		13s a is-slow 1m7s
		27s ann answers cat
		31s ann transfers cat
		80s ben adds ann
		85s ann answers ben
		95s ann hangs-up
	`).wantHistory("ben", "23 s estimated")
}

// Nobody can confirm the seat that dan's new page takes, so only the renewed ring earns that page a ticket.
func TestAUserWhoWaitsAloneOutlastsACrashAReloadAndAnotherCrash(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms devices=single
		  0s ben dials dan
		  4s dan answers ben
		 12s ben transfers ann
		 15s a dies
		 17s a recovers
		 24s dan reloads
		 26s dan joins
		 89s a dies
		 92s a recovers
		102s ben declines dan
	`).wantCallEnded("HUNG_UP 8 s estimated")
}

// Ann's node has not noticed her silence when dan leaves. But dan has had no media from her for 23 s.
func TestTimeWithOnlyAnUnheardMemberIsAnEstimate(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms
		20s ann opens dan ben
		21s dan answers ann
		25s ben declines ann
		25s ann falls-silent
		25s ann loses-media
		36s dan adds ben
		37s ann hangs-up
		45s ben answers dan
		48s dan transfers cat
		53s ann reconnects
	`).wantHistory("dan", "27 s estimated media connected")
}

func TestAStayWithADisputedClockIsAnEstimate(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=20ms
		 18s cat dials ann
		 22s ann answers cat
		100s b is-slow 1m19s
		109s cat adds ben
		114s ben answers cat
		122s backend limits cat 2m5.5s
		160s ben hangs-up
	`)
	p.wantMemberLeft("ben", "26 s of 26 s")
	for _, e := range p.Kept("member_left", p.Calls()[0]) {
		if e.Member == "ben" && !e.Estimated {
			t.Error("ben's stay is reported as exact")
		}
	}
}

// The paused node still has ben's seat, and offers it to his new login. That leg must not report the stay again.
func TestAPausedNodeDoesNotChangeTheRecordOfAStayThatIsOver(t *testing.T) {
	t.Parallel()
	script(t, `nodes=3 latency=1ms
		 30s cat dials ben
		 34s ben answers cat
		 40s cat adds dan
		 52s dan answers cat
		137s c pauses 35s
		148s ben transfers ann
		149s ben crashes
		151s ben starts
		166s ann answers ben
		190s ann hangs-up
	`).wantMemberLeft("ben", "114 s of 114 s")
}

func TestAStayIsReportedIfItsUserIsAddedAgainAfterTheLossOfItsNode(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 latency=2ms media=blocked
		  0s cat opens ben dan ann
		  3s dan answers cat
		 16s ann answers cat
		 22s ben hangs-up
		 98s ann crashes
		 99s cat transfers ann
		106s ann wakes
		107s ann declines cat
		118s a dies
		129s cat answers dan
		156s dan disconnects
		156s cat disconnects
		157s dan reconnects
		157s cat reconnects
		158s dan adds ann
		159s ann answers dan
	`).wantMemberLeft("ann", "82 s of 82 s", "46 s of 46 s")
}
