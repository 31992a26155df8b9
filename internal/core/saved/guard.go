package saved

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// LowerDelay is how long a lower limit waits before it deletes anything, so that an operator can undo a typo.
const LowerDelay = 24 * time.Hour

// Limit is what a store remembers about a setting that deletes rows.
type Limit[T ~int | ~int64] struct {
	Keep T // the value that applies
	// Lower will replace Keep at the time LowerAt. Both are zero if no change is pending.
	Lower   T
	LowerAt time.Time
}

// After returns the state that follows a node's request. A higher or confirmed value applies at once. A lower value
// applies after LowerDelay, if no node has asked for another value meanwhile.
func (l Limit[T]) After(want T, confirmed bool, now time.Time) Limit[T] {
	switch {
	case confirmed, want >= l.Keep:
	case want != l.Lower:
		return Limit[T]{l.Keep, want, now.Add(LowerDelay)}
	case now.Before(l.LowerAt):
		return l
	}
	return Limit[T]{Keep: want}
}

// BoundsRequest has the bounds that a node's settings ask for.
type BoundsRequest struct {
	Bounds
	Cluster                       string
	AgeConfirmed, EventsConfirmed bool
}

// GuardedBounds is what a store remembers about the bounds of a cluster's backlogs.
type GuardedBounds struct {
	Age    Limit[time.Duration]
	Events Limit[int]
}

// Confirmations are the changes that an operator has confirmed, separated by commas. Each names what it confirms, so
// that it does not cover a different mistake if it stays in the settings.
type Confirmations string

// delimiters separate the confirmations. The quotes are those of [Quote], which a file of settings may keep.
const delimiters = ", \t\r\n'\""

// endsConfirmation matches the text before a confirmation. A space follows only a whole confirmation, which has a colon
// or an equals sign. After another word it is a part of a cluster's name.
var endsConfirmation = regexp.MustCompile(`(^|,|[:=][^\s,]*\s)[\s'"]*$`)

// After returns the rest of each confirmation that begins with a prefix. The prefix may have delimiters, because it
// has the name of a cluster.
func (c Confirmations) After(prefix string) (rests []string) {
	isDelimiter := func(r rune) bool { return strings.ContainsRune(delimiters, r) }
	for i := range c {
		rest, found := strings.CutPrefix(string(c[i:]), prefix)
		if !found || !endsConfirmation.MatchString(string(c[:i])) {
			continue
		}
		if end := strings.IndexFunc(rest, isDelimiter); end >= 0 {
			rest = rest[:end]
		}
		rests = append(rests, rest)
	}
	return rests
}

// Has reports whether a change is confirmed.
func (c Confirmations) Has(change string) bool { return slices.Contains(c.After(change), "") }

var plainArgument = regexp.MustCompile(`^[\w@%+=:./-]*$`)

// Quote returns the confirmation of a change in a form that can be pasted into a shell.
func Quote(change string) string {
	if !plainArgument.MatchString(change) {
		return "'" + strings.ReplaceAll(change, "'", `'\''`) + "'"
	}
	return change
}

// Owner identifies a deployment. The cluster is part of it, because staging often has a copy of production's settings.
type Owner struct {
	ID      string // "": the deployment has no identity
	Cluster string
}

// String returns the owner as a confirmation names it.
func (o Owner) String() string {
	if o.ID == "" {
		return "none"
	}
	return o.Cluster + "/" + o.ID
}

// TakeoverFrom returns the confirmation with which o takes the database of another owner.
func (o Owner) TakeoverFrom(previous Owner) string { return previous.String() + ":owner=" + o.String() }

// Claim says for which deployment a node uses a store.
type Claim struct {
	Owner     Owner
	Confirmed Confirmations
}
