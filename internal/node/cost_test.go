package node_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// cost is the number of messages between nodes that a request causes.
type cost struct {
	request  string
	messages int64
}

func aboutLease(data []byte) bool {
	envelope := new(peerpb.Envelope)
	return proto.Unmarshal(data, envelope) == nil && envelope.GetKind() == peerpb.Kind_KIND_LEASE
}

// requestCosts starts a cluster, lets its last node join, and makes one request of each kind 10 s later. The node that
// is asked has the phones, a second node owns the caller, and a third one owns the callee.
func requestCosts(t *testing.T, size int) (costs []cost) {
	var messages atomic.Int64
	f := newFleet(t, peers.NetworkOptions{Fault: func(_, _ string, envelope []byte) peers.Fate {
		if !aboutLease(envelope) { // the nodes renew their leases with or without requests
			messages.Add(1)
		}
		return peers.Fate{}
	}})
	for i := range size {
		f.Start(fmt.Sprint("n", i))
	}
	time.Sleep(10 * time.Second)
	asked := f.Nodes()[0]
	alice, bob := userOn(t, asked, "n1"), userOn(t, asked, "n2")
	callee := dial(t, asked, client.Options{User: bob, OnRemoteInvitation: func(*client.RemoteInvitation) {}})
	caller := dial(t, asked, client.Options{User: alice})
	time.Sleep(time.Second)
	count := func(request string, do func()) {
		before := messages.Load()
		do()
		time.Sleep(600 * time.Millisecond) // for the batches
		costs = append(costs, cost{request, messages.Load() - before})
	}
	count("GetUser", func() { userNow(t, asked, alice) })
	count("ListUserInvitations", func() {
		must(t, asked, "UserService/ListUserInvitations", &apipb.ListUserInvitationsRequest{User: string(alice)},
			new(apipb.ListUserInvitationsResponse))
	})
	var sent *apipb.Invitation
	count("SendInvitation", func() {
		sent, _ = send(t, asked, &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: string(bob)})
	})
	count("CancelInvitation", func() {
		must(t, asked, "InvitationService/CancelInvitation", &apipb.CancelInvitationRequest{InvitationId: sent.GetId()},
			new(apipb.CancelInvitationResponse))
	})
	local := caller.NewLocalInvitation(bob)
	count("a phone's call and GetInvitation", func() {
		if err := local.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		lookUp(t, asked, local.ID().String())
	})
	count("CancelInvitation of a phone's call", func() {
		must(t, asked, "InvitationService/CancelInvitation",
			&apipb.CancelInvitationRequest{InvitationId: local.ID().String(), AnyDevice: true},
			new(apipb.CancelInvitationResponse))
	})
	unknown := invitation.NewID(alice, "d", "unknown")
	count("GetInvitation of an unknown id", func() {
		r := &apipb.GetInvitationRequest{InvitationId: unknown.String()}
		if fail := call(t, asked, "InvitationService/GetInvitation", r,
			new(apipb.GetInvitationResponse)); fail.Code != "not_found" {
			t.Errorf("an unknown invitation: %+v", fail)
		}
	})
	count("a phone's Query of an unknown id", func() { _, _ = inspect.Query(t.Context(), caller, unknown) })
	count("SetUserBusy", func() {
		must(t, asked, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: string(bob), RemainingMs: 60_000},
			new(apipb.SetUserBusyResponse))
	})
	count("EndSession", func() {
		must(t, asked, "UserService/EndSession", &apipb.EndSessionRequest{User: string(bob)}, new(apipb.EndSessionResponse))
	})
	_, _ = caller.Close(), callee.Close()
	f.StopAll()
	return costs
}

// TestRequestsCostTheSameOnLargerClusters counts the messages of requests on clusters of several sizes, after a
// change of members.
func TestRequestsCostTheSameOnLargerClusters(t *testing.T) {
	var bySize [][]cost
	sizes := testmain.Pick([]int{3, 10}, []int{3, 10, 20})
	for _, size := range sizes {
		synctest.Test(t, func(t *testing.T) { bySize = append(bySize, requestCosts(t, size)) })
	}
	const retries = 3 // of a call that rings meanwhile; asking each node would add at least 7 messages
	for i, small := range bySize[0] {
		var counts []int64
		for _, costs := range bySize {
			counts = append(counts, costs[i].messages)
		}
		report := t.Logf
		if small.messages == 0 || slices.Max(counts) > small.messages+retries {
			report = t.Errorf
		}
		report("%s: %v messages on %v nodes", small.request, counts, sizes)
	}
}
