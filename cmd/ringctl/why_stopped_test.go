package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// helpDesk is a cluster of the nodes a and b on a fake clock. Its rules and limits follow from the users' names.
type helpDesk struct {
	*testnode.Cluster

	t *testing.T
}

func decideByName(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	switch {
	case q.Purpose == invitation.PurposeMeet:
	case strings.HasPrefix(string(q.Callee), "private"):
		return invitation.Decision{}, nil
	case q.Callee == "driver":
		return invitation.Decision{}, &invitation.Refusal{Cause: "TRIP_OVER", Message: "the trip has ended"}
	case q.Callee == "full":
		return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme"}}, nil
	case q.Callee == "broken":
		return invitation.Decision{}, errors.New("connection refused")
	}
	return invitation.Decision{Allow: true}, nil
}

func limitsByName(user invitation.User) invitation.Limits {
	return map[invitation.User]invitation.Limits{
		"hasty": {SendRate: 0.01, SendBurst: 1}, "insistent": {PairRate: 1}, "single": {MaxOutgoing: 1},
		"popular": {MaxIncoming: 1},
	}[user]
}

// withHelpDesk runs a test when the nodes have run for so long that no answer mentions their start.
func withHelpDesk(t *testing.T, history bool, config ringfleet.Config, test func(*testing.T, helpDesk)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		if config.Decide == nil {
			config.Decide = decideByName
		}
		config.API, config.Limits = new(ringfleet.APIConfig), limitsByName
		if history {
			config.Store, config.HistoryRetention = testdb.SQLite(t), 3*time.Hour
		}
		d := helpDesk{testnode.NewCluster(t, link.NetworkOptions{}), t}
		d.Config, d.Members = config, []string{"a", "b"}
		d.Start("a")
		d.Start("b")
		time.Sleep(61 * time.Minute)
		test(t, d)
	})
}

// dial connects a user to the node b over a WebSocket. Other users connect in the process.
func (d helpDesk) dial(user invitation.User) *client.Client {
	return testnode.Dial(d.t, &client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: d.Process("b").NetDial},
		client.Options{User: user, Device: "phone", Groups: true, OnCall: func(*client.Call) {}})
}

// call returns nil if the call was stopped.
func (d helpDesk) call(from *client.Client, to invitation.User) *client.Call {
	ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Second)
	defer cancel()
	call, err := from.Call(ctx, to, client.CallOptions{})
	if err != nil {
		return nil
	}
	return call
}

// why returns what ringctl why prints when it asks the node a.
func (d helpDesk) why(about string) string {
	d.t.Helper()
	var out bytes.Buffer
	c := apiClient{options: new(apiOptions), out: &out, diagnosis: d.Process("a").API()}
	if err := c.why(d.t.Context(), about, ""); err != nil {
		d.t.Fatal(err)
	}
	return out.String()
}

// wantWhy checks that each text is printed once.
func (d helpDesk) wantWhy(about string, texts ...string) string {
	d.t.Helper()
	out := d.why(about)
	for _, text := range texts {
		if strings.Count(out, text) != 1 {
			d.t.Errorf("why %s does not say %q once:\n%s", about, text, out)
		}
	}
	return out
}

func (d helpDesk) wantNone(about, text string) {
	d.t.Helper()
	if out := d.why(about); strings.Contains(out, text) {
		d.t.Errorf("why %s says %q:\n%s", about, text, out)
	}
}

func (d helpDesk) restart() {
	d.StopAll()
	d.Start("a")
	d.Start("b")
	time.Sleep(time.Minute)
}

const refusedByRule = "A rule stopped it (FORBIDDEN): may-invite refused it."

func TestWhyNamesWhatStoppedACall(t *testing.T) {
	withHelpDesk(t, true, ringfleet.Config{}, func(t *testing.T, d helpDesk) {
		ctx, api := t.Context(), d.Process("a").API()
		ann, hasty, insistent, single := d.dial("ann"), d.dial("hasty"), d.dial("insistent"), d.dial("single")
		for _, callee := range []invitation.User{"private", "driver", "full", "broken"} {
			d.call(ann, callee)
		}
		d.call(hasty, "first")
		d.call(hasty, "second")
		d.call(insistent, "often").HangUp("")
		time.Sleep(time.Second)
		d.call(insistent, "often")
		d.call(single, "first")
		d.call(single, "third")
		d.dial("popular")
		d.call(insistent, "popular")
		d.call(d.dial("late"), "popular")
		_, _ = api.SendInvitation(ctx, connect.NewRequest(&apipb.SendInvitationRequest{
			Caller: "clinic", Callee: "private-api", Key: "k1",
		}))

		talk := func(callee invitation.User, groups bool) *client.Call {
			testnode.Dial(t, d.Process("a"), client.Options{
				User: callee, Groups: groups, OnCall: func(c *client.Call) { _ = c.Accept(ctx, "") },
			})
			defer time.Sleep(2 * time.Second)
			return d.call(d.dial("desk-"+callee), callee)
		}
		modern, old := talk("modern", true), talk("old", false)
		_, _ = modern.Add(ctx, "private-add", client.CallOptions{})
		_ = modern.Transfer(ctx, "private-transfer", client.CallOptions{})
		_ = old.Transfer(ctx, "doctor", client.CallOptions{})
		_, _ = api.AddMember(ctx, connect.NewRequest(&apipb.AddMemberRequest{
			User: "old", CallId: old.ID().String(), Member: "nurse", Key: "k2",
		}))

		const noGroups = "A rule stopped it (GROUPS_UNSUPPORTED): an app in the call does not know group calls."
		cases := [][3]string{
			{"private", refusedByRule, "ann tried to call private from the device phone."},
			{"driver", `A rule stopped it (TRIP_OVER): may-invite refused it with "the trip has ended".`, "ann tried"},
			{
				"full", "Full places stopped it (PLACES_TAKEN): all places that may-invite allows for such calls were taken.",
				"ann tried",
			},
			{
				"broken", "A failing back end stopped it (HOOK_UNDECIDED): may-invite failed or was too late, " +
					"or its places could not be counted; the node's log has the error.", "The caller was told to try again later.",
			},
			{"second", "A limit stopped it (SEND_RATE): the caller sent invitations too fast.", "hasty tried"},
			{
				"often", "A limit stopped it (PAIR_RATE): the caller had called this callee too often in a minute.",
				"insistent tried",
			},
			{
				"third", "A limit stopped it (OUTGOING_LIMIT): the caller had too many live outgoing invitations.",
				"single tried",
			},
			{
				"popular", "A limit stopped it (INCOMING_LIMIT): the callee had too many live incoming invitations, " +
					"from all callers or from this caller.", "late tried",
			},
			{"private-api", refusedByRule, "clinic tried to call private-api through a back end."},
			{"private-add", refusedByRule, "desk-modern tried to add private-add to a call from the device phone."},
			{"private-transfer", refusedByRule, "desk-modern tried to transfer a call to private-transfer from the device"},
			{"doctor", noGroups, "desk-old tried to transfer a call to doctor from the device phone."},
			{"nurse", noGroups, "old tried to add nurse to a call through a back end."},
		}
		for _, restarted := range []bool{false, true} {
			for _, c := range cases {
				out := d.wantWhy(c[0], "Stopped calls to this user:", c[1], c[2])
				line := regexp.MustCompile(`(?m)^(\S+): ` + regexp.QuoteMeta(c[1]) + `$`).FindStringSubmatch(out)
				if line == nil || strings.Contains(out, "no record of") || strings.Contains(out, "incomplete") != restarted {
					t.Fatalf("why %s, restarted %v:\n%s", c[0], restarted, out)
				}
				d.wantWhy(line[1], c[1], c[2])
				if !restarted {
					t.Logf("ringctl why %s: %s", c[0], line[0])
				}
			}
			d.wantWhy("ann", "Stopped calls from this user:", "TRIP_OVER", "PLACES_TAKEN", "HOOK_UNDECIDED", refusedByRule)
			if !restarted {
				d.restart()
			}
		}

		history, err := d.Process("a").API().ListHistory(ctx, connect.NewRequest(&apipb.ListHistoryRequest{User: "ann"}))
		if err != nil || len(history.Msg.GetRecords()) != 0 {
			t.Errorf("the history of stopped calls is %v, %v", history, err)
		}
		if log, err := d.dial("driver").RecentCalls(ctx, ""); err != nil || len(log.Calls) != 0 {
			t.Errorf("the call log has %v, %v", log, err)
		}
		time.Sleep(3 * time.Hour)
		d.wantNone("ann", "stopped it")
	})
}

func TestWhyForgetsErasedUsers(t *testing.T) {
	for _, history := range []bool{false, true} {
		withHelpDesk(t, history, ringfleet.Config{}, func(t *testing.T, d helpDesk) {
			ann, eve := d.dial("ann"), d.dial("eve")
			d.call(ann, "private")
			d.call(eve, "driver")
			time.Sleep(5 * time.Second)
			d.call(eve, "private")
			d.call(ann, "private-2")
			for _, user := range []string{"ann", "driver"} {
				_, err := d.Process("a").API().EraseUser(t.Context(), connect.NewRequest(&apipb.EraseUserRequest{User: user}))
				if err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(5 * time.Second)
			d.wantWhy("private", "tried", "eve tried")
			d.wantWhy("eve", "tried", "to call private")
			d.wantNone("private-2", "tried")
		})
	}
}

func TestWhySaysWhatItMayLack(t *testing.T) {
	withHelpDesk(t, false, ringfleet.Config{}, func(_ *testing.T, d helpDesk) {
		ann := d.dial("ann")
		d.call(ann, "private")
		d.wantWhy("private", refusedByRule)
		d.wantNone("private", "incomplete")
		d.restart()
		d.wantWhy("private", "There is no record", "these nodes have started in the last hour: a, b.")
		d.Cut("b")
		d.wantWhy("private", "these nodes, which did not answer: b.")
	})
	withHelpDesk(t, true, ringfleet.Config{}, func(t *testing.T, d helpDesk) {
		if err := d.Config.Store.Close(); err != nil {
			t.Fatal(err)
		}
		d.call(d.dial("ann"), "private")
		time.Sleep(5 * time.Second)
		d.wantWhy("private", refusedByRule, "the store did not answer", "cannot write their stopped calls and pushes")
	})
}

func TestWhySaysThatAFloodWasDropped(t *testing.T) {
	withHelpDesk(t, true, ringfleet.Config{}, func(_ *testing.T, d helpDesk) {
		eve := d.dial("eve")
		for i := range 21 {
			d.call(eve, invitation.User(fmt.Sprint("private-", i)))
		}
		d.call(d.dial("ann"), "private")
		d.restart()
		const dropped = "the nodes have dropped traces"
		d.wantWhy("eve", dropped, "lacks earlier stopped calls")
		d.wantWhy("private-20", dropped, "There is no record")
		d.wantWhy("private", refusedByRule)
		d.wantNone("private", dropped)
	})
}

func TestWhyShowsARejectedTryWithItsCall(t *testing.T) {
	var questions atomic.Int32
	failTwice := func(context.Context, invitation.Question) (invitation.Decision, error) {
		if questions.Add(1) <= 2 {
			return invitation.Decision{}, errors.New("connection refused")
		}
		return invitation.Decision{Allow: true}, nil
	}
	withHelpDesk(t, false, ringfleet.Config{Decide: failTwice}, func(t *testing.T, d helpDesk) {
		d.dial("bob")
		if _, err := d.dial("ann").Call(t.Context(), "bob", client.CallOptions{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		d.wantWhy("bob", "It is ringing.", "One try was rejected. A failing back end")
		d.wantNone("bob", "Stopped calls")
	})
}

// acceptingProvider is a push store with a provider that accepts each push without a socket.
type acceptingProvider struct{ *pushmock.Store }

func (p acceptingProvider) OpenProvider(push.App) (provider.Provider, error)   { return p, nil }
func (acceptingProvider) Check(r push.Registration) (push.Registration, error) { return r, nil }
func (acceptingProvider) Host(push.Registration) string                        { return "push.example" }
func (acceptingProvider) Close()                                               {}

func (acceptingProvider) Send(context.Context, push.Registration, push.Payload) provider.Verdict {
	return provider.Verdict{Action: provider.Delivered, Status: 200}
}

func TestWhyTellsAnOfflinePhoneFromASilentApp(t *testing.T) {
	mock, store := pushmock.Start(t), acceptingProvider{new(pushmock.Store)}
	config := ringfleet.Config{
		Events: events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
		Push:   push.Config{Apps: []push.App{mock.App(pushmock.Alert)}, Store: store},
	}
	withHelpDesk(t, true, config, func(t *testing.T, d helpDesk) {
		r := mock.NewRegistration(pushmock.Alert)
		r.User, r.Device, r.Registered = "pushed", "iphone", time.Now()
		if err := store.PutRegistration(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		for _, user := range []invitation.User{"silent", "silent-2"} {
			login := invitation.Login{User: user, Device: "phone"}
			if _, err := d.Process("a").Dial(t.Context(), login, deaf{}); err != nil {
				t.Fatal(err)
			}
		}
		ann := d.dial("ann")
		for _, callee := range []invitation.User{"pushed", "away", "silent"} {
			d.call(ann, callee)
		}
		for _, callee := range []invitation.User{"away-2", "silent-2"} {
			call := d.call(ann, callee)
			time.Sleep(5 * time.Second)
			call.HangUp("")
		}
		d.wantWhy("away", "It does not ring yet. The user is offline.")
		d.wantWhy("silent", "It does not ring yet. No app has acknowledged it.")
		time.Sleep(time.Minute)
		d.restart()

		const offline = "It did not ring. The user was offline: no device connected in time. "
		d.wantWhy("pushed", offline+"A provider accepted the push", `Push "ring" to the device iphone`)
		d.wantWhy("away", offline+`Push "ring": The user has no device that is registered for pushes.`)
		d.wantWhy("silent", "It did not ring. A device was connected, but its app did not acknowledge the call.")
		d.wantWhy("away-2", "There is no record that it rang. The caller or the back end canceled.")
		d.wantWhy("silent-2", "It did not ring. A device was connected, but its app had not acknowledged the call.")
		d.wantNone("silent-2", "Stopped calls")
	})
}

// deaf is an app that ignores all that it receives.
type deaf struct{}

func (deaf) Receive(protocol.Down) {}
func (deaf) Lost(error)            {}
