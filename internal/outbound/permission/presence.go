package permission

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxListAnswer has room for the longest list of users, even if each byte is escaped.
const maxListAnswer = 512 << 10

// listQuestion is the body of a request about several users.
type listQuestion struct {
	Caller  invitation.User    `json:"caller"`
	Callees []invitation.User  `json:"callees"`
	Purpose invitation.Purpose `json:"purpose"`
}

// MaySee implements gateway.Config.MaySee, with one request for all the other users. Use it only for a back end that
// knows the field "callees". The node caches the answer.
func (b *Backend) MaySee(
	ctx context.Context, user invitation.User, others []invitation.User,
) (invitation.Visibility, error) {
	v, err := b.askAboutList(ctx, listQuestion{user, others, invitation.PurposePresence})
	if err != nil {
		return invitation.Visibility{}, fmt.Errorf("permission: %w", err)
	}
	b.silence.end()
	return v, nil
}

func (b *Backend) askAboutList(ctx context.Context, q listQuestion) (invitation.Visibility, error) {
	key := "from " + string(q.Caller)
	if err := b.slots.Acquire(ctx, key); err != nil {
		return invitation.Visibility{}, hook.Plain(err)
	}
	defer b.slots.Release(key)
	response, err := b.post(ctx, q)
	if err != nil {
		return invitation.Visibility{}, err
	}
	defer response.Body.Close()
	allowed, err := readList(response)
	return invitation.Visibility{Allowed: allowed, MaxAge: maxAge(response.Header)}, err
}

// readList returns the allowed users of a response. A refusal applies to all users. {"allow": true} allows nobody,
// because it comes from a back end that has not looked at the list.
func readList(response *http.Response) ([]invitation.User, error) {
	text, err := io.ReadAll(io.LimitReader(response.Body, maxListAnswer+1))
	tooLong := len(text) > maxListAnswer
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	switch status := response.StatusCode; {
	case scan(text).no, status == http.StatusForbidden:
		return nil, nil
	case err != nil:
		return nil, hook.Plain(err)
	case status < 200 || status > 299:
		return nil, fmt.Errorf(`the back end answered %d to a question with "callees": want 2xx`, status)
	case tooLong:
		return nil, fmt.Errorf("the answer has more than %d bytes", maxListAnswer)
	}
	var body struct{ Allowed json.RawMessage } // tells null, which Go writes for an empty list, from a missing field
	var allowed []invitation.User
	if json.Unmarshal(text, &body) != nil || json.Unmarshal(body.Allowed, &allowed) != nil {
		return nil, errors.New(`the answer to a question with "callees": want {"allowed": [...]} with user ids as strings`)
	}
	return allowed, nil
}
