package visibility

import "github.com/ringfleet/ringfleet/invitation"

const (
	// slowStreak is the number of slow answers in a row that make their user the likely cause.
	slowStreak = 3
	// errorStreak is the number of quick errors in a row that show a back end which sheds load or is down. Errors that
	// concern single contacts are too rare for that.
	errorStreak = 8
)

// blame tells trouble of the whole back end from trouble that concerns one user. Users take turns, so trouble of the
// back end hits several of them.
type blame struct {
	slowUser    invitation.User // of the latest slow answer
	slowAnswers int             // how many of the latest slow answers belong to slowUser

	failedUser invitation.User // of the latest quick error
	errors     int             // since the latest answer, but without the repeats of one user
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

func (b *blame) noteAnswer() { b.errors = 0 }

// noteError notes a quick error, and reports whether the back end is overloaded.
func (b *blame) noteError(user invitation.User) (overloaded bool) {
	if user != b.failedUser {
		b.failedUser = user
		b.errors++
	}
	if b.errors < errorStreak {
		return false
	}
	*b = blame{} // no single user is the cause, so nobody may overtake the pause
	return true
}
