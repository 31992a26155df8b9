package stories_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
)

// In these stories the home of a member who has left still runs, and must not speak for the call.

func TestARingShowsAMemberWhoCameAfterItsAdderHasLeft(t *testing.T) {
	t.Parallel()
	p := script(t, annTalksToBen+`
		 5s ann transfers cat
		 7s backend adds ben dan
		 9s dan answers ben
		13s dan holds
		14s dan resumes
		15s cat declines ann
	`)
	for _, look := range p.Rings[1].Looks {
		if look.At >= 13*time.Second {
			p.want("cat's ring shows dan", []string{look.Members["dan"].State}, "connected")
		}
	}
}

// The story is not judged, because the talk_ms in dan's last member_left includes his absence.
func TestALateMemberLearnsOfTheEndAlthoughAnotherHasJustReturned(t *testing.T) {
	t.Parallel()
	c := stories.Play(t, parse(t, `nodes=1 media=unreported
		  0s cat opens dan ann
		  1s dan answers cat
		  3s ann answers cat
		 59s cat disconnects
		 60s dan falls-silent
		 61s ann disconnects
		205s ann reconnects
		206s dan reconnects
		294s cat reconnects
	`), *trace)
	played{Chronicle: c, t: t}.wantLeg("dan", "1 s to 207 s")
}
