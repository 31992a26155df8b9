package main

import (
	"regexp"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestGetUserShowsHistory(t *testing.T) {
	s := testdb.SQLite(t)
	ended := protocol.Event{
		Tag:  "trip 7",
		Kind: invitation.EventEnded, ID: invitation.NewID("alice", "phone", "key"), At: time.Now().UnixMicro(),
		Caller: "alice", Callee: "bob", Outcome: invitation.Accepted, Local: invitation.LocalAcceptedByRemote,
	}
	hungUp := ended
	hungUp.Kind, hungUp.CallEnd = invitation.EventCallEnded, &protocol.CallEnd{Talk: 83 * time.Second}
	hungUp.CallerMediaTime = new(time.Minute)
	if err := testdb.SQL(s).AddEvents(t.Context(), []*protocol.Event{&ended, &hungUp}); err != nil {
		t.Fatal(err)
	}
	_, ringctl := configuredAPINode(t, ringfleet.Config{Store: s, HistoryRetention: time.Hour})
	prints := func(pattern string, args ...string) {
		t.Helper()
		if status, out, errs := ringctl(args...); status != exitOK || !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("ringctl %v: status %d, printed %q and %q, want %s", args, status, out, errs, pattern)
		}
	}
	prints(`HISTORY .* TALK +MEDIA\n`+ended.ID.String()+` +from alice .* 1m23s +1m0s/-\n`, "get", "user", "bob")
	prints(`"history":\[.*"talkMs":83000`, "--output", "json", "get", "user", "bob")
	prints(ended.ID.String()+` +alice +bob .* 1m23s +1m0s/-\n$`, "get", "history", "ali")
	prints(`TALK +MEDIA\n$`, "get", "history", "acme:")
	prints(ended.ID.String()+` +alice +bob `, "get", "tag", "trip 7")
	prints(`TALK +MEDIA\n$`, "get", "tag", "trip")
	prints(`"records":\[.*"talkMs":83000`, "--output", "json", "get", "history", "b")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	prints(`(?s)DEVICE.*cannot read the stored history: UNAVAILABLE`, "get", "user", "bob")
}
