package facts

import (
	"cmp"
	"fmt"
	"strings"
	"unique"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the clock of the node that runs the machine.
type Time = mono.Time

// Device is a device of a user. The zero value is none.
type Device struct {
	User invitation.User
	Name invitation.Device
}

// Compare orders devices by user and name.
func (d Device) Compare(o Device) int {
	if c := strings.Compare(string(d.User), string(o.User)); c != 0 {
		return c
	}
	return strings.Compare(string(d.Name), string(o.Name))
}

// Member is one run of a node's process: a restarted node is another member. The zero value is none. The name is
// interned, because every Place contains a member and members are compared often.
type Member struct{ shared unique.Handle[member] }

type member struct {
	name  string
	start uint64
}

// NewMember returns the member for the name of a node and the number of its start.
func NewMember(name string, start uint64) Member {
	if name == "" && start == 0 {
		return Member{}
	}
	return Member{unique.Make(member{name, start})}
}

func (m Member) value() member {
	if m == (Member{}) {
		return member{}
	}
	return m.shared.Value()
}

// Name returns the node's name.
func (m Member) Name() string { return m.value().name }

// Start returns the number of the start.
func (m Member) Start() uint64 { return m.value().start }

// String returns name and start, for logs.
func (m Member) String() string { return fmt.Sprintf("%s.%d", m.Name(), m.Start()) }

// Compare orders members by name and start.
func (m Member) Compare(o Member) int {
	if m == o {
		return 0
	}
	a, b := m.value(), o.value()
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.start, b.start))
}

// connectionBits is the number of low bits of [Place.Number] that count the connections of a login.
const connectionBits = 20

// Place is a device's location: the node of its home, and the epoch of its connection. Of two locations of a device,
// the higher one is current.
type Place struct {
	Number uint64 // the epoch: the login, then the connection; see [LoginNumber]
	Node   Member
	Lost   bool // the connection has ended
	Empty  bool // with Lost: the home on Node has no invitations
}

// LoginNumber returns the number of a login's first connection. Logins are numbered by the wall clocks of their nodes,
// in milliseconds, unless the directory corrects that.
func LoginNumber(login uint64) uint64 { return login << connectionBits }

// Login returns the login number of a location, or 0 if there is none.
func (p Place) Login() uint64 { return p.Number >> connectionBits }

// Compare defines a total order, so that all nodes agree which location is current.
func (p Place) Compare(o Place) int {
	if p.Number != o.Number {
		return cmp.Compare(p.Number, o.Number)
	}
	return cmp.Or(p.Node.Compare(o.Node), compareBool(p.Lost, o.Lost), compareBool(p.Empty, o.Empty))
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
