package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
)

// The judge checks the events and the records of these stories.

const threeTalk = `
	0s ann opens ben cat
	1s ben answers ann
	2s cat answers ann
`

func TestAMemberWithoutMediaDoesNotEndTheCallOfTwoOthers(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"disconnects", "falls-silent"} {
		p := script(t, threeTalk+`
			 60s cat loses-media
			 60s ann disconnects
			 60s ben disconnects
			 60s cat `+verb+`
			240s ann reconnects
			240s ben reconnects
			240s cat reconnects
			251s ann hangs-up
		`)
		p.wantCorrectedCall("250 s")
	}
}

func TestMembersWhoWereAllGivenUpJoinAgain(t *testing.T) {
	t.Parallel()
	p := script(t, "media=unreported"+threeTalk+`
		 60s ann disconnects
		 60s ben disconnects
		 60s cat falls-silent
		157s ann reconnects
		157s ben reconnects
		158s cat reconnects
		201s ann hangs-up
		201s ben hangs-up
	`)
	p.wantCorrectedCall("200 s")
}

func TestManyReturnsWhileAMemberIsMissing(t *testing.T) {
	t.Parallel()
	var story strings.Builder
	story.WriteString(threeTalk + "5s ben hangs-up\n55s ben joins\n58s ben disconnects\n")
	for at := 60; at < 460; at += 10 {
		fmt.Fprintf(&story, "%ds cat hangs-up\n%ds cat joins\n", at, at+4)
	}
	p := script(t, story.String()+"470s ben reconnects\n481s ann hangs-up\n481s cat hangs-up")
	p.wantCorrectedCall("480 s")
}

func TestRareStories(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"an add does not hide a team's call from the call log":    721,
		"a member who has never heard another does not judge her": 992,
		"an app at its limit does not count a long silence":       963,
		"a new leg does not wait again for a vacant seat":         1090,
		"an end that devices repeat much later is not reported":   1123,
		"a stay does not outlast a call that was lost":            1256,
		"a device has missed the extension of its limit":          1332,
		"a slow handshake gives an exact record":                  1391,
		"two members talk on after their nodes have restarted":    1538,
		"a device that was logged out brings no call back":        1572,
		"a paused node does not end a call that was transferred":  1712,
		"media that has stopped at once begins the timeout":       10046,
		"a slow transfer reaches a user who has just hung up":     10060,
		"an app that is logged out confirms no absence":           10109,
		"the media had stopped before a move":                     10237,
		"the media of a silent app ends with its last ping":       10339,
		"a call is moved just after a silence":                    11145,
		"all media stops just before a member is lost":            11474,
		"all media stops while a member is missing":               11506,
		"a member without media has given up in a gap of talk":    11615,
	} {
		t.Run(name, func(t *testing.T) {
			for _, f := range stories.Try(t, stories.Draw(seed), *trace).Faults() {
				t.Errorf("%s: %s", f.Check, f.Fault)
			}
		})
	}
}

func TestALimitThatHasPassedKeepsTheTalkTime(t *testing.T) {
	t.Parallel()
	scriptOnOneAndThreeNodes(t, "a call of two", `
		 0s ann dials ben
		 1s ben answers ann
		61s backend limits ann 10s
	`, func(p played) {
		p.wantEnds("ann", "HUNG_UP by server after 60 s")
		p.wantEnds("ben", "HUNG_UP by server after 60 s")
	})
}

func TestAHangUpIsNotPassedToMembersWhoAreLostLater(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3
		   0s ann opens ben cat
		   1s ben answers ann
		   2s cat answers ann
		  60s ann crashes
		  60s ben crashes
		  60s a dies
		  60s b dies
		  61s a recovers
		  61s b recovers
		  70s cat hangs-up
		2000s zoe holds
	`)
	var reasons []string
	for _, e := range p.Kept("member_left", p.Calls()[0]) {
		if e.Member != "cat" {
			reasons = append(reasons, e.Reason)
		}
	}
	p.want("the ends of ann and ben", reasons, "LOST", "LOST")
}
