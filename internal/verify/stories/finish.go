package stories

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	frames "github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file has what follows the last step of every story.

const (
	// longestWait is enough for a node to notice a silent device, for the call grace, and for a ring.
	longestWait = 4 * time.Minute
	// longestSilence is enough for the nodes to give up a call whose apps have all died while they had media.
	longestSilence = 33 * time.Minute
	// longestReturn is enough for the nodes to record a call that only their store knows.
	longestReturn = 39 * time.Minute
	// saveTime is enough for a node to save all its calls in the store.
	saveTime = 65 * time.Second
	// recoveryTime is how long after a node's fault the judge expects the cluster to work as before.
	recoveryTime = 71 * time.Second
)

func (w *world) finish() {
	w.runFor(3 * time.Second)
	w.repair()
	w.endCalls()
	w.awaitRecords()
	w.probeEverybody()
	w.readRecords()
	w.searchFrames()
	w.chronicle.Bills = w.storeBills()
	w.chronicle.Backlog = w.countBacklog()
	w.endRingsOfBackEnd()
	for _, r := range w.rings {
		if r.adds && r.from != nil {
			r.Call = r.from.id
		}
	}
	w.chronicle.End = w.now()
}

// repair brings all nodes and networks back.
func (w *world) repair() {
	const reconnectTime = 40 * time.Second
	var settled judge.Time
	for _, s := range w.story.Steps {
		switch s.Verb {
		case "restarts", "recovers", "replaces-key":
			settled = max(settled, s.At+reconnectTime)
		case "pauses", "is-slow":
			settled = max(settled, s.At+s.duration(0)+reconnectTime)
		}
	}
	for _, n := range w.nodes {
		if n.isCut || n.isDead {
			settled = w.now() + reconnectTime
		}
		n.recover(Step{})
	}
	w.restoreWebhook()
	w.setHook(hookAnswers)
	w.restoreStore(Step{})
	for _, user := range users {
		w.people[user].setNetwork(working)
	}
	w.runWhile(longestWait, func() bool {
		return slices.ContainsFunc(w.nodes, func(n *node) bool { return n.fault != nil })
	})
	// Apps reconnect after random waits. The calls end at a fixed time after that, so that two runs can be compared.
	w.runUntil(settled)
	w.runWhile(longestWait, w.somebodyIsAway)
	for _, n := range w.nodes {
		if n.fault != nil {
			w.t.Fatalf("node %s is not ready %v after its start", n.name, longestWait)
		}
	}
	if w.somebodyIsAway() {
		w.t.Fatalf("an app is not connected %v after the last fault", longestWait)
	}
}

func (w *world) somebodyIsAway() bool {
	for _, p := range w.people {
		if p.app != nil && !p.app.client.Connected() {
			return true
		}
	}
	return false
}

// endCalls lets the members of each call hang up one by one. The last member's call must end by itself.
func (w *world) endCalls() {
	for _, user := range users {
		a := w.people[user].app
		if a == nil {
			continue
		}
		c := a.activeCall()
		if c == nil || w.hasCompany(c) {
			if c != nil {
				w.runFor(3 * time.Second)
			}
			w.do(Step{Actor: user, Verb: "hangs-up"})
		}
	}
	w.runWhile(longestWait, func() bool { return len(w.activeCalls()) > 0 })
	for _, c := range w.activeCalls() {
		c.app.hangUp(Step{})
	}
}

func (w *world) hasCompany(c *call) bool {
	return slices.ContainsFunc(w.activeCalls(), func(o *call) bool { return o != c && o.id == c.id })
}

// awaitRecords waits for the call_ended of each call, and then for events that correct or contradict it.
func (w *world) awaitRecords() {
	c := w.chronicle
	for _, id := range c.Calls() {
		limit := longestSilence
		survives := func(l *judge.Leg) bool { return l.Call == id && l.App.Crashed == judge.Never }
		if slices.ContainsFunc(c.Legs, survives) || c.AllNodesStopped() {
			limit = longestWait
		}
		w.runWhile(limit, func() bool { return len(c.Kept("call_ended", id)) == 0 })
	}
	quiet := max(w.now()+8*time.Second, w.caughtUpAt)
	awaitsStore, returned := c.AwaitsStore(), w.now()+longestReturn
	for _, f := range c.Faults {
		if f.Kind != judge.WrongClock {
			quiet = max(quiet, f.To+recoveryTime)
		}
	}
	for _, l := range c.Legs {
		if l.App.Crashed < min(l.Ended, l.HungUp+time.Second) {
			quiet = max(quiet, l.App.Crashed+140*time.Second) // until the nodes have given that app up
		}
	}
	w.runUntil(quiet)
	if awaitsStore {
		w.awaitStore(returned)
	}
	if w.story.Lies && awaitsStore && w.countDrafts() > 0 { // an old ticket postpones the drafts of its call
		w.awaitStore(w.now() + longestReturn)
	}
}

// awaitStore waits until a given time for the ends that come from the store. A node makes such an end from a draft, so
// the wait stops early if the store stays empty while each node saves all its calls once more. At full size it never
// stops early.
func (w *world) awaitStore(end judge.Time) {
	for emptyBefore := false; w.now() < end; w.runUntil(min(end, w.now()+saveTime)) {
		empty := !testmain.Full() && !w.chronicle.LacksAnEnd() && w.countDrafts() == 0 && w.countBacklog() == 0
		if empty && emptyBefore {
			return
		}
		emptyBefore = empty
	}
}

// probeEverybody starts the apps that do not run, and lets zoe ring each user.
func (w *world) probeEverybody() {
	for _, a := range slices.Clone(w.apps) {
		a.person.start()
	}
	w.runFor(2 * time.Second)
	for _, user := range users {
		if user != zoe && w.people[user].app != nil {
			w.do(Step{Actor: zoe, Verb: "dials", Args: []string{user}})
		}
	}
	w.runFor(time.Second)
	w.do(Step{Actor: zoe, Verb: "hangs-up"})
	w.runFor(2 * time.Second)
}

// readRecords reads each user's history and calls from the API, and the call log from the user's app.
func (w *world) readRecords() {
	c := w.chronicle
	c.History = map[string][]judge.Record{}
	c.Logs = map[string][]judge.Record{}
	c.MissedCalls = map[string][]judge.Record{}
	c.Listed = map[string]int{}
	open := 0
	done := func(failure string) {
		open--
		if failure != "" {
			w.t.Errorf("the records cannot be read: %s", failure)
		}
	}
	for _, user := range users {
		a := w.people[user].app
		if a == nil || user == zoe {
			continue
		}
		open += 4
		history, listed := &apipb.ListHistoryResponse{}, &apipb.ListUserCallsResponse{}
		request := &apipb.ListHistoryRequest{User: user, PageSize: 100}
		w.request("HistoryService/ListHistory", request, history, func(failure string) {
			c.History[user] = recordsOfHistory(history)
			w.trace("%s has the history %v", user, c.History[user])
			done(failure)
		})
		w.request("CallService/ListUserCalls", &apipb.ListUserCallsRequest{User: user}, listed, func(failure string) {
			c.Listed[user] = len(listed.GetCalls())
			done(failure)
		})
		w.background.Go(func() {
			log, failure := readCallLog(w.ctx, a.client)
			w.post(func() {
				c.Logs[user] = log
				w.trace("%s has the call log %v", user, log)
				done(failure)
			})
		})
		w.background.Go(func() {
			missed, failure := readMissedCalls(w.ctx, a.client)
			w.post(func() {
				c.MissedCalls[user] = missed
				done(failure)
			})
		})
	}
	w.runWhile(time.Minute, func() bool { return open > 0 })
	if open > 0 {
		w.t.Fatalf("%d requests for records have no answer", open)
	}
}

func recordsOfHistory(history *apipb.ListHistoryResponse) (records []judge.Record) {
	for _, r := range history.GetRecords() {
		id, ended := r.GetInvitation().GetId(), r.GetCall()
		ms := r.CallerMediaMs
		if r.GetSide() == clientpb.Side_SIDE_CALLEE {
			ms = r.CalleeMediaMs
		}
		var mediaTime *time.Duration
		if ms != nil {
			mediaTime = new(time.Duration(*ms) * time.Millisecond)
		}
		records = append(records, judge.Record{
			Invitation:  id,
			Call:        cmp.Or(r.GetCallId(), id),
			Tag:         r.GetInvitation().GetTag(),
			Missed:      r.GetUnanswered(),
			Ended:       ended != nil,
			Talk:        time.Duration(ended.GetTalkMs()) * time.Millisecond,
			Unconfirmed: time.Duration(ended.GetUnconfirmedMs()) * time.Millisecond,
			Estimated:   ended.GetEstimated(),
			Media:       ended.GetMedia(),
			MediaTime:   mediaTime,
			NoMedia:     ended.GetNoMedia(),
			Members:     namesOf(frames.ParseMembers(r.GetMembers())),
		})
	}
	return records
}

func readCallLog(ctx context.Context, c *client.Client) (records []judge.Record, failure string) {
	for page := (invitation.HistoryPage{}); ; {
		var err error
		if page, err = c.RecentCalls(ctx, page.Next); err != nil {
			return nil, err.Error()
		}
		for _, past := range page.Calls {
			records = append(records, judge.Record{
				Invitation: past.ID.String(), Missed: past.Missed, Talk: past.Talk, Members: namesOf(past.Members),
			})
		}
		if page.Next == "" {
			return records, ""
		}
	}
}

func readMissedCalls(ctx context.Context, c *client.Client) (records []judge.Record, failure string) {
	calls, err := c.UnansweredCalls(ctx)
	if err != nil {
		return nil, err.Error()
	}
	for _, m := range calls {
		records = append(records, judge.Record{Invitation: m.ID.String(), Missed: true, Members: namesOf(m.Members)})
	}
	return records, ""
}

func namesOf(members *[]invitation.Member) map[string]string {
	if members == nil {
		return nil
	}
	names := map[string]string{}
	for _, m := range *members {
		names[string(m.User)] = m.Profile.Name
	}
	return names
}
