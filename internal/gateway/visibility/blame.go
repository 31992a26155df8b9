package visibility

import (
	"slices"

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
	// instantAnswersPerError is the number of instant answers that take back one error. So the scattered errors of a fast
	// back end are forgotten, and an outage shows unless a cache in the hook answers more than eight of nine questions.
	instantAnswersPerError = 8
)

// blame tells trouble of the whole back end from trouble that concerns one user. Users take turns, so trouble of the
// back end hits several of them.
type blame struct {
	slowUser    invitation.User // of the latest slow answer
	slowAnswers int             // how many of the latest slow answers belong to slowUser

	failed         []failing // the users with quick errors since the latest answer
	instantAnswers int       // counts up to instantAnswersPerError
}

// failing is a user with quick errors that are not taken back yet.
type failing struct {
	user   invitation.User
	errors int // at most errorStreak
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

// noteInstantAnswer counts for less than noteAnswer, because a cache in the hook answers during an overload, too.
// It takes back an error of the user with the fewest, so that a user whose questions all fail keeps nobody in the list.
func (b *blame) noteInstantAnswer() {
	b.instantAnswers = (b.instantAnswers + 1) % instantAnswersPerError
	if b.instantAnswers != 0 || len(b.failed) == 0 {
		return
	}
	slices.SortFunc(b.failed, func(x, y failing) int { return x.errors - y.errors })
	b.failed[0].errors--
	if b.failed[0].errors == 0 {
		b.failed = slices.Delete(b.failed, 0, 1)
	}
}

// noteError notes a quick error, and reports whether the back end is overloaded.
func (b *blame) noteError(user invitation.User) (overloaded bool) {
	if i := slices.IndexFunc(b.failed, func(f failing) bool { return f.user == user }); i >= 0 {
		b.failed[i].errors = min(b.failed[i].errors+1, errorStreak)
	} else {
		b.failed = append(b.failed, failing{user: user, errors: 1})
	}
	if len(b.failed) < failingUsers {
		return false
	}
	*b = blame{} // no single user is the cause, so nobody may overtake the pause
	return true
}
