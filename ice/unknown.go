package ice

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// The fields of a list of servers, in lower case, because package json ignores the case.
var (
	objectFields = []string{"iceservers", "ice_servers", "ttl"}
	serverFields = []string{"urls", "url", "username", "credential", "credentialtype"}
	// twilioFields have no meaning here. A hook may pass them on with the rest of Twilio's answer.
	twilioFields = []string{"account_sid", "date_created", "date_updated", "username", "password"}
)

// unknownField returns the name of a field that [ParseServers] does not read, or "". Such a field may be misspelled.
// The outer object may also have the fields in harmless.
func unknownField(data []byte, harmless []string) string {
	var value any
	text, _ := textfile.Decode(data)         // the caller has decoded the data before
	_ = json.Unmarshal([]byte(text), &value) // and has parsed it
	object, isObject := value.(map[string]any)
	if !isObject {
		return unknownFieldOfServers(value)
	}
	if name := fieldOutside(object, slices.Concat(objectFields, harmless)); name != "" {
		return name
	}
	for _, servers := range object {
		if name := unknownFieldOfServers(servers); name != "" {
			return name
		}
	}
	return ""
}

// unknownFieldOfServers takes one server or a list of servers.
func unknownFieldOfServers(value any) string {
	servers, isList := value.([]any)
	if !isList {
		servers = []any{value}
	}
	for _, server := range servers {
		object, _ := server.(map[string]any)
		if name := fieldOutside(object, serverFields); name != "" {
			return name
		}
	}
	return ""
}

func fieldOutside(object map[string]any, known []string) string {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(known, strings.ToLower(name)) {
			return name
		}
	}
	return ""
}
