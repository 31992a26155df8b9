package chaos

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

func TestTalkErrors(t *testing.T) {
	var e talkErrors
	for _, c := range []struct {
		seconds          int
		estimated, wrong bool
	}{{12, false, false}, {13, false, true}, {7, false, true}, {1, true, false}} {
		r := &store.Record{Call: &invitation.CallEnd{Talk: time.Duration(c.seconds) * time.Second}, Estimated: c.estimated}
		if found := e.judge(10*time.Second, r); (found != nil) != c.wrong {
			t.Errorf("%+v: found %v", c, found)
		}
	}
	var out strings.Builder
	if e.print(&out); !strings.Contains(out.String(), "3 exact records: min -3000, p5 -3000, median +2000") {
		t.Errorf("printed %s", &out)
	}
}
