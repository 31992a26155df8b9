package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// cat hangs up without a network while she talks only to ann. ann hands the call over to dan and fay, so nobody whom
// cat's ticket lists is in the call when cat is online again.
func TestLateHangUpDoesNotEndACallThatWasHandedOver(t *testing.T) {
	for _, open := range []bool{false, true} {
		runMeeting(t, fmt.Sprint("open ", open), func(m *meeting) {
			if open {
				m.beginOpen()
			} else {
				m.add("ann", "cat", "cat", "")
				m.accept("cat")
				m.hangUp("ben")
			}
			m.disconnect("cat", "c")
			m.wait(time.Second)
			m.legs["cat"].HangUp("")
			m.leaveToDanAndFay()
			m.apps["cat"].reconnectTo("b")
			m.expectUndisturbed("dan", "fay")
		})
	}
}

func (m *meeting) leaveToDanAndFay() {
	m.t.Helper()
	m.open("fay", "b")
	for _, user := range []invitation.User{"dan", "fay"} {
		m.add("ann", user, string(user), "")
		m.accept(user)
	}
	m.hangUp("ann")
}

// ben's ticket is from before the first add, so his new home takes the call for a call of two.
func TestLateHangUpOfAPairDoesNotEndACallThatWasHandedOver(t *testing.T) {
	for _, away := range []time.Duration{0, 2 * time.Minute} {
		runMeeting(t, fmt.Sprint("after ", away), func(m *meeting) {
			m.disconnect("ben", "b")
			m.wait(time.Second)
			m.legs["ben"].HangUp("")
			m.leaveToDanAndFay()
			m.wait(away)
			m.apps["ben"].reconnectTo("c")
			m.expectUndisturbed("dan", "fay")
		})
	}
}
