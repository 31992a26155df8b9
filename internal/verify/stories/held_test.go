package stories_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// In these stories a ring into a call outlasts nodes, and the members who were there when it began. The users ann and
// dan begin on node a, ben and eve on node b, and cat on node c.

// wantTogether checks that two users show each other as connected at a given second.
func (p played) wantTogether(one, other string, second int) {
	p.t.Helper()
	sees := func(a, b string) string { return p.lookOf(a, time.Duration(second)*time.Second).Members[b].State }
	p.want(one+" and "+other, []string{sees(one, other), sees(other, one)}, "connected", "connected")
}

func TestHeldRingOutlastsTheNodeOfTheOneWhoWaits(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"restarts", "dies"} {
		for _, at := range sweep([]int{6, 25}, 6) {
			t.Run(fmt.Sprint(fault, " at ", at), func(t *testing.T) {
				script(t, fmt.Sprintf(`
					 0s dan dials ann
					 1s ann answers dan
					 5s ann transfers cat
					%ds a %s
					55s cat answers ann
					70s cat hangs-up
				`, at, fault)).wantTogether("dan", "cat", 57)
			})
		}
	}
}

func TestHeldRingOutlastsAllNodes(t *testing.T) {
	t.Parallel()
	// These cases have each fault, each kind of ring and each size of a cluster.
	chosen := []string{
		"restart, ann adds cat, nodes=1", "kill, ann transfers cat, nodes=3", "twice, backend adds ann cat, nodes=1",
	}
	for name, fault := range map[string]string{
		"restart": "7s cluster restarts",
		"kill":    "7s cluster dies \n 9s cluster recovers",
		"twice":   "7s cluster dies \n 8s cluster recovers \n 25s cluster dies \n 26s cluster recovers",
	} {
		for _, ring := range []string{"ann transfers cat", "ann adds cat", "backend adds ann cat"} {
			for _, nodes := range []string{"nodes=1", "nodes=3"} {
				title := name + ", " + ring + ", " + nodes
				if !testmain.Full() && !slices.Contains(chosen, title) {
					continue
				}
				t.Run(title, func(t *testing.T) {
					p := script(t, nodes+annTalksToBen+"5s "+ring+"\n"+fault+"\n 55s cat answers ann \n 70s cat hangs-up")
					p.wantTogether("ben", "cat", 57)
				})
			}
		}
	}
}

func TestHeldRingEndsAfterARestart(t *testing.T) {
	t.Parallel()
	const restart = "nodes=1" + annTalksToBen + "7s a dies \n 9s a recovers \n 100s ann holds \n"
	t.Run("by its timer", func(t *testing.T) {
		script(t, restart+"5s ann transfers cat \n 67s ann declines ben").wantLeg("ben", "1 s to 67 s nobody came")
	})
	t.Run("by a decline", func(t *testing.T) {
		p := script(t, restart+"5s ann transfers cat \n 30s cat declines ann \n 31s ann declines ben")
		p.wantLeg("ben", "1 s to 31 s nobody came")
	})
	for _, stop := range []string{"ann cancels cat", "ann hangs-up", "backend removes ben cat"} {
		t.Run(stop, func(t *testing.T) {
			script(t, restart+"5s ann adds cat \n 30s "+stop).wantStopped("cat", "30 s")
		})
	}
	t.Run("by a hang-up during the outage", func(t *testing.T) {
		p := script(t, restart+"5s ann transfers cat \n 8s ben hangs-up")
		if stopped := p.Rings[1].Stopped; stopped == 0 || stopped > 25*time.Second {
			t.Errorf("the ring stops at %v", stopped)
		}
	})
}

// Ben misses the end of the ring, so his ticket still has it. Cat's new app would show the invitation again.
func TestHeldRingInAnOldTicketRingsNobody(t *testing.T) {
	t.Parallel()
	for _, stop := range []string{"ann cancels cat", "cat declines ann", "backend removes ann cat"} {
		t.Run(stop, func(t *testing.T) {
			p := script(t, "nodes=1"+annTalksToBen+"7s "+stop+`
				 5s ann adds cat
				 6s ben disconnects
				 8s cat crashes
				 9s a dies
				10s a recovers
				11s cat starts
				12s ben reconnects
				35s cat answers ann
				80s ann hangs-up
			`)
			if p.Rings[1].Accepted < time.Minute {
				t.Error("cat rings again")
			}
		})
	}
}

func (p played) wantNoTalk(user string) {
	p.t.Helper()
	for _, l := range p.Legs {
		if l.App.User == user {
			p.t.Errorf("%s enters at %v", user, l.From)
		}
	}
}

// Ben and cat both miss the cancel, so only ann's ticket has it.
func TestHeldRingStaysCanceled(t *testing.T) {
	t.Parallel()
	script(t, "nodes=1"+annTalksToBen+`
		 5s ann adds cat
		 6s ben disconnects
		 6s cat disconnects
		 7s ann cancels cat
		 9s a dies
		10s a recovers
		11s cat reconnects
		12s ben reconnects
		40s cat answers ann
		80s ann hangs-up
	`).wantNoTalk("cat")
}

func TestAGuestStaysOutOfACallThatItsOfflineHostHasEnded(t *testing.T) {
	t.Parallel()
	script(t, `
		 0s ann opens ben dan
		 1s ben answers ann
		 5s ann disconnects
		 6s ann hangs-up
		10s dan answers ann
		20s ann reconnects
		60s ben hangs-up
	`).wantNoTalk("dan")
}

func TestATransferWaitsForTheSlowNodeOfABusyUser(t *testing.T) {
	t.Parallel()
	casts := [][]any{{"ben", "ann", "cat", "dan"}, {"dan", "ann", "ben", "cat"}, {"cat", "ben", "ann", "dan"}}
	for _, node := range []string{"a", "b", "c"} {
		for _, users := range sweep(casts, casts[0]) {
			t.Run(fmt.Sprint(node, users), func(t *testing.T) {
				script(t, "5s "+node+" is-slow 20s"+fmt.Sprintf(`
					 0s %[1]s dials %[2]s
					 1s %[2]s answers %[1]s
					 2s %[3]s dials %[4]s
					 3s %[4]s answers %[3]s
					 6s %[1]s transfers %[3]s
					40s %[1]s hangs-up
				`, users...)).wantResult(6, "callee_busy")
			})
		}
	}
}

func TestATransferThatCrossesTheEndOfABusyCallKeepsItsCall(t *testing.T) {
	t.Parallel()
	p := script(t, `latency=20ms devices=multi
		10s cat starts
		13s dan dials cat
		14s cat answers dan
		30s eve dials ann
		32s ann answers eve
		37s a is-slow 10s
		39s dan transfers ann
		44s eve hangs-up
		70s dan hangs-up
	`)
	p.wantResult(39, "callee_busy")
	p.wantTogether("dan", "cat", 60)
}

func TestAGuestEntersAnOpenCallWhoseHostIsOffline(t *testing.T) {
	t.Parallel()
	for _, absence := range []string{"disconnects", "falls-silent"} {
		for _, at := range sweep([]int{10, 45}, 45) {
			t.Run(fmt.Sprint(absence, ", ", at, "s"), func(t *testing.T) {
				p := script(t, fmt.Sprintf(`
					 0s ann opens ben cat dan
					 1s ben answers ann
					 2s cat answers ann
					 5s ann %s
					%ds dan answers ann
					50s ann reconnects
					90s dan hangs-up
				`, absence, at))
				p.wantTogether("ben", "dan", at+2)
				p.wantTogether("ann", "dan", 80)
			})
		}
	}
}

func TestAGuestFindsAMemberWhoCameLater(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]string{
		"the others leave later":   "15s ann hangs-up \n 16s ben hangs-up",
		"the others leave at once": "9.3s ann hangs-up \n 9.6s ben hangs-up",
		"and all nodes are lost":   "15s ann hangs-up \n 16s ben hangs-up \n 18s cluster dies \n 19s cluster recovers",
	} {
		t.Run(name, func(t *testing.T) {
			script(t, annTalksToBen+steps+`
				 5s backend adds ann cat
				 5s backend adds ann dan
				 9s cat answers ann
				45s dan answers ann
				55s dan hangs-up
			`).wantTogether("cat", "dan", 46)
		})
	}
}
