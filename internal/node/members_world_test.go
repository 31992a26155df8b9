package node_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// meeting is a cluster with a LiveKit server, in which ann has been talking to ben for 10 s. ann and dan are on node a,
// ben on b, and cat on c. May-invite keeps eve out of ben's calls.
type meeting struct {
	*lasting
	liveKit *fakeLiveKit
	apps    map[invitation.User]*roamer
	legs    map[invitation.User]*client.Call
	id      string

	// The mutex `hook` guards these fields.
	questions []invitation.Question
	limits    map[invitation.User]invitation.Decision // the limits in the answers about a callee
	failing   bool                                    // questions with Entering get no answer
	refused   invitation.User                         // each question about this callee is refused
}

func runMeeting(t *testing.T, name string, test func(*meeting)) {
	m := &meeting{
		liveKit: &fakeLiveKit{rooms: map[string][]string{}},
		apps:    map[invitation.User]*roamer{}, legs: map[invitation.User]*client.Call{},
	}
	adjust := func(c *ringfleet.Config) {
		c.WallClock, c.LiveKit = nil, &ringfleet.LiveKitConfig{
			URL: "wss://livekit.invalid", Key: liveKitKey, Secret: liveKitSecret, Client: &http.Client{Transport: m.liveKit},
		}
		c.Decide = func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			isBen := func(o invitation.Member) bool { return o.User == "ben" }
			withBen := q.Call != nil && slices.ContainsFunc(q.Call.Members, isBen)
			m.hook.Lock()
			defer m.hook.Unlock()
			m.questions = append(m.questions, q)
			if q.Entering && m.failing {
				return invitation.Decision{}, errors.New("the back end is down")
			}
			d := m.limits[q.Callee]
			d.Allow = q.Callee != "eve" || !withBen
			d.Allow = d.Allow && q.Callee != m.refused
			return d, nil
		}
	}
	runLasting(t, name, adjust, func(w *lasting) {
		m.lasting = w
		for user, node := range map[invitation.User]string{"ann": "a", "ben": "b", "cat": "c", "dan": "a"} {
			m.open(user, node)
		}
		m.begin("ann", "ben")
		test(m)
	})
}

func (m *meeting) open(user invitation.User, node string) {
	r := &roamer{fleet: m.fleet, node: node, rings: make(chan *client.Call, 1)}
	r.Client = testnode.Dial(m.t, r, client.Options{
		User: user, Device: "phone", Groups: true, OnCall: func(c *client.Call) { r.rings <- c },
	})
	m.apps[user] = r
}

// restart replaces a user's app with one that can make queries, which the link of a roamer cannot.
func (m *meeting) restart(user invitation.User) *client.Client {
	return testnode.Dial(m.t, m.Nodes()[0], client.Options{User: user, Device: "phone", Groups: true})
}

func (m *meeting) begin(caller, callee invitation.User) {
	m.t.Helper()
	c, err := m.apps[caller].Call(m.t.Context(), callee, client.CallOptions{ChannelID: "ward"})
	m.must(err)
	m.accept(callee)
	m.legs[caller], m.id = c, c.ID().String()
}

func (m *meeting) ringing(user invitation.User) *client.Call {
	m.t.Helper()
	select {
	case m.legs[user] = <-m.apps[user].rings:
	case <-time.After(time.Minute):
		m.t.Fatalf("%s does not ring", user)
	}
	return m.legs[user]
}

// accept returns 10 s after the answer.
func (m *meeting) accept(user invitation.User) {
	m.t.Helper()
	m.must(m.ringing(user).Accept(m.t.Context(), ""))
	m.wait(10 * time.Second)
}

func (m *meeting) hangUp(user invitation.User) {
	m.legs[user].HangUp("")
	m.wait(10 * time.Second)
}

// add returns the id of the invitation. want is the code of the error.
func (m *meeting) add(user, member invitation.User, key, want string) string {
	m.t.Helper()
	var out apipb.AddMemberResponse
	r := &apipb.AddMemberRequest{User: string(user), CallId: m.id, Member: string(member), Key: key}
	if f := call(m.t, m.Nodes()[0], "MemberService/AddMember", r, &out); f.Code != want {
		m.t.Fatalf("adding %s: got %+v, want %q", member, f, want)
	}
	return out.GetInvitation().GetId()
}

func (m *meeting) remove(user, member, want string) {
	m.t.Helper()
	r := &apipb.RemoveMemberRequest{User: user, CallId: m.id, Member: member, Text: "out"}
	if f := call(m.t, m.Nodes()[0], "MemberService/RemoveMember", r, new(apipb.RemoveMemberResponse)); f.Code != want {
		m.t.Fatalf("removing %s: got %+v, want %q", member, f, want)
	}
}

func (m *meeting) same(what, got, want string) {
	m.t.Helper()
	if got != want {
		m.t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

// expectMembers asks with the id of the user's own invitation, and returns the room.
func (m *meeting) expectMembers(user invitation.User, want string) string {
	m.t.Helper()
	var out apipb.ListMembersResponse
	r := &apipb.ListMembersRequest{User: string(user), CallId: m.legs[user].ID().UUID()}
	must(m.t, m.Nodes()[0], "MemberService/ListMembers", r, &out)
	var list []string
	for _, o := range out.GetMembers() {
		text := fmt.Sprint(o.GetUser(), ":", invitation.MemberState(o.GetState()))
		list = append(list, strings.TrimSuffix(text, ":connected"))
	}
	m.same("the members", out.GetCallId()+" "+strings.Join(list, " "), m.id+" "+want)
	return out.GetRoom()
}

// expectEvents checks the events of the call itself, sorted, and without repetitions of an id.
func (m *meeting) expectEvents(want ...string) {
	m.t.Helper()
	m.backEnd.mu.Lock()
	defer m.backEnd.mu.Unlock()
	var list, ids []string
	for _, e := range m.backEnd.taken {
		if d := e.Data; d.CallID == m.id && d.Invitation == m.id && !slices.Contains(ids, e.ID) {
			text := strings.TrimSpace(d.Member + " " + strings.TrimPrefix(e.Type, "com.ringfleet.invitation."))
			if d.TalkMs != nil {
				text += fmt.Sprintf(" %d by %s", (*d.TalkMs+500)/1000, d.EndedBy)
			}
			list, ids = append(list, text), append(ids, e.ID)
		}
	}
	slices.Sort(list)
	m.same("the events", strings.Join(list, "; "), strings.Join(want, "; "))
}

// expectRecords checks the talk times of a user's records, for the device and in the API.
func (m *meeting) expectRecords(user invitation.User, want string) {
	m.t.Helper()
	page, err := m.restart(user).RecentCalls(m.t.Context(), "")
	m.must(err)
	var history apipb.ListHistoryResponse
	must(m.t, m.Nodes()[0], "HistoryService/ListHistory", &apipb.ListHistoryRequest{User: string(user)}, &history)
	var recent, listed []time.Duration
	for _, c := range page.Calls {
		recent = append(recent, c.Talk.Round(time.Second))
	}
	for _, r := range history.GetRecords() {
		listed = append(listed, (time.Duration(r.GetCall().GetTalkMs()) * time.Millisecond).Round(time.Second))
	}
	m.same("the records of "+string(user), fmt.Sprint(recent, listed), want+" "+want)
}
