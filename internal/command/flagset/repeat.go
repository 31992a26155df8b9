package flagset

import (
	"flag"
	"fmt"
	"slices"
)

// Accumulator is the value of a flag that keeps every value that it is set to.
type Accumulator interface {
	flag.Value
	Accumulates()
}

// Warnings returns a sentence for each value that a later value of the same setting has replaced, probably by mistake.
// The sentences have no values, because a value may contain a password.
func (r *Result) Warnings() []string { return r.warnings }

// checkRepeat adds a warning if the value that fl has just received has replaced an earlier value.
func (r *Result) checkRepeat(fl *flag.Flag, earlier string, from Origin) {
	first, repeated := r.origins[fl.Name]
	if _, accumulates := fl.Value.(Accumulator); !repeated || accumulates {
		return
	}
	name, value := fl.Name, fl.Value.String()
	var text string
	switch isList := slices.Contains(r.lists, name); {
	case isList && containsAll(Split(value), Split(earlier)), value == earlier:
		return
	case isList && from.Flag:
		text = fmt.Sprintf("--%s is given more than once, and only the last value is used: "+
			"for a list, write --%s FIRST,SECOND", name, name)
	case isList:
		text = fmt.Sprintf("%v: %s replaces the value of %v: for a list, write one line: %s FIRST,SECOND",
			from, name, first, name)
	case from.Flag:
		return // scripts append a flag to override an earlier one
	default:
		text = fmt.Sprintf("%v: %s replaces the value of %v: it takes one value, so remove one of the lines",
			from, name, first)
	}
	if !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

func containsAll(list, elements []string) bool {
	return !slices.ContainsFunc(elements, func(e string) bool { return !slices.Contains(list, e) })
}
