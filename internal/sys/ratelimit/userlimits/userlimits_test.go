package userlimits

import (
	"slices"
	"testing"
)

func TestAmbiguous(t *testing.T) {
	got := Ambiguous("max_outgoing=1.000,send_rate=0.500, send_burst = 20.000,pair_rate=1000,send_rate=1.5")
	if want := []string{"max_outgoing=1.000", "send_burst = 20.000"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
