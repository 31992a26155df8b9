package agent

import (
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// TestGroupCanceledAsAnsweredElsewhere: the reason ANSWERED_ELSEWHERE proves an accept only if the API has made the
// call.
func TestGroupCanceledAsAnsweredElsewhere(t *testing.T) {
	const canceled = clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_CANCELED
	for device, want := range map[invitation.Device]clientpb.LocalInvitationState{
		"phone":          canceled,
		invitation.Agent: clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE,
	} {
		got := groupState([]*apipb.Invitation{{
			CallerDevice: string(device), Stage: apipb.Stage_STAGE_ENDED, LocalState: canceled,
			Reason: clientpb.Reason_REASON_ANSWERED_ELSEWHERE,
		}})
		if got != want {
			t.Errorf("a call of the device %q is %v, want %v", device, got, want)
		}
	}
}
