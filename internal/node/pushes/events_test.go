package pushes

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

func TestThePushOfAReturnSaysWhy(t *testing.T) {
	adds := &protocol.Addition{Roster: new(invitation.Roster)}
	adds.For.Returned = invitation.Return{From: "doctor", Reason: invitation.ReturnDeclined}
	for _, kind := range []push.Kind{push.Ring, push.Close} {
		body, err := json.Marshal(newPayload(kind, &protocol.Terms{Caller: "patient", Callee: "desk", Adds: adds}))
		if err != nil || !strings.Contains(string(body), `"return_reason":"declined"`) {
			t.Errorf("got %s, %v", body, err)
		}
	}
}
