package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// inMemory is an http.RoundTripper to a handler of this process. The response can be read while the handler writes it.
type inMemory struct{ handler http.Handler }

// RoundTrip implements http.RoundTripper.
func (m inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	read, write := io.Pipe()
	w := &pipeWriter{header: http.Header{}, body: write, began: make(chan struct{})}
	go func() {
		m.handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		_ = write.Close()
	}()
	context.AfterFunc(r.Context(), func() { _ = read.Close() }) // what is written then is lost
	<-w.began
	return &http.Response{
		StatusCode: w.status, Header: w.header, Body: read, Request: r, Proto: "HTTP/2.0", ProtoMajor: 2,
	}, nil
}

type pipeWriter struct {
	header http.Header
	body   io.Writer
	status int
	began  chan struct{}
}

func (w *pipeWriter) Header() http.Header { return w.header }

func (w *pipeWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status, w.header = status, w.header.Clone()
		close(w.began)
	}
}

func (w *pipeWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(p)
}

func (w *pipeWriter) Flush() { w.WriteHeader(http.StatusOK) }

// clusterClient returns a client of a node's API.
func clusterClient(node *ringfleet.Node) apipbconnect.ClusterServiceClient {
	return apipbconnect.NewClusterServiceClient(&http.Client{Transport: inMemory{node.APIHandler()}}, "http://localhost")
}

// TestAPIWhileANodeDies queries users and invitations of a node that is killed. Until the others have taken over, the
// answer may be a retryable UNAVAILABLE. It is never a wrong answer.
func TestAPIWhileANodeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		ringing := make(chan *client.RemoteInvitation, 1)
		callee := dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		caller := dial(t, a, client.Options{User: alice, Device: "cell"})
		local := caller.NewLocalInvitation(bob)
		if err := local.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-ringing
		f.Kill("b")
		unavailable := 0
		for range 60 {
			out, user := new(apipb.GetInvitationResponse), new(apipb.GetUserResponse)
			fail := call(t, a, "InvitationService/GetInvitation", &apipb.GetInvitationRequest{
				InvitationId: local.ID().String(),
			}, out)
			switch {
			case fail.Code == "unavailable" && fail.Details[0].Debug.Retryable:
				unavailable++
			case fail.Code != "" || out.GetInvitation().GetStage() != apipb.Stage_STAGE_RINGING:
				t.Errorf("the ringing invitation is reported as %v, %+v", out, fail)
			}
			fail = call(t, a, "UserService/GetUser", &apipb.GetUserRequest{User: string(alice)}, user)
			if fail.Code == "" && len(user.GetUser().GetDevices()) != 1 || fail.Code != "" && fail.Code != "unavailable" {
				t.Errorf("the API returns the caller, who is logged in, as %v, %+v", user, fail)
			}
			time.Sleep(250 * time.Millisecond)
		}
		if got := lookUp(t, a, local.ID().String()); got.GetStage() != apipb.Stage_STAGE_RINGING {
			t.Errorf("in the end the API returns %v", got)
		}
		if userNow(t, a, alice).GetNode() == "b" {
			t.Error("nobody has taken over: the test kills nobody")
		}
		t.Logf("unavailable: %d of 60 answers", unavailable)
		_, _ = caller.Close(), callee.Close()
		f.StopAll()
	})
}

// TestAPIWhileAnInvitationIsRecovered kills the caller's node together with the caller's device. As long as it is
// unknown whether that device has confirmed the accept, neither the API nor the link of a woken phone returns a status
// for the invitation.
func TestAPIWhileAnInvitationIsRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a, b := f.Start("a"), f.Start("b")
		f.Start("c")
		time.Sleep(10 * time.Second)
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		ringing := make(chan *client.RemoteInvitation, 1)
		callee := dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		local := dial(t, b, client.Options{User: alice, Device: "cell"}).NewLocalInvitation(bob)
		if err := local.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-ringing
		f.Kill("b")
		time.Sleep(10 * time.Second) // until the others have taken over from b
		ask := &apipb.GetInvitationRequest{InvitationId: local.ID().String()}
		if fail := call(t, a, "InvitationService/GetInvitation", ask,
			new(apipb.GetInvitationResponse)); fail.Code != "unavailable" {
			t.Errorf("an invitation that is being recovered gives the error %+v", fail)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if v, err := a.InvitationStatus(ctx, local.ID()); !errors.Is(err, ringfleet.ErrStatusUnknown) ||
			!errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("it stands as %+v, %v", v, err)
		}
		refused := 0 // concurrent queries are bounded, which leaves room for other requests
		answers := make(chan error)
		for range 1_500 {
			go func() {
				limited, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				_, err := a.InvitationStatus(limited, local.ID())
				answers <- err
			}()
		}
		for range 1_500 {
			switch err := <-answers; {
			case !errors.Is(err, ringfleet.ErrStatusUnknown):
				t.Fatalf("one of many questions: %v", err)
			case !errors.Is(err, context.DeadlineExceeded):
				refused++
			}
		}
		if refused != 1_500-1_024 {
			t.Errorf("%d of 1,500 questions at once were refused at once, want those above 1,024", refused)
		}
		time.Sleep(invitation.DefaultTimers.Grace)
		if got := lookUp(t, a, local.ID().String()); got.GetStage() != apipb.Stage_STAGE_ENDED || got.GetReason() == 0 {
			t.Errorf("in the end the API returns %v", got)
		}
		if v, err := a.InvitationStatus(t.Context(), local.ID()); err != nil || v.Valid || v.State != "ENDED" {
			t.Errorf("in the end it stands as %+v, %v", v, err)
		}
		_ = callee.Close()
		f.StopAll()
	})
}

// outcomesOf returns the ids of a user's last invitations, the newest first.
func outcomesOf(t *testing.T, node *ringfleet.Node, user invitation.User) []string {
	t.Helper()
	out := new(apipb.ListUserOutcomesResponse)
	must(t, node, "UserService/ListUserOutcomes", &apipb.ListUserOutcomesRequest{User: string(user), PageSize: 100}, out)
	var ids []string
	for _, o := range out.GetOutcomes() {
		ids = append(ids, o.GetInvitation().GetId())
	}
	return ids
}

// TestHistoryMoves: the outcomes of users survive when a node joins, when each node is drained, and when one is killed,
// even if the killed node owns both users of a call.
func TestHistoryMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a := f.Start("a")
		f.Start("b")
		time.Sleep(10 * time.Second)
		users := []invitation.User{"u1", "u2", "u3", "u4", "u5", "u6", "u7", "u8"}
		clients := map[invitation.User]*client.Client{}
		for _, user := range users {
			clients[user] = dial(t, f, client.Options{
				User: user, Device: "d", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					go func() { _ = r.Refuse(context.Background(), "") }()
				},
			})
		}
		for _, caller := range users {
			for _, callee := range users {
				if caller == callee {
					continue
				}
				c := clients[caller].NewLocalInvitation(callee)
				if err := c.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				_ = c.Wait(t.Context())
				time.Sleep(10 * time.Millisecond)
			}
		}
		time.Sleep(time.Second)
		want := map[invitation.User][]string{}
		for _, user := range users {
			if want[user] = outcomesOf(t, a, user); len(want[user]) != 2*(len(users)-1) {
				t.Fatalf("%s has %d outcomes", user, len(want[user]))
			}
		}
		check := func(when string) {
			t.Helper()
			for _, user := range users {
				if got := outcomesOf(t, f.Nodes()[0], user); !slices.Equal(got, want[user]) {
					t.Errorf("%s: %s has %d outcomes, or another order", when, user, len(got))
				}
				if got := lookUp(t, f.Nodes()[0], want[user][0]); got.GetOutcome() != apipb.Outcome_OUTCOME_REFUSED ||
					got.GetEndedTimeMs() == 0 {
					t.Errorf("%s: the last of %s is %v", when, user, got)
				}
			}
		}
		f.Start("c")
		time.Sleep(10 * time.Second)
		check("after c has joined")
		for _, name := range []string{"a", "b"} {
			f.Stop(name)
			time.Sleep(10 * time.Second)
			check("after " + name + " was drained")
			f.Start(name)
			time.Sleep(10 * time.Second)
		}
		check("after they have come back")
		onKilled := 0
		for _, user := range users {
			if userNow(t, f.Nodes()[0], user).GetNode() == "c" {
				onKilled++
			}
		}
		if onKilled < 2 {
			t.Error("no call has both of its users on the node that is killed")
		}
		f.Kill("c")
		time.Sleep(20 * time.Second)
		check("after c was lost")
		for _, c := range clients {
			_ = c.Close()
		}
		f.StopAll()
	})
}

// TestAPIDrains drains a node through the API of another node, while the drained node makes a call on behalf of a user.
// WatchCluster shows the drain, the call is accepted, and devices connect to other nodes.
func TestAPIDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		ringing := make(chan *client.RemoteInvitation, 1)
		callee := dial(t, f, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		sent, fail := send(t, a, &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: string(bob)})
		if fail.Code != "" {
			t.Fatal(fail)
		}
		remote := <-ringing
		ctx, cancel := context.WithCancel(t.Context())
		watch, err := clusterClient(a).WatchCluster(ctx, connect.NewRequest(&apipb.WatchClusterRequest{}))
		if err != nil {
			t.Fatal(err)
		}
		must(t, a, "ClusterService/DrainNode", &apipb.DrainNodeRequest{Node: "b"}, new(apipb.DrainNodeResponse))
		for {
			if !watch.Receive() {
				t.Fatal(watch.Err())
			}
			if m := watch.Msg().GetCluster().GetMembers()[1]; m.GetLifecycle() == apipb.Lifecycle_LIFECYCLE_DRAINING {
				if m.GetName() != "b" || m.GetShards() != 0 {
					t.Errorf("the drained node is reported as %v", m)
				}
				break
			}
		}
		cancel()
		time.Sleep(5 * time.Second)
		must(t, a, "ClusterService/DrainNode", &apipb.DrainNodeRequest{Node: "b"}, new(apipb.DrainNodeResponse)) // no error
		node := new(apipb.GetNodeResponse)
		must(t, a, "ClusterService/GetNode", &apipb.GetNodeRequest{Node: "b"}, node)
		if n := node.GetNode(); n.GetReady() || n.GetShardsHeld() != 0 || n.GetSessions() != 0 {
			t.Errorf("the drained node says %v", n)
		}
		if got := lookUp(t, a, sent.GetId()); got.GetStage() != apipb.Stage_STAGE_RINGING {
			t.Errorf("the call goes on as %v", got)
		}
		if second, fail := send(t, a, &apipb.SendInvitationRequest{
			Caller: string(alice), Key: "k2", Callee: "carol",
		}); fail.Code != "" {
			t.Errorf("a second call: %v, %+v", second, fail)
		}
		if err := remote.Accept(t.Context(), "yes"); err != nil {
			t.Fatal(err)
		}
		<-remote.Done()
		time.Sleep(time.Second)
		if got := lookUp(t, a, sent.GetId()); remote.State() != invitation.RemoteAccepted ||
			got.GetOutcome() != apipb.Outcome_OUTCOME_ACCEPTED {
			t.Errorf("it ended as %v for the callee, and is reported as %v", remote.State(), got)
		}
		if fail := call(t, a, "ClusterService/DrainNode", &apipb.DrainNodeRequest{Node: "nobody"},
			new(apipb.DrainNodeResponse)); fail.Code != "not_found" {
			t.Errorf("drained a node that is not there: %+v", fail)
		}
		must(t, a, "ClusterService/DrainNode", &apipb.DrainNodeRequest{Node: "a"}, new(apipb.DrainNodeResponse))
		time.Sleep(5 * time.Second)
		if fail := call(t, a, "ClusterService/DrainNode", &apipb.DrainNodeRequest{Node: "c"},
			new(apipb.DrainNodeResponse)); fail.Code != "failed_precondition" {
			t.Errorf("drained the last node: %+v", fail)
		}
		_ = callee.Close()
		f.StopAll()
	})
}

// TestAPISendsFromANodeThatDies kills the node that makes a call on behalf of a user. A repeated send with the same
// key, to another node, returns the same invitation and does not ring again. The invitation expires in time, for the
// callee and in the API. After that the API can make further calls for the user.
func TestAPISendsFromANodeThatDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		ringing := make(chan *client.RemoteInvitation, 10)
		callee := dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		request := &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: string(bob)}
		sent, fail := send(t, a, request)
		if fail.Code != "" {
			t.Fatal(fail)
		}
		remote, began := <-ringing, time.Now()
		f.Kill("b")
		var again *apipb.Invitation
		for {
			if again, fail = send(t, a, request); fail.Code == "" {
				break
			}
			if fail.Code != "unavailable" {
				t.Fatalf("sent again: %+v", fail)
			}
			time.Sleep(time.Second)
		}
		if again.GetId() != sent.GetId() {
			t.Errorf("sent again it is %s, was %s", again.GetId(), sent.GetId())
		}
		<-remote.Done()
		if took := time.Since(began); took.Round(time.Second) != invitation.DefaultTimers.Expire {
			t.Errorf("it went on for %v", took)
		}
		time.Sleep(time.Second)
		got := lookUp(t, a, sent.GetId())
		if got.GetStage() != apipb.Stage_STAGE_ENDED || got.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED ||
			remote.State() == invitation.RemoteAccepted {
			t.Errorf("it ended as %v, for the callee as %v", got, remote.State())
		}
		if len(ringing) != 0 {
			t.Error("it rang twice")
		}
		request.Key = "k2"
		for range 60 { // the caller's session may learn of it a little later than the callee's
			if _, fail = send(t, a, request); fail.Code != "unavailable" {
				break
			}
			time.Sleep(time.Second)
		}
		if fail.Code != "" {
			t.Fatalf("another call: %+v", fail)
		}
		next := <-ringing
		if err := next.Accept(t.Context(), "yes"); err != nil {
			t.Error(err)
		}
		<-next.Done()
		if next.State() != invitation.RemoteAccepted {
			t.Errorf("another call ended as %v", next.State())
		}
		_ = callee.Close()
		f.StopAll()
	})
}

// receivedBy returns how many messages a node has received from others.
func receivedBy(t *testing.T, node *ringfleet.Node) int {
	t.Helper()
	return metricOf(t, node, `ringfleet_router_messages_total{result="received"}`)
}

// metricOf returns the value of a node's metric, which is given with its labels.
func metricOf(t *testing.T, node *ringfleet.Node, metric string) int {
	t.Helper()
	recorder := httptest.NewRecorder()
	node.AdminHandler().ServeHTTP(
		recorder,
		testnode.LocalRequest(context.Background(), http.MethodGet, "/metrics", http.NoBody),
	)
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(metric) + ` (\d+)$`).FindStringSubmatch(recorder.Body.String())
	if line == nil {
		t.Fatalf("the node has no metric %s", metric)
	}
	n, err := strconv.Atoi(line[1])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestOutcomesOfManyCallsGoTogether: a busy cluster needs few messages for the outcomes.
func TestOutcomesOfManyCallsGoTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		a, c := nodes[0], nodes[2]
		alice := userOn(t, a, "c")
		bob := userOn(t, a, "c", alice)
		dial(t, a, client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) {
			go func() { _ = r.Refuse(context.Background(), "") }()
		}})
		caller := dial(t, a, client.Options{User: alice})
		time.Sleep(time.Second)
		before := receivedBy(t, c)
		const calls = 20
		var local *client.LocalInvitation
		for range calls {
			local = caller.NewLocalInvitation(bob)
			if err := local.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			_ = local.Wait(t.Context())
			time.Sleep(time.Millisecond)
		}
		asked := time.Now()
		if got := lookUp(t, c, local.ID().String()); got.GetOutcome() != apipb.Outcome_OUTCOME_REFUSED ||
			time.Since(asked) > time.Second/2 {
			t.Errorf("how the last one ended is found after %v: %v", time.Since(asked), got)
		}
		time.Sleep(time.Second)
		if n := len(outcomesOf(t, c, alice)); n != calls {
			t.Errorf("%d outcomes are remembered of %d calls", n, calls)
		}
		if n := receivedBy(t, c) - before; n > calls+10 { // one for each call is for the directory
			t.Errorf("the node that remembers them has received %d messages for %d calls", n, calls)
		}
	})
}

// TestAPIFindsACallToASleepingPhone: the back end gets the status of a call for which it has to wake a phone, and so
// does the woken phone. Neither query sends messages to nodes that are not involved in the call.
func TestAPIFindsACallToASleepingPhone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		f.Config.Events = (&backEnd{}).config()
		a := f.Start("a")
		f.Start("b")
		c := f.Start("c")
		time.Sleep(10 * time.Second)
		caller := dial(t, a, client.Options{User: userOn(t, a, "b")})
		local := caller.NewLocalInvitation(userOn(t, a, "b", "user0"))
		if err := local.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		before := receivedBy(t, c)
		if got := lookUp(t, a, local.ID().String()); got.GetStage() != apipb.Stage_STAGE_OFFERING {
			t.Errorf("the API returns %v", got)
		}
		synctest.Wait()
		if after := receivedBy(t, c); after != before {
			t.Errorf("the third node had %d messages, and then %d", before, after)
		}
		_ = caller.Close()
		f.StopAll()
	})
}

// TestAPISendsBeforeANodeJoins makes calls on behalf of many users, and then a node joins and takes over some of them.
// Each call can still be repeated, looked up and canceled.
func TestAPISendsBeforeANodeJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a := f.Start("a")
		f.Start("b")
		ringing := make(chan *client.RemoteInvitation, 100)
		callee := dial(t, f, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		time.Sleep(10 * time.Second)
		const users = 12
		request := func(i int) *apipb.SendInvitationRequest {
			return &apipb.SendInvitationRequest{Caller: fmt.Sprint("user", i), Key: "k", Callee: "bob"}
		}
		ids := map[string]string{}
		for i := range users {
			sent, fail := send(t, a, request(i))
			if fail.Code != "" {
				t.Fatal(fail)
			}
			ids[sent.GetCaller()] = sent.GetId()
		}
		c := f.Start("c")
		time.Sleep(time.Second)
		moved := 0
		for i := range users {
			r := request(i)
			user := userNow(t, a, invitation.User(r.GetCaller()))
			if user.GetNode() != "c" {
				continue
			}
			moved++
			if user.GetAgentNode() == "" || user.GetOutgoing() != 1 {
				t.Errorf("the API returns the caller %v", user)
			}
			if again, fail := send(t, a, r); again.GetId() != ids[r.GetCaller()] ||
				again.GetStage() != apipb.Stage_STAGE_RINGING {
				t.Errorf("sent again it is %v, %+v", again, fail)
			}
			r.Content = "another"
			if _, fail := send(t, a, r); fail.Code != "failed_precondition" {
				t.Errorf("the key for another call: %+v", fail)
			}
			id := &apipb.CancelInvitationRequest{InvitationId: ids[r.GetCaller()]}
			must(t, c, "InvitationService/CancelInvitation", id, new(apipb.CancelInvitationResponse))
			time.Sleep(time.Second)
			if got := lookUp(t, a, ids[r.GetCaller()]); got.GetReason() != clientpb.Reason_REASON_CALLER_CANCELED {
				t.Errorf("canceled it is %v", got)
			}
		}
		if moved == 0 || len(ringing) != users {
			t.Errorf("%d users have moved, and %d calls of %d rang", moved, len(ringing), users)
		}
		_ = callee.Close()
		f.StopAll()
	})
}

// TestAPIOfAClusterThatStarts: a node answers queries about users as soon as it is ready, even about users that a
// second node is taking over. Only queries for an unknown invitation are UNAVAILABLE at first, because that invitation
// may be older than the cluster.
func TestAPIOfAClusterThatStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		began := time.Now()
		users := func(nodes ...*ringfleet.Node) {
			t.Helper()
			for _, n := range nodes {
				for i := range 20 {
					must(t, n, "UserService/GetUser", &apipb.GetUserRequest{User: fmt.Sprint("user", i)}, new(apipb.GetUserResponse))
				}
			}
		}
		a := f.Start("a")
		users(a)
		b := f.Start("b")
		users(a, b)
		if took := time.Since(began); took > 3*time.Second {
			t.Fatalf("they were ready after %v: this test shows nothing", took)
		}
		id := &apipb.GetInvitationRequest{InvitationId: invitation.NewID("alice", "phone", "before").String()}
		ask := func(n *ringfleet.Node) string {
			return call(t, n, "InvitationService/GetInvitation", id, new(apipb.GetInvitationResponse)).Code
		}
		if one, other := ask(a), ask(b); one != "unavailable" || other != "unavailable" {
			t.Errorf("an invitation from before: %s and %s, want unavailable", one, other)
		}
		time.Sleep(6 * time.Second)
		if one, other := ask(a), ask(b); one != "not_found" || other != "not_found" {
			t.Errorf("5 s later: %s and %s, want not_found", one, other)
		}
		f.Stop("a")
		f.Stop("b")
	})
}
