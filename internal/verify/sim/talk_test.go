package sim

import (
	"flag"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/edits"
)

var withEdits = flag.Bool("homes.edits", false, "have TestCallMutants also compile and run the mutants that are edits")

// callMutant is a world without one rule of calls, with the failure that must follow.
type callMutant struct {
	without string
	world   worldFunc
	seed    uint64 // the search begins at this seed, which is known to produce the failure
	want    Kind
	change  change
}

// A change removes a rule. It is a [Mutant], a [TalkMutant] or an edit.
type change interface {
	// run runs a world without the rule.
	run(m *callMutant, seed uint64) Result
}

func (c Mutant) run(m *callMutant, seed uint64) Result { return m.world(seed, c, nil) }

func (c TalkMutant) run(m *callMutant, seed uint64) Result { return Mutant{Talk: c}.run(m, seed) }

// An edit is an [edits.Edit] of a file in internal/core/call.
type edit struct{ file, old, new string }

func (e edit) inSource() edits.Edit {
	return edits.Edit{File: filepath.Join("../../core/call", e.file), Old: e.old, New: e.new}
}

func (edit) run(m *callMutant, seed uint64) Result {
	disable := edits.Enable(m.without)
	defer disable()
	return m.world(seed, Mutant{}, nil)
}

// TestCallMutants shows that worlds with calls detect the absence of each rule. It runs the edits only with
// -homes.edits. To run one mutant, use
//
//	go test ./internal/verify/sim -v -homes.edits -run 'TestCallMutants/a_ticket_is_signed'
func TestCallMutants(t *testing.T) {
	compiled := edits.Compiled()
	if *withEdits && !compiled {
		edits.Rerun(t, allEdits())
		return
	}
	t.Parallel()
	for i := range callMutants {
		m := &callMutants[i]
		if _, isEdit := m.change.(edit); compiled || !isEdit {
			t.Run(m.without, m.search)
		}
	}
}

// search looks for a world that fails without the rule, and passes with it.
func (m *callMutant) search(t *testing.T) {
	if e, isEdit := m.change.(edit); isEdit {
		if err := e.inSource().Check(); err != nil {
			t.Fatal(err)
		}
	}
	const most = 3000 // seeds
	for seed := m.seed; seed < m.seed+most; seed++ {
		found := m.change.run(m, seed).Findings
		i := slices.IndexFunc(found, func(f Finding) bool { return f.Kind == m.want })
		if i >= 0 && len(m.world(seed, Mutant{}, nil).Findings) == 0 {
			t.Logf("found with seed %d: %s", seed, found[i].What)
			return
		}
	}
	t.Errorf("%d worlds have no failure %q", most, m.want)
}

// TestEditsFit checks that each edit still fits the source.
func TestEditsFit(t *testing.T) {
	for _, m := range callMutants {
		if e, isEdit := m.change.(edit); isEdit {
			if err := e.inSource().Check(); err != nil {
				t.Errorf("%s: %v", m.without, err)
			}
		}
	}
}

// allEdits returns the mutants that are edits, by the rule that they remove.
func allEdits() map[string]edits.Edit {
	all := map[string]edits.Edit{}
	for _, m := range callMutants {
		if e, isEdit := m.change.(edit); isEdit {
			all[m.without] = e.inSource()
		}
	}
	return all
}
