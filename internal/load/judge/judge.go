// Package judge checks the events of devices against the contract's promises P1 to P6 (docs/spec.md §7). It sees what
// an application sees, and nothing of the implementation. The explorer, the simulator and the load generator share it.
//
// A [Record] has what one device saw of one invitation: pass every event to [Record.Observe], and compare the two sides
// with [CheckAgreement]. Not safe for concurrent use.
package judge

import (
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// Promise is a promise of the contract.
type Promise string

// The promises.
const (
	P1 Promise = "P1 one outcome"
	P2 Promise = "P2 no limbo"
	P3 Promise = "P3 order"
	P4 Promise = "P4 no ghost ring"
	P5 Promise = "P5 fair race"
	P6 Promise = "P6 survival"
)

// Violation is a broken promise.
type Violation struct {
	Promise Promise
	What    string
}

// Error returns the promise and what broke it.
func (v *Violation) Error() string { return string(v.Promise) + ": " + v.What }

// Excuse describes the circumstances in which docs/spec.md §7 promises less for an invitation.
type Excuse struct {
	Partitioned bool // a failure separated the sides while the outcome was decided: the outcomes may differ
	VerdictLate bool // the callee's device was disconnected longer than the grace while its accept was undecided
}

// CheckAgreement checks P1 between the caller's device and the callee's, at any time. It returns nil if they agree so
// far.
func CheckAgreement(caller *Record, callees []*Record, excuse Excuse) *Violation {
	accepted := 0
	for _, p := range callees {
		if p.End == device.Accepted {
			accepted++
		}
	}
	switch {
	case accepted > 1:
		return &Violation{P1, fmt.Sprintf("accepted on %d devices of the callee", accepted)}
	case caller.End == device.Accepted && accepted == 0:
		return &Violation{P1, "accepted on the caller's side, on no device of the callee"}
	case accepted == 1 && caller.Ended() && caller.End != device.Accepted &&
		!(excuse.VerdictLate && (excuse.Partitioned || caller.Reason == invitation.CalleeLost)) &&
		caller.Reason != invitation.OutcomeForgotten:
		return &Violation{P1, fmt.Sprintf("accepted on the callee's side, %v %v on the caller's", caller.End, caller.Reason)}
	}
	if !caller.Ended() || caller.Reason == invitation.OutcomeForgotten {
		return nil
	}
	for _, p := range callees {
		if v := sameKind(caller, p, excuse); v != nil {
			return v
		}
	}
	return nil
}

// sameKind checks that both sides got the same kind of terminal event, for the outcomes that have only one kind
// (docs/spec.md §5, the table of outcomes).
func sameKind(caller, callee *Record, excuse Excuse) *Violation {
	if !callee.Ended() || callee.End == caller.End {
		return nil
	}
	switch callee.Reason {
	case invitation.OutcomeForgotten:
		return nil
	case invitation.AnsweredElsewhere, invitation.RejectedElsewhere:
		if caller.End == device.Canceled && callee.Reason == invitation.RejectedElsewhere {
			break
		}
		return nil
	default:
	}
	if excuse.VerdictLate && caller.Reason == invitation.CalleeLost {
		return nil
	}
	if excuse.Partitioned {
		return nil
	}
	return &Violation{P1, fmt.Sprintf("%v %v on the caller's side, %v %v on the callee's",
		caller.End, caller.Reason, callee.End, callee.Reason)}
}
