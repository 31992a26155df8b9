// Package grants seals the hook's answer about an address. The device carries it to the Sends for the address's callees,
// which may go to another node. A grant is encrypted, because it has the tag. It fits only one device, one set of terms,
// and one invitation id for each callee. See docs/contributors/adr/0030-directions.md.
package grants

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// calleeHashSize keeps a grant small, because each Send has all of it. A device cannot search for a collision, because
// it does not know the salt.
const calleeHashSize = 8

// Seal returns the text of a grant, which answers the question q.
func Seal(keys ticket.Keys, q *invitation.Question, g *gateway.Grant) string {
	m := &peerpb.Grant{
		InvitationId: q.ID[:], Salt: []byte(rand.Text()), Terms: hashOfTerms(q.ChannelID, q.Video),
		AskedAtMs: g.AskedAt.UnixMilli(), ExpiresAtMs: g.ExpiresAt.UnixMilli(),
		Direction: peerwire.DirectionMessage(g.Direction), MaxTalkNs: int64(g.MaxTalk), Tag: g.Tag,
		PlacesKey: []byte(g.Places.Key), PlacesMax: int64(g.Places.Max),
	}
	for _, user := range g.Address.Ring {
		m.Callees = append(m.Callees, hashOfCallee(m, user)...)
	}
	plain, _ := proto.Marshal(m) // the gateway has checked its strings
	return base64.RawURLEncoding.EncodeToString(grantCipher(keys[0]).Seal(nil, nil, plain, holderOf(q.Caller, q.Device)))
}

// Open returns the grant of a device's send, as if it had been given about that send's callee. It returns nil unless the
// grant is genuine and fits the send. It does not check whether the grant has expired.
func Open(keys ticket.Keys, user invitation.User, device invitation.Device, send *protocol.Call) *gateway.Grant {
	m := decrypt(keys, holderOf(user, device), send.Grant)
	if m == nil || !fits(m, send) {
		return nil
	}
	direction := peerwire.DirectionOf(m.GetDirection())
	return &gateway.Grant{
		Decision: invitation.Decision{
			Allow: true, MaxTalk: time.Duration(m.GetMaxTalkNs()), Tag: m.GetTag(),
			Places:        invitation.Places{Key: string(m.GetPlacesKey()), Max: int(m.GetPlacesMax())},
			CallerProfile: direction.Caller, CalleeProfile: direction.Callee, RelayOnly: direction.RelayOnly,
		},
		Direction: direction, AskedAt: time.UnixMilli(m.GetAskedAtMs()), ExpiresAt: time.UnixMilli(m.GetExpiresAtMs()),
	}
}

func fits(m *peerpb.Grant, send *protocol.Call) bool {
	if send.Adds != nil || send.Conference {
		return false
	}
	dialed := invitation.ID(m.GetInvitationId())
	if send.Group != dialed.String() || send.Key != wire.TeamKey(send.Group, send.Callee, 0) {
		return false
	}
	if !bytes.Equal(m.GetTerms(), hashOfTerms(send.ChannelID, send.Video)) {
		return false
	}
	callee := hashOfCallee(m, send.Callee)
	for hash := range slices.Chunk(m.GetCallees(), calleeHashSize) {
		if bytes.Equal(hash, callee) {
			return true
		}
	}
	return false
}

func hashOfCallee(m *peerpb.Grant, user invitation.User) []byte {
	sum := sha256.Sum256(slices.Concat(m.GetSalt(), []byte(user)))
	return sum[:calleeHashSize]
}

func hashOfTerms(channelID string, video bool) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %s", video, channelID))
	return sum[:]
}

// decrypt returns nil unless one of the keys has sealed the text for this holder.
func decrypt(keys ticket.Keys, holder []byte, text string) *peerpb.Grant {
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	for _, key := range keys {
		plain, err := grantCipher(key).Open(nil, nil, sealed, holder)
		if m := new(peerpb.Grant); err == nil && proto.Unmarshal(plain, m) == nil {
			return m
		}
	}
	return nil
}

func holderOf(user invitation.User, device invitation.Device) []byte {
	return fmt.Appendf(nil, "%q %q", user, device)
}

// grantCipher returns the cipher for one of the keys of tickets. Its steps fail only for other sizes.
func grantCipher(ticketKey []byte) cipher.AEAD {
	key, _ := hkdf.Expand(sha256.New, ticketKey, "ringfleet grant", sha256.Size)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}
