package node

import (
	"crypto/hmac"
	"crypto/sha256"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
)

// ticketKeys returns the keys for the tickets of calls, from the first setting that has any. Package ringfleet
// makes sure that there is one.
func (c *Config) ticketKeys() ticket.Keys {
	switch {
	case len(c.TicketKeys) > 0:
		return deriveTicketKeys(c.TicketKeys...)
	case len(c.GossipKeys) > 0:
		return deriveTicketKeys(c.GossipKeys...)
	}
	return deriveTicketKeys(c.Events.Links.Key)
}

// deriveTicketKeys returns a key for each secret, so that no secret is used directly for two purposes.
func deriveTicketKeys(secrets ...[]byte) (keys ticket.Keys) {
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte("ringfleet.ticket.v1"))
		keys = append(keys, mac.Sum(nil))
	}
	return keys
}

// GossipKeysChanged rotates the keys for tickets, if they are derived from the gossip keys.
func (n *Node) GossipKeysChanged(keys [][]byte) {
	if len(n.config.TicketKeys) == 0 && len(keys) > 0 {
		n.homes.SetTicketKeys(deriveTicketKeys(keys...))
	}
}
