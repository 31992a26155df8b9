package embedded_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// firstTag is the tag in the first answer of a dispatch.
const firstTag = "secret-trip-1"

// dispatch is a cluster whose back end gives another tag in each answer, so that a call which loses its tag is noticed.
type dispatch struct {
	*testnode.Cluster
	t     *testing.T
	rings map[invitation.User]chan *client.Call

	mu        sync.Mutex
	override  func(invitation.Question) invitation.Decision // nil: the answers are numbered
	questions []invitation.Question
	events    []events.Message
	shown     []byte // all that the devices have received, and the contents of their tickets
}

func runDispatch(t *testing.T, test func(*dispatch)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &dispatch{t: t, rings: map[invitation.User]chan *client.Call{}}
		d.Cluster = testnode.NewCluster(t, link.NetworkOptions{})
		d.Config = ringfleet.Config{
			Store: testdb.SQLite(t), HistoryRetention: 24 * time.Hour, API: &ringfleet.APIConfig{}, Decide: d.decide,
			TicketKeys: [][]byte{bytes.Repeat([]byte{7}, 32)},
			Events:     events.Config{Sinks: []events.SinkConfig{{Name: "tags", Sink: d}}},
		}
		d.start("a", "b", "c")
		test(d)
	})
}

func (d *dispatch) start(names ...string) {
	for _, name := range names {
		d.Launch(name)
	}
	d.WaitReady(d.Nodes()...)
}

func (d *dispatch) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.questions = append(d.questions, q)
	if d.override != nil {
		return d.override(q), nil
	}
	return invitation.Decision{Allow: true, Tag: fmt.Sprint("secret-trip-", len(d.questions))}, nil
}

func (d *dispatch) answerWith(override func(invitation.Question) invitation.Decision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.override = override
}

func (d *dispatch) Deliver(_ context.Context, batch []events.Encoded) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		d.events = append(d.events, m)
	}
	return nil
}

func (d *dispatch) show(data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shown = append(d.shown, data...)
}

// overheard is a connection that passes on all bytes that it reads.
type overheard struct {
	net.Conn
	show func([]byte)
}

func (c overheard) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.show(b[:n])
	return n, err
}

// login connects a device to a node, and to any other one if that node is gone.
func (d *dispatch) login(node string, user invitation.User) *client.Client {
	first := d.Process(node)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := first.NetDial(ctx, network, address)
		if err != nil {
			conn, err = d.NetDial(ctx, network, address)
		}
		if err != nil {
			return nil, err
		}
		return testnode.Modify(overheard{conn, d.show}, func(up *protocol.Up) {
			if up.Talk != nil && up.Talk.Leg != nil {
				content, _ := base64.RawURLEncoding.DecodeString(up.Talk.Leg.Ticket)
				d.show(content)
			}
		}), nil
	}
	rings := make(chan *client.Call, 4)
	d.rings[user] = rings
	return testnode.Dial(d.t, &client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: dial},
		client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { rings <- c }})
}

func (d *dispatch) accept(user invitation.User) *client.Call {
	d.t.Helper()
	select {
	case c := <-d.rings[user]:
		must(d.t, c.Accept(d.t.Context(), ""))
		pass(3 * time.Second)
		return c
	case <-time.After(time.Minute):
		d.t.Fatalf("%s does not ring", user)
		return nil
	}
}

func (d *dispatch) api() *ringfleet.API { return d.Nodes()[0].API() }

func (d *dispatch) restartAll() {
	d.KillAll()
	d.start("a", "b", "c")
	pass(15 * time.Second)
}

func (d *dispatch) wantListed(user, tag string) {
	d.t.Helper()
	r, err := d.api().ListUserCalls(d.t.Context(), connect.NewRequest(&apipb.ListUserCallsRequest{User: user}))
	must(d.t, err)
	if calls := r.Msg.GetCalls(); len(calls) != 1 || calls[0].GetTag() != tag {
		d.t.Errorf("%s has the calls %v, want one with the tag %q", user, calls, tag)
	}
}

// wantEverywhere checks that all events, bills and records have a tag, and that no device has seen it.
func (d *dispatch) wantEverywhere(tag string, records int, kinds ...invitation.EventKind) {
	d.t.Helper()
	pass(time.Hour)
	r, err := d.api().ListHistory(d.t.Context(), connect.NewRequest(&apipb.ListHistoryRequest{Tag: tag}))
	must(d.t, err)
	if got := r.Msg.GetRecords(); len(got) != records {
		d.t.Errorf("got the records %v, want %d", got, records)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	seen := map[string]bool{}
	for _, m := range d.events {
		if m.Type == events.Type(invitation.EventSent) && seen[m.ID] {
			continue // a node that resumes a send repeats this event at once, and a back end drops the repetition
		}
		seen[m.Type], seen[m.ID] = true, true
		if m.Data.Tag != tag {
			d.t.Errorf("%s has the tag %q, want %q", m.ID, m.Data.Tag, tag)
		}
		for _, bill := range m.Data.AllBills() {
			if bill.Tag != tag {
				d.t.Errorf("a bill of %s has the tag %q, want %q", m.ID, bill.Tag, tag)
			}
		}
	}
	for _, kind := range kinds {
		if !seen[events.Type(kind)] {
			d.t.Errorf("got no event %v", kind)
		}
	}
	if bytes.Contains(d.shown, []byte(tag)) {
		d.t.Error("a device has seen the tag")
	}
}

// wantAsked checks the tags in all questions after the first few.
func (d *dispatch) wantAsked(skipped int, tag string) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.questions) <= skipped {
		d.t.Fatalf("got only the questions %+v", d.questions)
	}
	for _, q := range d.questions[skipped:] {
		if q.Tag != tag {
			d.t.Errorf("want the tag %q in the question %+v", tag, q)
		}
	}
}

func TestATagStaysThroughAddsTransfersAndRestarts(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		ctx, ann := d.t.Context(), d.login("a", "ann")
		d.login("b", "bo")
		d.login("c", "cy")
		d.login("a", "di")
		ofAnn, err := ann.Call(ctx, "bo", client.CallOptions{})
		must(d.t, err)
		ofBo := d.accept("bo")
		d.restartAll()
		d.wantListed("ann", firstTag)
		go func() { _, _ = ofBo.Add(ctx, "cy", client.CallOptions{}) }()
		ofCy := d.accept("cy")
		d.restartAll()
		must(d.t, ofCy.Transfer(ctx, "di", client.CallOptions{}))
		d.accept("di")
		d.wantListed("di", firstTag)
		_, err = ann.RecentCalls(ctx, "")
		must(d.t, err)
		ofAnn.HangUp("")
		ofBo.HangUp("")
		d.wantAsked(1, firstTag)
		d.wantEverywhere(firstTag, 3, invitation.EventMemberJoined, invitation.EventMemberLeft, invitation.EventCallEnded)
	})
}

func TestACallerWhoMovesWhileItRingsKeepsTheFirstTag(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		d.login("b", "bo")
		call, err := d.login("a", "ann").Call(d.t.Context(), "bo", client.CallOptions{})
		must(d.t, err)
		pass(time.Second)
		d.Kill("a")
		pass(10 * time.Second)
		d.accept("bo")
		d.wantListed("ann", firstTag)
		call.HangUp("")
		d.wantEverywhere(firstTag, 1, invitation.EventEnded, invitation.EventCallEnded)
	})
}

func TestACallWhoseDevicesNeverReturnHasItsTag(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		ann, bo := d.login("a", "ann"), d.login("b", "bo")
		_, err := ann.Call(d.t.Context(), "bo", client.CallOptions{})
		must(d.t, err)
		d.accept("bo")
		pass(time.Minute)
		d.KillAll()
		_, _ = ann.Close(), bo.Close()
		d.start("a", "b", "c")
		d.wantEverywhere(firstTag, 1, invitation.EventCallEnded)
	})
}

func TestTheTagOfACallOfTheAPIOutlastsItsNode(t *testing.T) {
	for requested, want := range map[string]string{"order-9": "order-9", "": firstTag} {
		for _, killed := range []string{"a", "b", "c"} {
			runDispatch(t, func(d *dispatch) {
				d.login("a", "bo")
				request := &apipb.SendInvitationRequest{Caller: "ann", Callee: "bo", Key: "k", Tag: requested}
				r, err := d.api().SendInvitation(d.t.Context(), connect.NewRequest(request))
				must(d.t, err)
				if got := r.Msg.GetInvitation().GetTag(); got != want {
					d.t.Errorf("the response has the tag %q, want %q", got, want)
				}
				pass(time.Second)
				d.wantAsked(0, requested)
				d.Kill(killed)
				pass(15 * time.Second)
				d.accept("bo").HangUp("")
				d.wantEverywhere(want, 1, invitation.EventEnded, invitation.EventCallEnded)
			})
		}
	}
}

func TestATeamAndAnOpenCallOfTheAPIHaveTheirTag(t *testing.T) {
	for _, open := range []bool{false, true} {
		runDispatch(t, func(d *dispatch) {
			d.login("a", "bo")
			d.login("b", "cy")
			must(d.t, errorOf(d.t.Context(), d.api().SendGroup,
				&apipb.SendGroupRequest{Caller: "ann", Callees: []string{"bo", "cy"}, Key: "k", Open: open, Tag: "order-9"}))
			d.accept("bo").HangUp("")
			d.wantAsked(0, "order-9")
			d.wantEverywhere("order-9", 2, invitation.EventGroupEnded)
		})
	}
}

func TestAnAddCanGiveACallItsFirstTag(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		d.answerWith(func(q invitation.Question) invitation.Decision {
			tags := map[invitation.Purpose]string{invitation.PurposeAdd: "case-3"}
			return invitation.Decision{Allow: true, Tag: tags[q.Purpose]}
		})
		d.login("b", "bo")
		d.login("c", "cy")
		call, err := d.login("a", "ann").Call(d.t.Context(), "bo", client.CallOptions{})
		must(d.t, err)
		d.accept("bo")
		d.wantListed("bo", "")
		go func() { _, _ = call.Add(d.t.Context(), "cy", client.CallOptions{}) }()
		d.accept("cy")
		d.restartAll()
		for _, user := range []string{"ann", "bo", "cy"} {
			d.wantListed(user, "case-3")
		}
	})
}

func TestACallWithoutAPlaceHasItsTagInItsEvent(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		d.answerWith(func(invitation.Question) invitation.Decision {
			return invitation.Decision{Allow: true, Tag: firstTag, Places: invitation.Places{Key: "acme"}}
		})
		_, err := d.login("a", "ann").Call(d.t.Context(), "bo", client.CallOptions{})
		if !isPlacesTaken(err) {
			d.t.Fatalf("got %v, want a refusal for lack of a place", err)
		}
		d.wantEverywhere(firstTag, 0, invitation.EventEnded)
	})
}

func TestAnInvalidTagRefusesTheCall(t *testing.T) {
	runDispatch(t, func(d *dispatch) {
		ctx, ann := d.t.Context(), d.login("a", "ann")
		for i, tag := range []string{strings.Repeat("x", invitation.MaxTag+1), "\xff", "a\x00"} {
			d.answerWith(func(invitation.Question) invitation.Decision { return invitation.Decision{Allow: true, Tag: tag} })
			_, err := ann.Call(ctx, "bo", client.CallOptions{})
			wantWords(d.t, err, "the tag from may-invite is invalid")
			for j, node := range d.Nodes() { // two of the nodes are asked back
				request := &apipb.SendInvitationRequest{Caller: "cy", Callee: fmt.Sprint("to", j), Key: fmt.Sprint(i, j)}
				wantWords(d.t, errorOf(ctx, node.API().SendInvitation, request), "the tag from may-invite is invalid")
			}
			if !utf8.ValidString(tag) { // no request can have it
				continue
			}
			const rule = "tag: want at most 128 bytes"
			wantWords(d.t, errorOf(ctx, d.api().SendInvitation,
				&apipb.SendInvitationRequest{Caller: "cy", Callee: "bo", Key: "k", Tag: tag}), rule)
			wantWords(d.t, errorOf(ctx, d.api().SendGroup,
				&apipb.SendGroupRequest{Caller: "cy", Callees: []string{"bo"}, Key: "k", Tag: tag}), rule)
			wantWords(d.t, errorOf(ctx, d.api().ListHistory, &apipb.ListHistoryRequest{Tag: tag}), rule)
		}
	})
}
