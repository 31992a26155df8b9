package sqlstore

import (
	"encoding/base64"
	"strings"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// qualityText returns the stored form of a summary: the message Quality of client.proto in base64, or "" for nil.
func qualityText(q *invitation.Quality) string {
	return base64.RawStdEncoding.EncodeToString(wire.EncodeQuality(q))
}

// parseQuality merges stored summaries that are separated by spaces.
func parseQuality(texts string) (q *invitation.Quality) {
	for text := range strings.FieldsSeq(texts) {
		if encoded, err := base64.RawStdEncoding.DecodeString(text); err == nil {
			q = q.Merge(wire.DecodeQuality(encoded))
		}
	}
	return q
}
