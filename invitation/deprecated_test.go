package invitation_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestOlder: a delay reduces the remaining time, but never to 0, because 0 means unknown. Shared values are not
// changed.
func TestOlder(t *testing.T) {
	for _, tt := range []struct{ remaining, by, want time.Duration }{
		{0, time.Second, 0},
		{30 * time.Second, time.Second, 29 * time.Second},
		{time.Second, time.Minute, time.Microsecond},
		{time.Nanosecond, time.Minute, time.Nanosecond},
	} {
		if got := invitation.Older(tt.remaining, tt.by); got != tt.want {
			t.Errorf("%v that waited %v: %v remain, want %v", tt.remaining, tt.by, got, tt.want)
		}
	}
	resumed := &invitation.Resumed{Remaining: 30 * time.Second}
	word := &invitation.Word{Remaining: 20 * time.Second}
	login := &invitation.Login{Words: []invitation.Word{{Remaining: 10 * time.Second}}}
	call := &invitation.Call{Resumed: resumed}
	got := [...]time.Duration{
		call.Older(time.Second).Resumed.Remaining, word.Older(time.Second).Remaining,
		login.Older(time.Second).Words[0].Remaining,
	}
	if want := [...]time.Duration{29 * time.Second, 19 * time.Second, 9 * time.Second}; got != want {
		t.Errorf("after a second: %v, want %v", got, want)
	}
	if resumed.Remaining != 30*time.Second || word.Remaining != 20*time.Second ||
		login.Words[0].Remaining != 10*time.Second {
		t.Errorf("what others hold has changed: %v %v %v", resumed.Remaining, word.Remaining, login.Words[0].Remaining)
	}
	var none struct {
		*invitation.Call
		*invitation.Word
		*invitation.Login
	}
	if none.Call.Older(time.Second) != nil || none.Word.Older(time.Second) != nil || none.Login.Older(time.Second) != nil {
		t.Error("nothing has become something")
	}
}
