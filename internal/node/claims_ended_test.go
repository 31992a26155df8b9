package node_test

import (
	"testing"
	"time"
)

func TestNameOfAnOpenCallThatHasJustEndedIsRejected(t *testing.T) {
	for _, first := range []string{"ann", "ben"} {
		runMeeting(t, first+" hangs up first", func(m *meeting) {
			ann, leg := m.beginStandUp()
			m.hangUp("cat")
			if first == "ben" {
				m.hangUp("ben")
			}
			m.leave(ann, leg)
			m.expectRejected(ann, openSend("dan"))

			m.wait(50 * time.Second) // the name is free 60 s after the end
			leg.ID = m.invite(ann, openSend("dan"))
			leg.LegID, leg.Peer = 6, "dan"
			ann.report(leg)
			m.wait(20 * time.Second)
			m.expectMembers("dan", "ann dan")
		})
	}
}
