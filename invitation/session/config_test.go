package session

import (
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestWithDefaults: a zero field stands for the default, any other stays.
func TestWithDefaults(t *testing.T) {
	if got := (Config{}).WithDefaults(); got != DefaultConfig {
		t.Errorf("the zero Config stands for %+v", got)
	}
	full := Config{
		Multi, invitation.Timers{NoResponse: 1, Expire: 2, AcceptWindow: 3, Grace: 4, Linger: 5}, 1, 2, 3, 4, 5, 6, 7,
		8, invitation.Limits{SendRate: 9},
	}
	if got := full.WithDefaults(); got != full {
		t.Errorf("a full Config becomes %+v", got)
	}
}
