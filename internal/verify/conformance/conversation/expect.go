package conversation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// slack is how much earlier or later than expected an output may come.
const slack = 50 * time.Millisecond

// A moment is one input or one step of the clock. An output is only known to have come at some time within its moment.
type moment struct {
	number   int
	from, to time.Duration // since the start, without sleep
}

// A window is the time in which an output is expected, counted from the mark.
type window struct{ from, to time.Duration }

// advance moves the clock one step toward the deadline. The clock moves in steps because the node has to answer pings
// in time. A longer wait takes longer steps.
func (p *player) advance(ctx context.Context, deadline, wait time.Duration) error {
	d := min(max(wait/20, slack), 250*time.Millisecond)
	if wait > time.Minute {
		d = time.Second
	}
	d = min(d.Truncate(time.Millisecond), deadline-p.now.to)
	p.pass(d)
	return p.give(ctx, adapter.Command{Do: "advance", Ms: d.Milliseconds()}, nil)
}

func (p *player) wait(ctx context.Context, d time.Duration) error {
	for deadline := p.mark.to + d; p.now.to < deadline; {
		if err := p.advance(ctx, deadline, d); err != nil {
			return err
		}
	}
	p.pass(0)
	p.mark = p.now
	return p.checkUnexpected()
}

// expectIn is [player.expect] for a line that has a time. The times of later lines are measured from the output that
// this line has matched.
func (p *player) expectIn(ctx context.Context, pat pattern, w window) error {
	o, err := p.expect(ctx, pat, w)
	if err == nil {
		p.mark = o.at
	}
	return err
}

// expect takes the first output since the mark that matches the pattern. If there is none yet, it advances the clock
// until one comes.
func (p *player) expect(ctx context.Context, pat pattern, w window) (*output, error) {
	if err := pat.checkVariables(p.vars); err != nil {
		return nil, err
	}
	deadline := p.mark.to + w.to + slack
	for {
		if o := p.take(pat); o != nil {
			if latest := o.at.to - p.mark.from; latest < w.from-slack {
				return nil, fmt.Errorf("it came too early, within %v: %s", latest, shorten(o.String()))
			}
			if earliest := o.at.from - p.mark.to; earliest > w.to+slack {
				return nil, fmt.Errorf("it came too late, after %v: %s", earliest, shorten(o.String()))
			}
			return o, nil
		}
		if p.now.to >= deadline {
			return nil, p.missing(pat)
		}
		if err := p.advance(ctx, deadline, w.to); err != nil {
			return nil, err
		}
	}
}

// take removes and returns the first output since the mark that matches the pattern. It returns nil if there is none.
func (p *player) take(pat pattern) *output {
	for i, o := range p.outputs {
		vars := pat.match(o, p.vars)
		if vars == nil || o.at.number < p.mark.number {
			continue
		}
		p.vars, p.outputs = vars, slices.Delete(p.outputs, i, i+1)
		switch o.kind {
		case "connects":
			p.socket = o.event.Socket
		case "requests":
			p.request = o.event.Request
		}
		return o
	}
	return nil
}

// missing returns the error for an output that did not come.
func (p *player) missing(pat pattern) error {
	text := "it did not come"
	for _, name := range pat.uses {
		text += fmt.Sprintf(", with %s=%s", name, format(p.vars[name[1:]]))
	}
	for _, o := range slices.Backward(p.outputs) {
		if o.kind == pat.kind {
			return fmt.Errorf("%s; the last of its kind was: %s", text, shorten(o.String()))
		}
	}
	return fmt.Errorf("%s; nothing else of its kind came", text)
}

// checkAtMost returns an error if more than n outputs match the pattern. It counts only the outputs since the last
// input that no line has expected.
func (p *player) checkAtMost(n int, pat pattern) error {
	if err := pat.checkVariables(p.vars); err != nil {
		return err
	}
	for _, o := range p.outputs {
		if pat.match(o, p.vars) == nil {
			continue
		}
		if n--; n < 0 {
			return fmt.Errorf("this was one too many, at %v: %s", o.at.to, shorten(o.String()))
		}
	}
	return nil
}

// checkFrames returns an error if the client has sent more than n frames since the last check.
func (p *player) checkFrames(n int) error {
	sent := p.frames
	p.frames = 0
	if sent > n {
		return fmt.Errorf("the client has sent %d frames", sent)
	}
	return nil
}

// checkUnexpected returns an error if a significant output was neither expected nor allowed.
func (p *player) checkUnexpected() error {
	for _, o := range p.outputs {
		allows := func(pat pattern) bool { return pat.match(o, p.vars) != nil }
		if o.significant && !slices.ContainsFunc(p.allowed, allows) {
			return fmt.Errorf("no line up to here expects this, which came at %v: %s", o.at.to, shorten(o.String()))
		}
	}
	return nil
}
