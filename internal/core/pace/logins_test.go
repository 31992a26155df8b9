package pace

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

type fakeLogins struct {
	waiting bool
	called  []invitation.User
}

func (f *fakeLogins) LoginsWait() bool            { return f.waiting }
func (f *fakeLogins) Called(user invitation.User) { f.called = append(f.called, user) }

func TestOnlyNodesWithAQueueLearnOfCalledUsers(t *testing.T) {
	w := measuredWorld(3)
	owner, busy, free := w.nodes[0], w.nodes[1], w.nodes[2]
	busy.logins.waiting = true
	busy.MeanLag()
	w.run(time.Second)
	marks := owner.find(busy.member).marked.number
	for _, user := range []invitation.User{"bob", "carol", "bob"} {
		owner.Called(user)
	}
	busy.Called("dave")
	w.run(time.Millisecond)
	slices.Sort(busy.logins.called)
	if !slices.Equal(busy.logins.called, []invitation.User{"bob", "carol", "dave"}) {
		t.Errorf("the node with a queue has learned of %v", busy.logins.called)
	}
	if n := owner.find(busy.member).marked.number - marks; n != 1 {
		t.Errorf("the users have needed %d marks", n)
	}
	if called := slices.Concat(free.logins.called, owner.logins.called); len(called) > 0 {
		t.Errorf("the nodes without a queue have learned of %v", called)
	}

	busy.logins.waiting = false
	w.run(queueValid)
	if owner.Called("erin"); len(w.events) > 0 {
		t.Error("a call causes work although no node has a queue")
	}
}
