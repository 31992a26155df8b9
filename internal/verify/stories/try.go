package stories

import (
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// Try plays a story and judges it. A story of two is also played after a declined add.
func Try(t *testing.T, story Story, trace bool) judge.Verdict {
	t.Helper()
	chronicle := Play(t, story, trace)
	verdict := judge.Judge(chronicle)
	if story.WithTwin {
		twin := Play(t, story.AfterDeclinedAdd(), trace)
		verdict.Add("after a declined add: ", judge.Judge(twin))
		verdict.Add("", judge.Compare(chronicle, twin))
	}
	return verdict
}

// Shorten removes the steps that a story does not need in order to fail. fails plays a story, and reports whether it
// still has the fault.
func Shorten(story Story, fails func(Story) bool) Story {
	for size := len(story.Steps) / 2; size > 0; size /= 2 {
		for end := len(story.Steps); end >= size; end -= size {
			shorter := story
			shorter.Steps = slices.Delete(slices.Clone(story.Steps), end-size, end)
			if fails(shorter) {
				story = shorter
			}
		}
	}
	return story
}
