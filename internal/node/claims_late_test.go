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
	t.Skip("known fault of the kind A7: the new home of cat emits call_ended while dan and fay talk")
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
			m.open("fay", "b")
			for _, user := range []invitation.User{"dan", "fay"} {
				m.add("ann", user, string(user), "")
				m.accept(user)
			}
			m.hangUp("ann")
			m.apps["cat"].reconnectTo("b")
			m.expectUndisturbed("dan", "fay")
		})
	}
}
