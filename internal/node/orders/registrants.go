package orders

import (
	"crypto/sha256"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/pseudonym"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
	"github.com/ringfleet/ringfleet/push"
)

// registrant says in which session a device has last registered for pushes, so that the end of that session also
// reaches a device that sleeps. It has only hashes, because it outlasts the erasure of its user. It is not saved.
type registrant struct {
	user    invitation.User
	device  invitation.Device
	session [sha256.Size]byte
	at      time.Time
}

func registrantKind() kind[registrant] {
	return kind[registrant]{
		spec:     replication.Spec[*registrant]{Name: "registrants", Encode: encodeRegistrant, Decode: decodeRegistrant},
		lifetime: push.Lifetime,
		perUser:  maxPerUser,
		header:   func(r *registrant) header { return header{r.user, string(r.device), r.at} },
		compare:  func(a, b *registrant) int { return a.at.Compare(b.at) },
	}
}

// PutRegistrant remembers that the push registrations of a device belong to a session. Any node may call it.
func (s *Orders) PutRegistrant(user invitation.User, device invitation.Device, session string) {
	s.registrants.put(&registrant{
		user: pseudonym.User(user), device: pseudonym.Device(user, device), session: sha256.Sum256([]byte(session)),
		at: time.Now(),
	})
}

// RegisteredIn reports whether the push registrations of a device are known to belong to a session.
func (s *Orders) RegisteredIn(user invitation.User, device invitation.Device, session string) bool {
	for _, r := range s.registrants.of(user) {
		if pseudonym.Covers(r.device, user, device) {
			return r.session == sha256.Sum256([]byte(session))
		}
	}
	return false
}

func encodeRegistrant(r *registrant) ([]byte, error) {
	return proto.Marshal(&peerpb.Registrant{
		User: string(r.user), Device: string(r.device), Session: r.session[:], AgeUs: time.Since(r.at).Microseconds(),
	})
}

func decodeRegistrant(data []byte, inTransit time.Duration) (*registrant, error) {
	var m peerpb.Registrant
	if proto.Unmarshal(data, &m) != nil || len(m.GetSession()) != sha256.Size || m.GetAgeUs() < 0 {
		return nil, errMalformed
	}
	return &registrant{
		user: invitation.User(m.GetUser()), device: invitation.Device(m.GetDevice()),
		session: [sha256.Size]byte(m.GetSession()), at: orderedAt(m.GetAgeUs(), inTransit),
	}, nil
}
