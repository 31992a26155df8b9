package agent

import (
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// deaf is the receiver of a lost connection: it ignores all messages.
type deaf struct{}

func (deaf) Receive(protocol.Down) {}
func (deaf) Lost(error)            {}

// TestNotShown: an answer fails if the API's device has just lost its connection.
func TestNotShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &showCarrier{receiver: deaf{}}
		if i := s.show(&protocol.Notice{ID: invitation.NewID("alice", "phone", "k")}); i != nil {
			t.Errorf("the device shows %v", i)
		}
	})
}
