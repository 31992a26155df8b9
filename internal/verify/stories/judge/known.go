package judge

import "slices"

// knownFault is a fault of the product that is not mended yet. A check that fails by it is counted under its name, and
// does not fail the story. Whoever mends the fault deletes its entry.
type knownFault struct {
	name    string
	checks  []Check
	applies func(*Chronicle, subject) bool
}

var knownFaults = []knownFault{
	// EndSession does not reach a phone that is offline, so the phone resumes its session and its call.
	{"C5", []Check{Obeyed, NotAlone, Roster}, (*Chronicle).missedEndSession},
	// A guest who is removed while ringing rings on, and the accept then ends as the guest's own hang-up.
	{"E8", []Check{EndCause}, (*Chronicle).removedWhileRinging},
}

// knownFault returns the name of the known fault by which a check has failed, or "".
func (c *Chronicle) knownFault(s subject) string {
	for _, known := range knownFaults {
		if slices.Contains(known.checks, s.check) && known.applies(c, s) {
			return known.name
		}
	}
	return ""
}

func (c *Chronicle) missedEndSession(s subject) bool {
	return s.app != nil && slices.ContainsFunc(c.Orders, func(o *Order) bool {
		return o.Kind == EndSession && o.User == s.app.User && s.app.away().touches(Span{o.At, o.At})
	})
}

func (c *Chronicle) removedWhileRinging(s subject) bool {
	l := s.leg
	endsAtOnce := l.Ended < l.From+atOnce
	return endsAtOnce && !l.Joined && slices.ContainsFunc(c.ordersFor(l), func(o *Order) bool {
		return o.Kind != EndSession && o.At <= l.From
	})
}
