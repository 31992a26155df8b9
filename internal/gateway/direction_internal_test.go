package gateway

import (
	"context"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestAFailingTURNHookKeepsNobodyOut(t *testing.T) {
	t.Parallel()
	g := new(Gateway)
	g.config.FetchICE = func(context.Context, invitation.User) (invitation.ICEConfiguration, error) {
		return invitation.ICEConfiguration{}, nil // the result of ice.Servers.Fetch while its hook is down
	}
	q := invitation.Question{Callee: "fay", Entering: true}
	if g.entersWithoutRelay(&q, &invitation.Decision{RelayOnly: true}) {
		t.Error("a member who returns is refused for good")
	}
}
