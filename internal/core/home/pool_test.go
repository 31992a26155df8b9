package home

import (
	"reflect"
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// The host reuses these inputs. A machine that kept a pointer to an input would later see another user's call.
func TestMachinesKeepNoInput(t *testing.T) {
	reused := []reflect.Type{
		reflect.TypeFor[*facts.Message](), reflect.TypeFor[*facts.Register](), reflect.TypeFor[*facts.Registered](),
		reflect.TypeFor[*facts.Sync](), reflect.TypeFor[*facts.Facts](), reflect.TypeFor[*invitation.Login](),
	}
	seen := map[reflect.Type]bool{}
	var check func(path string, of reflect.Type)
	check = func(path string, of reflect.Type) {
		switch kind := of.Kind(); {
		case path == "Table.out", seen[of]: // out is empty between inputs
		case slices.Contains(reused, of):
			t.Errorf("%s keeps a %v; keep a copy", path, of)
		case kind == reflect.Struct:
			seen[of] = true
			for field := range of.Fields() {
				check(path+"."+field.Name, field.Type)
			}
		case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
			check(path, of.Elem())
		}
	}
	check("Home", reflect.TypeFor[Home]())
	check("Invitation", reflect.TypeFor[Invitation]())
	check("Table", reflect.TypeFor[directory.Table]())
}

func TestLookupOutlivesItsMessage(t *testing.T) {
	self, owner := facts.NewMember("self", 1), facts.NewMember("owner", 1)
	s := &Step{Now: 9, View: &View{Self: self, Owner: func(invitation.User) facts.Member { return owner }}}
	sync := facts.Sync{ID: invitation.ID{1}, Side: invitation.Callee, Ring: true}
	from, bob := facts.Address{Node: owner, Device: facts.Device{User: "alice", Name: "d"}},
		facts.Device{User: "bob", Name: "d"}
	m := &facts.Message{From: from, To: facts.Address{Node: self, Device: bob}, SentAt: 5, Sync: new(sync)}
	ReceiveWithoutHome(s, m)
	*m.Sync = facts.Sync{} // as Pool.Release does
	want := &facts.Message{
		From: from, To: facts.Address{Node: owner, Device: bob}, Route: facts.Lookup, SentAt: 5, Sync: &sync,
	}
	if !reflect.DeepEqual(s.Out, []Effect{{Message: want}}) {
		t.Errorf("effects %+v, want one with %+v", s.Out, want)
	}
}
