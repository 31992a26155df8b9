package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// These tests are about users who meet in a call, although neither has invited the other.

// blockList is a hook that reads only the two users. It refuses one pair in one order.
type blockList struct {
	refused atomic.Pointer[[2]invitation.User]
}

func (b *blockList) block(caller, callee invitation.User) {
	b.refused.Store(&[2]invitation.User{caller, callee})
}

func (b *blockList) install(c *ringfleet.Config) {
	c.Decide = nil
	c.MayInvite = func(_ context.Context, caller, callee invitation.User) (bool, error) {
		refused := b.refused.Load()
		return refused == nil || *refused != [2]invitation.User{caller, callee}, nil
	}
}

// inBothOrders runs a test twice. block makes the hook refuse two users in one of the two orders.
func inBothOrders(t *testing.T, name string, test func(o *office, block func(a, b invitation.User))) {
	for _, swapped := range []bool{false, true} {
		list := new(blockList)
		runOffice(t, fmt.Sprint(name, ", swapped ", swapped), list.install, func(o *office) {
			test(o, func(a, b invitation.User) {
				if swapped {
					a, b = b, a
				}
				list.block(a, b)
			})
		})
	}
}

func (o *office) expectForbidden(err error, silent *extension) {
	o.t.Helper()
	if !errors.Is(err, invitation.Forbidden) && connect.CodeOf(err) != connect.CodePermissionDenied {
		o.t.Errorf("got %v, want a refusal", err)
	}
	o.wait(10 * time.Second)
	o.same("rings", len(silent.rings), 0)
}

func TestAPlainBlockListKeepsTwoUsersApart(t *testing.T) {
	inBothOrders(t, "a transfer", func(o *office, block func(a, b invitation.User)) {
		block("patient", "doctor")
		o.expectForbidden(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}), o.doctor)
		o.expectTalk(o.atPatient, o.atDesk, "patient", o.desk.User())
	})
	inBothOrders(t, "an add", func(o *office, block func(a, b invitation.User)) {
		block("patient", "doctor")
		_, err := o.atDesk.Add(o.t.Context(), "doctor", client.CallOptions{})
		o.expectForbidden(err, o.doctor)
	})
	inBothOrders(t, "a return", func(o *office, block func(a, b invitation.User)) {
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		block("patient", o.desk.User())
		o.ringing(o.doctor).HangUp("")
		o.wait(10 * time.Second)
		o.same("rings of the desk", len(o.desk.rings), 0)
		o.same("the patient's call", o.atPatient.State(), client.CallEnded)
	})
	inBothOrders(t, "AddMember", func(o *office, block func(a, b invitation.User)) {
		block("patient", "doctor")
		for _, node := range o.Nodes() {
			request := &apipb.AddMemberRequest{
				User: string(o.desk.User()), CallId: o.atDesk.ID().String(), Member: "doctor", Key: node.Name(),
			}
			_, err := node.API().AddMember(o.t.Context(), connect.NewRequest(request))
			o.expectForbidden(err, o.doctor)
			o.wait(time.Minute)
			ended := o.backEnd.last(o.t, invitation.EventEnded).Data // the hook may have reserved something for the add
			o.same("the last event", fmt.Sprint(ended.Callee, " ", ended.Outcome), "doctor forgotten")
		}
	})
	inBothOrders(t, "an open call", func(o *office, block func(a, b invitation.User)) {
		host := o.plugIn(0, client.Options{User: "host", Device: "phone"})
		nurse := o.plugIn(2, client.Options{User: "nurse", Device: "phone"})
		block("nurse", "doctor")
		_, err := host.CallOpen(o.t.Context(), []invitation.User{"doctor", "nurse"}, client.CallOptions{})
		o.must(err)
		o.wait(10 * time.Second)
		o.same("rings", len(o.doctor.rings)+len(nurse.rings), 1)
	})
	inBothOrders(t, "a join", func(o *office, block func(a, b invitation.User)) {
		host := o.plugIn(0, client.Options{User: "host", Device: "phone"})
		nurse := o.plugIn(2, client.Options{User: "nurse", Device: "phone"})
		guest := o.plugIn(2, client.Options{User: "guest", Device: "phone"})
		block("guest", "doctor")
		atHost, err := host.CallOpen(o.t.Context(), []invitation.User{"doctor", "nurse"}, client.CallOptions{})
		o.must(err)
		o.must(o.ringing(nurse).Accept(o.t.Context(), ""))
		o.ringing(o.doctor).HangUp("")
		o.wait(5 * time.Second)
		go func() { _, _ = atHost.Add(o.t.Context(), "guest", client.CallOptions{}) }()
		o.must(o.ringing(guest).Accept(o.t.Context(), ""))
		o.wait(5 * time.Second)
		ongoing, err := o.doctor.OngoingCalls(o.t.Context())
		if err != nil || len(ongoing) != 1 {
			o.t.Fatalf("the doctor's calls are %v, %v", ongoing, err)
		}
		if _, err := o.doctor.Join(o.t.Context(), ongoing[0].ID); err == nil {
			o.t.Error("the doctor has joined")
		}
	})
}

func TestAOneWayRuleCanAllowATransfer(t *testing.T) {
	var mu sync.Mutex
	var asked []string
	oneWay := deciding(func(_ context.Context, q invitation.Question) (bool, error) {
		mu.Lock()
		defer mu.Unlock()
		asked = append(asked, fmt.Sprint(q.Purpose, " ", q.Caller, " ", q.Callee))
		return q.Purpose == invitation.PurposeMeet || q.Caller != "patient" || q.Callee != "doctor", nil
	})
	runOffice(t, "patients may not ring doctors", oneWay, func(o *office) {
		expect := func(want string) {
			o.t.Helper()
			o.wait(time.Second)
			mu.Lock()
			defer mu.Unlock()
			got := strings.ReplaceAll(strings.Join(asked, ","), string(o.desk.User()), "desk")
			o.same("the questions", strings.Join(slices.Sorted(strings.SplitSeq(got, ",")), ", "), want)
			asked = nil
		}
		expect("call patient desk")
		_, err := o.atPatient.Add(o.t.Context(), "doctor", client.CallOptions{})
		o.expectForbidden(err, o.doctor)
		expect("add patient doctor, meet desk doctor, meet doctor desk, meet doctor patient")
		o.must(o.atDesk.Transfer(o.t.Context(), "doctor", client.CallOptions{}))
		expect("meet doctor desk, meet doctor patient, meet patient doctor, transfer desk doctor")
		o.ringing(o.doctor).HangUp("")
		expect("meet desk patient, return patient desk")
		o.expectReturn(invitation.Return{From: "doctor", Reason: invitation.ReturnDeclined})
	})
}
