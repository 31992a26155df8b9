package stories_test

import (
	"fmt"
	"strings"
	"testing"
)

// The judge checks the events and the records of these stories.

const threeTalk = `
	0s ann opens ben cat
	1s ben answers ann
	2s cat answers ann
`

func TestAMemberWithoutMediaDoesNotEndTheCallOfTwoOthers(t *testing.T) {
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
	var story strings.Builder
	story.WriteString(threeTalk + "5s ben hangs-up\n55s ben joins\n58s ben disconnects\n")
	for at := 60; at < 460; at += 10 {
		fmt.Fprintf(&story, "%ds cat hangs-up\n%ds cat joins\n", at, at+4)
	}
	p := script(t, story.String()+"470s ben reconnects\n481s ann hangs-up\n481s cat hangs-up")
	p.wantCorrectedCall("480 s")
}
