package judge

import "cmp"

// This file checks that the first tag of a call is in all that the back end learns about the call.

// tagOf returns the tag with which a call begins.
func tagOf(call string) string { return "order of " + call }

// call returns the id of the call that a question is about.
func (q Question) call() string {
	if q.Call != nil {
		return q.Call.ID
	}
	return q.Invitation
}

// ExtendsCall reports whether a question is about a further ring of a call that a node knows.
func (q Question) ExtendsCall() bool {
	return q.Call != nil && q.Purpose != "call" && !q.InProgress
}

// TagFor returns the tag in may-invite's answer. The answer about a further ring has a wrong tag, which must not win.
func TagFor(q Question) string {
	if q.ExtendsCall() {
		return "too late"
	}
	return tagOf(q.call())
}

func (t *trial) checkTags() {
	if !t.Tags {
		return
	}
	dialedAs := map[string]string{} // by invitation, the id in the question about its address
	for _, e := range t.Events {
		if e.Address != "" { // an app that has crashed has not shown the id of its invitation
			dialedAs[e.Invitation] = e.Group
		}
	}
	for _, r := range t.Rings {
		if r.Dialed != "" && r.Sent != "" {
			dialedAs[r.Sent] = r.Dialed
		}
	}
	check := func(what, call, tag string) {
		want := tagOf(cmp.Or(dialedAs[call], call))
		t.expect(subject{check: Tagged, call: call}, tag == want, "%s has the tag %q, not %q", what, tag, want)
	}
	for _, q := range t.Questions {
		if q.ExtendsCall() {
			check("the question about "+q.Callee, q.call(), q.Tag)
		}
	}
	callOf := map[string]string{} // by invitation, because a group_ended does not name its open call
	for _, e := range t.Events {
		callOf[e.Invitation] = cmp.Or(callOf[e.Invitation], e.CallID)
	}
	for _, e := range t.Events {
		call := cmp.Or(callOf[e.Invitation], e.Invitation)
		check("the event "+e.ID, call, e.Tag)
		for _, b := range e.Bills {
			check("the bill of "+b.User, call, b.Tag)
		}
	}
	for user, records := range t.History {
		for _, r := range records {
			check("a record of "+user, r.Call, r.Tag)
		}
	}
}
