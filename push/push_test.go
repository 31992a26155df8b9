package push_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/push"
)

// TestIDIsStable: databases and signed links keep the id, so it must be the same in every version.
func TestIDIsStable(t *testing.T) {
	if id := (push.Registration{App: "ios", Token: "ab12", User: "bob"}).ID(); id != "3cec9ba040493230edc5ab3733e3312c" {
		t.Errorf("the id is %s", id)
	}
}

func TestRegistrationPrintsNoToken(t *testing.T) {
	r := push.Registration{App: "ios", Token: "secret"}
	var text strings.Builder
	slog.New(slog.NewJSONHandler(&text, nil)).Info("sent", "registration", r)
	fmt.Fprintf(&text, "%v %+v", r, []push.Registration{r})
	if strings.Contains(text.String(), "secret") || strings.Count(text.String(), r.ID()) != 3 {
		t.Errorf("the registration is printed as %s", &text)
	}
}

func TestConfigCheck(t *testing.T) {
	web := push.App{Name: "web", WebPush: &push.WebPush{Key: pushmock.NewKey(), Subject: "mailto:ops@example.com"}}
	for want, apps := range map[string][]push.App{
		"<nil>":            {web},
		"two apps":         {web, web},
		"want exactly one": {{Name: "a", WebPush: web.WebPush, FCM: &push.FCM{}}},
		"there is no key":  {{Name: "a", APNs: &push.APNs{TeamID: "TEAM123456", BundleID: "a.b"}}},
	} {
		if got := fmt.Sprint(push.Config{Apps: apps}.Check()); !strings.Contains(got, want) {
			t.Errorf("the error is %s, want %s", got, want)
		}
	}
}
