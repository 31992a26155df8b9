package rpc

import (
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestTerms: the id depends only on caller and key, and invalid terms are rejected.
func TestTerms(t *testing.T) {
	request := func(change func(*apipb.SendInvitationRequest)) *apipb.SendInvitationRequest {
		r := &apipb.SendInvitationRequest{Caller: "alice", Callee: "bob", Key: "k", Content: "c"}
		change(r)
		return r
	}
	first, code := Terms(request(func(*apipb.SendInvitationRequest) {}))
	if code != invitation.OK || first.ID != invitation.NewID("alice", invitation.Agent, "k") ||
		first.Device != invitation.Agent {
		t.Fatalf("%+v, %v", first, code)
	}
	again, _ := Terms(request(func(r *apipb.SendInvitationRequest) { r.Callee, r.Content = "carol", "other" }))
	if again.ID != first.ID {
		t.Error("the same key is another invitation")
	}
	for name, change := range map[string]func(*apipb.SendInvitationRequest){
		"no caller": func(r *apipb.SendInvitationRequest) { r.Caller = "" },
		"no callee": func(r *apipb.SendInvitationRequest) { r.Callee = "" },
		"no key":    func(r *apipb.SendInvitationRequest) { r.Key = "" },
		"oneself":   func(r *apipb.SendInvitationRequest) { r.Callee = "alice" },
	} {
		if _, code := Terms(request(change)); code != invitation.InvalidArgument {
			t.Errorf("%s: %v, want %v", name, code, invitation.InvalidArgument)
		}
	}
}
