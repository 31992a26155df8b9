package stories_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/edits"
	"github.com/ringfleet/ringfleet/internal/verify/stories"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// leaseRule is a story in which a call rests before something happens, and a planted fault that changes its result.
type leaseRule struct {
	name   string
	story  string
	result func(*judge.Chronicle) string
	want   string
	edit   edits.Edit
}

var leaseRules = []leaseRule{
	{
		name: "a node does not vouch for a silent device",
		story: `nodes=3
			  0s ann dials ben
			  1s ben answers ann
			125s ann falls-silent
			170s a dies
			171s ann crashes
			300s zoe holds`,
		result: func(c *judge.Chronicle) string { return secondsOfMs(c.Kept("call_ended", c.Calls()[0])[0].TalkMs) },
		want:   "122 s", // until her last pong
		edit:   edits.Edit{File: root + "internal/gateway/timeouts.go", Old: `if silent {`, New: `if silent && false {`},
	},
	{
		name: "a dead node loses its lease",
		story: `nodes=3
			  0s ann dials ben
			  1s ben answers ann
			125s ben falls-silent
			125s b dies
			125s ben crashes
			190s zoe dials ben
			300s zoe holds`,
		result: func(c *judge.Chronicle) string { return c.Rings[1].Result },
		want:   "undelivered",
		edit: edits.Edit{
			File: root + "internal/core/lease/hold.go",
			Old:  `return h.current.at`,
			New:  `return t.config.Now()`,
		},
	},
	{
		name: "a home says when it stops",
		story: `nodes=3
			  0s ann dials ben
			  1s ben answers ann
			 60s ben loses-media
			125s ben falls-silent
			126s ben crashes
			127s b pauses 1s
			127s ben reconnects
			127s ben starts
			300s zoe holds`,
		result: func(c *judge.Chronicle) string { return c.Kept("call_ended", c.Calls()[0])[0].Reason },
		want:   "LOST",
		edit: edits.Edit{
			File: root + "internal/core/call/leg.go",
			Old:  `case l.home.session.Left:`,
			New:  `case l.home.session.Left: l.rest = rest{}; l.fire(onDropped); case false:`,
		},
	},
}

func TestLeaseRules(t *testing.T) {
	t.Parallel()
	for _, r := range leaseRules {
		t.Run(r.name, func(t *testing.T) {
			if got := r.result(script(t, r.story).Chronicle); got != r.want {
				t.Errorf("the result is %q, want %q", got, r.want)
			}
		})
	}
}

func TestARingSearchesForItsCallerWhenTheNodeIsLost(t *testing.T) {
	t.Parallel()
	c := stories.Play(t, parse(t, `nodes=3
		  0s ann dials ben
		 15s ann falls-silent
		 15s a dies
		 15s ann crashes
		 16s ann reconnects
		 17s ann starts
		100s zoe holds`), *trace)
	if stopped := c.Rings[0].Stopped; stopped > 30*time.Second { // without a search it rings for 30 s after the loss
		t.Errorf("the phone rings until %v", stopped)
	}
}

// detect checks that the story notices the planted fault.
func (r leaseRule) detect(t *testing.T) {
	disable := edits.Enable(r.name)
	defer disable()
	got := r.result(stories.Play(t, parse(t, r.story), false))
	t.Logf("with the fault the result is %q", got)
	if got == r.want {
		t.Error("the fault does not change the result")
	}
}
