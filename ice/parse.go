package ice

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxCredential is the size of the longest user name in bytes (RFC 8489 §14.3). It applies to passwords, too.
const maxCredential = 508

var errShape = errors.New(`want {"iceServers": [{"urls": "turn:…", "username": "…", "credential": "…"}]}`)

// oneOrMany is a JSON list, or a single value in place of the list.
type oneOrMany[T any] []T

// UnmarshalJSON implements json.Unmarshaler.
func (list *oneOrMany[T]) UnmarshalJSON(data []byte) error {
	if bytes.HasPrefix(data, []byte("[")) || string(data) == "null" {
		return json.Unmarshal(data, (*[]T)(list))
	}
	*list = make([]T, 1)
	return json.Unmarshal(data, &(*list)[0])
}

// listedServer is WebRTC's RTCIceServer.
type listedServer struct {
	URLs       oneOrMany[string] `json:"urls"`
	OldURLs    oneOrMany[string] `json:"url"`
	Username   string            `json:"username"`
	Credential string            `json:"credential"`
}

// ParseServers reads servers with their credentials from JSON, as hosted TURN services write it: a list of WebRTC's
// RTCIceServer, or an object that has such a list or one server as iceServers or ice_servers. lifetime is the object's
// ttl in seconds, or 0 without one. The error quotes no value, so it can be logged.
func ParseServers(data []byte) (servers []invitation.ICEServer, lifetime time.Duration, err error) {
	listed, ttl, err := decodeServers(data)
	if err != nil {
		return nil, 0, err
	}
	if ttl != "" {
		seconds, _ := ttl.Float64() // a number that is too large becomes infinite
		if seconds < minTTL.Seconds() {
			return nil, 0, errors.New("ttl: want the lifetime of the credentials in seconds, at least 1")
		}
		lifetime = time.Duration(min(seconds, maxTTL.Seconds())) * time.Second
	}
	urls := 0
	for i, entry := range listed {
		server, err := entry.check()
		if err != nil {
			return nil, 0, fmt.Errorf("server %d: %w", i+1, err)
		}
		servers, urls = append(servers, server), urls+len(server.URLs)
	}
	if urls > maxURLs {
		return nil, 0, fmt.Errorf("%d URLs: want at most %d", urls, maxURLs)
	}
	return servers, lifetime, nil
}

// ParseFixedServers is [ParseServers] for a file of settings, in which an unknown field is an error.
func ParseFixedServers(data []byte) ([]invitation.ICEServer, error) {
	servers, _, err := ParseServers(data)
	if err != nil {
		return nil, err
	}
	if name := unknownField(data, nil); name != "" {
		return nil, fmt.Errorf("there is no field %.64q: a server has urls, username and credential", name)
	}
	return servers, nil
}

func decodeServers(data []byte) (servers []listedServer, ttl json.Number, err error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, "", err
	}
	var value json.RawMessage
	if err := textfile.UnmarshalJSON(text, &value, false); err != nil {
		return nil, "", err
	}
	var object struct {
		Servers   oneOrMany[listedServer] `json:"iceServers"`
		SnakeCase oneOrMany[listedServer] `json:"ice_servers"`
		TTL       json.Number             `json:"ttl"` // Twilio writes it in quotes
	}
	var target any = &object
	if value[0] == '[' {
		target = &object.Servers
	}
	err = json.Unmarshal(value, target)
	if object.Servers == nil {
		object.Servers = object.SnakeCase
	}
	if err != nil || object.Servers == nil {
		return nil, "", errShape
	}
	return object.Servers, object.TTL, nil
}

// check returns the server if a browser would accept it. A browser rejects all servers if one is malformed.
func (s listedServer) check() (invitation.ICEServer, error) {
	server := invitation.ICEServer{URLs: s.URLs}
	if len(server.URLs) == 0 {
		server.URLs = s.OldURLs
	}
	if len(server.URLs) == 0 {
		return server, errors.New("want urls")
	}
	for i, url := range server.URLs {
		if strings.HasPrefix(url, "stun:") {
			server.URLs[i] = strings.TrimSuffix(url, "?transport=udp") // older answers of Twilio have it
		}
		if _, err := checkURL(server.URLs[i]); err != nil {
			return server, fmt.Errorf("URL %d: %s", i+1, wantURL)
		}
	}
	if !server.IsTURN() {
		return server, nil
	}
	if s.Username == "" || s.Credential == "" || max(len(s.Username), len(s.Credential)) > maxCredential {
		return server, fmt.Errorf("want a username and a credential of 1 to %d bytes each", maxCredential)
	}
	server.Username, server.Credential = s.Username, s.Credential
	return server, nil
}
