package generator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/plan"
)

// mixOf returns the mix of a plan. If the plan defines scenarios but no mix, each of them has weight 1. If it has
// neither, the mix is empty.
func mixOf(p *plan.Plan) (mix, error) {
	var m mix
	own := map[string]*scenario{}
	for i := range p.Scenarios {
		from := &p.Scenarios[i]
		if scenarioNamed(from.Name) != nil {
			return m, &plan.ValueError{
				Line: from.Line, Key: "scenarios", Value: from.Name, Want: "a name that no scenario of loadtest has",
			}
		}
		s, err := scenarioOf(from)
		if err != nil {
			return m, err
		}
		own[from.Name] = s
		if len(p.Mix) == 0 {
			m.set(s, 1)
		}
	}
	for _, w := range p.Mix {
		s := own[w.Scenario]
		if s == nil {
			s = scenarioNamed(w.Scenario)
		}
		if s == nil {
			return m, &plan.ValueError{
				Line: w.Line, Key: "mix", Value: w.Scenario, Want: "a scenario of the file, or one of " + scenarioNames(),
			}
		}
		m.set(s, w.Weight)
	}
	// JSON objects have no order: sort, so that a seed gives the same calls whatever the order in the file.
	slices.SortFunc(m.parts, func(a, b weighted) int { return strings.Compare(a.scenario.name, b.scenario.name) })
	if m.total == 0 && len(p.Mix) > 0 {
		return m, &plan.ValueError{Line: p.Mix[0].Line, Key: "mix", Want: "a weight above 0"}
	}
	return m, nil
}

// scenarioOf returns a scenario that a plan defines. Its allowed outcomes follow from what the two sides do.
func scenarioOf(from *plan.Scenario) (*scenario, error) {
	s := &scenario{
		name: from.Name, about: from.About, wait: delay{least: from.Least, most: from.Most},
		timers: invitation.Timers{NoResponse: from.NoResponse, Expire: from.Expire, AcceptWindow: from.AcceptWindow},
		callee: map[string]calleeKind{"connected": connected, "absent": absent, "late": late}[from.Callee],
		answer: map[string]protocol.Request{"accept": protocol.Accept, "refuse": protocol.Refuse}[from.Answer],
		cancel: map[string]cancelTime{"never": never, "at-once": atOnce, "ringing": onRinging}[from.Cancel],
	}
	if s.about == "" {
		s.about = s.name
	}
	wrong := func(key, value, want string) error {
		return &plan.ValueError{Line: from.Line, Key: from.Name + "." + key, Value: value, Want: want}
	}
	if !s.timers.InBounds() {
		return nil, wrong("timers", fmt.Sprint(s.timers),
			fmt.Sprintf("%v to %v each", invitation.MinTimer, invitation.MaxTimer))
	}
	expire := s.timers.Or(invitation.DefaultTimers).Expire
	if s.wait.most > 0 && s.wait.most > expire-leastLeft {
		return nil, wrong("after", s.wait.most.String(),
			fmt.Sprintf("at least %v less than the %v after which it expires", leastLeft, expire))
	}
	s.outcomes = s.ends()
	return s, nil
}

// leastLeft is the minimum time between the answer to an invitation and its expiry, so that the outcome does not depend
// on timing.
const leastLeft = slack

// ends returns the outcomes that a call of the scenario may have.
func (s *scenario) ends() []invitation.Outcome {
	var ends []invitation.Outcome
	switch {
	case s.cancel != never && s.answer == protocol.Accept:
		ends = append(ends, invitation.Accepted, invitation.Canceled)
	case s.cancel != never:
		ends = append(ends, invitation.Canceled)
	case s.answer == protocol.Accept:
		ends = append(ends, invitation.Accepted)
	case s.answer == protocol.Refuse:
		ends = append(ends, invitation.Refused)
	case s.callee == absent:
		ends = append(ends, invitation.Undelivered)
	default:
		ends = append(ends, invitation.Unanswered)
	}
	return slices.Clip(ends)
}
