package outcomes

import (
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file keeps one caller from displacing the other callers where a user's calls are capped.

// callerShare is how many entries of a full list of missed calls one caller may have without making room for others.
const callerShare = 10

// FrequentCallers returns the callers who have more than their share of a list of missed calls.
func FrequentCallers[T any](calls []T, callerOf func(*T) invitation.User) (frequent []invitation.User) {
	counts := map[invitation.User]int{}
	for i := range calls {
		caller := callerOf(&calls[i])
		if counts[caller]++; counts[caller] == callerShare+1 {
			frequent = append(frequent, caller)
		}
	}
	return frequent
}

// TrimMissed returns at most [invitation.MaxMissedCalls] of the calls. Both lists have the newest call first.
//
// It returns the newest calls, unless these have a frequent caller. Then it takes the newest call of each caller, then
// the second newest call of each caller, and so on.
func TrimMissed[T any](calls []T, callerOf func(*T) invitation.User) []T {
	const limit = invitation.MaxMissedCalls
	if len(calls) <= limit {
		return calls
	}
	if len(FrequentCallers(calls[:limit], callerOf)) == 0 {
		return calls[:limit]
	}
	counts := map[invitation.User]int{}
	rounds := make([][]int, len(calls)) // rounds[n] has the index of each call that has n newer calls of its caller
	for i := range calls {
		caller := callerOf(&calls[i])
		n := counts[caller]
		rounds[n] = append(rounds[n], i)
		counts[caller]++
	}
	chosen := slices.Concat(rounds...)[:limit]
	slices.Sort(chosen)
	kept := make([]T, limit)
	for i, index := range chosen {
		kept[i] = calls[index]
	}
	return kept
}

// ListMissed returns a user's outcomes for which want returns true, capped by [TrimMissed].
func (s *Store) ListMissed(want func(*Outcome) bool, user invitation.User) []Outcome {
	all := s.List(want, user, Point{}, s.config.PerUser)
	return TrimMissed(all, func(o *Outcome) invitation.User { return o.Caller })
}

// evictionIndex returns which outcome leaves a user's full list: the oldest outcome of the caller who has more than
// half of the list, or else the oldest of all.
func evictionIndex(list []*Outcome) int {
	caller, hasMajority := majorityCaller(list)
	oldest := -1
	for i, o := range list { // outcomes from other nodes are not in order
		if hasMajority && o.Caller != caller {
			continue
		}
		if oldest < 0 || o.Ended < list[oldest].Ended {
			oldest = i
		}
	}
	return oldest
}

// majorityCaller is the Boyer-Moore majority vote. It avoids a map, because it runs for each call of a busy user.
func majorityCaller(list []*Outcome) (caller invitation.User, found bool) {
	var lead, count int
	for _, o := range list {
		switch {
		case lead == 0:
			caller, lead = o.Caller, 1
		case o.Caller == caller:
			lead++
		default:
			lead--
		}
	}
	for _, o := range list {
		if o.Caller == caller {
			count++
		}
	}
	return caller, count > len(list)/2
}
