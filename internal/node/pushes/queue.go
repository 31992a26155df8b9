package pushes

import "github.com/ringfleet/ringfleet/invitation"

// fairQueue has the tasks of a lane. Users take turns, and each user has a limited share of the running tasks, so that
// a user with many or slow tasks does not delay the others. The tasks of one user start in order.
type fairQueue struct {
	share   int // how many tasks of one user may run at once
	waiting int
	users   map[invitation.User]*userTasks // the users with waiting or running tasks
	turns   []*userTasks                   // the users who have a task that may start
}

type userTasks struct {
	queue   []*task
	running int
	hasTurn bool
}

// add queues a task, unless the queue or the user's part of it is full.
func (q *fairQueue) add(t *task) bool {
	u := q.users[t.user]
	if u == nil {
		u = new(userTasks)
	}
	if q.waiting >= maxQueue || len(u.queue) >= maxUserQueue {
		return false
	}
	q.users[t.user], u.queue = u, append(u.queue, t)
	q.waiting++
	q.giveTurn(u)
	return true
}

// next returns a task that now counts as running, or nil if no task may start.
func (q *fairQueue) next() *task {
	if len(q.turns) == 0 {
		return nil
	}
	u := q.turns[0]
	t := u.queue[0]
	q.turns[0], q.turns = nil, q.turns[1:]
	u.queue[0], u.queue, u.hasTurn = nil, u.queue[1:], false
	q.waiting--
	u.running++
	q.giveTurn(u)
	return t
}

// done notes that a task of the user has returned.
func (q *fairQueue) done(user invitation.User) {
	u := q.users[user]
	if u.running--; u.running == 0 && len(u.queue) == 0 {
		delete(q.users, user)
	}
	q.giveTurn(u)
}

func (q *fairQueue) giveTurn(u *userTasks) {
	if !u.hasTurn && len(u.queue) > 0 && u.running < q.share {
		u.hasTurn, q.turns = true, append(q.turns, u)
	}
}
