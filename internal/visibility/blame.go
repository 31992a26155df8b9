package visibility

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// slowStreak is the number of slow answers in a row that make their user the likely cause.
	slowStreak = 3
	// failingUsers is the number of users whose quick errors show a back end that sheds load or is down, if there is no
	// answer between those errors.
	failingUsers = 4
	// errorStreak is the number of quick errors in a row after which a user asks one question at a time. Errors that
	// concern single contacts are too rare for that.
	errorStreak = 8
)

// blame tells trouble of the whole back end from trouble that concerns one user. Users take turns, so trouble of the
// back end hits several of them.
type blame struct {
	slowUser    invitation.User // of the latest slow answer
	slowAnswers int             // how many of the latest slow answers belong to slowUser

	failed []failure // one for each user with quick errors since the latest answer
}

type failure struct {
	user    invitation.User
	instant bool // it has come as fast as an answer from a cache in the hook
}

func (b *blame) noteSlow(user invitation.User) {
	if user != b.slowUser {
		b.slowUser, b.slowAnswers = user, 0
	}
	b.slowAnswers++
}

// culprit returns the user who has had all the latest slow answers, or "".
func (b *blame) culprit() invitation.User {
	if b.slowAnswers < slowStreak {
		return ""
	}
	return b.slowUser
}

func (b *blame) noteAnswer() { b.failed = b.failed[:0] }

// noteInstantAnswer takes back one error that has come just as fast. It says nothing about slower errors, because a
// cache in the hook answers during an outage, too.
func (b *blame) noteInstantAnswer() {
	if i := slices.IndexFunc(b.failed, func(f failure) bool { return f.instant }); i >= 0 {
		b.failed = slices.Delete(b.failed, i, i+1)
	}
}

// noteError notes a quick error, and reports whether the back end is overloaded.
func (b *blame) noteError(user invitation.User, latency time.Duration) (overloaded bool) {
	if !slices.ContainsFunc(b.failed, func(f failure) bool { return f.user == user }) {
		b.failed = append(b.failed, failure{user, latency < instant})
	}
	if len(b.failed) < failingUsers {
		return false
	}
	*b = blame{} // no single user is the cause, so nobody may overtake the pause
	return true
}
