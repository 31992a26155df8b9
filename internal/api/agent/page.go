package agent

import (
	"encoding/base64"
	"encoding/binary"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// defaultPage is the size of a page if the request names none.
const defaultPage = 50

func pageSize(asked uint32) int {
	if asked == 0 {
		return defaultPage
	}
	return int(min(asked, rpc.MaxPage))
}

// token is a kind of page token. Page tokens are opaque to clients. A token is checked when it is parsed, because
// anybody can forge one.
type token byte

const (
	invitationToken token = 1
	outcomeToken    token = 2
)

const tokenSize = 1 + 8 + len(invitation.ID{})

// make returns the token for the page after an invitation, given its id and the time when it ended.
func (t token) make(id invitation.ID, ended int64) string {
	b := append(make([]byte, 0, tokenSize), byte(t))
	b = append(binary.BigEndian.AppendUint64(b, uint64(ended)), id[:]...)
	return base64.RawURLEncoding.EncodeToString(b)
}

func (t token) point(text string) (outcomes.Point, error) {
	if text == "" {
		return outcomes.Point{}, nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != tokenSize || b[0] != byte(t) {
		return outcomes.Point{}, apierror.Call(invitation.InvalidArgument,
			"page_token: want the next_page_token of the page before")
	}
	return outcomes.Point{Ended: int64(binary.BigEndian.Uint64(b[1:9])), ID: invitation.ID(b[9:])}, nil
}

func (t token) id(text string) (invitation.ID, error) {
	p, err := t.point(text)
	return p.ID, err
}

func last(of []*apipb.UserInvitation) invitation.ID {
	id, err := invitation.ParseID(of[len(of)-1].GetInvitation().GetId())
	if err != nil {
		panic("agent: an invitation has a malformed id: " + err.Error()) // the text was made from a valid id
	}
	return id
}
