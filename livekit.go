package ringfleet

import (
	"net/http"

	"github.com/ringfleet/ringfleet/internal/outbound/livekit"
)

// LiveKitConfig names a LiveKit server; see docs/operators/livekit.md. That server must send its webhooks to
// /v1/livekit of [Node.Handler], or else a user who has left a call can enter its room again.
type LiveKitConfig struct {
	// URL is where devices reach the server, like "wss://livekit.example.com". Required.
	URL string
	// APIURL is where the node reaches the server. The default is URL.
	APIURL string
	// Key and Secret are one of the server's API keys. Required. The secret needs 32 bytes, unless URL is on loopback.
	Key, Secret string
	// Client sends the node's requests. The default follows no redirects, and uses the proxy of the environment.
	Client *http.Client
}

func (c *LiveKitConfig) settings() *livekit.Settings { return (*livekit.Settings)(c) }
