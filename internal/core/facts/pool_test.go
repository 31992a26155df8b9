package facts

import (
	"reflect"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// stack is a Store that loses nothing.
type stack []any

func (s *stack) Put(x any) { *s = append(*s, x) }

func (s *stack) Get() any {
	if len(*s) == 0 {
		return nil
	}
	x := (*s)[len(*s)-1]
	*s = (*s)[:len(*s)-1]
	return x
}

// makers make a message of each kind, with a content that depends on n.
var makers = map[string]func(p *Pool, n uint8) *Message{
	"register":   func(p *Pool, n uint8) *Message { return p.NewRegister(&Register{Round: uint64(n)}) },
	"registered": func(p *Pool, n uint8) *Message { return p.NewRegistered(&Registered{Round: uint64(n)}) },
	"sync":       func(p *Pool, n uint8) *Message { return p.NewSync(&Sync{ID: invitation.ID{n}}) },
}

func TestReusedMessageHasNothingOfTheLastOne(t *testing.T) {
	for first, makeFirst := range makers {
		for second, makeSecond := range makers {
			p := NewPool(func() Store { return new(stack) })
			used := makeFirst(p, 1)
			used.From.Device.User, used.To.Device.User, used.Route, used.SentAt = "alice", "bob", Forwarded, 1
			p.Release(used)
			if !reflect.DeepEqual(used, makeFirst(nil, 0)) {
				t.Errorf("a released %s is not cleared: %+v", first, used)
			}
			next := makeSecond(p, 2)
			if !reflect.DeepEqual(next, makeSecond(nil, 2)) {
				t.Errorf("a %s after a %s: %+v", second, first, next)
			}
			if reused := next == used; reused != (first == second) {
				t.Errorf("a %s after a %s: reused is %t", second, first, reused)
			}
		}
	}
}

func TestNilPoolLeavesMessagesAlone(t *testing.T) {
	var p *Pool
	for kind, makeOne := range makers {
		m := makeOne(p, 1)
		if p.Release(m); !reflect.DeepEqual(m, makeOne(p, 1)) {
			t.Errorf("a %s was changed: %+v", kind, m)
		}
	}
}
