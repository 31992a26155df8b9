package generator

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// scenario is one kind of call.
type scenario struct {
	name     string
	about    string
	weight   int               // in the default mix
	timers   invitation.Timers // zero fields use the node's defaults
	callee   calleeKind
	answer   protocol.Request     // the callee's answer: Accept, Refuse or NoRequest
	group    bool                 // a group invitation goes to two users, who both answer
	crosses  bool                 // caller and callee call each other at the same moment
	cancel   cancelTime           // when the caller cancels
	wait     delay                // time until the callee answers and the caller cancels
	outcomes []invitation.Outcome // the outcomes that are not errors
	talk     delay                // how long both sides send messages after the accept; zero: only an invitation
	quiet    bool                 // each side sends a message only at the start and at the end
	seats    int                  // how many users the call gets; 0: it is not a group
}

func (s *scenario) talks() bool { return s.talk.most > 0 }

type calleeKind uint8

const (
	connected calleeKind = iota // one of the users
	absent                      // a user who never logs in
	late                        // a user who logs in after the send
	busy                        // a user who has set "busy"
)

type cancelTime uint8

const (
	never     cancelTime = iota
	atOnce               // when the node has answered the send
	onRinging            // when the callee rings
)

// lateBy is how long after the send a late callee logs in.
const lateBy = 300 * time.Millisecond

// shortTimer is the timer of calls that should expire.
const shortTimer = time.Second

// longTimer is the timer of calls that should expire during a run with faults.
const longTimer = 12 * time.Second

// quietTalk is how long a call of the scenario quiet-talk lasts.
const quietTalk = 6 * time.Minute

// delay is a range from which a time is drawn. The zero value means no delay.
type delay struct{ least, most time.Duration }

// longDelay is the delay of the long- scenarios.
var longDelay = delay{least: time.Second, most: 20 * time.Second}

var scenarios = []*scenario{
	{
		name: "accept", about: "the callee accepts", weight: 50,
		answer: protocol.Accept, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "refuse", about: "the callee refuses", weight: 15,
		answer: protocol.Refuse, outcomes: []invitation.Outcome{invitation.Refused},
	},
	{
		name: "cancel", about: "the caller cancels when it rings", weight: 10,
		cancel: onRinging, outcomes: []invitation.Outcome{invitation.Canceled},
	},
	{
		name: "cancel-before", about: "the caller cancels before an offline callee could ring", weight: 5,
		callee: absent, cancel: atOnce, outcomes: []invitation.Outcome{invitation.Canceled},
	},
	{
		name: "race", about: "the callee accepts while the caller cancels", weight: 10,
		answer: protocol.Accept, cancel: onRinging,
		outcomes: []invitation.Outcome{invitation.Accepted, invitation.Canceled},
	},
	{
		name: "expire", about: "nobody answers for a second", weight: 5, timers: invitation.Timers{Expire: shortTimer},
		outcomes: []invitation.Outcome{invitation.Unanswered},
	},
	{
		name: "offline", about: "the callee stays offline for a second", weight: 3,
		timers: invitation.Timers{NoResponse: shortTimer}, callee: absent,
		outcomes: []invitation.Outcome{invitation.Undelivered},
	},
	{
		name: "late", about: "the callee logs in after the send, and accepts", weight: 2,
		callee: late, answer: protocol.Accept, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "group", about: "the caller calls two users at once, and both accept", group: true,
		answer: protocol.Accept, outcomes: []invitation.Outcome{invitation.Accepted, invitation.Canceled},
	},
	{
		name: "busy", about: "the callee wants no calls",
		callee: busy, outcomes: []invitation.Outcome{invitation.Refused},
	},
	{
		name: "crossing", about: "two users call each other, and their clients join the two calls", crosses: true,
		outcomes: []invitation.Outcome{invitation.Accepted, invitation.Canceled},
	},
	{
		name: "talk", about: "the callee accepts, both send messages for up to a second, and one hangs up",
		answer: protocol.Accept, talk: delay{most: time.Second}, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "long-talk", about: "the callee accepts, both send messages for up to 20 s, and one hangs up",
		answer: protocol.Accept, talk: longDelay, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "quiet-talk", about: "a call of 6 minutes, with messages only at its start and its end", quiet: true,
		answer: protocol.Accept, talk: delay{quietTalk, quietTalk}, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "meet-4", about: "a call grows to 4 users, who send messages for a second and leave", seats: 4,
		answer: protocol.Accept, talk: delay{most: time.Second}, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "meet-16", about: "a call grows to 16 users, who send messages for a second and leave", seats: 16,
		answer: protocol.Accept, talk: delay{most: time.Second}, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "long-accept", about: "the callee accepts after up to 20 s",
		answer: protocol.Accept, wait: longDelay, outcomes: []invitation.Outcome{invitation.Accepted},
	},
	{
		name: "long-refuse", about: "the callee refuses after up to 20 s",
		answer: protocol.Refuse, wait: longDelay, outcomes: []invitation.Outcome{invitation.Refused},
	},
	{
		name: "long-cancel", about: "the caller cancels after up to 20 s",
		cancel: onRinging, wait: longDelay, outcomes: []invitation.Outcome{invitation.Canceled},
	},
	{
		name: "long-expire", about: "nobody answers for 12 seconds", timers: invitation.Timers{Expire: longTimer},
		outcomes: []invitation.Outcome{invitation.Unanswered},
	},
	{
		name: "long-offline", about: "the callee stays offline for 12 seconds",
		timers: invitation.Timers{NoResponse: longTimer}, callee: absent,
		outcomes: []invitation.Outcome{invitation.Undelivered},
	},
}

func scenarioNamed(name string) *scenario {
	for _, s := range scenarios {
		if s.name == name {
			return s
		}
	}
	return nil
}

// mix is a set of scenarios with weights. The zero value is empty.
type mix struct {
	parts []weighted
	total int
}

type weighted struct {
	scenario *scenario
	weight   int
}

// set gives a scenario a weight.
func (m *mix) set(s *scenario, weight int) {
	m.total += weight
	for i := range m.parts {
		if m.parts[i].scenario == s {
			m.total -= m.parts[i].weight
			m.parts[i].weight = weight
			return
		}
	}
	m.parts = append(m.parts, weighted{s, weight})
}

func defaultMix() mix {
	var m mix
	for _, s := range scenarios {
		m.set(s, s.weight)
	}
	return m
}

// parseMix parses "accept=80,refuse=20", or a file with one name=weight per line and # comments.
func parseMix(text string) (mix, error) {
	var m mix
	if strings.Contains(text, "=") {
		if err := m.read(text); err != nil {
			return m, fmt.Errorf("mix: %w", err)
		}
	} else {
		lines, err := textfile.Read(text)
		if err != nil {
			return m, fmt.Errorf("mix %q is neither name=weight,… nor a file: %w", text, err)
		}
		for number, line := range textfile.Lines(lines) {
			line, _, _ = strings.Cut(line, "#")
			if err := m.read(line); err != nil {
				return m, fmt.Errorf("mix: %s, line %d: %w", text, number, err)
			}
		}
	}
	if m.total == 0 {
		return mix{}, errors.New("mix: no scenario has a weight")
	}
	return m, nil
}

// read adds the scenarios in text with their weights. It accepts = : , ; and blanks as separators, as people and
// spreadsheets write them.
func (m *mix) read(text string) error {
	words := strings.FieldsFunc(textfile.Unquote(text), func(r rune) bool {
		return strings.ContainsRune("=:,;", r) || unicode.IsSpace(r)
	})
	for i := 0; i < len(words); i += 2 {
		name, number := textfile.Unquote(words[i]), ""
		s := scenarioNamed(strings.ToLower(name))
		if s == nil {
			return fmt.Errorf("unknown scenario %q: want one of %s", name, scenarioNames())
		}
		if i+1 < len(words) {
			number = textfile.Unquote(words[i+1])
		}
		weight, err := strconv.Atoi(number)
		if err != nil || weight < 0 || weight > 1_000_000 {
			return fmt.Errorf("the weight of %s is %q: want a whole number from 0 to 1000000", s.name, number)
		}
		m.set(s, weight)
	}
	return nil
}

func scenarioNames() string {
	names := make([]string, len(scenarios))
	for i, s := range scenarios {
		names[i] = s.name
	}
	return strings.Join(names, ", ")
}

// pick draws a scenario.
func (m mix) pick(r *rand.Rand) *scenario {
	n := r.IntN(m.total)
	for _, p := range m.parts {
		if n -= p.weight; n < 0 {
			return p.scenario
		}
	}
	panic("the weights add up")
}
