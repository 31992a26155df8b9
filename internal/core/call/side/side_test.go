package side_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const grace = time.Minute

var id = invitation.NewID("alice", "phone", "key")

// phone is a connected device with one open leg.
type phone struct {
	*side.Device

	t     *testing.T
	s     *side.Step
	leg   *side.Leg
	legID uint32
}

func newPhone(t *testing.T, as invitation.Side) *phone {
	p := &phone{Device: side.New(7), t: t, s: &side.Step{Now: 1}, legID: uint32(as)}
	p.Welcome(p.s, grace, 0, 0, false)
	p.leg = p.NewLeg(p.legID, as, "peer")
	p.leg.Open(p.s, id)
	p.expect("leg")
	return p
}

// talkingPhone returns a phone whose call was answered. The other side is the leg 9 of the device "a".
func talkingPhone(t *testing.T, as invitation.Side) *phone {
	p := newPhone(t, as)
	p.view(connected(9, "a"))
	p.leg.Accepted(p.s, "a", true)
	p.expect("leg answered busy with a", "peer CONNECTED")
	return p
}

func connected(legID uint32, device invitation.Device) protocol.PeerLeg {
	return protocol.PeerLeg{LegID: legID, Device: device, Connected: true}
}

func (p *phone) view(peers ...protocol.PeerLeg) {
	p.Receive(p.s, &protocol.Talk{View: &protocol.LegView{ID: id, LegID: p.legID, Peers: peers}})
}

func (p *phone) viewEnd(end protocol.CallEnd, settled bool) {
	p.Receive(p.s, &protocol.Talk{View: &protocol.LegView{ID: id, LegID: p.legID, End: &end, Settled: settled}})
}

func (p *phone) message(from, seq, ack uint32, text string) {
	p.Receive(p.s, &protocol.Talk{Message: &protocol.CallMessage{
		ID: id, PeerLegID: from, Seq: seq, Ack: ack, Text: text,
	}})
}

func (p *phone) send(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if why := p.Send(p.s, text, p.leg); why.Cause != "" {
			p.t.Fatalf("the text was rejected: %v", why)
		}
	}
}

// wait advances the clock, and calls Tick at each deadline.
func (p *phone) wait(d time.Duration) {
	until := p.s.Now.Add(d)
	for at := p.Deadline(); at != 0 && at <= until; at = p.Deadline() {
		p.s.Now = max(p.s.Now, at)
		p.Tick(p.s)
	}
	p.s.Now = until
}

// take returns the frames and then the events since the last call, in words.
func (p *phone) take() []string {
	var out []string
	for _, f := range p.s.Frames {
		out = append(out, describeFrame(f))
	}
	for _, e := range p.s.Events {
		out = append(out, describeEvent(e))
	}
	p.s.Frames, p.s.Events = nil, nil
	return out
}

func (p *phone) expect(want ...string) {
	p.t.Helper()
	if got := p.take(); !slices.Equal(got, want) {
		p.t.Fatalf("got %q, want %q", got, want)
	}
}

func describeFrame(f *protocol.Talk) string {
	switch {
	case f.Message != nil && f.Message.Seq == 0:
		return fmt.Sprintf("ack %d to %d", f.Message.Ack, f.Message.PeerLegID)
	case f.Message != nil:
		return fmt.Sprintf("%d %.8s to %d", f.Message.Seq, f.Message.Text, f.Message.PeerLegID)
	case f.Peer != nil:
		return fmt.Sprintf("%d %s to %s", f.Peer.Seq, f.Peer.Text, f.Peer.Peer)
	case f.Receipt != nil:
		return fmt.Sprintf("receipt %d to %s", f.Receipt.Seq, f.Receipt.Peer)
	}
	text := "leg"
	if f.Leg.Answered {
		text += " answered"
	}
	if f.Leg.Busy {
		text += " busy"
	}
	if f.Leg.PeerSeen {
		text += " with " + string(f.Leg.PeerDevice)
	}
	if f.Leg.End != nil {
		text += " " + f.Leg.End.Reason.String()
	}
	return text
}

func describeEvent(e side.Event) string {
	switch e.Kind {
	case side.Received, side.PeerTextReceived:
		return fmt.Sprintf("received %.8s", e.Text)
	case side.Acknowledged:
		return "acknowledged"
	case side.PeerChanged:
		return "peer " + e.Leg.Peer().String()
	case side.Ended:
		end := e.Leg.End()
		return fmt.Sprintf("ended %v by %d after %v", end.Reason, end.By, end.Talk)
	case side.PeerTextDone:
	}
	results := [...]string{"", "delivered", "offline", "rejected", "timed out", "logged out"}
	return fmt.Sprintf("%d %s", e.Seq, results[e.Result])
}

func (p *phone) expectForgotten() {
	p.t.Helper()
	if len(p.Legs()) != 0 || p.Deadline() != 0 || p.HangingUp() {
		p.t.Fatalf("the device has %d legs and the deadline %d", len(p.Legs()), p.Deadline())
	}
}

func TestOwnHangUpTakesTheTalkTimeOfTheView(t *testing.T) {
	p := talkingPhone(t, invitation.Caller)
	p.wait(5 * time.Second)
	p.leg.HangUp(p.s, "bye")
	p.expect("leg answered busy with a HUNG_UP")
	if !p.HangingUp() || p.leg.End() != nil {
		t.Fatal("the device does not wait for the view")
	}
	p.viewEnd(protocol.CallEnd{Reason: invitation.CallLost, By: invitation.Callee, Talk: 4 * time.Second}, true)
	p.expect("ended HUNG_UP by 1 after 4s")
	p.expectForgotten()
}

func TestOwnHangUpWithoutAConnectionIsReportedLater(t *testing.T) {
	p := talkingPhone(t, invitation.Caller)
	p.Disconnected(p.s)
	p.leg.HangUp(p.s, "")
	p.wait(time.Second - 1)
	p.expect()
	p.wait(1)
	p.expect("ended HUNG_UP by 1 after 0s")
	p.Welcome(p.s, grace, 0, 0, false)
	p.expect("leg answered busy with a HUNG_UP")
	p.wait(5 * time.Minute)
	p.expectForgotten()
}

func TestALegEndsOnlyAfterItsInvitation(t *testing.T) {
	t.Run("own hang-up", func(t *testing.T) {
		p := newPhone(t, invitation.Caller)
		p.leg.HangUp(p.s, "")
		p.Welcome(p.s, grace, 0, 0, false)
		p.expect("leg")
		p.leg.Accepted(p.s, "a", true)
		p.expect("leg answered busy HUNG_UP")
	})
	t.Run("end of a view", func(t *testing.T) {
		p := newPhone(t, invitation.Callee)
		p.leg.Accepting(p.s)
		p.viewEnd(protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Caller}, false)
		p.expect("leg busy")
		p.leg.Accepted(p.s, "", true)
		p.expect("leg answered busy HUNG_UP", "ended HUNG_UP by 1 after 0s")
	})
	t.Run("not accepted", func(t *testing.T) {
		p := newPhone(t, invitation.Caller)
		p.leg.HangUp(p.s, "")
		p.leg.NotAccepted(p.s)
		p.expect("leg NOT_ACCEPTED", "ended NOT_ACCEPTED by 1 after 0s")
		p.viewEnd(*p.leg.End(), true)
		p.expect()
		p.expectForgotten()
	})
}

func TestADeviceGivesUpAfterTwiceTheGrace(t *testing.T) {
	p := talkingPhone(t, invitation.Callee)
	p.wait(time.Second)
	p.Disconnected(p.s)
	p.wait(2*grace - 1)
	p.Welcome(p.s, grace, 0, 0, false)
	p.expect("leg answered busy with a")
	p.Disconnected(p.s)
	p.wait(grace)
	p.Welcome(p.s, 0, 0, 0, false) // this node cannot take the leg
	p.expect("peer RECONNECTING")
	p.wait(grace)
	p.expect("ended LOST by 2 after 2m0.999999999s")
}

func TestACallOnANodeWithoutCallsLastsUntilTheHangUp(t *testing.T) {
	p := &phone{Device: side.New(7), t: t, s: &side.Step{Now: 1}}
	p.Welcome(p.s, 0, 0, 0, false)
	p.leg = p.NewLeg(1, invitation.Caller, "bob")
	p.leg.Open(p.s, id)
	p.leg.Accepted(p.s, "a", true)
	p.wait(time.Hour)
	p.expect("peer UNSUPPORTED")
	p.leg.HangUp(p.s, "")
	p.expect("ended HUNG_UP by 1 after 1h0m0s")
	p.expectForgotten()
}

func TestTheEndOfTheSessionEndsEverything(t *testing.T) {
	p := talkingPhone(t, invitation.Caller)
	p.SendToUser(p.s, "bob", "x")
	p.take()
	p.SessionEnded(p.s)
	p.expect("ended LOGGED_OUT by 1 after 0s", "1 logged out")
	p.expectForgotten()
}

func TestTextsAreRepeatedWithGrowingPauses(t *testing.T) {
	p := talkingPhone(t, invitation.Callee)
	p.send("x", "y")
	p.message(9, 0, 1, "")
	p.expect("1 x to 9", "2 y to 9", "acknowledged")
	for _, seconds := range []int{1, 2, 4, 8, 8} {
		p.wait(time.Duration(seconds)*time.Second - 1)
		p.expect()
		p.wait(1)
		p.expect("2 y to 9")
	}
	p.view(protocol.PeerLeg{LegID: 9, Device: "a"})
	p.wait(time.Minute)
	p.expect("peer RECONNECTING")
	p.view(connected(9, "a"))
	p.expect("2 y to 9", "peer CONNECTED")
	p.message(9, 0, 1000, "") // more than was sent
	p.send("z")
	p.expect("3 z to 9", "acknowledged")
}

func TestTheWindowBoundsTextsAndBytes(t *testing.T) {
	for text, want := range map[string]int{"x": 32, strings.Repeat("x", invitation.MaxMessage): 3} {
		p := talkingPhone(t, invitation.Callee)
		p.send(slices.Repeat([]string{text}, want+2)...)
		if got := len(p.take()); got != want {
			t.Fatalf("%d texts of %d bytes were sent, want %d", got, len(text), want)
		}
		p.message(9, 0, 1, "")
		p.expect(fmt.Sprintf("%d %.8s to 9", want+1, text), "acknowledged")
	}
}

func TestACallerReplaysItsTextsToEachLeg(t *testing.T) {
	p := newPhone(t, invitation.Caller)
	p.send("x")
	p.view(connected(8, "a"), connected(9, "b"))
	p.message(8, 0, 1, "")
	p.message(9, 0, 1, "")
	p.expect("1 x to 8", "1 x to 9", "peer CONNECTED", "acknowledged")
	p.leg.Accepted(p.s, "a", false)
	p.send("y")
	p.message(9, 1, 0, "from b")
	p.expect("leg answered with a", "2 y to 8")
	p.view(connected(10, "a"), connected(9, "b")) // the app on a was restarted before it accepted
	p.expect("1 x to 10", "2 y to 10")
	if got := p.leg.Acknowledged(); got != 0 {
		t.Fatalf("%d texts count as acknowledged by the restarted app", got)
	}
}

func TestTextsThatWereKeptForReplayDoNotBlockTheCall(t *testing.T) {
	p := newPhone(t, invitation.Caller)
	p.view(connected(9, "a"))
	for seq := range uint32(side.MaxBacklog) {
		p.send("x")
		p.message(9, 0, seq+1, "")
	}
	if why := p.Send(p.s, "x", p.leg); why.Cause != invitation.MessageBacklog {
		t.Fatalf("got %v while it rings", why)
	}
	p.leg.Accepted(p.s, "a", true)
	p.send("y")
}

func TestSendRejects(t *testing.T) {
	p := talkingPhone(t, invitation.Caller)
	p.Welcome(p.s, grace, 0, 10, false)
	for _, text := range []string{"12345678901", "\x00", "\xff", "\x01\x01"} {
		if why := p.Send(p.s, text, p.leg); why.Cause != invitation.MessageText {
			t.Errorf("%q: got %v", text, why)
		}
	}
	for seq := range uint32(1000) {
		p.send("x")
		p.message(9, 0, seq+1, "")
	}
	want := side.Rejection{Cause: invitation.MessageRate, RetryAfter: 20 * time.Millisecond}
	if why := p.Send(p.s, "x", p.leg); why != want {
		t.Fatalf("got %v, want %v", why, want)
	}
	p.wait(want.RetryAfter)
	p.send("x")
}

func TestTextsAreNotAcknowledgedWhileTooManyAreUnread(t *testing.T) {
	p := talkingPhone(t, invitation.Callee)
	for seq := range uint32(side.MaxBacklog) {
		p.message(9, seq+1, 0, "x")
	}
	p.take()
	p.message(9, 513, 0, "y")
	p.expect("ack 512 to 9")
	p.leg.Read("x")
	p.message(9, 513, 0, "y")
	p.expect("ack 513 to 9", "received y")
}

func TestALegThatTheNodeLacksIsReportedAgain(t *testing.T) {
	p := talkingPhone(t, invitation.Callee)
	p.send("x", "y")
	p.take()
	for seq := range uint32(2) {
		p.Receive(p.s, &protocol.Talk{Error: &protocol.MessageError{ID: id, Seq: seq + 1, Error: invitation.NotFound}})
	}
	p.expect("leg answered busy with a")
}

func TestTextsArriveInOrderAndOnceOverABadNetwork(t *testing.T) {
	const count = 200
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		phones := []*phone{talkingPhone(t, invitation.Caller), talkingPhone(t, invitation.Callee)}
		var inFlight [2][]*protocol.Talk // by receiver
		var received [2]int
		for round := 0; received != [2]int{count, count}; round++ {
			if round > 100_000 {
				t.Fatalf("seed %d: only %v texts have arrived", seed, received)
			}
			i := random.IntN(2)
			p := phones[i]
			if p.leg.Sent() < count {
				p.send(strconv.Itoa(int(p.leg.Sent())))
			}
			for range min(len(inFlight[i]), 4) {
				at := random.IntN(min(len(inFlight[i]), 3))
				p.Receive(p.s, inFlight[i][at])
				if random.IntN(10) > 0 { // otherwise it is duplicated
					inFlight[i] = slices.Delete(inFlight[i], at, at+1)
				}
			}
			p.wait(100 * time.Millisecond)
			for _, f := range p.s.Frames {
				if random.IntN(10) > 0 {
					inFlight[1-i] = append(inFlight[1-i], f)
				}
			}
			for _, e := range p.s.Events {
				if e.Kind != side.Received {
					continue
				}
				if e.Text != strconv.Itoa(received[i]) {
					t.Fatalf("seed %d: got the text %s, want %d", seed, e.Text, received[i])
				}
				received[i]++
				p.leg.Read(e.Text)
			}
			p.take()
		}
	}
}

func TestOneTextWithoutACallIsUnderWayToEachUser(t *testing.T) {
	p := newPhone(t, invitation.Caller)
	for _, to := range []invitation.User{"bob", "bob", "bob", "carol"} {
		p.SendToUser(p.s, to, "x")
	}
	p.expect("1 x to bob", "4 x to carol")
	receipt := func(from invitation.User, seq uint32, offline bool) {
		p.Receive(p.s, &protocol.Talk{Receipt: &protocol.PeerReceipt{
			Peer: from, Stream: 7, Seq: seq, Offline: offline,
		}})
	}
	receipt("carol", 1, false) // the text 1 is not hers
	receipt("carol", 4, true)
	receipt("bob", 1, false)
	p.expect("2 x to bob", "4 offline", "1 delivered")
	p.Receive(p.s, &protocol.Talk{Error: &protocol.MessageError{Stream: 7, Seq: 2, Error: invitation.Forbidden}})
	p.expect("3 x to bob", "2 rejected")
	p.wait(10 * time.Second)
	p.expect("3 x to bob", "3 x to bob", "3 x to bob", "3 timed out")
}

func TestARepeatedTextWithoutACallIsHandedOverOnce(t *testing.T) {
	p := newPhone(t, invitation.Caller)
	for _, m := range []protocol.PeerMessage{{Stream: 1, Seq: 2}, {Stream: 1, Seq: 2}, {Stream: 2, Seq: 1}} {
		m.Peer, m.Text = "bob", "x"
		p.Receive(p.s, &protocol.Talk{Peer: &m})
	}
	p.expect("receipt 2 to bob", "receipt 2 to bob", "receipt 1 to bob", "received x", "received x")
}
