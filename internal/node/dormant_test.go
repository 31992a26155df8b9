package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// In these tests both phones have media but no signaling, and their nodes have been cut off. The nodes cannot know
// whether the call goes on, so they must still control it.

func (w *lasting) cutOffBriefly() {
	w.Cut("a")
	w.Cut("b")
	w.wait(15 * time.Second)
	for _, n := range w.Nodes()[:2] {
		if err := n.Ready(); !errors.Is(err, ringfleet.ErrCutOff) {
			w.t.Fatalf("a node is not cut off: %v", err)
		}
	}
	w.Mend("a")
	w.Mend("b")
	w.wait(40 * time.Second)
}

func (m *meeting) dormantRoom() string {
	room := m.enter("ann", "ben")
	m.legs["ann"].ReportMedia(true)
	m.legs["ben"].ReportMedia(true)
	m.wait(5 * time.Second)
	m.goOffline(m.apps["ann"])
	m.goOffline(m.apps["ben"])
	m.cutOffBriefly()
	return room
}

func TestDormantCall(t *testing.T) {
	runLasting(t, "is not listed, but takes a limit", nil, func(w *lasting) {
		w.talk(true)
		w.goOffline(w.alice)
		w.goOffline(w.bob)
		w.cutOffBriefly()
		list := new(apipb.ListUserCallsResponse)
		must(w.t, w.Nodes()[0], "CallService/ListUserCalls", &apipb.ListUserCallsRequest{User: "bob"}, list)
		if len(list.GetCalls()) != 0 {
			w.t.Errorf("the API lists %v", list)
		}
		w.orderLimit("bob", time.Hour)
	})
	runMeeting(t, "keeps a member who enters its room again", func(m *meeting) {
		room := m.dormantRoom()
		m.enter("ann")
		m.wait(3 * time.Minute)
		m.same("room", m.inRoom(room), "ann ben")
	})
	runMeeting(t, "loses its room when the back end hangs up", func(m *meeting) {
		room := m.dormantRoom()
		must(m.t, m.Nodes()[0], "CallService/HangUp", &apipb.HangUpRequest{User: "ben"}, new(apipb.HangUpResponse))
		m.wait(time.Minute)
		m.same("room", m.inRoom(room), "no room")
	})
}
