package judge

import "slices"

// knownFault is a fault of the product that is not mended yet. A check that fails by it is counted under its name, and
// does not fail the story. Delete the entry when the fault is mended.
type knownFault struct {
	name    string
	checks  []Check
	applies func(*Chronicle, subject) bool
}

var knownFaults = []knownFault{
	// A guest's accept needs the device that has added the guest.
	{"E1", []Check{Answer}, (*Chronicle).lostItsAdder},
	// A guest who is removed while ringing rings on. The accept is a stay that has no end but in the guest's app.
	{"E8", []Check{EndCause, MemberLeft}, (*Chronicle).removedWhileRinging},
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

func (c *Chronicle) lostItsAdder(s subject) bool {
	r := s.ring
	if r.Call == "" || r.ByBackEnd {
		return false
	}
	rings := Span{r.At, r.Accepted + atOnce/2}
	hostHasLeft := slices.ContainsFunc(c.legsOf(r.Caller, r.Call), func(l *Leg) bool { return rings.has(l.until()) })
	return hostHasLeft || c.workingApp(r.Caller, rings) == nil
}

func (c *Chronicle) removedWhileRinging(s subject) bool {
	return slices.ContainsFunc(c.legsOf(s.leg.user(), s.call), func(l *Leg) bool {
		removed := slices.ContainsFunc(c.ordersFor(l), func(o *Order) bool {
			return o.Kind != EndSession && o.At <= l.From
		})
		return removed && !l.Joined && l.Ended < l.From+atOnce
	})
}
