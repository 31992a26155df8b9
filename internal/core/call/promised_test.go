package call_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// promisedLeg is a device's leg, with the ticket that a home of the previous release has given it. That home had the key
// and the clock of [newCluster]. The call had lasted for a minute, and had a time limit of an hour.
type promisedLeg struct {
	User, Peer invitation.User
	Side       invitation.Side
	LegID      uint32
	Key        string // alice's phone has sent the leg's invitation with this key
	Ticket     string
}

// TestPromisedTickets brings the calls in testdata/tickets to new homes, which know nothing but the tickets. The files
// never change, because calls go on during an upgrade.
func TestPromisedTickets(t *testing.T) {
	files, err := filepath.Glob("testdata/tickets/*/*.json")
	if err != nil || len(files) < 4 {
		t.Fatalf("the files are %q, %v", files, err)
	}
	for _, file := range files {
		t.Run(strings.TrimPrefix(filepath.ToSlash(file), "testdata/tickets/"), func(t *testing.T) {
			c, devices := resumePromised(t, file, "key")
			if c.checks != 0 {
				t.Errorf("may-invite was asked %d times", c.checks)
			}
			for _, d := range devices {
				d.wantNoEnd()
				if got := d.connectedOthers(); got != len(devices)-1 {
					t.Errorf("%s is connected to %d of %d users", d.User, got, len(devices)-1)
				}
				if v := d.view(); v.Ticket == "" || v.MaxTalk < 59*time.Minute || v.MaxTalk > time.Hour {
					t.Errorf("%s has the time limit %v and the ticket %q", d.User, v.MaxTalk, v.Ticket)
				}
			}

			_, devices = resumePromised(t, file, "another key")
			for _, d := range devices {
				if d.connectedOthers() != 0 {
					t.Errorf("%s has a seat without a valid ticket", d.User)
				}
			}
		})
	}
}

// resumePromised reports the legs of a file to a cluster whose may-invite refuses everything.
func resumePromised(t *testing.T, file, key string) (c *cluster, devices []*device) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var legs []promisedLeg
	if err := json.Unmarshal(text, &legs); err != nil {
		t.Fatal(err)
	}
	c = newCluster(t)
	c.config.Restricted, c.config.Keys = true, &ticket.Keys{[]byte(key)}
	c.wait(2 * time.Minute)
	for i, l := range legs {
		d := c.online(l.User, "phone", i)
		d.leg = protocol.Leg{
			ID: invitation.NewID("alice", "phone", l.Key), LegID: l.LegID, Side: l.Side, Peer: l.Peer,
			Talk: 2 * time.Minute, Joinable: true, KeepsTicket: true, Ticket: l.Ticket,
		}
		if len(legs) > 2 {
			d.leg.Group = &protocol.LegGroup{ID: callID}
		}
		devices = append(devices, d)
	}
	for _, d := range devices {
		d.answer()
	}
	c.wait(10 * time.Second)
	return c, devices
}

// connectedOthers returns how many other users the last view lists as connected.
func (d *device) connectedOthers() int {
	v := d.view()
	if v.Roster == nil {
		return len(slices.DeleteFunc(slices.Clone(v.Peers), func(p protocol.PeerLeg) bool { return !p.Connected }))
	}
	absent := func(m invitation.Member) bool { return m.State != invitation.MemberConnected }
	return len(slices.DeleteFunc(slices.Clone(v.Roster.Members), absent))
}
