package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestNamesAndMissed(t *testing.T) {
	node, ringctl := apiNode(t)
	rings := make(chan *client.Call, 1)
	testnode.Dial(t, node, client.Options{User: "bob", OnCall: func(in *client.Call) { rings <- in }})
	zoe := invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"}
	send := []string{"--video", "send", "--from", "zoe", "--to", "bob", "--name", zoe.Name, "--picture", zoe.Picture}
	for _, more := range [][]string{{"--key", "one"}, {"--key", "team", "--to", "carol"}} {
		if status, _, errs := ringctl(append(send, more...)...); status != exitOK {
			t.Fatal(errs)
		}
		in := <-rings
		if in.PeerProfile() != zoe || !in.Video() {
			t.Errorf("%v: bob sees %+v and video %t", more, in.PeerProfile(), in.Video())
		}
		_, out, errs := ringctl("accept", "--missed", in.ID().String())
		if !regexp.MustCompile(`NAME +Dr. Zoë Müller\nVIDEO +yes\nMISSED +yes\n`).MatchString(out) {
			t.Errorf("%v: accept printed %q and %q", more, out, errs)
		}
	}
	for flag, args := range map[string][]string{
		"--missed":  {"refuse", "--missed", invitation.NewID("zoe", "phone", "k").String()},
		"--picture": append(send, "--key", "file", "--picture", "zoe.png"),
	} {
		if status, _, errs := ringctl(args...); status == exitOK || !strings.Contains(errs, flag) {
			t.Errorf("%v: status %d, printed %q", args, status, errs)
		}
	}
}
