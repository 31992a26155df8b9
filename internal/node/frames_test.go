package node_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// answerCounter is a device that counts the answers to its requests by their code.
type answerCounter struct {
	mu    sync.Mutex
	codes map[invitation.CallError]int
}

func (*answerCounter) Lost(error) {}

func (c *answerCounter) Receive(down protocol.Down) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if down.Answer != nil {
		c.codes[down.Answer.Error]++
	}
}

func (c *answerCounter) count(code invitation.CallError) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.codes[code]
}

// flood logs a user in, calls before, and sends the same request n times without waiting for answers.
func flood(
	t *testing.T, node *ringfleet.Node, user invitation.User, n int, call protocol.Call, before func(),
) *answerCounter {
	t.Helper()
	answers := &answerCounter{codes: map[invitation.CallError]int{}}
	link, err := node.Dial(t.Context(), invitation.Login{User: user, Device: "d"}, answers)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second) // right behind the login the home would hold the requests
	before()
	for i := range n {
		numbered := call
		numbered.RequestID = uint64(i + 1)
		if err := wire.LinkOf(link).Say(protocol.Up{Call: &numbered}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
	}
	return answers
}

// TestLookupsOfUnknownIDsAreBounded: while the node that has the user does not answer, 256 queries wait for it. The
// others are rejected at once.
func TestLookupsOfUnknownIDsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		eve := userOn(t, a, "b")
		query := protocol.Call{Request: protocol.Query, ID: invitation.NewID("x", "y", "z")}
		answers := flood(t, a, eve, 1_000, query, func() { f.Links.Cut("a", "b") })
		if got := answers.count(invitation.Unavailable); got != 1_000-256 {
			t.Errorf("%d of 1,000 queries were rejected at once, want all above 256", got)
		}
		f.Links.Mend("a", "b")
		time.Sleep(time.Second)
		if got := answers.count(invitation.NotFound); got != 256 {
			t.Errorf("%d queries were looked up, want 256", got)
		}
		f.StopAll()
	})
}

// TestSendsThatWaitForMayInviteAreBoundedInProcess: the number of waiting sends is limited, because each has a
// goroutine.
func TestSendsThatWaitForMayInviteAreBoundedInProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := start(t, ringfleet.Config{
			MayInvite: func(ctx context.Context, _, _ invitation.User) (bool, error) {
				<-ctx.Done()
				return false, nil
			},
		})
		answers := flood(t, node, "eve", 1_500, protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob"}, func() {})
		if got := answers.count(invitation.Unavailable); got != 1_500-1_024 {
			t.Errorf("%d of 1,500 sends were rejected at once, want all above 1,024", got)
		}
		time.Sleep(time.Minute)
	})
}
