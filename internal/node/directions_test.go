package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

var (
	asRider  = invitation.Profile{Name: "Your rider", Picture: "https://rides.example/rider.png"}
	asDriver = invitation.Profile{Name: "Your driver", Picture: "https://rides.example/driver.png"}
	asHelper = invitation.Profile{Name: "Support"}
)

// directed is a cluster whose hook answers by the callee. It refuses other calls, and lets all users meet but "foe".
type directed struct {
	*office
	rider, ann, ben *extension

	mu      sync.Mutex
	answers map[invitation.User]invitation.Decision
	asked   []invitation.Question
}

func runDirected(t *testing.T, name string, adjust func(*ringfleet.Config), test func(*directed)) {
	d := &directed{answers: map[invitation.User]invitation.Decision{}}
	withHook := func(c *ringfleet.Config) {
		c.Decide = d.decide
		c.TURN = ice.Config{URLs: []string{"turn:turn.example"}, Secret: func() []byte { return keysOf("s")[0] }}
		if adjust != nil {
			adjust(c)
		}
	}
	runLasting(t, name, withHook, func(w *lasting) {
		d.office = &office{lasting: w}
		d.rider, d.ann, d.ben = d.app("rider", "phone"), d.app("ann", "phone"), d.app("ben", "phone")
		d.answer("support", invitation.Decision{Address: ringing("ann", "ben")})
		test(d)
	})
}

func ringing(users ...invitation.User) *invitation.Address { return &invitation.Address{Ring: users} }

func (d *directed) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked = append(d.asked, q)
	if q.Purpose == invitation.PurposeMeet {
		return invitation.Decision{Allow: q.Callee != "foe", Address: d.answers[q.Callee].Address}, nil
	}
	return d.answers[q.Callee], nil
}

// answer allows the calls to a callee.
func (d *directed) answer(callee invitation.User, decision invitation.Decision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	decision.Allow = true
	d.answers[callee] = decision
}

func (d *directed) questions() (all []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, q := range d.asked {
		all = append(all, fmt.Sprint(q.Purpose, " ", q.Callee))
	}
	slices.Sort(all)
	return all
}

// app connects to any node that runs. Its login has a name and a picture that no other user must see in place of an alias.
func (d *directed) app(user invitation.User, device invitation.Device) *extension {
	return d.appOn(d.Cluster, user, device)
}

func (d *directed) appOn(carrier client.Carrier, user invitation.User, device invitation.Device) *extension {
	e := &extension{rings: make(chan *client.Call, 4)}
	e.Client = testnode.Dial(d.t, carrier, client.Options{
		User: user, Device: device, Groups: true, OnCall: func(c *client.Call) { e.rings <- c }, Profile: realProfile(user),
	})
	return e
}

func realProfile(user invitation.User) invitation.Profile {
	return invitation.Profile{Name: "Real " + string(user), Picture: "https://faces.example/" + string(user)}
}

func (d *directed) dial(callee invitation.User) *client.Call {
	d.t.Helper()
	out, err := d.rider.Call(d.t.Context(), callee, client.CallOptions{})
	d.must(err)
	d.wait(time.Second)
	return out
}

func (d *directed) expectRefusal(callee invitation.User, want invitation.Cause) {
	d.t.Helper()
	_, err := d.rider.Call(d.t.Context(), callee, client.CallOptions{})
	d.same("the cause for "+string(callee), causeOf(err), want)
	d.same("the number of calls", len(d.rider.Calls()), 0)
}

func (d *directed) accept(e *extension) *client.Call {
	d.t.Helper()
	in := d.ringing(e)
	d.must(in.Accept(d.t.Context(), ""))
	d.wait(time.Second)
	return in
}

func (d *directed) callLog(e *extension) (entries []string) {
	d.t.Helper()
	d.wait(5 * time.Second)
	page, err := e.RecentCalls(d.t.Context(), "")
	d.must(err)
	for _, c := range page.Calls {
		entries = append(entries, fmt.Sprint(c.Peer, " ", c.PeerProfile.Name, " ", c.Accepted))
	}
	return entries
}

func (d *directed) expectRelay(want bool, calls ...*client.Call) {
	d.t.Helper()
	for _, c := range calls {
		servers, err := c.ICEConfiguration(d.t.Context())
		d.must(err)
		d.same("relay only", servers.RelayOnly, want)
	}
}

func (d *directed) why(user string) string {
	d.wait(5 * time.Second)
	var why apipb.ExplainResponse
	must(d.t, d.Nodes()[0], "DiagnosisService/Explain", &apipb.ExplainRequest{User: user}, &why)
	return why.String()
}

func profileOf(c *client.Call, user invitation.User) invitation.Profile {
	members := c.Members()
	return members[slices.IndexFunc(members, func(m invitation.Member) bool { return m.User == user })].Profile
}

func TestAnAddressRingsItsUsers(t *testing.T) {
	t.Parallel()
	runDirected(t, "the first to accept takes the call", nil, func(d *directed) {
		d.answer("support", invitation.Decision{
			Address: ringing("ann", "rider", "foe", "ben", "ann"), Tag: tripTag, MaxTalk: time.Minute,
		})
		foe := d.app("foe", "phone")
		out := d.dial("support")
		d.must(out.Send("my bag"))
		d.same(
			"the screen",
			fmt.Sprint(out.Peer(), out.PeerProfile(), out.State(), len(out.Members())),
			"support{ } ringing 1",
		)
		d.same("a double click", d.dial("support"), out)
		d.same("the questions", fmt.Sprint(d.questions()), "[call support meet ann meet ben meet foe]")
		atAnn, atBen := d.ringing(d.ann), d.accept(d.ben)
		d.same(
			"the screen after the answer",
			fmt.Sprint(out.Peer(), out.PeerProfile()),
			fmt.Sprint("ben", realProfile("ben")),
		)
		d.same("the address", out.Address(), invitation.User("support"))
		d.same("ann's call", atAnn.State(), client.CallEnded)
		d.same("the rings of the blocked user", len(foe.rings), 0)
		text, err := atBen.Receive(d.t.Context())
		d.must(err)
		d.same("the text", text.Text, "my bag")
		d.same("the time limit", d.expectEnd(out, time.Minute, invitation.CallHungUp).TimeLimit, true)
		d.same("the caller's log", fmt.Sprint(d.callLog(d.rider)), "[ben Real ben true]")
		d.same("the bill's tag", d.backEnd.last(d.t, invitation.EventCallEnded).Data.Tag, tripTag)
		ended := d.backEnd.last(d.t, invitation.EventEnded).Data
		d.same("the event", fmt.Sprint(ended.Address, " ", ended.Group), fmt.Sprint("support ", d.asked[0].ID))
		unsent := d.backEnd.find(func(m events.Message) bool { return m.Data.Callee == "support" })
		d.same("an event says that the call has never begun", unsent.Callee != "", false)
		d.same("the redirection has a trace", strings.Contains(d.why("rider"), "ADDRESS"), false)
		_, err = d.rider.Call(d.t.Context(), "ben", client.CallOptions{})
		d.same("a direct call is forbidden", errors.Is(err, invitation.Forbidden), true)
	})
	runDirected(t, "nobody answers", nil, func(d *directed) {
		out := d.dial("support")
		d.ringing(d.ann).HangUp("")
		d.expectEnd(out, 2*time.Minute, invitation.CallNotAccepted)
		d.same("the screen", fmt.Sprint(out.Peer(), out.PeerProfile()), "support{ }")
		d.same("the caller's log", fmt.Sprint(d.callLog(d.rider)), "[support  false]")
		d.same("the callee's log", fmt.Sprint(d.callLog(d.ben)), "[rider Real rider false]")
	})
	runDirected(t, "a user who is away", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{Address: ringing("ben")})
		d.answer("ben", invitation.Decision{Address: ringing("ann")}) // an address never leads to another one
		d.dial("ann").HangUp("")
		d.same("the rings", fmt.Sprint(len(d.ann.rings), len(d.ben.rings)), "0 1")
		d.same("the caller's log", fmt.Sprint(d.callLog(d.rider)), "[ann  false]")
		must(
			d.t,
			d.Nodes()[0],
			"HistoryService/EraseUser",
			&apipb.EraseUserRequest{User: "ann"},
			new(apipb.EraseUserResponse),
		)
		d.same("the log after the erasure", fmt.Sprint(d.callLog(d.rider)), "[ben  false]")
	})
	runDirected(t, "all are busy or offline", nil, func(d *directed) {
		for _, e := range []*extension{d.ann, d.ben} {
			d.must(e.SetBusy(time.Hour, ""))
		}
		d.wait(time.Second)
		d.same("the call to busy users", d.dial("support").State(), client.CallEnded)
		d.answer("support", invitation.Decision{Address: ringing("ann", "cat", "dan")})
		var offline []bool
		for _, l := range d.dial("support").Invitations() {
			offline = append(offline, l.CalleeOffline())
		}
		d.same("who is offline", fmt.Sprint(offline), "[false true true]")
	})
	runDirected(t, "the nodes restart while it rings", nil, func(d *directed) {
		d.answer("support", invitation.Decision{Address: ringing("ann", "ben"), CallerProfile: asRider, RelayOnly: true})
		out := d.dial("support")
		d.answer("support", invitation.Decision{Address: ringing("cat")})
		d.KillAll()
		d.startAll()
		in := d.accept(d.ann)
		d.wait(10 * time.Second)
		d.same("the call", fmt.Sprint(out.State(), in.State(), out.Peer(), in.PeerProfile()),
			fmt.Sprint(client.CallActive, client.CallActive, "ann", asRider))
	})
	runDirected(t, "the team takes one place", nil, func(d *directed) {
		d.answer("support", invitation.Decision{Address: ringing("ann", "ben"), Places: invitation.Places{Key: "k", Max: 1}})
		d.same("the first call", d.dial("support").State(), client.CallRinging)
		d.same("the rings", fmt.Sprint(len(d.ann.rings), len(d.ben.rings)), "1 1")
		_, err := d.alice.Call(d.t.Context(), "support", client.CallOptions{})
		d.same("the second call", causeOf(err), invitation.PlacesTaken)
	})
}

func TestAnAddressIsRefused(t *testing.T) {
	t.Parallel()
	runDirected(t, "without users", nil, func(d *directed) {
		d.answer("support", invitation.Decision{Address: ringing("foe", "rider")})
		d.expectRefusal("support", invitation.NobodyToRing)
		d.answer("support", invitation.Decision{Address: ringing("ann", "")})
		_, err := d.rider.Call(d.t.Context(), "support", client.CallOptions{})
		d.same("the error names the mistake", strings.Contains(fmt.Sprint(err), "the ring from may-invite is invalid"), true)
	})
	runDirected(t, "outside of a call to one callee", nil, func(d *directed) {
		d.same("an invitation", causeOf(d.rider.NewLocalInvitation("support").Send(d.t.Context())), invitation.IsAddress)
		_, err := d.rider.CallTeam(d.t.Context(), []invitation.User{"support"}, client.CallOptions{})
		d.same("a team", causeOf(err), invitation.IsAddress)
		d.answer("ann", invitation.Decision{})
		out := d.dial("ann")
		d.accept(d.ann)
		_, err = out.Add(d.t.Context(), "support", client.CallOptions{})
		d.same("an add", causeOf(err), invitation.IsAddress)
		d.same("ben's rings", len(d.ben.rings), 0)
		d.same("the attempts with a trace", strings.Count(d.why("rider"), "ADDRESS") > 0, true)
	})
}

// inbox has the messages of a node to a device that has no SDK.
type inbox chan protocol.Down

func (i inbox) Receive(down protocol.Down) { i <- down }
func (inbox) Lost(error)                   {}

// await returns the next message that matches.
func (i inbox) await(matches func(protocol.Down) bool) protocol.Down {
	for {
		if down := <-i; matches(down) {
			return down
		}
	}
}

// bare logs in without an SDK.
func (d *directed) bare(user invitation.User, device invitation.Device) (wire.Link, inbox) {
	in := make(inbox, 100)
	login := invitation.Login{User: user, Device: device, Profile: realProfile(user), ObeysRelayOnly: true}
	link, err := d.Nodes()[0].Dial(d.t.Context(), login, in)
	d.must(err)
	in.await(func(down protocol.Down) bool { return down.Welcome != nil })
	return wire.LinkOf(link), in
}

// grant dials the address from the rider's phone, whose app then starts again and has not followed the address.
func (d *directed) grant() *protocol.Address {
	d.must(d.rider.Close())
	link, in := d.bare("rider", "phone")
	send := &protocol.Call{Request: protocol.Send, RequestID: 1, Key: "k", Callee: "support", FollowsAddress: true}
	d.must(link.Say(protocol.Up{Call: send}))
	answer := in.await(func(down protocol.Down) bool { return down.Answer != nil }).Answer
	d.must(link.Close())
	d.rider = d.appOn(d.Nodes()[0], "rider", "phone") // the clocks of the other nodes differ
	return answer.Address
}

func (d *directed) useGrant(
	e *extension,
	a *protocol.Address,
	callee invitation.User,
	change func(*client.GroupInvitation),
) error {
	g := e.NewGroupInvitation(callee)
	d.must(errors.Join(g.SetKey(a.Group), inspect.SetGrant(g, a.Grant)))
	if change != nil {
		change(g)
	}
	return g.Send(d.t.Context())
}

func TestAGrantAllowsOnlyItsCall(t *testing.T) {
	t.Parallel()
	runDirected(t, "misuse", nil, func(d *directed) {
		d.answer("support", invitation.Decision{Address: ringing("ann", "ben"), Tag: tripTag})
		a := d.grant()
		forged := *a
		forged.Grant = a.Grant[:len(a.Grant)-4] + "AAAA"
		for name, err := range map[string]error{
			"another callee":  d.useGrant(d.rider, a, "cat", nil),
			"another user":    d.useGrant(d.ben, a, "ann", nil),
			"another device":  d.useGrant(d.app("rider", "tablet"), a, "ann", nil),
			"a changed grant": d.useGrant(d.rider, &forged, "ann", nil),
			"another team":    d.useGrant(d.rider, a, "ann", func(g *client.GroupInvitation) { _ = g.SetKey("mine") }),
			"a conference":    d.useGrant(d.rider, a, "ann", func(g *client.GroupInvitation) { _ = g.SetOpen() }),
			"with video":      d.useGrant(d.rider, a, "ann", func(g *client.GroupInvitation) { _ = g.SetVideo() }),
			"another channel": d.useGrant(d.rider, a, "ann", func(g *client.GroupInvitation) { _ = g.SetChannelID("x") }),
		} {
			d.same(name, causeOf(err), invitation.GrantInvalid)
		}
		d.must(d.useGrant(d.rider, a, "ann", nil))
		d.same("the id", d.ringing(d.ann).ID(), invitation.NewID("rider", "phone", wire.TeamKey(a.Group, "ann", 0)))
		d.wait(3 * time.Minute)
		d.same("too late", causeOf(d.useGrant(d.rider, a, "ben", nil)), invitation.GrantInvalid)
	})
	for name, request := range map[string]func(*protocol.Address) *apipb.EndCallsRequest{
		"tag": func(*protocol.Address) *apipb.EndCallsRequest {
			return &apipb.EndCallsRequest{User: "rider", Tag: tripTag}
		},
		"id": func(a *protocol.Address) *apipb.EndCallsRequest {
			return &apipb.EndCallsRequest{User: "rider", InvitationId: a.Group}
		},
	} {
		runDirected(t, "the back end ends the call by its "+name, nil, func(d *directed) {
			d.answer("support", invitation.Decision{Address: ringing("ann", "ben"), Tag: tripTag})
			a := d.grant()
			d.must(d.useGrant(d.rider, a, "ann", nil))
			in := d.ringing(d.ann)
			d.wait(time.Second)
			must(d.t, d.Nodes()[0], "CallService/EndCalls", request(a), new(apipb.EndCallsResponse))
			d.expectEnd(in, time.Second, invitation.CallNotAccepted)
			d.wait(20 * time.Second)
			d.same("a send with the earlier grant", causeOf(d.useGrant(d.rider, a, "ben", nil)), invitation.EndedByBackEnd)
			d.same("a new call", d.dial("support").State(), client.CallRinging)
		})
	}
}

func TestTheAPICallsAnAddress(t *testing.T) {
	t.Parallel()
	runDirected(t, "through a kill", nil, func(d *directed) {
		d.answer("support", invitation.Decision{Address: ringing("ann", "foe", "ben"), CallerProfile: asRider})
		request := &apipb.SendInvitationRequest{Caller: string(d.alice.User()), Callee: "support", Key: "k", Tag: tripTag}
		first, again := new(apipb.SendInvitationResponse), new(apipb.SendInvitationResponse)
		must(d.t, d.Nodes()[0], "InvitationService/SendInvitation", request, first)
		must(d.t, d.Nodes()[1], "InvitationService/SendInvitation", request, again)
		d.same("the repeat", again.GetGroup().GetKey(), first.GetGroup().GetKey())
		d.same("the questions", fmt.Sprint(d.questions()), "[call support meet ann meet ben meet foe]")
		d.same("the number of invitations", len(first.GetGroup().GetInvitations()), 2)
		in := d.ringing(d.ben)
		d.Kill("c")
		d.wait(15 * time.Second)
		d.must(in.Accept(d.t.Context(), ""))
		d.wait(10 * time.Second)
		accepted := d.backEnd.find(func(m events.Message) bool { return m.Data.Outcome == invitation.Accepted.String() })
		d.same("the event", fmt.Sprint(accepted.Callee, " ", accepted.Address, " ", accepted.CallerName, " ", accepted.Tag),
			"ben support Your rider "+tripTag)
	})
}

func (b *backEnd) find(is func(events.Message) bool) events.Data {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.taken, is); i >= 0 {
		return b.taken[i].Data
	}
	return events.Data{}
}

func TestNamesForOneCall(t *testing.T) {
	t.Parallel()
	named := invitation.Decision{CallerProfile: asRider, CalleeProfile: asDriver}
	runDirected(t, "on screens and in logs", nil, func(d *directed) {
		d.answer("ann", named)
		out := d.dial("ann")
		in := d.accept(d.ann)
		d.same("the screens", fmt.Sprint(out.PeerProfile(), in.PeerProfile()), fmt.Sprint(asDriver, asRider))
		d.expectRelay(false, out, in)
		out.HangUp("")
		d.same("the logs", fmt.Sprint(d.callLog(d.rider), d.callLog(d.ann)), "[ann Your driver true] [rider Your rider true]")
		d.answer("ann", invitation.Decision{})
		d.same("the next call", d.dial("ann").PeerProfile(), realProfile("ann"))
	})
	runDirected(t, "the callee is offline", nil, func(d *directed) {
		d.answer("cat", named)
		out := d.dial("cat")
		d.same("the screen", out.PeerProfile(), asDriver)
		d.expectEnd(out, time.Minute, invitation.CallNotAccepted)
		d.same("the log", fmt.Sprint(d.callLog(d.rider)), "[cat Your driver false]")
		missed, err := d.app("cat", "phone").MissedCalls(d.t.Context())
		d.must(err)
		d.same("the missed call", missed[0].CallerProfile, asRider)
	})
	for name, disturb := range map[string]func(*directed){
		"in a group":                 func(*directed) {},
		"in a group after a restart": func(d *directed) { d.restartAll(); d.wait(time.Minute) },
	} {
		runDirected(t, name, nil, func(d *directed) {
			d.answer("ann", invitation.Decision{CallerProfile: asRider, CalleeProfile: asDriver, RelayOnly: true})
			d.answer("ben", invitation.Decision{CalleeProfile: asHelper})
			out := d.dial("ann")
			in := d.accept(d.ann)
			out.ReportMedia(true)
			in.ReportMedia(true)
			d.wait(10 * time.Second)
			disturb(d)

			tablet := d.app("ann", "tablet")
			listed, err := tablet.OngoingCalls(d.t.Context())
			d.must(err)
			d.same("the list of calls", listed[0].PeerProfile, asRider)
			moved, err := tablet.Join(d.t.Context(), in.ID())
			d.must(err)
			d.wait(time.Second)
			go func() { _, _ = moved.Add(d.t.Context(), "ben", client.CallOptions{}) }()
			d.wait(time.Second)
			third := d.ringing(d.ben)
			d.same("the ring of the add", third.PeerProfile(), asDriver)
			d.same("the rider in that ring", profileOf(third, "rider").Name, asRider.Name)
			d.expectRelay(true, third)
			d.must(third.Accept(d.t.Context(), ""))
			d.wait(5 * time.Second)
			d.same(
				"what the rider sees",
				fmt.Sprint(profileOf(out, "ann"), profileOf(out, "ben")),
				fmt.Sprint(asDriver, asHelper),
			)
			d.same(
				"what the third sees",
				fmt.Sprint(profileOf(third, "rider"), profileOf(third, "ann")),
				fmt.Sprint(asRider, asDriver),
			)
			d.expectRelay(true, out, moved, third)
		})
	}
	runDirected(t, "a page is reloaded while the nodes restart", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{CallerProfile: asRider, CalleeProfile: asDriver, RelayOnly: true})
		out := d.dial("ann")
		in := d.accept(d.ann)
		out.ReportMedia(true)
		in.ReportMedia(true)
		d.wait(10 * time.Second)
		before, err := d.app("ann", "tablet").OngoingCalls(d.t.Context())
		d.must(err)
		d.KillAll()
		d.must(d.ann.Close())
		d.startAll()
		d.wait(10 * time.Second)
		link, reloaded := d.bare("ann", "phone")
		defer func() { d.must(link.Close()) }()
		d.must(link.Say(protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
			ID: in.ID(), LegID: 7, Side: invitation.Callee, Peer: "rider", Joinable: true, Replaces: before[0].LegID,
		}}}))
		view := reloaded.await(func(down protocol.Down) bool { return down.Talk != nil && down.Talk.View != nil }).Talk.View
		d.same("the joined call must use the relay", view.Joined.RelayOnly, true)
		d.wait(time.Second)
		listed, err := d.app("rider", "tablet").OngoingCalls(d.t.Context())
		d.must(err)
		d.same("the list of calls", listed[0].PeerProfile, asDriver)
	})
	runDirected(t, "the only user with an alias declines an add and joins later", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{})
		d.answer("ben", invitation.Decision{CalleeProfile: asHelper, RelayOnly: true})
		out, err := d.rider.CallOpen(d.t.Context(), []invitation.User{"ann"}, client.CallOptions{})
		d.must(err)
		atAnn := d.accept(d.ann)
		go func() { _, _ = atAnn.Add(d.t.Context(), "ben", client.CallOptions{}) }()
		d.wait(time.Second)
		d.ringing(d.ben).HangUp("")
		d.wait(10 * time.Second)
		late, err := d.ben.Join(d.t.Context(), atAnn.GroupID())
		d.must(err)
		d.wait(5 * time.Second)
		d.expectRelay(true, late)
		d.same("the guest", profileOf(out, "ben"), asHelper)
		_, err = d.app("ann", "tablet").Join(d.t.Context(), atAnn.GroupID())
		d.must(err)
		d.wait(5 * time.Second)
		d.same("a member without an alias after a move", profileOf(out, "ann"), realProfile("ann"))
	})
	runDirected(t, "in an open call", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{CallerProfile: asRider, CalleeProfile: asDriver, RelayOnly: true})
		d.answer("ben", invitation.Decision{CallerProfile: asRider, CalleeProfile: asHelper, RelayOnly: true})
		out, err := d.rider.CallOpen(d.t.Context(), []invitation.User{"ann", "ben"}, client.CallOptions{})
		d.must(err)
		atAnn := d.ringing(d.ann)
		d.same("the host in the ring", profileOf(atAnn, "rider").Name, asRider.Name)
		d.must(atAnn.Accept(d.t.Context(), ""))
		atBen := d.accept(d.ben)
		d.wait(5 * time.Second)
		d.same("the host in the call", profileOf(atBen, "rider"), asRider)
		id := atAnn.GroupID()
		atAnn.HangUp("")
		d.wait(5 * time.Second)
		back, err := d.ann.Join(d.t.Context(), id)
		d.must(err)
		d.wait(5 * time.Second)
		d.same("the member who has returned", profileOf(out, "ann"), asDriver)
		d.expectRelay(true, out, back, atBen)
	})
}

// olderApp is a carrier whose logins do not say that the app obeys a demand for the relay.
type olderApp struct{ client.Carrier }

func (o olderApp) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	login.ObeysRelayOnly = false
	return o.Carrier.Dial(ctx, login, to)
}

func TestACallThatDemandsTheRelay(t *testing.T) {
	t.Parallel()
	relayed := invitation.Decision{RelayOnly: true}
	runDirected(t, "without a relay", func(c *ringfleet.Config) { c.TURN = ice.Config{} }, func(d *directed) {
		d.answer("ann", relayed)
		d.expectRefusal("ann", invitation.NoRelay)
	})
	runDirected(t, "with apps that would ignore it", nil, func(d *directed) {
		d.answer("ann", relayed)
		_, err := d.appOn(olderApp{d.Cluster}, "rider", "old").Call(d.t.Context(), "ann", client.CallOptions{})
		d.same("the call from such an app", causeOf(err), invitation.RelayUnsupported)
		old := d.appOn(olderApp{d.Cluster}, "ann", "old")
		out := d.dial("ann")
		in := d.accept(d.ann)
		d.expectRelay(true, out, in)
		d.same("the rings of such an app", len(old.rings), 0)
		d.wait(5 * time.Second)
		_, err = old.Join(d.t.Context(), in.ID())
		d.same("a join by such an app", causeOf(err), invitation.RelayUnsupported)
	})
}

func TestAPushHasTheNameForItsCall(t *testing.T) {
	c := newPushCluster(t, session.Multi, func(c *ringfleet.Config) {
		c.Decide = func(context.Context, invitation.Question) (invitation.Decision, error) {
			return invitation.Decision{Allow: true, Address: ringing("bob", "carol"), CallerProfile: asRider}, nil
		}
	})
	android := c.put("android", pushmock.FCM)
	alice := testnode.Dial(t, c.nodes[0], client.Options{User: "alice", Profile: realProfile("alice")})
	out, err := alice.Call(t.Context(), "support", client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if p := c.mock.Wait(android, 1)[0].Payload; p.CallerName != asRider.Name || p.CallerPicture != asRider.Picture {
		t.Errorf("the push is %+v", p)
	}
	c.await("false true", func() string { // only carol cannot be reached
		return fmt.Sprint(out.Invitations()[0].CalleeOffline(), out.Invitations()[1].CalleeOffline())
	})
}

// expectDirected checks the names and the relay of the call between the rider and ann, as their other devices see it.
func (d *directed) expectDirected() {
	d.t.Helper()
	for user, want := range map[invitation.User]invitation.Profile{"rider": asDriver, "ann": asRider} {
		listed, err := d.app(user, "watch").OngoingCalls(d.t.Context())
		d.must(err)
		d.same("what "+string(user)+" sees", fmt.Sprint(listed[0].PeerProfile, listed[0].RelayOnly), fmt.Sprint(want, true))
	}
}

func TestADirectionOutlastsItsSources(t *testing.T) {
	t.Parallel()
	full := invitation.Decision{CallerProfile: asRider, CalleeProfile: asDriver, RelayOnly: true}
	for try := range 3 { // either home may be the one that asks
		key := "old"
		withKey := func(c *ringfleet.Config) { c.TicketKeys = keysOf(key) }
		runDirected(t, fmt.Sprint("no ticket is valid, try ", try), withKey, func(d *directed) {
			d.answer("ann", full)
			out := d.dial("ann")
			in := d.accept(d.ann)
			out.ReportMedia(true)
			in.ReportMedia(true)
			d.wait(10 * time.Second)
			key = "new"
			d.restartAll()
			d.wait(time.Minute)
			d.expectDirected()
		})
	}
	for name, second := range map[string]invitation.Decision{
		"directs nothing": {},
		"has other names": {CallerProfile: asHelper, CalleeProfile: asHelper},
	} {
		runDirected(t, "a ring is resumed with an answer that "+name, nil, func(d *directed) {
			d.answer("ann", full)
			d.must(errors.Join(d.ann.Close(), d.rider.Close()))
			d.ann = d.appOn(d.Nodes()[1], "ann", "phone")
			route := &roamer{fleet: d.fleet, node: "a"}
			d.rider = d.appOn(route, "rider", "phone")
			out := d.dial("ann")
			d.answer("ann", second)
			route.reconnectTo("c")
			d.Kill("a")
			d.wait(15 * time.Second)
			if second.CalleeProfile.Name == "" {
				d.same("the caller's screen", out.PeerProfile(), asDriver)
			}
			d.accept(d.ann)
			d.wait(5 * time.Second)
			d.expectDirected()
		})
	}
}

func TestMistakesAndLimitsOfDirections(t *testing.T) {
	t.Parallel()
	runDirected(t, "a name that cannot be shown", nil, func(d *directed) {
		for _, p := range []invitation.Profile{{Name: " "}, {Picture: "/rider.png"}} {
			d.answer("ann", invitation.Decision{CallerProfile: p})
			_, err := d.rider.Call(d.t.Context(), "ann", client.CallOptions{})
			d.same("the error names it", strings.Contains(fmt.Sprint(err), "from may-invite is invalid"), true)
		}
	})
	runDirected(t, "an add does not rename its caller", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{})
		d.answer("ben", invitation.Decision{CallerProfile: asRider})
		out := d.dial("ann")
		d.accept(d.ann)
		go func() { _, _ = out.Add(d.t.Context(), "ben", client.CallOptions{}) }()
		d.same("the caller", d.ringing(d.ben).PeerProfile(), realProfile("rider"))
	})
	runDirected(t, "the answer about a late entry into an open call demands the relay", nil, func(d *directed) {
		d.answer("ann", invitation.Decision{})
		d.answer("ben", invitation.Decision{CalleeProfile: asHelper}) // for this alias the node asks again
		_, err := d.rider.CallOpen(d.t.Context(), []invitation.User{"ann", "ben"}, client.CallOptions{})
		d.must(err)
		id := d.accept(d.ann).GroupID()
		d.ringing(d.ben).HangUp("")
		d.wait(10 * time.Second)
		d.answer("ben", invitation.Decision{RelayOnly: true})
		late, err := d.ben.Join(d.t.Context(), id)
		d.must(err)
		d.expectRelay(true, late)
	})
	runDirected(t, "a grant begins no ring after a minute", nil, func(d *directed) {
		a := d.grant()
		d.wait(time.Minute)
		d.same("the cause", causeOf(d.useGrant(d.rider, a, "ann", nil)), invitation.GrantInvalid)
	})
	runDirected(t, "a flood of calls to a large team", nil, func(d *directed) {
		team := ringing()
		for i := range invitation.MaxRing {
			team.Ring = append(team.Ring, invitation.User(fmt.Sprint("agent-", i)))
		}
		d.answer("support", invitation.Decision{Address: team})
		var causes []invitation.Cause
		for range 6 {
			causes = append(causes, causeOf(d.rider.NewLocalInvitation("support").Send(d.t.Context())))
		}
		d.same("the causes", fmt.Sprint(causes), "[ADDRESS ADDRESS ADDRESS ADDRESS ADDRESS_RATE ADDRESS_RATE]")
	})
	runDirected(t, "the API repeats a key that only the history knows", nil, func(d *directed) {
		request := &apipb.SendInvitationRequest{Caller: "rider", Callee: "support", Key: "k"}
		d.answer("support", invitation.Decision{Address: ringing("ann")})
		must(d.t, d.Nodes()[0], "InvitationService/SendInvitation", request, new(apipb.SendInvitationResponse))
		d.ringing(d.ann).HangUp("")
		d.wait(20 * time.Minute)
		d.answer("support", invitation.Decision{Address: ringing("ben")})
		failure := call(d.t, d.Nodes()[0], "InvitationService/SendInvitation", request, new(apipb.SendInvitationResponse))
		d.wait(time.Second)
		d.same("the error and ben's rings", fmt.Sprint(failure.Code != "", len(d.ben.rings)), "true 0")
	})
}

func TestEndCallsFindsAnAnsweredCall(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*directed){
		"at once":         func(*directed) {},
		"after a restart": func(d *directed) { d.restartAll(); d.wait(time.Minute) },
	} {
		for _, user := range []string{"rider", "ann"} {
			runDirected(t, "by the id of the question about its address, for "+user+", "+name, nil, func(d *directed) {
				out := d.dial("support")
				in := d.accept(d.ann)
				out.ReportMedia(true)
				in.ReportMedia(true)
				d.wait(10 * time.Second)
				disturb(d)
				request := &apipb.EndCallsRequest{User: user, InvitationId: d.asked[0].ID.String()}
				must(d.t, d.Nodes()[0], "CallService/EndCalls", request, new(apipb.EndCallsResponse))
				d.expectEnd(out, time.Second, invitation.CallHungUp)
				d.expectEnd(in, time.Second, invitation.CallHungUp)
			})
		}
		runDirected(t, "that has become a group and has moved, "+name, nil, func(d *directed) {
			d.answer("cat", invitation.Decision{})
			cat, out := d.app("cat", "phone"), d.dial("support")
			in := d.accept(d.ann)
			go func() { _, _ = in.Add(d.t.Context(), "cat", client.CallOptions{}) }()
			third := d.accept(cat)
			moved, err := d.app("rider", "tablet").Join(d.t.Context(), out.ID())
			d.must(err)
			for _, c := range []*client.Call{moved, in, third} {
				c.ReportMedia(true)
			}
			d.wait(10 * time.Minute)
			disturb(d)
			request := &apipb.EndCallsRequest{User: "rider", InvitationId: d.asked[0].ID.String()}
			must(d.t, d.Nodes()[0], "CallService/EndCalls", request, new(apipb.EndCallsResponse))
			d.expectEnd(third, time.Second, invitation.CallHungUp)
		})
		runDirected(t, "of the API by its caller, "+name, nil, func(d *directed) {
			d.answer("ann", invitation.Decision{})
			send := &apipb.SendInvitationRequest{Caller: "alarm", Callee: "ann", Key: "k", Tag: tripTag}
			must(d.t, d.Nodes()[0], "InvitationService/SendInvitation", send, new(apipb.SendInvitationResponse))
			in := d.accept(d.ann)
			in.ReportMedia(true)
			d.wait(10 * time.Minute)
			disturb(d)
			request := &apipb.EndCallsRequest{User: "alarm", Tag: tripTag}
			must(d.t, d.Nodes()[0], "CallService/EndCalls", request, new(apipb.EndCallsResponse))
			d.expectEnd(in, time.Second, invitation.CallHungUp)
		})
	}
}
