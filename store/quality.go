package store

import (
	"encoding/base64"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// qualityText returns the stored form of a summary: the message Quality of client.proto in base64, or "" for nil.
func qualityText(q *invitation.Quality) string {
	encoded, _ := proto.Marshal(wire.QualityMessage(q)) // a message of numbers cannot be invalid
	return base64.RawStdEncoding.EncodeToString(encoded)
}

// parseQuality merges stored summaries that are separated by spaces. It skips a damaged summary, because the rest of
// its record is still valid.
func parseQuality(texts string) (q *invitation.Quality) {
	for text := range strings.FieldsSeq(texts) {
		var m clientpb.Quality
		if encoded, err := base64.RawStdEncoding.DecodeString(text); err == nil && proto.Unmarshal(encoded, &m) == nil {
			q = q.Merge(wire.ParseQuality(&m))
		}
	}
	return q
}
