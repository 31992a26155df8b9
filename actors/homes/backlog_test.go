package homes

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestHomeThatIsBehind blocks a home and fills its mailbox. Texts are rejected first, then queries. An accept is not
// rejected. The accept overtakes the queries, and the repetitions of a query get one answer.
func TestHomeThatIsBehind(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		n, device := w.nodes[0], facts.Device{User: "bob", Name: "b"}
		alice, bob := n.phone("alice", "a"), n.phone("bob", "b")
		defer closeAll(t, alice, bob)
		local, remote := alice.call(t, bob)
		sleep(5 * time.Second)
		var answers []protocol.Request
		n.fails = func(down *protocol.Down) bool {
			if down.Answer != nil {
				answers = append(answers, down.Answer.Request)
			}
			return false
		}
		blocked := move{may: func(uint64) bool { return false }, reply: make(chan bool)}
		n.host.homes.TellLive(device, blocked)
		synctest.Wait()

		for range 2 * textMailbox {
			n.host.ReceiveCall(&call.Envelope{To: facts.Address{Node: n.self, Device: device}, Text: &call.Text{}})
		}
		const conn, distinct = 2, 500
		query := func(i int) protocol.Up {
			id := uint64(1 + i%distinct)
			return protocol.Up{Call: &protocol.Call{Request: protocol.Query, ID: remote.ID(), RequestID: id}}
		}
		queries := 0
		for n.host.FromDevice(device, conn, query(queries)) == nil {
			queries++
		}
		if want := messagesPerCall * (n.host.config.MaxIncoming + n.host.config.MaxOutgoing); queries != want {
			t.Errorf("the texts have left room for %d messages, want %d", queries, want)
		}
		rejected := n.host.Stats().Homes.Busy
		// A home answers a request about an unknown invitation itself, so the order of the answers is certain.
		unknown := &protocol.Call{Request: protocol.Accept, ID: invitation.NewID("carol", "c", "key"), RequestID: 1_000}
		_ = n.host.FromDevice(device, conn, protocol.Up{Call: unknown})
		synctest.Wait()
		if n.host.Stats().Homes.Busy != rejected {
			t.Error("the accept was rejected")
		}

		<-blocked.reply
		synctest.Wait()
		if i := slices.Index(answers, protocol.Accept); i != 0 || len(answers) != distinct+1 {
			t.Errorf("the accept is at position %d of %d answers, want 0 of %d", i, len(answers), distinct+1)
		}
		if err := remote.Accept(t.Context(), ""); err != nil {
			t.Error(err)
		}
		ends(t, local, remote, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
	})
}
