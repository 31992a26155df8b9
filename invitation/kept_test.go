package invitation_test

import "testing"

// endings are scripts after which an invitation that rang is over.
var endings = [][]string{
	{"accept bob c1"},
	{"refuse bob c1"},
	{"cancel alice c1"},
	{"advance 60s"},
	{"drop alice", "advance 30s", "back alice"},
	{"drop bob", "cancel alice c1", "advance 1m", "back bob"},
	{"drop bob", "cancel alice c1", "advance 5m"},
	{"logout alice", "advance 5m"},
	{"logout bob", "advance 60s"},
	{"abort c1"},
	{"drop alice", "drop bob", "advance 7m"},
}

// TestNothingIsKept: after both sides have reported the end, neither an invitation nor a copy at a home is left, and
// homes without a device leave.
func TestNothingIsKept(t *testing.T) {
	for _, script := range endings {
		w := newWorld(t)
		w.play(append([]string{"login alice bob", "send alice to bob as c1"}, script...))
		if script[0] == "abort c1" { // it goes on
			w.play([]string{"advance 60s"})
		}
		if n := w.Invitations(); n != 0 {
			t.Errorf("%q: %d invitations are left", script, n)
		}
		for _, d := range w.Homes() {
			if n := len(d.Incoming) + len(d.Outgoing); n != 0 && d.Connected { // one that is away lingers
				t.Errorf("%q: a home knows %d invitations", script, n)
			}
		}
		w.play([]string{"drop alice", "drop bob", "advance 6m"})
		if n := len(w.Homes()); n != 0 {
			t.Errorf("%q: %d homes are left", script, n)
		}
	}
}
