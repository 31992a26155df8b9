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
		Policy: Multi, Timers: invitation.Timers{NoResponse: 1, Expire: 2, AcceptWindow: 3, Grace: 4, Linger: 5},
		MaxDevices: 1, MaxOutgoing: 2, MaxIncoming: 3, MaxPerCaller: 4, SendRate: 5, SendBurst: 6, Remember: 7,
		PairRate: 8, API: invitation.Limits{SendRate: 9},
	}
	if got := full.WithDefaults(); got != full {
		t.Errorf("a full Config becomes %+v", got)
	}
}
