package generator

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// promiseRoster is the promise of docs/apps/groups.md.
const promiseRoster judge.Promise = "one roster"

// meet makes a call of two a group, in which each member adds the next one. All send numbered messages to all, and then
// leave in the order in which they came.
func (t talk) meet(members []*talker) {
	defer func() {
		for i, m := range members {
			for _, call := range m.user.client.Calls() {
				call.HangUp("")
			}
			if i > 1 {
				t.run.dismiss(m.user)
			}
		}
	}()
	for s := t.history.scenario; len(members) < s.seats; {
		adder := members[len(members)-1]
		u := t.run.talkingGuest(context.Background(), s, t.guests, t.draw, len(members))
		guest := &talker{side: invitation.Callee, user: u}
		if members = append(members, guest); !t.add(adder, guest) {
			return
		}
	}
	if !t.judgeRosters(members) {
		return
	}
	var talking sync.WaitGroup
	messages := int(t.history.scenario.talk.most / talkInterval)
	for _, m := range members {
		talking.Go(func() { t.send(m, messages) })
		talking.Go(func() { t.receiveFromAll(m, messages*(len(members)-1)) })
	}
	talking.Wait()
	t.judgeBusy(members[0], members[len(members)-1])
	t.disperse(members)
}

// add reports whether the guest has entered the call.
func (t talk) add(adder, guest *talker) bool {
	ctx, cancel := context.WithTimeout(context.Background(), t.run.requestTimeout()+talkPatience)
	defer cancel()
	answer, err := adder.call.Add(ctx, guest.user.name, client.CallOptions{})
	if calls := guest.user.client.Calls(); answer.Accepted() && len(calls) > 0 {
		guest.call = calls[0]
		return true
	}
	if cond := t.conditions(time.Now()); len(cond.faults) > 0 && !answer.Accepted() {
		t.excuse(&t.history.allowed, "an add was not answered during a fault")
	} else {
		t.violate(promiseRoster, "%s was not added: %+v, %v", guest.user.name, answer, err)
	}
	return false
}

// judgeRosters checks that each member sees exactly the others as connected, and nobody else in the call.
func (t talk) judgeRosters(members []*talker) bool {
	for _, m := range members {
		agreed := make(chan struct{})
		agree := sync.OnceFunc(func() { close(agreed) })
		m.call.OnMembers(func(roster []invitation.Member) {
			if isRosterOf(members, roster) {
				agree()
			}
		})
		err := t.await(func(ctx context.Context) error {
			select {
			case <-agreed:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		if err != nil {
			t.violate(promiseRoster, "%s sees %v in a call of %d", m.user.name, m.call.Members(), len(members))
			return false
		}
	}
	return true
}

func isRosterOf(members []*talker, roster []invitation.Member) bool {
	roster = slices.DeleteFunc(roster, func(o invitation.Member) bool { return o.State == invitation.MemberLeft })
	return len(roster) == len(members)-1 && !slices.ContainsFunc(roster, func(o invitation.Member) bool {
		return o.State != invitation.MemberConnected || o.LegID == 0 ||
			!slices.ContainsFunc(members, func(m *talker) bool { return m.user.name == o.User })
	})
}

// receiveFromAll checks that a member gets a number of messages, and each sender's in order.
func (t talk) receiveFromAll(m *talker, messages int) {
	last := map[invitation.User]int{}
	for ; m.received < messages; m.received++ {
		var got client.Message
		err := t.await(func(ctx context.Context) (err error) {
			got, err = m.call.Receive(ctx)
			return err
		})
		if last[got.From]++; err != nil || got.Text != fmt.Sprint(last[got.From]) {
			t.violate(promiseMessages, "%s has received %+v as message %d: %v", m.user.name, got, last[got.From], err)
			return
		}
	}
}

// disperse has the members hang up one after another. The last one's call must end by itself.
func (t talk) disperse(members []*talker) {
	last := members[len(members)-1]
	for i, m := range members[:len(members)-1] {
		m.call.HangUp(hangUpText)
		if rest := members[i+1:]; !t.judgeEnd(m, client.BySelf) || len(rest) > 1 && !t.judgeRosters(rest) {
			return
		}
	}
	if t.judgeEnd(last, client.ByPeer) {
		t.judgeFree(members[0], last)
		t.judgeFree(last, members[0])
	}
}
