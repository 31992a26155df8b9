package stories_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// wantMediaTime checks a user's record, such as "10 s of 20 s no_media".
func (p played) wantMediaTime(user, want string) {
	p.t.Helper()
	var got []string
	for _, r := range p.RecordsOf(user, p.Calls()[0]) {
		media := "none"
		if r.MediaTime != nil {
			media = seconds(*r.MediaTime)
		}
		got = append(got, media+" of "+seconds(r.Talk)+flagged(r.NoMedia, "no_media"))
	}
	p.want(user+"'s time with media", got, want)
}

// wantNoMediaEnd checks that the last apps of some users show the end for lack of media at a given second.
func (p played) wantNoMediaEnd(second int, users ...string) {
	p.t.Helper()
	for _, user := range users {
		var last *judge.Leg
		for _, l := range p.Legs {
			if l.App.User == user && l.Call == p.Calls()[0] {
				last = l
			}
		}
		got := fmt.Sprint(last.End.Reason, " by ", last.End.By, " at ", seconds(last.Ended), " ", last.End.NoMedia)
		p.want(user+"'s end", []string{got}, fmt.Sprintf("HUNG_UP by server at %d s true", second))
	}
}

// Without the timeout both users would stay busy, and the record would grow for hours.
func TestACallInWhichNobodyCanTalkEnds(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, `
		nodes=1
		   0s ann dials ben
		   1s ben answers ann
		 901s ben loses-media
		1490s zoe dials ann
		1510s zoe dials ben
		1512s ben declines zoe
	`, func(p played) {
		p.wantNoMediaEnd(1501, "ann", "ben")
		p.wantCallEnded("HUNG_UP 1500 s")
		p.wantMediaTime("ann", "900 s of 1500 s no_media")
		p.wantMediaTime("ben", "900 s of 1500 s no_media")
		p.wantResult(1490, "callee_busy")
	})
}

func TestACallWhoseMediaNeverConnectsEnds(t *testing.T) {
	t.Parallel()
	const talk = annTalksToBen + "700s ann hangs-up \n"
	script(t, "media=blocked"+talk).wantNoMediaEnd(601, "ann", "ben")
	script(t, "media=unreported"+talk).wantCallEnded("HUNG_UP 699 s")
	const guestLeaves = "2s ann adds cat \n 3s cat answers ann \n 4s cat hangs-up"
	script(t, "media=blocked"+talk+guestLeaves).wantNoMediaEnd(603, "ann", "ben")
}

// Cat's app looks the same if it talks to ben, and reports only the media of ann, who has left.
func TestMediaThatNeverConnectsAfterATransferEndsNoCall(t *testing.T) {
	t.Parallel()
	p := script(t, "no-media=30s"+annTalksToBen+`
		 10s ann transfers cat
		 11s cat loses-media
		 20s cat answers ann
		100s ben hangs-up
	`)
	p.wantOnlyCallEnded("HUNG_UP")
	p.wantLeg("ben", "1 s to 100 s")
}

const annAndBenLoseMedia = `
	 0s ann dials ben
	 1s ben answers ann
	11s ben loses-media
`

func TestTheNoMediaTimeoutBeginsAgain(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"after a hold":  "20s ben holds \n 70s ben resumes",
		"after media":   "20s ben regains-media \n 70s ben loses-media",
		"after an add":  "20s ann adds cat \n 70s cat declines ann",
		"after a move":  "20s ann holds \n 30s ben moves \n 70s ann resumes",
		"after a guest": "20s ann adds cat \n 21s cat answers ann \n 70s cat loses-media",
		"with a transfer": "20s ann adds cat \n 21s cat answers ann \n 25s cat transfers dan \n 60s dan declines cat \n" +
			"70s cat declines ann",
	} {
		t.Run(name, func(t *testing.T) {
			script(t, "no-media=30s"+annAndBenLoseMedia+steps+"\n 110s ben regains-media").wantNoMediaEnd(100, "ann", "ben")
		})
	}
}

func TestAnAbsentMemberKeepsACallWithoutMediaAlive(t *testing.T) {
	t.Parallel()
	p := script(t, "no-media=30s"+annAndBenLoseMedia+"20s ben disconnects \n 60s ben reconnects \n 75s ann hangs-up")
	p.wantMediaTime("ben", "10 s of 74 s")
}

func TestAGroupWithoutMediaEndsAsAWhole(t *testing.T) {
	t.Parallel()
	p := script(t, "no-media=30s"+annAndBenLoseMedia+`
		  2s ann adds cat
		  3s cat answers ann
		 50s cat loses-media
		100s cat regains-media
	`)
	p.wantNoMediaEnd(80, "ann", "ben", "cat")
	p.wantCallEnded("HUNG_UP 79 s")
	p.wantMediaTime("ann", "49 s of 79 s no_media")
	p.wantMediaTime("ben", "10 s of 79 s no_media")
	p.wantMediaTime("cat", "47 s of 77 s no_media")
}

// The SDK reports this stop by itself, so the two may still talk if their apps report only the media of the first peer.
func TestMediaThatStopsWithADepartureEndsNoCall(t *testing.T) {
	t.Parallel()
	p := script(t, `no-media=30s
		  0s ann dials ben
		  1s ben answers ann
		  2s ann adds cat
		  3s cat answers ann
		 20s ann hangs-up
		 20s ben loses-media
		101s ben hangs-up
	`)
	p.wantCallEnded("HUNG_UP 100 s")
}

func TestAGapInTheMediaIsNotCounted(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"calm":              "",
		"on hold":           "45s ann holds",
		"a move":            "devices=multi \n 45s ben moves",
		"a drain":           "45s a restarts",
		"a kill":            "45s b dies",
		"all nodes die":     "nodes=1 \n 45s cluster dies \n 50s cluster recovers",
		"all nodes restart": "45s cluster restarts",
	} {
		t.Run(name, func(t *testing.T) {
			scriptOfTwo(t, annAndBenLoseMedia+"41s ben regains-media \n 101s ann hangs-up \n"+steps, func(p played) {
				p.wantMediaTime("ann", "70 s of 100 s")
				p.wantMediaTime("ben", "70 s of 100 s")
			})
		})
	}
}

func TestTheTimeWithMediaOfOtherApps(t *testing.T) {
	t.Parallel()
	for media, want := range map[string]string{"unreported": "none of 20 s", "blocked": "0 s of 5 s no_media"} {
		script(t, "nodes=1 no-media=5s media="+media+annAndBenLoseMedia+"21s ann hangs-up").wantMediaTime("ann", want)
	}
}

func TestADraftHasTheTimeWithMedia(t *testing.T) {
	t.Parallel()
	scriptOfTwo(t, "nodes=1"+annAndBenLoseMedia+`
		 41s ben regains-media
		201s cluster dies
		201s ann crashes
		201s ben crashes
		205s cluster recovers
	`, func(p played) {
		for _, user := range []string{"ann", "ben"} {
			r := p.RecordsOf(user, p.Calls()[0])[0]
			p.want(user+"'s time without media", []string{seconds(r.Talk - *r.MediaTime)}, "30 s")
		}
	})
}

// The nodes have lost ann's reports, and her ticket is invalid. Zero would say that she has never had media.
func TestTheTimeWithMediaIsAbsentIfAllItsReportsAreLost(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=20ms
		  0s ann dials ben
		  4s ben answers ann
		4.5s ann crashes
		4.6s cluster replaces-key # before the first draft
		 14s backend logs-out ben
	`)
	if records := p.RecordsOf("ann", p.Calls()[0]); len(records) != 1 || records[0].MediaTime != nil {
		t.Errorf("ann has the records %+v, want one without a time with media", records)
	}
}
