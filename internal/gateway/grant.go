package gateway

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
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// A grant is the hook's answer about an address. The device carries it to the Sends for the address's callees, which may
// go to another node. It is encrypted, because it has the tag. It fits only one device, one set of terms, and one
// invitation id for each callee.
type grant struct{ m *peerpb.Grant }

// calleeHashSize keeps a grant small, because each Send has all of it. A device cannot search for a collision, because
// it does not know the salt.
const calleeHashSize = 8

// newGrant returns the grant for the hook's answer to a question about an address.
func newGrant(q *invitation.Question, d *invitation.Decision, askedAt, expiresAt time.Time) grant {
	direction := protocol.DirectionOf(d).OrZero()
	direction.Address = q.Callee
	g := grant{&peerpb.Grant{
		InvitationId: q.ID[:], Salt: []byte(rand.Text()), AskedAtMs: askedAt.UnixMilli(), ExpiresAtMs: expiresAt.UnixMilli(),
		Direction: peerwire.DirectionMessage(&direction), MaxTalkNs: int64(d.MaxTalk), Tag: d.Tag,
		PlacesKey: []byte(d.Places.Key), PlacesMax: int64(d.Places.Max), Terms: hashOfTerms(q.ChannelID, q.Video),
	}}
	for _, user := range d.Address.Ring {
		g.m.Callees = append(g.m.Callees, g.hashOf(user)...)
	}
	return g
}

func (g grant) hashOf(user invitation.User) []byte {
	sum := sha256.Sum256(slices.Concat(g.m.GetSalt(), []byte(user)))
	return sum[:calleeHashSize]
}

func hashOfTerms(channelID string, video bool) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %s", video, channelID))
	return sum[:]
}

// group returns the name of the team that rings for the address. It is the id in the hook's question.
func (g grant) group() string { return invitation.ID(g.m.GetInvitationId()).String() }

// covers reports whether the grant allows a send.
func (g grant) covers(send *protocol.Call, now time.Time) bool {
	if now.UnixMilli() > g.m.GetExpiresAtMs() || send.Adds != nil || send.Conference {
		return false
	}
	if send.Group != g.group() || send.Key != wire.TeamKey(send.Group, send.Callee, 0) {
		return false
	}
	if !bytes.Equal(g.m.GetTerms(), hashOfTerms(send.ChannelID, send.Video)) {
		return false
	}
	callee := g.hashOf(send.Callee)
	for hash := range slices.Chunk(g.m.GetCallees(), calleeHashSize) {
		if bytes.Equal(hash, callee) {
			return true
		}
	}
	return false
}

// decision returns the hook's answer as if it had been given about one of the callees.
func (g grant) decision() invitation.Decision {
	direction := g.direction()
	return invitation.Decision{
		Allow: true, MaxTalk: time.Duration(g.m.GetMaxTalkNs()), Tag: g.m.GetTag(),
		Places:        invitation.Places{Key: string(g.m.GetPlacesKey()), Max: int(g.m.GetPlacesMax())},
		CallerProfile: direction.Caller, CalleeProfile: direction.Callee, RelayOnly: direction.RelayOnly,
	}
}

func (g grant) direction() *protocol.Direction { return peerwire.DirectionOf(g.m.GetDirection()) }

// seal returns the text of a grant for one device.
func (g grant) seal(keys ticket.Keys, user invitation.User, device invitation.Device) string {
	plain, _ := proto.Marshal(g.m) // its strings are valid
	return base64.RawURLEncoding.EncodeToString(grantCipher(keys[0]).Seal(nil, nil, plain, holderOf(user, device)))
}

// openGrant is the inverse of [grant.seal].
func openGrant(keys ticket.Keys, user invitation.User, device invitation.Device, text string) (g grant, ok bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return grant{}, false
	}
	for _, key := range keys {
		if plain, err := grantCipher(key).Open(nil, nil, sealed, holderOf(user, device)); err == nil {
			g.m = new(peerpb.Grant)
			return g, proto.Unmarshal(plain, g.m) == nil
		}
	}
	return grant{}, false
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
