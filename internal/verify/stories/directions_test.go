package stories_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
)

func TestAUserKeepsTheAliasAndTheRelay(t *testing.T) {
	t.Parallel()
	const (
		open = `
			0s ann opens ben cat
			1s ben answers ann
		`
		pair = `
			0s ann dials ben
			1s ben answers ann
		`
		group = pair + `
			3s ann adds cat
			4s cat answers ann
		`
	)
	for name, story := range map[string]struct {
		steps string
		legs  int
	}{
		"a join instead of the answer": {open + "5s cat joins", 3},
		"a join after a decline":       {open + "2s cat declines ann\n 30s cat joins", 3},
		"a return after a restart": {open + `
			 2s cat answers ann
			 5s ben hangs-up
			 6s ann holds
			10s cluster restarts
			70s ben joins
		`, 4},
		"the host returns after a restart": {open + `
			 2s cat answers ann
			 5s ann hangs-up
			10s cluster restarts
			70s ann joins
		`, 4},
		"a join after a crash of the app and the nodes": {group + `
			10s ben crashes
			10s cluster dies
			11s cluster recovers
			30s ben starts
			35s ben joins
		`, 4},
		"a group loses its key": {group + "10s cluster replaces-key\n 70s cat moves", 4},
		"a pair loses its key":  {pair + "10s cluster replaces-key\n 70s ben moves", 3},
	} {
		for _, aliases := range []string{"both", "pictures"} {
			t.Run(name+", "+aliases, func(t *testing.T) {
				t.Parallel()
				p := script(t, fmt.Sprintf("nodes=1 relay=true aliases=%s\n%s\n90s ann resumes", aliases, story.steps))
				if len(p.Legs) != story.legs || len(p.ICEAnswers) != story.legs {
					t.Errorf("%d legs have %d lists of servers, want %d", len(p.Legs), len(p.ICEAnswers), story.legs)
				}
			})
		}
	}
}

func TestAnAddressRingsItsTeam(t *testing.T) {
	t.Parallel()
	p := script(t, `
		addresses=true tags=true aliases=both
		 0s ann dials-team ben cat
		 1s cat answers ann
		11s ann hangs-up
	`)
	p.wantEnds("cat", "HUNG_UP by peer after 10 s")
	p.want("the screen", []string{p.Rings[0].Screen}, "line+ben+cat")
}

// The answer about the address has another tag than a later answer about the call, so only the ticket has the first.
func TestAReplayedTicketOfAGroupKeepsTheTag(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1 media=blocked addresses=true tags=true
		 0s ben dials cat
		 1s cat answers ben
		 9s cat transfers dan
		12s ben keeps-ticket
		47s ben hangs-up
		99s ben replays ann
	`)
}

// The restart moves ben's device to another node, and his app then starts on its first node again.
func TestAVacantSeatKeepsItsAlias(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 relay=true aliases=both
		 0s cat dials ann
		 1s ann answers cat
		 5s b restarts
		20s ann adds ben
		21s ben answers ann
		30s ben crashes
		35s ben starts
		40s ben joins
	`)
}

// The host's next node also has to send the member_joined that the first node may have held back.
func TestAHostWhoLosesItsNodeAtTheFirstAnswerKeepsItsAlias(t *testing.T) {
	t.Parallel()
	const story = `
		nodes=%d latency=20ms relay=true aliases=both
		 0s ann opens ben cat
		 1s a %s %d
		 1s ben answers ann
		 3s a recovers
		20s cat answers ann
	`
	for _, frames := range sweep([]int{1, 2, 3, 4, 5, 6, 7, 8, 9}, 1, 5, 8) {
		for _, fault := range []string{"dies-after", "restarts-after"} {
			t.Run(fmt.Sprint(fault, " ", frames), func(t *testing.T) {
				t.Parallel()
				script(t, fmt.Sprintf(story, 3, fault, frames))
			})
		}
		// The judge would miss the alias's picture, which ben's app gets only after the outage.
		t.Run(fmt.Sprint("the only node dies after ", frames), func(t *testing.T) {
			t.Parallel()
			c := stories.Play(t, parse(t, fmt.Sprintf(story, 1, "dies-after", frames)), *trace)
			if len(c.Legs) != 3 || len(c.Disclosures) > 0 {
				t.Errorf("the call has %d legs, and has disclosed %q", len(c.Legs), c.Disclosures)
			}
		})
	}
}
