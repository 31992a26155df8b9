package stories_test

import (
	"fmt"
	"testing"
)

// In these stories ben waits alone for a transfer's ring, so no other home knows his seat.

func TestTheOneWhoWaitsGetsANewLeg(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{"nodes=1", "nodes=3", "nodes=3 devices=multi"} {
		for name, steps := range map[string]string{
			"a restart":               "10s ben crashes \n 11s ben starts \n 12s ben joins",
			"a move":                  "10s ben moves",
			"two moves":               "10s ben moves \n 11s ben moves",
			"a move just before":      "31.5s ben moves",
			"a move after an outage":  "7s cluster restarts \n 15s ben moves",
			"a move before an outage": "10s ben moves \n 12s cluster restarts",
		} {
			t.Run(settings+", "+name, func(t *testing.T) {
				script(t, settings+annTalksToBen+steps+`
					 5s ann transfers cat
					32s cat answers ann
					50s cat hangs-up
				`).wantTogether("ben", "cat", 34)
			})
		}
	}
}

func TestTheWaitEndsOnTheNewLeg(t *testing.T) {
	t.Parallel()
	const moved = annTalksToBen + "5s ann transfers cat \n 10s ben moves \n 60s ann holds \n"
	t.Run("the guest declines", func(t *testing.T) {
		p := script(t, moved+"11s cat declines ann \n 12s ann declines ben")
		p.wantCallEnded("HUNG_UP 4 s")
		last := p.Legs[len(p.Legs)-1]
		p.want("ben's new leg ends", []string{seconds(last.Ended) + flagged(last.End.NobodyCame, "alone")}, "12 s alone")
	})
	t.Run("he hangs up", func(t *testing.T) {
		script(t, moved+"11s ben hangs-up").wantStopped("cat", "11 s")
	})
}

func TestATransferReturnsToTheNewLeg(t *testing.T) {
	t.Parallel()
	for _, at := range []string{"8s", "12s"} {
		t.Run("a move at "+at, func(t *testing.T) {
			script(t, annTalksToBen+at+` ben moves
				 5s ann transfers cat
				10s cat declines ann
				30s ann answers ben
				40s ann hangs-up
			`).wantTogether("ann", "ben", 32)
		})
	}
}

// The second leg has heard no other member, because all of them had left before it began.
func TestTheOneWhoWaitsRestartsAfterAReload(t *testing.T) {
	t.Parallel()
	const restarted = annTalksToBen + `
		 5s ann transfers cat
		 8s ben reloads
		 9s ben joins
		13s ben crashes
		14s ben starts
	`
	for _, nodes := range []string{"nodes=1", "nodes=3"} {
		t.Run(nodes+", the guest answers", func(t *testing.T) {
			script(t, nodes+restarted+`
				22s ben joins
				32s cat answers ann
				50s cat hangs-up
			`).wantTogether("ben", "cat", 34)
		})
		t.Run(nodes+", the transfer returns", func(t *testing.T) {
			script(t, nodes+restarted+`
				22s ben joins
				24s cat declines ann
				30s ann answers ben
				40s ann hangs-up
			`).wantTogether("ann", "ben", 32)
		})
	}
}

// Ben's crashed app keeps him busy, except for the rings into his call. Cat's new page knows no ring at first.
// The directory checks the ring again at 30 s.
func TestAPushedTransferToACrashedMemberOutlastsAReload(t *testing.T) {
	t.Parallel()
	for _, nodes := range []string{"nodes=1", "nodes=3"} {
		for _, at := range sweep([]int{27, 28, 29}, 29) {
			t.Run(fmt.Sprint(nodes, ", a join at ", at), func(t *testing.T) {
				script(t, nodes+" devices=multi"+annTalksToBen+fmt.Sprintf(`
					 3s ann adds cat
					 4s cat answers ann
					 9s ben crashes
					10s ann transfers ben
					26s cat reloads
					%d.5s cat joins
					31s ben starts
					33s ben answers ann
					50s cat hangs-up
				`, at)).wantTogether("ben", "cat", 50)
			})
		}
	}
}
