package chaos

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
)

func TestTalkErrors(t *testing.T) {
	var e talkErrors
	for _, seconds := range []int{12, 13, 7} {
		e.add(10*time.Second, &backend.Account{Talk: time.Duration(seconds) * time.Second, HasTalk: true})
	}
	e.add(10*time.Second, &backend.Account{Talk: time.Second, HasTalk: true, Estimated: true})
	e.add(10*time.Second, &backend.Account{})
	var out strings.Builder
	if e.print(&out); !strings.Contains(out.String(), "3 exact records: min -3000, p5 -3000, median +2000") {
		t.Errorf("printed %s", &out)
	}
}
