package events

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// ValidPath is the path of the signed links that return whether an invitation still waits for an answer.
const ValidPath = "/v1/valid/"

// DeclinePath is the path of the signed links that refuse an invitation.
const DeclinePath = "/v1/decline/"

// RingingPath is the path of the signed links that acknowledge an invitation for a device without a connection.
const RingingPath = "/v1/ringing/"

// linkGrace is how long a link is valid after its offer has timed out, so that a device with a late push learns that
// the invitation is over. It also covers the longest ringing time, which a link of [Links.RingingURL] may start.
const linkGrace = 10 * time.Minute

// Links makes and checks signed links, which need no login. A link is for one invitation and one purpose: to get its
// status, to acknowledge it, or to refuse it. It expires. All nodes need the same key.
type Links struct {
	// Base is the URL at which the internet reaches a node's client address, without a path: "https://ring.example".
	Base string
	// Key signs the links. It has 32 bytes or more.
	Key []byte
}

// linkPurpose is what a link is for. It is part of the signature, so that a link for the status does not refuse the
// invitation.
type linkPurpose struct{ path, name string }

var (
	forStatus  = linkPurpose{ValidPath, "ringfleet.valid.v1"}
	forDecline = linkPurpose{DeclinePath, "ringfleet.decline.v1"}
	forRinging = linkPurpose{RingingPath, "ringfleet.ringing.v1"}
)

func (l *Links) signature(p linkPurpose, id string, expires int64) []byte {
	mac := hmac.New(sha256.New, l.Key)
	mac.Write(fmt.Appendf(nil, "%s\n%s\n%d", p.name, id, expires))
	return mac.Sum(nil)
}

// URL returns the link to the status of an invitation. The argument ends is when the invitation times out.
func (l *Links) URL(id invitation.ID, ends time.Time) string { return l.link(forStatus, id, ends) }

// DeclineURL returns the link that refuses an invitation. The arguments are as for [Links.URL].
func (l *Links) DeclineURL(id invitation.ID, ends time.Time) string {
	return l.link(forDecline, id, ends)
}

// RingingURL returns the link with which a device reports that it shows an invitation. A POST counts as the callee's
// acknowledgement: the caller sees that it rings, and the ringing time begins.
func (l *Links) RingingURL(id invitation.ID, ends time.Time) string {
	return l.link(forRinging, id, ends)
}

func (l *Links) link(p linkPurpose, id invitation.ID, ends time.Time) string {
	expires := ends.Add(linkGrace).Unix()
	return fmt.Sprintf("%s%s%s?expires=%d&signature=%s", l.Base, p.path, id, expires,
		base64.RawURLEncoding.EncodeToString(l.signature(p, id.String(), expires)))
}

// The errors of [Links.Check], [Links.CheckRinging] and [Links.CheckDecline].
var (
	ErrLink    = errors.New("events: invalid link")
	ErrExpired = errors.New("events: the link has expired: the invitation is over")
)

// Check verifies a request for a link that [Links.URL] has made, and returns the invitation's id.
func (l *Links) Check(r *http.Request, now time.Time) (invitation.ID, error) {
	return l.checkLink(forStatus, r, now)
}

// CheckDecline verifies a request for a link that [Links.DeclineURL] has made, and returns the invitation's id.
func (l *Links) CheckDecline(r *http.Request, now time.Time) (invitation.ID, error) {
	return l.checkLink(forDecline, r, now)
}

// CheckRinging verifies a request for a link that [Links.RingingURL] has made, and returns the invitation's id.
func (l *Links) CheckRinging(r *http.Request, now time.Time) (invitation.ID, error) {
	return l.checkLink(forRinging, r, now)
}

func (l *Links) checkLink(p linkPurpose, r *http.Request, now time.Time) (invitation.ID, error) {
	text := strings.TrimPrefix(r.URL.Path, p.path)
	id, err := invitation.ParseID(text)
	if err != nil {
		return id, ErrLink
	}
	query := r.URL.Query()
	expires, err := strconv.ParseInt(query.Get("expires"), 10, 64)
	if err != nil {
		return id, ErrLink
	}
	signature, err := base64.RawURLEncoding.DecodeString(query.Get("signature"))
	switch {
	case err != nil || !hmac.Equal(signature, l.signature(p, text, expires)):
		return id, ErrLink
	case now.Unix() > expires:
		return id, ErrExpired
	}
	return id, nil
}

// Validity is the status of an invitation: whether it still waits for an answer.
type Validity struct {
	// Valid means that a device may ring: the invitation was sent, and is neither answered nor over.
	Valid bool `json:"valid"`
	// State is SENT, RINGING, ANSWERED, ENDED or, if the nodes do not know the invitation, UNKNOWN.
	State string `json:"state"`
	// RemainingMs is the time until the invitation times out.
	RemainingMs int64 `json:"remaining_ms"`
	// Reason is why the invitation no longer rings, as in the event close: CALLER_CANCELED, ANSWERED_ELSEWHERE and so on.
	Reason string `json:"reason,omitempty"`
	// LoginDisplaces is set with Valid in the response to a signed link. It means that a new login of the callee may log
	// out a device that is in use, so a woken app should log in only when its user accepts the call.
	LoginDisplaces bool `json:"login_displaces,omitempty"`
}
