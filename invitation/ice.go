package invitation

import (
	"slices"
	"strings"
	"time"
)

// ICEConfiguration has the STUN and TURN servers through which a device finds a path for the media of a call.
type ICEConfiguration struct {
	Servers []ICEServer
	// TTL is for how long the credentials can open a relay.
	TTL time.Duration
	// RelayOnly means that the media must go through a TURN server, so that the sides do not learn each other's address.
	RelayOnly bool
}

// HasTURN reports whether one of the servers can relay media.
func (c ICEConfiguration) HasTURN() bool { return slices.ContainsFunc(c.Servers, ICEServer.IsTURN) }

// IsTURN reports whether the server can relay media.
func (s ICEServer) IsTURN() bool {
	return slices.ContainsFunc(s.URLs, func(url string) bool { return strings.HasPrefix(url, "turn") })
}

// ICEServer has the fields of WebRTC's RTCIceServer. Username and Credential are empty for STUN.
type ICEServer struct {
	URLs       []string
	Username   string
	Credential string
}
