package orders

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// maxAhead is how far the login number of a logout may be ahead of this node's wall clock. Homes accept no login number
// that is further ahead, so a logout from a node with such a wrong clock would end later logins at each reconnect.
const maxAhead = 24 * time.Hour

func logoutKind(arrived func(invitation.User)) kind[sqlstore.Logout] {
	return kind[sqlstore.Logout]{
		spec:     replication.Spec[*sqlstore.Logout]{Name: "logouts", Encode: encodeLogout, Decode: decodeLogout},
		lifetime: sqlstore.LogoutLifetime,
		perUser:  maxOrders, // the logouts of single devices must not evict a logout of all devices
		header:   func(l *sqlstore.Logout) header { return header{l.User, string(l.Device), l.At} },
		compare:  func(a, b *sqlstore.Logout) int { return cmp.Compare(a.Through, b.Through) },
		arrived:  arrived,
	}
}

// PutLogout remembers that the current logins of a device have ended; "" stands for all devices. lastLogin is the
// user's highest login number in the directory, which may be ahead of the wall clock. awaitCopy is as for [Orders.Put].
func (s *Orders) PutLogout(
	user invitation.User, device invitation.Device, lastLogin uint64,
) (awaitCopy func(context.Context)) {
	through := max(lastLogin, uint64(max(s.wallClock().UnixMilli(), 1)))
	for _, earlier := range s.logouts.of(user) {
		if s.plausible(earlier) {
			through = max(through, earlier.Through+1) // the directory may have raised a login to that number
		}
	}
	return s.logouts.put(&sqlstore.Logout{User: user, Device: device, Through: through, At: time.Now()})
}

// LogoutOf implements homes.Options.Logout.
func (s *Orders) LogoutOf(d facts.Device) directory.Logout {
	for _, l := range slices.Backward(s.logouts.of(d.User)) {
		if pseudonym.Covers(l.Device, d.User, d.Name) && s.plausible(l) {
			return directory.Logout{Through: l.Through, Age: time.Since(l.At)}
		}
	}
	return directory.Logout{}
}

func (s *Orders) plausible(l *sqlstore.Logout) bool {
	ordered := s.wallClock().Add(-time.Since(l.At))
	return int64(l.Through) <= ordered.Add(maxAhead).UnixMilli()
}

func encodeLogout(l *sqlstore.Logout) ([]byte, error) {
	return proto.Marshal(&peerpb.StandingLogout{
		User: string(l.User), Device: string(l.Device), Through: l.Through, AgeUs: time.Since(l.At).Microseconds(),
	})
}

func decodeLogout(data []byte, inTransit time.Duration) (*sqlstore.Logout, error) {
	var m peerpb.StandingLogout
	if proto.Unmarshal(data, &m) != nil || m.GetAgeUs() < 0 {
		return nil, errMalformed
	}
	return &sqlstore.Logout{
		User: invitation.User(m.GetUser()), Device: invitation.Device(m.GetDevice()), Through: m.GetThrough(),
		At: orderedAt(m.GetAgeUs(), inTransit),
	}, nil
}
