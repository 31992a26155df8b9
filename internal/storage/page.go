package storage

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	defaultPage = 50
	// prefixSearch is how many records of all users are searched for one page of a query with a prefix.
	prefixSearch = 10_000
	// tokenKind differs from the first bytes of the API's other page tokens.
	tokenKind = 3
	tokenSize = 1 + 8 + len(invitation.ID{})
)

// page returns a page of q.Limit records, and the token of the next page, "" after the last. The error for a malformed
// token is invitation.InvalidArgument. With q.UserPrefix, any page may be short or empty.
func (s *Storage) page(ctx context.Context, q sqlstore.Query, token string) ([]sqlstore.Record, string, error) {
	if token != "" {
		b, err := base64.RawURLEncoding.Strict().DecodeString(token)
		if err != nil || len(b) != tokenSize || b[0] != tokenKind {
			return nil, "", invitation.InvalidArgument
		}
		q.After = sqlstore.Position{Ended: time.UnixMilli(int64(binary.BigEndian.Uint64(b[1:9]))), ID: invitation.ID(b[9:])}
	}
	if q.Limit == 0 {
		q.Limit = defaultPage
	}
	size := q.Limit
	q.Limit++ // shows whether there is a next page
	q, err := s.admit(q)
	if err != nil {
		return nil, "", err
	}
	var next string
	if q.UserPrefix != "" && q.Tag == "" { // a tag has an index
		horizon, err := s.config.Store.Horizon(ctx, q, prefixSearch)
		if err != nil {
			return nil, "", err
		}
		if !horizon.IsZero() {
			q.Since = horizon
			next = tokenAfter(sqlstore.Position{Ended: horizon}) // no id sorts below the zero id
		}
	}
	records, err := s.config.Store.History(ctx, q)
	if err != nil {
		return nil, "", err
	}
	if len(records) > size {
		return records[:size], tokenAfter(records[size-1].Position()), nil
	}
	return records, next, nil
}

func tokenAfter(last sqlstore.Position) string {
	b := binary.BigEndian.AppendUint64([]byte{tokenKind}, uint64(last.Ended.UnixMilli()))
	return base64.RawURLEncoding.EncodeToString(append(b, last.ID[:]...))
}
