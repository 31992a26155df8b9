package stories_test

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// These stories check which home reports the end of a call, and with which reason. They read every event that was sent,
// because a back end acts on an event before a higher rank replaces it.

const annTalksToBenAndCat = `
	0s ann opens ben cat
	1s ben answers ann
	2s cat answers ann
`

// wantPartings checks the member_left and call_ended events that were sent before a given second, such as
// "cat LOST" and "call HUNG_UP". It sorts them, and ignores repeats.
func (p played) wantPartings(second int, want ...string) {
	p.t.Helper()
	var got []string
	for _, e := range p.Events {
		switch {
		case e.At >= time.Duration(second)*time.Second:
		case e.Type == "member_left":
			got = append(got, e.Member+" "+e.Reason)
		case e.Type == "call_ended":
			got = append(got, "call "+e.Reason)
		}
	}
	slices.Sort(got)
	p.want(fmt.Sprintf("the events before %d s", second), slices.Compact(got), want...)
}

// wantOnlyCallEnded checks that exactly one call_ended was sent, and that it has a given reason.
func (p played) wantOnlyCallEnded(reason string) {
	p.t.Helper()
	sent := p.sent("call_ended")
	if len(sent) != 1 || sent[0].Reason != reason {
		p.t.Errorf("the back end got %v, not one call_ended with the reason %s", sent, reason)
	}
}

// scriptOnOneAndThreeNodes plays a story on three nodes, and at full size also on one node. The names of the subtests
// begin with the given name.
func scriptOnOneAndThreeNodes(t *testing.T, name, text string, check func(played)) {
	t.Helper()
	for _, nodes := range sweep([]string{"nodes=1", "nodes=3"}, "nodes=3") {
		t.Run(name+", "+nodes, func(t *testing.T) { check(script(t, nodes+" "+text)) })
	}
}

const catHasNoMediaInAnOutage = annTalksToBenAndCat + `
	 5s cat loses-media
	10s ann disconnects
	10s ben disconnects
	10s cat disconnects
`

func TestAHomeThatHearsNobodyReportsOnlyItsOwnUser(t *testing.T) {
	t.Parallel()
	const annAndBenReturn = "190s ann reconnects \n 190s ben reconnects \n"
	for name, steps := range map[string]string{
		"all return":                 catHasNoMediaInAnOutage + annAndBenReturn + "190s cat reconnects",
		"the lost member stays away": catHasNoMediaInAnOutage + "20s cat crashes \n" + annAndBenReturn,
		"the others are within their grace": "media=unreported" + annTalksToBenAndCat + `
			 10s cat crashes
			 60s ann disconnects
			 60s ben disconnects
			100s ann reconnects
			100s ben reconnects`,
	} {
		scriptOnOneAndThreeNodes(t, name, steps+"\n 250s ann hangs-up", func(p played) {
			p.wantPartings(90, "cat LOST")
			p.wantPartings(250, "cat LOST")
			p.wantOnlyCallEnded("HUNG_UP")
			p.wantCorrectedCall("249 s")
		})
	}
}

func TestAConnectedMemberWhoHearsNobodyDoesNotEndTheCall(t *testing.T) {
	t.Parallel()
	scriptOnOneAndThreeNodes(t, "the others return", annTalksToBenAndCat+`
		  5s cat loses-media
		 10s ann disconnects
		 10s ben disconnects
		190s ann reconnects
		200s ben reconnects
		250s ann hangs-up
		260s ben hangs-up
	`, func(p played) {
		p.wantPartings(250)
		p.wantOnlyCallEnded("HUNG_UP")
	})
}

func TestTwoMembersTalkOnWithoutTheirHomes(t *testing.T) {
	t.Parallel()
	for _, nodes := range sweep([]string{"a", "c", "ab"}, "c", "ab") {
		t.Run(nodes, func(t *testing.T) {
			p := script(t, "nodes=3"+catHasNoMediaInAnOutage+killInTurn(nodes)+`
				190s ann reconnects
				190s ben reconnects
				190s cat reconnects
				250s ann hangs-up
			`)
			p.wantPartings(250, "cat LOST")
			p.wantOnlyCallEnded("HUNG_UP")
		})
	}
}

// killInTurn returns the steps that kill and recover one node after the other. Each letter is the name of a node.
func killInTurn(nodes string) (steps string) {
	for i, node := range nodes {
		steps += fmt.Sprintf("%ds %c dies \n %ds %c recovers \n", 20+30*i, node, 35+30*i, node)
	}
	return steps
}

func TestAGroupWhoseAppsHaveAllDiedEnds(t *testing.T) {
	t.Parallel()
	const allCrash = "11s ann crashes \n 11s ben crashes \n 11s cat crashes \n"
	const crashInTurn = "10s cat crashes \n 40s ann crashes \n 60s ben crashes \n"
	for name, story := range map[string]struct {
		steps  string
		second int
	}{
		"two had media":             {catHasNoMediaInAnOutage + allCrash, 1830},
		"two have lost their homes": {"nodes=3" + catHasNoMediaInAnOutage + allCrash + killInTurn("ab"), 1830},
		"all had media":             {annTalksToBenAndCat + allCrash, 1830},
		"in turn":                   {annTalksToBenAndCat + crashInTurn, 140},
		"in turn, without media":    {"media=unreported" + annTalksToBenAndCat + crashInTurn, 140},
	} {
		t.Run(name, func(t *testing.T) {
			script(t, story.steps).wantPartings(story.second, "ann LOST", "ben LOST", "call LOST", "cat LOST")
		})
	}
}

func TestACallEndsOnceWithTheReasonOfTheUserWhoWaits(t *testing.T) {
	t.Parallel()
	const transfer = "5s ann transfers cat \n"
	const add = "4s ben adds cat \n 5s ann hangs-up \n"
	for name, story := range map[string]struct{ steps, reason string }{
		"a logout":                 {transfer + "10s ben logs-out", "LOGGED_OUT"},
		"a logout at once":         {transfer + "6s ben logs-out", "LOGGED_OUT"},
		"a logout by the back end": {transfer + "10s backend logs-out ben", "LOGGED_OUT"},
		"a logout during an add":   {add + "10s ben logs-out", "LOGGED_OUT"},
		"a crash and a start":      {transfer + "10s ben crashes \n 12s ben starts", "LOST"},

		// Ann's hang-up remains the reason if the ring ends before the grace, or if Ben was missing when she left.
		"a crash":                     {transfer + "10s ben crashes", "HUNG_UP"},
		"a crash and a decline":       {transfer + "10s ben crashes \n 20s cat declines ann", "HUNG_UP"},
		"a crash during an add":       {add + "10s ben crashes", "HUNG_UP"},
		"a crash before the transfer": {"4s ben crashes \n" + transfer, "HUNG_UP"},
		"a crash at once":             {transfer + "5s ben crashes", "HUNG_UP"},
	} {
		scriptOnOneAndThreeNodes(t, name, annTalksToBen+story.steps+"\n 200s ann holds", func(p played) {
			p.wantOnlyCallEnded(story.reason)
		})
	}
}
