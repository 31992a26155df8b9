package explain_test

import (
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestWarningOfSeveralNodesIsListedOnce(t *testing.T) {
	nodes := map[string]*apipb.Node{"a": {Warnings: []string{"Full.", "Late."}}, "b": {Warnings: []string{"Full."}}}
	nodes["older"] = &apipb.Node{}
	members := []*apipb.Member{{Name: "a"}, {Name: "b"}, {Name: "older"}, {Name: "silent"}}
	got := explain.Warnings(members, func(name string) *apipb.Node { return nodes[name] })
	want := []string{
		"On a, b: Full.", "On a: Late.",
		"On silent: No answer, so the state of the store and of the events is unknown.",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
