package conversation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An action carries out one line.
type action func(context.Context, *player) error

type step struct {
	line
	act action
}

func parseAction(text string) (action, error) {
	keyword, rest := cutWord(text)
	switch keyword {
	case "app", "<", "open", "drop", "respond", "sleep":
		give, err := parseInput(keyword, rest)
		return func(ctx context.Context, p *player) error {
			if err := p.beginInput(text); err != nil {
				return err
			}
			return give(ctx, p)
		}, err
	case "wait":
		d, err := time.ParseDuration(rest)
		return func(ctx context.Context, p *player) error { return p.wait(ctx, d) }, err
	case "after", "within":
		times, rest := cutWord(rest)
		if keyword == "within" {
			times = "0.." + times
		}
		w, timesErr := parseWindow(times)
		pat, err := parsePattern(rest)
		return func(ctx context.Context, p *player) error { return p.expectIn(ctx, pat, w) }, errors.Join(timesErr, err)
	case "no":
		return parseLimit("0", rest)
	case "most":
		return parseLimit(cutWord(rest))
	case "frames":
		n, err := strconv.Atoi(rest)
		return func(_ context.Context, p *player) error { return p.checkFrames(n) }, err
	case "allow":
		pat, err := parsePattern(rest)
		return setting(func(p *player) { p.allowed = append(p.allowed, pat) }), err
	case "pongs":
		return setting(func(p *player) { p.noPongs = rest == "off" }), oneOf(rest, "on", "off")
	case "network":
		return setting(func(p *player) { p.networkDown = rest == "down" }), oneOf(rest, "up", "down")
	case "token":
		return setting(func(p *player) { p.token = rest }), nil
	}
	pat, err := parsePattern(text)
	return func(ctx context.Context, p *player) error {
		_, err := p.expect(ctx, pat, window{})
		return err
	}, err
}

func setting(set func(*player)) action {
	return func(_ context.Context, p *player) error {
		set(p)
		return nil
	}
}

func oneOf(text string, choices ...string) error {
	if slices.Contains(choices, text) {
		return nil
	}
	return fmt.Errorf("%q is not one of: %s", text, strings.Join(choices, ", "))
}

func parseLimit(count, text string) (action, error) {
	n, countErr := strconv.Atoi(count)
	pat, err := parsePattern(text)
	return func(_ context.Context, p *player) error { return p.checkAtMost(n, pat) }, errors.Join(countErr, err)
}

// parseWindow parses "1s" or "1s..2s".
func parseWindow(text string) (window, error) {
	first, second, ok := strings.Cut(text, "..")
	if !ok {
		second = first
	}
	from, fromErr := time.ParseDuration(first)
	to, toErr := time.ParseDuration(second)
	return window{from, to}, errors.Join(fromErr, toErr)
}

// parseInput parses a line that gives something to the client.
func parseInput(keyword, rest string) (action, error) {
	if keyword == "sleep" {
		d, err := time.ParseDuration(rest)
		return func(ctx context.Context, p *player) error { return p.sleep(ctx, d) }, err
	}
	var name string // of the command or the frame
	if keyword == "app" || keyword == "<" {
		name, rest = cutWord(rest)
	}
	if keyword == "<" && name == "raw" {
		return func(ctx context.Context, p *player) error { return p.receive(ctx, p.interpolate(rest), 0) }, nil
	}
	fields, err := parseObject(rest)
	if err == nil && keyword == "<" {
		err = checkNames(object{{name, fields}}, serverFrame)
	}
	return func(ctx context.Context, p *player) error {
		built, err := fields.build(p.vars)
		if err != nil {
			return err
		}
		data := built.(map[string]any)
		switch keyword {
		case "app":
			return p.app(ctx, name, data)
		case "<":
			return p.receiveFrame(ctx, name, data)
		case "respond":
			return p.respond(ctx, data)
		case "open":
			return p.changeSocket(ctx, "opened", data)
		}
		return p.changeSocket(ctx, "closed", data)
	}, err
}

// A pattern describes outputs of the client.
type pattern struct {
	kind   string // such as "> send", "event outcome" or "connects"
	fields object
	uses   []string // the variables that it reads, with their $
}

var eventNames = []string{
	"token",
	"connection",
	"incoming",
	"state",
	"outcome",
	"ended",
	"peer",
	"message",
	"turnedAway",
	"joined",
	"changed",
	"peerJoined", "members", "memberJoined",
}

func parsePattern(text string) (pattern, error) {
	keyword, rest := cutWord(text)
	if err := oneOf(keyword, ">", "event", "result", "connects", "closes", "requests"); err != nil {
		return pattern{}, fmt.Errorf("%q begins neither a known line nor a pattern", keyword)
	}
	var name string
	if keyword == ">" || keyword == "event" || keyword == "result" {
		name, rest = cutWord(rest)
	}
	fields, err := parseObject(rest)
	switch {
	case err != nil:
	case keyword == ">":
		err = checkNames(object{{name, fields}}, clientFrame)
	case keyword == "event":
		err = oneOf(name, eventNames...)
	case keyword == "result" && !slices.ContainsFunc(fields, func(f field) bool { return f.name == "error" }):
		fields = append(fields, field{"error", word("none")})
	}
	return pattern{strings.TrimSpace(keyword + " " + name), fields, variableSyntax.FindAllString(rest, -1)}, err
}

// match returns vars plus the variables that the pattern sets, or nil if the output does not match.
func (pat pattern) match(o *output, vars variables) variables {
	if o.kind != pat.kind {
		return nil
	}
	if vars = maps.Clone(vars); !pat.fields.match(o.fields, vars) {
		return nil
	}
	return vars
}

// checkVariables returns an error if the pattern reads a variable that is not set.
func (pat pattern) checkVariables(vars variables) error {
	for _, name := range pat.uses {
		if vars[name[1:]] == nil {
			return fmt.Errorf("%s is not set", name)
		}
	}
	return nil
}
