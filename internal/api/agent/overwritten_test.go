package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

// ownsAll is the cluster of a node that owns every user.
type ownsAll struct{ Cluster }

func (ownsAll) Replicate(c replica.Config[*Record]) *replica.Table[*Record] { return replica.New(c) }
func (ownsAll) Owner(invitation.User) (string, bool)                        { return "a", true }
func (ownsAll) Serves() bool                                                { return true }

func TestAnUnusedClaimDoesNotBringAnOldStateBack(t *testing.T) {
	self, other := facts.NewMember("a", 1), facts.NewMember("b", 1)
	key := callKey{caller: "alice", key: "k"}
	confirmed := func(device invitation.Device) client.Saved {
		return client.Saved{Invitations: []client.SavedInvitation{{Confirmed: device, Remaining: time.Minute}}}
	}
	for _, tt := range []struct {
		name          string
		own           recordState
		epoch, unused uint64
		want          invitation.Device // "": the call is not resumed
	}{
		{"the call has ended", ended, 2, 1, ""},
		{"the call has gone on", running, 2, 1, "ours"},
		{"two claims were unused", running, 3, 2, "ours"},
		{"the other node has connected", running, 2, 0, "theirs"},
		{"a third node has connected", ended, 3, 1, "theirs"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &agents{config: &Config{Self: self, Cluster: ownsAll{}, WallClock: time.Now}}
				a.records.init(a.config, func(invitation.User) {})
				defer a.records.table.Close()
				own := &Record{key: key, claim: a.nextClaim(nil), state: tt.own, admitted: true, call: confirmed("ours")}
				until := a.records.put(own, time.Time{})
				for _, state := range []recordState{running, released} {
					a.records.put(&Record{
						key: key, claim: claim{epoch: tt.epoch, holder: other}, state: state,
						unusedEpochs: tt.unused, call: confirmed("theirs"),
					}, until)
				}
				<-time.After(20 * time.Second)

				var got client.SavedInvitation
				for _, e := range a.claim("alice") {
					got = e.Value.at(time.Until(e.Expires)).Invitations[0]
					if got.Remaining != 40*time.Second {
						t.Errorf("%v remain", got.Remaining)
					}
				}
				if got.Confirmed != tt.want || len(a.records.overwritten.by) > 0 {
					t.Errorf("resumed %+v, want %q; still remembered: %v", got, tt.want, a.records.overwritten.by)
				}
			})
		})
	}
}
