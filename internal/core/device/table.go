package device

// The machines are tables with a cell for every state and input.

// Verdict is how a machine handles an input in a state.
type Verdict uint8

// The zero Verdict is a missing cell, which a test reports.
const (
	hole   Verdict = iota
	move           // the input may change the state, to one of the cell's targets
	repeat         // the input was handled before: repeat the answer
	ignore         // the input is late or irrelevant here
	reject         // the input breaks a rule: return an error, change nothing
)

// String returns the verdict in lower case.
func (v Verdict) String() string {
	return [...]string{"hole", "move", "repeat", "ignore", "reject"}[v]
}

// Edge is a possible transition.
type Edge struct{ From, To, On string }

// Table has the verdict for each input in each state, for the documentation.
type Table struct {
	States, Inputs []string
	Verdicts       [][]Verdict // by state, then input
}

// newTable returns an empty table with the names of states and inputs.
func newTable(states, inputs int, state, input func(int) string) Table {
	var t Table
	for s := range states {
		t.States = append(t.States, state(s))
		t.Verdicts = append(t.Verdicts, make([]Verdict, inputs))
	}
	for i := range inputs {
		t.Inputs = append(t.Inputs, input(i))
	}
	return t
}
