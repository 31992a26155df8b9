package node_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCallsGoOnWhenNodesAreKilled has calls whose sides are on random nodes. Both sides send a text each second, while
// two nodes are killed and replaced, one after the other. After that the calls continue for longer than the grace.
func TestCallsGoOnWhenNodesAreKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := fleetOfThree(t)
		defer f.StopAll()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		var calls sync.WaitGroup
		for i := range 24 {
			calls.Go(func() {
				if err := talkThrough(ctx, f, i, 120); err != nil {
					t.Errorf("call %d: %v", i, err)
				}
			})
		}
		time.Sleep(10 * time.Second)
		f.Kill("a")
		time.Sleep(20 * time.Second)
		f.Start("d")
		time.Sleep(10 * time.Second)
		f.Kill("b")
		calls.Wait()
	})
}

// talkThrough makes a call in which both sides send numbered texts, hangs up, and checks that neither stays busy.
func talkThrough(ctx context.Context, carrier client.Carrier, number, texts int) error {
	rings := make(chan *client.Call, 1)
	var clients [3]*client.Client
	for i, name := range []string{"caller", "callee", "other"} {
		c, err := client.Dial(ctx, carrier, client.Options{
			User: invitation.User(name + strconv.Itoa(number)), OnCall: func(call *client.Call) { rings <- call },
		})
		if err != nil {
			return err
		}
		defer c.Close()
		clients[i] = c
	}
	other := clients[2]
	// probe lets the other user call, and cancels if it rings.
	probe := func(user invitation.User, want invitation.Reason) error {
		call, err := other.Call(ctx, user, client.CallOptions{})
		if err != nil {
			return err
		}
		time.Sleep(time.Second)
		call.HangUp("")
		if answer, err := call.Answered(ctx); err != nil || answer.Reason != want {
			return errors.Join(fmt.Errorf("a call to %s has ended with %v, want %v", user, answer.Reason, want), err)
		}
		return nil
	}

	out, err := clients[0].Call(ctx, clients[1].User(), client.CallOptions{})
	if err != nil {
		return err
	}
	in := <-rings
	clients[0].OnCall(func(*client.Call) {})
	clients[1].OnCall(func(*client.Call) {})
	err = in.Accept(ctx, "")
	for i := 0; i < texts && err == nil; i++ {
		time.Sleep(time.Second)
		err = errors.Join(out.Send(strconv.Itoa(i)), in.Send(strconv.Itoa(i)))
	}
	err = errors.Join(err, out.Flush(ctx), in.Flush(ctx),
		probe(in.Peer(), invitation.CalleeBusy), probe(out.Peer(), invitation.CalleeBusy))
	out.HangUp("")
	for _, call := range []*client.Call{out, in} {
		next := 0
		for m := range call.Messages(ctx) {
			if m.Text == strconv.Itoa(next) {
				next++
			} else {
				err = errors.Join(err, fmt.Errorf("the %v has received %s, want %d", call.Side(), m.Text, next))
			}
		}
		end, _ := call.Ended(ctx)
		if next != texts || end.Reason != invitation.CallHungUp || (end.Talk-122*time.Second).Abs() > 5*time.Second {
			err = errors.Join(err, fmt.Errorf("the %v has %d texts and the end %+v", call.Side(), next, end))
		}
	}
	time.Sleep(time.Second)
	return errors.Join(err, probe(in.Peer(), invitation.CallerCanceled), probe(out.Peer(), invitation.CallerCanceled))
}

// TestACallDoesNotRefuseItself: callees accept while their callers' node has not learned that they ring. That node
// offers the invitations again. The accepts have made the callees busy, but the repeated offers must not be refused for
// that reason.
func TestACallDoesNotRefuseItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		defer f.StopAll()
		ctx := t.Context()
		dial := func(carrier client.Carrier, user string) *client.Client {
			c, err := client.Dial(ctx, carrier, client.Options{
				User: invitation.User(user), OnCall: func(call *client.Call) { _ = call.Accept(ctx, "") },
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			return c
		}
		var callers, others, callees []*client.Client
		for i := range 12 { // so that the directory has some of the callees on each node
			n := strconv.Itoa(i)
			callers, others = append(callers, dial(a, "caller"+n)), append(others, dial(f.Nodes()[2], "other"+n))
			callees = append(callees, dial(f.Nodes()[1], "callee"+n))
		}
		time.Sleep(time.Second)
		f.Links.Cut("b", "a")
		time.AfterFunc(3*time.Second, func() { f.Links.Mend("b", "a") })
		var calls sync.WaitGroup
		expect := func(from, to *client.Client, outcome invitation.Outcome, reason invitation.Reason) {
			var answer client.Answer
			call, err := from.Call(ctx, to.User(), client.CallOptions{})
			if err == nil {
				answer, err = call.Answered(ctx)
			}
			if err != nil || answer.Outcome != outcome || answer.Reason != reason {
				t.Errorf("%s: %+v, %v", from.User(), answer, err)
			}
		}
		for i, callee := range callees {
			calls.Go(func() { expect(callers[i], callee, invitation.Accepted, invitation.NoReason) })
			calls.Go(func() {
				time.Sleep(time.Second) // the callee has accepted, and the caller has not confirmed
				expect(others[i], callee, invitation.Refused, invitation.CalleeBusy)
			})
		}
		calls.Wait()
	})
}
