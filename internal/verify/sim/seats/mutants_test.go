package seats_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var runMutants = flag.Bool("seats.mutants", false, "compile and run each mutant, which takes minutes")

// mutants each remove one rule from the source of package call.
var mutants = []struct{ rule, file, old, new string }{
	{
		"a seat that is heard is not lost", "decide.go",
		`case l.own.Media == invitation.MediaConnected:`, `case false:`,
	},
	{
		"a home waits for its own device that had media", "decide.go",
		`&& l.own.Media != invitation.MediaUnreported;`, `&& false;`,
	},
	{
		"an app without reports gets only the grace", "decide.go",
		`p.heard() && p.Media == invitation.MediaUnreported`, `false`,
	},
	{
		"the grace begins when the media stops", "decide.go",
		`stoppedAt > lastTrace(s.Now, p)`, `false`,
	},
	{
		"a vacant seat waits only briefly", "decide.go",
		`case p.Vacated != 0:`, `case false:`,
	},
	{
		"a device with media does not give up", "side/media.go",
		`return min(l.lastContact().Add(d.grace),`, `return min(d.offlineAt.Add(2*d.grace),`,
	},
	{
		"a device keeps an end through an outage", "side/leg.go",
		`max(d.maxAbsence, keepEnded)`, `keepEnded`,
	},
	{
		"a device keeps the time limit itself", "side/leg.go",
		`l.stage != talking || l.maxTalk == 0`, `true`,
	},
	{
		"a new leg's messages begin at 1", "side/join.go",
		`len(t.streams) > 0`, `false`,
	},
	{
		"busy lapses after the user's own absence", "leg.go",
		`s.reached(l.busyEndsAt(s))`, `false`,
	},
	{
		"a ticket replaces the hook", "ticket.go",
		`= permitted, matched`, `= undecided, matched`,
	},
	{
		"a ticket is signed", "ticket/ticket.go",
		`hmac.Equal(mac, sign(key, h, content))`, `len(mac) > 0`,
	},
	{
		"a ticket is for one user", "ticket/ticket.go",
		`string(h.User), `, ``,
	},
	{
		"an earlier key is accepted", "ticket/ticket.go",
		`ContainsFunc(k,`, `ContainsFunc(k[:1],`,
	},
	{
		"a ticket expires", "ticket.go",
		`> s.Config.MaxAbsence+ticketMargin`, `> 100*time.Hour`,
	},
	{
		"a ticket allows for skew", "ticket.go",
		`age < -ticketMargin`, `age < 0`,
	},
	{
		"a ticket from the future is not valid", "ticket.go",
		`|| fromFuture(age) ||`, `||`,
	},
	{
		"nor is one for a group", "group_entry.go",
		`fromFuture(age) ||`, ``,
	},
	{
		"a ticket is renewed", "ticket.go",
		`= 55 * time.Second`, `= 55 * time.Hour`,
	},
	{
		"a ticket has the time limit", "ticket.go",
		`l.setLimit(Limit{t.MaxTalk, t.LimitVersion})`, ``,
	},
	{
		"legs pair while the hook is down", "sync.go",
		`l.trust.permission == undecided && l.own.answered()`, `false`,
	},
	{
		"such legs carry no messages", "relay.go",
		`l.trust.permission != permitted`, `false`,
	},
	{
		"homes share the time limit", "sync.go",
		`l.setLimit(in.Limit)`, ``,
	},
	{
		"the talk time is where the seats overlap", "record.go",
		`min(ownTalk, otherTalk)`, `max(ownTalk, otherTalk)`,
	},
	{
		"silence is no sign of life", "device.go",
		`-s.silence(conn)`, `0`,
	},
	{
		"an estimate is corrected", "event.go",
		`change > 2*tolerance ||`, ``,
	},
	{
		"a correction needs the media of both", "record.go",
		`min(talk, own.lastHeard(), other.lastHeard())`, `talk`,
	},
	{
		"an event waits for the other device", "event.go",
		`(own || other) && !unreachable`, `false && !unreachable`,
	},
	{
		"a logout leaves the seat vacant", "device.go",
		`l.stage == talking && (l.open(s) || l.group != nil)`, `false`,
	},
	{
		"a vacant seat is handed over", "leg.go",
		`l.handOver(s)`, ``,
	},
	{
		"the earlier leg learns of a move", "sync.go",
		`in.Yours.outranks(&l.own.Occupant)`, `false`,
	},
	{
		"a reload raises only the lower half of the rank", "seat.go",
		`if device == o.Device {`, `if false {`,
	},
	{
		"a join names the leg that it replaces", "join.go",
		`in.Yours.LegID != l.link.replaces`, `false`,
	},
	{
		"a seat that is long gone cannot be joined", "join.go",
		`t.Talk-t.Held <=`, `0 <=`,
	},
	{
		"a home looks on all devices of the user", "sync.go",
		`if p.Details != nil {`, `if false {`,
	},
	{
		"a home asks for orders after a move", "order.go",
		`orderInquiries = 3`, `orderInquiries = 1`,
	},
	{
		"an order spares later calls", "order.go",
		`in.Own.Talk > o.Age`, `true`,
	},
	{
		"a leg ends when its seat is denied", "group_roster.go",
		`l.endCall(s, seenBy(l.side, in.YourEnd), endedHere)`, ``,
	},
	{
		"homes pass on whom they know", "group_roster.go",
		`l.learn(s, &in.Group.Group)`, ``,
	},
	{
		"a lost member can refute that", "group_roster.go",
		`l.refute(s, m)`, ``,
	},
	{
		"lost members are asked again", "group_roster.go",
		`p.sentAt < p.goneAt.Add(OrderTime)`, `false`,
	},
	{
		"a third member's media keeps a seat", "group_roster.go",
		`p.heardUntil = s.Now.Add(wordTime)`, ``,
	},
	{
		"a comeback restarts the streams of both sides", "group.go",
		`legID+l.own.Comebacks+p.Comebacks`, `legID`,
	},
	{
		"a leg waits for guests", "group_decide.go",
		`!l.awaitsGuests(now)`, `true`,
	},
	{
		"the last member leaves", "group_decide.go",
		`case l.alone(s.Now):`, `case false:`,
	},
	{
		"media keeps a member", "group_decide.go",
		`l.hears(p) && l.stage.seated()`, `false`,
	},
	{
		"only an open call lets users return", "group_entry.go",
		`!seated && !in.Group.Open()`, `false`,
	},
	{
		"a later stay has a higher number", "group_entry.go",
		`max(stay, known.Members[i].Stay+1)`, `max(stay, uint64(i))`,
	},
	{
		"an expired ticket still shows that a leg was replaced", "group_entry.go",
		`l.learnFromExpired(s)`, ``,
	},
	{
		"members vouch for a leg without a ticket", "group_entry.go",
		`l.recoverSeat(s, mine, e)`, ``,
	},
	{
		"a vacant seat of a group is handed over", "group_entry.go",
		`l.stage == vacant &&`, `false &&`,
	},
	{
		"a new leg adds nobody before it has heard the others", "group_guests.go",
		`!l.group.admitted, !l.group.accepted && l.anyPeer((*peer).seated),
		l.any`, `!l.group.admitted, false && l.any`,
	},
	{
		"others report a lost member", "group_events.go",
		`p.status < ticket.Lost ||`, `p.status < ticket.Left ||`,
	},
	{
		"members who leave together report the end", "group_events.go",
		`f.event.Grade != NotEmitted ||`, `f.event.Grade != NotEmitted || f.origin != endedAlone ||`,
	},
}

// TestMutants shows that the worlds detect the absence of each rule. Without the flag it only checks that each mutant
// still fits the source.
func TestMutants(t *testing.T) {
	for _, m := range mutants {
		t.Run(m.rule, func(t *testing.T) {
			path, err := filepath.Abs(filepath.Join("../../../call", m.file))
			if err != nil {
				t.Fatal(err)
			}
			source, err := os.ReadFile(path)
			if err != nil || strings.Count(string(source), m.old) != 1 {
				t.Fatalf("%s does not have %q exactly once: %v", m.file, m.old, err)
			}
			if *runMutants {
				runWith(t, path, strings.Replace(string(source), m.old, m.new, 1))
			}
		})
	}
}

// runWith fails unless a world has a violation when a file has another source.
func runWith(t *testing.T, path, source string) {
	changed, overlay := filepath.Join(t.TempDir(), "changed.go"), filepath.Join(t.TempDir(), "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{path: changed}})
	err = cmp.Or(err, os.WriteFile(changed, []byte(source), 0o600), os.WriteFile(overlay, replace, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	test := "TestWorlds"
	if strings.HasPrefix(filepath.Base(path), "group") {
		test = "TestGroups"
	}
	out, _ := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-failfast", "-overlay", overlay,
		"-run", test, ".", "-seats.worlds", "2000", "-seats.groups", "1000").CombinedOutput()
	if !strings.Contains(string(out), "violation after") {
		t.Errorf("no world has a violation:\n%s", out)
	}
}
