package stories_test

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

var (
	from    = flag.Uint64("stories.from", 1, "the first seed")
	count   = flag.Uint64("stories.count", testmain.Pick[uint64](8, 100), "the number of seeds")
	draw    = flag.String("stories.draw", "", "play only the random stories about \"calls\", \"rings\" or \"lies\"")
	file    = flag.String("stories.file", "", "play the story in this file instead of random stories")
	trace   = flag.Bool("stories.trace", false, "print each step, and all that the apps and the back end see")
	shorten = flag.Int64("stories.shorten", 3, "remove the needless steps of this many stories that fail")
	keep    = flag.String("stories.keep", "", "shorten a story so that it keeps the fault with this text")
)

var tally *stories.Tally // nil unless TestStories has run

// TestMain prints the tally last, after the output of the tests. A story keeps one core busy and never waits for the
// wall clock, so the default of -parallel is right.
func TestMain(m *testing.M) {
	flag.Parse()
	if *trace {
		_ = flag.Set("test.v", "true") // otherwise only stories that fail would show their trace
		_ = flag.Set("test.parallel", "1")
	}
	debug.SetGCPercent(400)
	code := m.Run()
	if tally != nil {
		tally.Print(os.Stdout)
	}
	os.Exit(code)
}

func TestStories(t *testing.T) {
	tally = &stories.Tally{}
	if *file != "" {
		text, err := os.ReadFile(*file)
		if err != nil {
			t.Fatal(err)
		}
		run(t, "file", parse(t, string(text)), "-stories.file "+*file)
		return
	}
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := next.Add(1); i <= *count; i = next.Add(1) {
				runSeed(t, "calls", stories.Draw, *from+i-1)
				runSeed(t, "rings", stories.DrawRings, *from+i-1)
				if i%4 == 1 || *draw == "lies" {
					runSeed(t, "lies", stories.DrawLies, *from+i-1)
				}
			}
		})
	}
	workers.Wait()
}

// runSeed plays the story that one of the draws has for a seed, unless the flags select another draw.
func runSeed(t *testing.T, name string, storyOf func(uint64) stories.Story, seed uint64) {
	if *draw == "" || *draw == name {
		flags := fmt.Sprintf("-stories.draw %s -stories.from %d -stories.count 1", name, seed)
		run(t, fmt.Sprint(name, "-", seed), storyOf(seed), flags)
	}
}

func parse(t *testing.T, text string) stories.Story {
	t.Helper()
	story, err := stories.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return story
}

// run plays one story as a subtest. flags select that story.
func run(t *testing.T, name string, story stories.Story, flags string) {
	var verdict judge.Verdict
	passed := t.Run(name, func(t *testing.T) {
		defer func() {
			if t.Failed() {
				t.Logf("to replay it: make stories STORYFLAGS='%s -stories.trace'", flags)
			}
		}()
		verdict = stories.Try(t, story, *trace)
		faults := verdict.Faults()
		if len(faults) == 0 {
			return
		}
		if !*trace && atomic.AddInt64(shorten, -1) >= 0 {
			story, faults = shortest(t, story, faults)
		}
		var text strings.Builder
		for _, f := range slices.Compact(faults) {
			fmt.Fprintf(&text, "# %s: %s\n", f.Check, f.Fault)
		}
		t.Errorf("\n%s%s", &text, story)
	})
	tally.Add(verdict, passed)
}

// shortest returns a shorter story that fails the same check, and its faults.
func shortest(t *testing.T, story stories.Story, faults []judge.Ruling) (stories.Story, []judge.Ruling) {
	hasText := func(r judge.Ruling) bool { return strings.Contains(r.Fault, *keep) }
	first := slices.IndexFunc(faults, hasText)
	if first < 0 {
		return story, faults
	}
	check := faults[first].Check
	story = stories.Shorten(story, func(shorter stories.Story) bool {
		found := stories.Try(t, shorter, false).Faults()
		fails := slices.ContainsFunc(found, func(r judge.Ruling) bool { return r.Check == check && hasText(r) })
		if fails {
			faults = found
		}
		return fails
	})
	return story, faults
}
