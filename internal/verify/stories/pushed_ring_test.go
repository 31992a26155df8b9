package stories_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// In these stories cat's phone is locked, so only a push can show her a ring into the call of ann and ben.

const catSleeps = annTalksToBen + "2s cat crashes \n"

func TestAPushedRingOutlastsAllNodes(t *testing.T) {
	t.Parallel()
	rings := []string{"ann transfers cat", "ann transfers cat", "ann adds cat", "backend adds ann cat"}
	for _, nodes := range sweep([]string{"nodes=1", "nodes=3"}, "nodes=1") {
		for _, ring := range rings {
			for _, fault := range []string{"12s cluster restarts", "12s cluster dies \n 14s cluster recovers"} {
				t.Run(nodes+", "+ring+", "+fault, func(t *testing.T) {
					p := script(t, nodes+catSleeps+"8s "+ring+"\n"+fault+`
						32s cat starts
						34s cat answers ann
						50s cat hangs-up
					`)
					p.wantTogether("ben", "cat", 36)
					closes := func(sent judge.Push) bool { return sent.Kind == "close" && sent.At < 32*time.Second }
					if slices.ContainsFunc(p.Pushes, closes) {
						t.Errorf("a push has stopped the ring: %v", p.Pushes)
					}
				})
			}
		}
	}
}

// The push starts cat's app, which asks the restarted node about the ring before a member has brought it back.
func TestAPhoneWakesBeforeItsRingIsBack(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"a transfer":               "8s ann transfers cat \n 9s ben disconnects \n 20s ben reconnects",
		"may-invite hangs":         "8s ann transfers cat \n 11s may-invite hangs \n 25s may-invite comes-up",
		"a call of another caller": "8s dan dials cat \n 9s dan disconnects \n 20s dan reconnects",
	} {
		t.Run(name, func(t *testing.T) {
			caller := map[bool]string{false: "ann", true: "dan"}[strings.Contains(steps, "dan")]
			p := script(t, "nodes=1"+catSleeps+steps+`
				12s a dies
				13s a recovers
				14s cat wakes
				50s cat hangs-up
				32s cat answers `+caller)
			if accepted := p.Rings[1].Accepted; accepted > 35*time.Second {
				t.Errorf("cat's accept is at %v", accepted)
			}
		})
	}
}

// May-invite has allowed the ring before the restart, so the ring does not wait for it again.
func TestAPushedRingIsResumedWhileMayInviteHangs(t *testing.T) {
	t.Parallel()
	p := script(t, "nodes=1"+catSleeps+`
		 8s ann transfers cat
		 9s ben disconnects
		11s may-invite hangs
		12s a dies
		13s a recovers
		20s cat starts
		22s ben reconnects
		30s may-invite comes-up
	`)
	p.want("cat's app rings at", []string{seconds(p.Rings[1].Rang)}, "22 s")
}

// Ben is offline when the ring is stopped, so his ticket still has it.
func TestAnOldTicketDoesNotRepeatAPushedRing(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"canceled":             "10s ann cancels cat",
		"the guest is removed": "10s backend removes ann cat",
		"the store is down":    "10s backend removes ann cat \n 11s store goes-down \n 45s store comes-up",
	} {
		t.Run(name, func(t *testing.T) {
			p := script(t, "nodes=1"+catSleeps+steps+`
				 8s ann adds cat
				 9s ben disconnects
				12s a dies
				13s a recovers
				14s ben reconnects
				30s cat starts
				34s cat answers ann
				80s ann hangs-up
			`)
			if p.Rings[1].Accepted < time.Minute {
				t.Error("cat rings again")
			}
		})
	}
}
