package renamed

import (
	"log/slog"
	"slices"
)

// oldLogKeys maps the new keys of log lines to the old ones.
var oldLogKeys = map[string]string{
	"visible_members":  "sees",
	"expected_members": "of",
	"elapsed":          "waited",
	"detail":           "says",
	"reason":           "why",
	"token_name":       "who",
	"procedure":        "what",
	"kind":             "what",
}

// WithOldKeys returns attrs, followed by the renamed ones under their old keys. It is only for log lines that had an
// old key; other lines use the new key alone.
func WithOldKeys(attrs ...slog.Attr) []slog.Attr {
	all := slices.Clip(attrs)
	for _, a := range attrs {
		if old, ok := oldLogKeys[a.Key]; ok {
			all = append(all, slog.Attr{Key: old, Value: a.Value})
		}
	}
	return all
}
