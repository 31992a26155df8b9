package orders

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func limitKind(arrived func(invitation.User)) kind[sqlstore.CallLimit] {
	return kind[sqlstore.CallLimit]{
		spec:     replication.Spec[*sqlstore.CallLimit]{Name: "limits", Encode: encodeLimit, Decode: decodeLimit},
		lifetime: call.OrderTime,
		perUser:  maxPerUser,
		header:   func(l *sqlstore.CallLimit) header { return header{l.User, l.ID.String(), l.At} },
		compare:  func(a, b *sqlstore.CallLimit) int { return cmp.Compare(a.Version, b.Version) },
		arrived:  arrived,
	}
}

// PutLimit remembers a new time limit for each user of its call. awaitCopy is as for [Orders.Put].
func (s *Orders) PutLimit(users []invitation.User, o *call.OrderedLimit) (awaitCopy func(context.Context)) {
	rows := make([]*sqlstore.CallLimit, len(users))
	for i, user := range users {
		rows[i] = limitRow(user, o, time.Now())
	}
	return s.limits.put(rows...)
}

// LimitsOf implements homes.CallOptions.Limits.
func (s *Orders) LimitsOf(user invitation.User) (all []call.StandingLimit) {
	for _, l := range s.limits.of(user) {
		all = append(all, call.StandingLimit{OrderedLimit: *orderedLimit(l), Age: time.Since(l.At)})
	}
	return all
}

func limitRow(user invitation.User, o *call.OrderedLimit, at time.Time) *sqlstore.CallLimit {
	return &sqlstore.CallLimit{User: user, ID: o.ID, MaxTalk: o.Limit.MaxTalk, Version: o.Limit.Version, At: at}
}

func orderedLimit(l *sqlstore.CallLimit) *call.OrderedLimit {
	return &call.OrderedLimit{ID: l.ID, Limit: call.Limit{MaxTalk: l.MaxTalk, Version: l.Version}}
}

func encodeLimit(l *sqlstore.CallLimit) ([]byte, error) {
	return proto.Marshal(&peerpb.StandingLimit{
		User: string(l.User), Limit: peerwire.CallLimitMessage(orderedLimit(l)), AgeUs: time.Since(l.At).Microseconds(),
	})
}

func decodeLimit(data []byte, inTransit time.Duration) (*sqlstore.CallLimit, error) {
	var m peerpb.StandingLimit
	if proto.Unmarshal(data, &m) != nil || m.GetAgeUs() < 0 {
		return nil, errMalformed
	}
	o, err := peerwire.CallLimitOf(m.GetLimit())
	if err != nil {
		return nil, errMalformed
	}
	return limitRow(invitation.User(m.GetUser()), o, orderedAt(m.GetAgeUs(), inTransit)), nil
}
