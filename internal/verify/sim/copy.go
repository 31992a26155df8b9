package sim

import (
	"cmp"
	"encoding/binary"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
	"github.com/ringfleet/ringfleet/invitation"
)

// The explorer copies and compares whole worlds by reflection, unexported fields included, so that new fields of a
// machine are never missed.

// layout describes how values of a type are copied and encoded.
type layout struct {
	reflect.Type
	kind   reflect.Kind // Invalid: the value is the same in all states of a world, and is not encoded
	size   uintptr
	len    int  // of an array
	shared bool // a copy may share everything that the value refers to, because it never changes
	elem   *layout
	key    *layout
	fields []field
}

type field struct {
	*layout
	offset uintptr
}

var (
	// immutable types have values that never change once something refers to them.
	immutable = []reflect.Type{
		reflect.TypeFor[facts.Facts](), reflect.TypeFor[*facts.Message](), reflect.TypeFor[*home.View](),
		reflect.TypeFor[*protocol.Terms](),
		reflect.TypeFor[*protocol.Notice](), reflect.TypeFor[*protocol.Resumed](), reflect.TypeFor[facts.Member](),
	}
	// constant types have one value per world, or a value that means nothing between two steps.
	constant = []reflect.Type{
		reflect.TypeFor[*World](), reflect.TypeFor[*session.Config](), reflect.TypeFor[home.Step](),
		reflect.TypeFor[func(invitation.User) facts.Member](),                 // follows from the members
		reflect.TypeFor[host.Environment](), reflect.TypeFor[host.Observer](), // the node itself
		reflect.TypeFor[*processor](), reflect.TypeFor[home.Pace](), // nil in the explorer
		reflect.TypeFor[func() time.Duration](), // also nil
	}
	// named types are encoded by identity: which node or phone it is, not its state.
	named   = []reflect.Type{reflect.TypeFor[*node](), reflect.TypeFor[*handset]()}
	layouts = map[reflect.Type]*layout{}
)

func layoutOf(t reflect.Type) *layout {
	if l := layouts[t]; l != nil {
		return l
	}
	l := &layout{Type: t, kind: t.Kind(), size: t.Size(), shared: slices.Contains(immutable, t)}
	layouts[t] = l // before its parts, which may refer to it
	if slices.Contains(constant, t) {
		l.kind, l.shared = reflect.Invalid, true
		return l
	}
	if slices.Contains(named, t) {
		l.kind, l.shared = reflect.UnsafePointer, true
		return l
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		l.elem = layoutOf(t.Elem())
	case reflect.Array:
		l.elem, l.len = layoutOf(t.Elem()), t.Len()
		l.shared = l.elem.shared
	case reflect.Map:
		l.key, l.elem = layoutOf(t.Key()), layoutOf(t.Elem())
	case reflect.Struct:
		all := true
		for i := range t.NumField() {
			f := t.Field(i)
			l.fields = append(l.fields, field{layoutOf(f.Type), f.Offset})
			all = all && l.fields[i].shared
		}
		l.shared = l.shared || all
	case reflect.Interface, reflect.Func:
	default:
		l.shared = true
	}
	return l
}

func layoutFor[T any]() *layout { return layoutOf(reflect.TypeFor[T]()) }

func valueAt(l *layout, at unsafe.Pointer) reflect.Value { return reflect.NewAt(l.Type, at).Elem() }

// copied returns a deep copy of v.
func copied[T any](v *T) *T {
	c := *v
	copier{}.copy(layoutFor[T](), unsafe.Pointer(&c))
	return &c
}

// copier maps pointers to the copies of their targets.
type copier map[unsafe.Pointer]unsafe.Pointer

// copy replaces everything that the value at an address refers to by copies.
func (c copier) copy(l *layout, at unsafe.Pointer) {
	if l.shared {
		return
	}
	switch l.kind {
	case reflect.Struct:
		for i := range l.fields {
			if f := &l.fields[i]; !f.shared {
				c.copy(f.layout, unsafe.Add(at, f.offset))
			}
		}
	case reflect.Array:
		for i := range l.len {
			c.copy(l.elem, unsafe.Add(at, uintptr(i)*l.elem.size))
		}
	case reflect.Pointer:
		from := (*unsafe.Pointer)(at)
		if *from == nil {
			return
		}
		to, known := c[*from]
		if !known {
			v := reflect.New(l.elem.Type)
			v.Elem().Set(valueAt(l.elem, *from))
			to = v.UnsafePointer()
			c[*from] = to
			c.copy(l.elem, to)
		}
		*from = to
	case reflect.Slice:
		v := valueAt(l, at)
		if v.Len() == 0 { // it may share its backing array with another slice
			v.SetZero()
			return
		}
		to := reflect.MakeSlice(l.Type, v.Len(), v.Len())
		reflect.Copy(to, v)
		v.Set(to)
		for i := range to.Len() {
			c.copy(l.elem, unsafe.Add(to.UnsafePointer(), uintptr(i)*l.elem.size))
		}
	case reflect.Map:
		v := valueAt(l, at)
		if v.IsNil() {
			return
		}
		to := reflect.MakeMapWithSize(l.Type, v.Len())
		for it := v.MapRange(); it.Next(); {
			to.SetMapIndex(c.part(l.key, it.Key()), c.part(l.elem, it.Value()))
		}
		v.Set(to)
	case reflect.Interface:
		if v := valueAt(l, at); !v.IsNil() {
			v.Set(c.part(layoutOf(v.Elem().Type()), v.Elem()))
		}
	default:
		if !valueAt(l, at).IsZero() {
			panic("sim: cannot copy a " + l.String())
		}
	}
}

func (c copier) part(l *layout, v reflect.Value) reflect.Value {
	if l.shared {
		return v
	}
	to := reflect.New(l.Type)
	to.Elem().Set(v)
	c.copy(l, to.UnsafePointer())
	return to.Elem()
}

// encoder encodes values. Two values have the same encoding if and only if they are equal, apart from memory addresses.
type encoder struct {
	names map[unsafe.Pointer]byte // of nodes and phones
	seen  map[unsafe.Pointer]int  // numbers of the targets of other pointers
}

func (e *encoder) encode(b []byte, l *layout, at unsafe.Pointer) []byte {
	switch l.kind {
	case reflect.Invalid: // the same in all states
	case reflect.UnsafePointer:
		b = append(b, e.names[*(*unsafe.Pointer)(at)])
	case reflect.Struct:
		for i := range l.fields {
			f := &l.fields[i]
			b = e.encode(b, f.layout, unsafe.Add(at, f.offset))
		}
	case reflect.Array:
		for i := range l.len {
			b = e.encode(b, l.elem, unsafe.Add(at, uintptr(i)*l.elem.size))
		}
	case reflect.Slice:
		s := *(*[]struct{})(at)
		b = append(b, byte(len(s)), byte(len(s)>>8))
		for i := range s {
			b = e.encode(b, l.elem, unsafe.Add(unsafe.Pointer(unsafe.SliceData(s)), uintptr(i)*l.elem.size))
		}
	case reflect.Pointer:
		to := *(*unsafe.Pointer)(at)
		if to == nil {
			return append(b, 0)
		}
		if !l.shared {
			if n, seen := e.seen[to]; seen {
				return append(b, byte(n+2), byte((n+2)>>8))
			}
			e.seen[to] = len(e.seen)
		}
		b = e.encode(append(b, 1), l.elem, to)
	case reflect.Map:
		b = e.encodeMap(b, l, valueAt(l, at))
	case reflect.Interface:
		v := valueAt(l, at)
		if v.IsNil() {
			return append(b, 0)
		}
		b = append(append(b, v.Elem().Type().Name()...), 0)
		b = e.part(b, layoutOf(v.Elem().Type()), v.Elem())
	case reflect.String:
		b = append(append(b, *(*string)(at)...), 0)
	case reflect.Int64:
		b = binary.AppendVarint(b, *(*int64)(at))
	case reflect.Uint64:
		b = binary.AppendUvarint(b, *(*uint64)(at))
	case reflect.Func:
		if !valueAt(l, at).IsNil() {
			panic("sim: cannot encode a " + l.String())
		}
	default: // a number or a bool
		b = append(b, unsafe.Slice((*byte)(at), l.size)...)
	}
	return b
}

func (e *encoder) encodeMap(b []byte, l *layout, v reflect.Value) []byte {
	type entry struct {
		key   string
		value reflect.Value
	}
	var entries []entry
	for it := v.MapRange(); it.Next(); {
		entries = append(entries, entry{string(e.part(nil, l.key, it.Key())), it.Value()})
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
	b = append(b, byte(len(entries)))
	for i := range entries { // in the order of the keys, so that pointers are numbered in the same way each time
		b = e.part(append(b, entries[i].key...), l.elem, entries[i].value)
	}
	return b
}

func (e *encoder) part(b []byte, l *layout, v reflect.Value) []byte {
	to := reflect.New(l.Type)
	to.Elem().Set(v)
	return e.encode(b, l, to.UnsafePointer())
}
