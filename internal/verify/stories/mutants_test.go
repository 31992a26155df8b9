package stories_test

import (
	"flag"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/edits"
	"github.com/ringfleet/ringfleet/internal/verify/stories"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

var withEdits = flag.Bool("stories.edits", false, "have TestMutants compile and run the product with planted faults")

// mutant is the product with a planted fault, and the check that a random story must then fail.
type mutant struct {
	name  string
	seed  uint64 // the search begins at this seed, which is known to detect the fault
	check judge.Check
	edit  edits.Edit
}

const root = "../../../"

var mutants = []mutant{
	{"the ring of a transfer ends when the desk leaves", 1, judge.RingLasts, edits.Edit{
		File: root + "internal/core/call/group_rings.go",
		Old:  ` && !g.transfer`,
	}},
	{"a time limit is lost at a move", 6, judge.Obeyed, edits.Edit{
		File: root + "internal/core/call/join.go",
		Old:  `= permitted, matched`,
		New:  `= permitted, matched; l.limit.MaxTalk = 0`,
	}},
	{"a delivered event stays in the store", 11, judge.Released, edits.Edit{
		File: root + "internal/outbound/delivery/backlog.go",
		Old:  `n.backlog.Remove(ctx, delivered)`,
		New:  `n.backlog.Remove(ctx, delivered[:0])`,
	}},
	{"a gap in the media counts", 9, judge.MediaTime, edits.Edit{
		File: root + "internal/core/call/record/media.go",
		Old:  `case !mark.Connected:`,
		New:  `case !mark.Connected && i+1 == len(marks):`,
	}},
	{"a hold keeps no call alive", 70, judge.NoMedia, edits.Edit{
		File: root + "internal/core/call/no_media.go",
		Old:  ` && !o.Hold`,
	}},
	{"calls with one key have one id", 1, judge.Billed, edits.Edit{
		File: root + "internal/core/call/identity.go",
		Old:  `if s.View.LacksSerials {`,
		New:  `if s.WallClock > 0 {`,
	}},
	{"an old ticket outranks a longer estimate", 1, judge.Billed, edits.Edit{
		File: root + "internal/outbound/delivery/rank.go",
		Old:  `weight(!t.Estimated, ExactScore) +`,
		New:  `weight(!t.Estimated, 1000*ExactScore) +`,
	}},
	{"a ticket has no alias", 10, judge.Named, edits.Edit{
		File: root + "internal/core/call/ticket.go",
		Old:  `l.takeTicketRoles(s, t)`,
		New:  `l.takeRole(s, protocol.Role{RelayOnly: t.Roles.Own.RelayOnly})`,
	}},
	{"a move loses the demand for the relay", 19, judge.Relayed, edits.Edit{
		File: root + "client/join.go",
		Old:  `b.inv.relayOnly = o.RelayOnly`,
		New:  `b.inv.relayOnly = false`,
	}},
	{"the caller's screen shows a user of an address", 2, judge.Addressed, edits.Edit{
		File: root + "client/redirect.go",
		Old:  `return call.address != "" &&`,
		New:  `return call.address == "+" &&`,
	}},
	{"ended_by is swapped", 1, judge.CallEnded, edits.Edit{
		File: root + "internal/outbound/delivery/encode.go",
		Old:  `case by == invitation.Caller:`,
		New:  `case by == invitation.Caller: d.EndedBy = "callee"; case by == invitation.Callee:`,
	}},
}

// TestMutants shows that stories detect each planted fault. Without -stories.edits it only checks that the edits
// fit the source.
func TestMutants(t *testing.T) {
	all := map[string]edits.Edit{}
	for _, m := range mutants {
		all[m.name] = m.edit
	}
	for _, r := range leaseRules {
		all[r.name] = r.edit
	}
	for name, edit := range all {
		if err := edit.Check(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	switch {
	case edits.Compiled():
		for _, m := range mutants {
			t.Run(m.name, m.search)
		}
		for _, r := range leaseRules {
			t.Run(r.name, r.detect)
		}
	case *withEdits:
		edits.Rerun(t, all)
	}
}

// search looks for a story that fails with the fault, and passes without it.
func (m mutant) search(t *testing.T) {
	const most = 200 // seeds
	for seed := m.seed; seed < m.seed+most; seed++ {
		story := stories.Draw(seed)
		if m.check == judge.Billed {
			story = stories.DrawLies(seed)
		}
		if !fails(m.try(t, story), m.check) {
			continue
		}
		original := stories.Try(t, story, false)
		if len(original.Faults()) == 0 {
			t.Logf("found with seed %d", seed)
			return
		}
	}
	t.Errorf("none of %d stories fails the check %q", most, m.check)
}

func (m mutant) try(t *testing.T, story stories.Story) judge.Verdict {
	t.Helper()
	disable := edits.Enable(m.name)
	defer disable()
	return stories.Try(t, story, false)
}
