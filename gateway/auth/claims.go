package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit/userlimits"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxQuoted is how many bytes of a claim an error quotes.
const maxQuoted = 100

// identity checks the claims of a token whose signature is verified, and returns its user.
func (j *JWT) identity(claims jwt.MapClaims, now time.Time) (Identity, error) {
	expires, err := dateOf(claims, "exp")
	switch {
	case err != nil:
		return Identity{}, err
	case expires.IsZero():
		return Identity{}, refuse(ErrNoExpiry, "the token has no exp: tokens have to expire", "")
	case !now.Before(expires.Add(j.config.Leeway)):
		return Identity{}, refuse(ErrExpired, "the token has expired", "at "+expires.UTC().Format(time.RFC3339))
	}
	notBefore, err := dateOf(claims, "nbf")
	switch {
	case err != nil:
		return Identity{}, err
	case now.Before(notBefore.Add(-j.config.Leeway)):
		return Identity{}, refuse(ErrNotYet, "the token is not valid yet: its nbf is in the future",
			"at "+notBefore.UTC().Format(time.RFC3339))
	}
	if err := j.checkIssuer(claims); err != nil {
		return Identity{}, err
	}
	if err := j.checkAudience(claims); err != nil {
		return Identity{}, err
	}
	user, err := j.user(claims)
	if err != nil {
		return Identity{}, err
	}
	who := Identity{User: user, Expires: expires.Add(j.config.Leeway), Session: sessionOf(claims)}
	if j.config.Profiles { // a claim that is not a string is ignored
		who.Profile.Name, _ = claims["name"].(string)
		who.Profile.Picture, _ = claims["picture"].(string)
	}
	if who.Limits, err = j.limits(claims); err != nil {
		return Identity{}, refuse(ErrClaims, fmt.Sprintf("the claim %s is invalid: %v", j.config.LimitsClaim, err), "")
	}
	return who, nil
}

// sessionOf returns the session in the claims, or "". It skips a claim that cannot be a session, because an issuer may
// use that name for something else.
func sessionOf(claims jwt.MapClaims) string {
	for _, name := range []string{"sid", "session_id"} {
		session, _ := claims[name].(string)
		if number, ok := claims[name].(json.Number); ok {
			session = number.String()
		}
		if session != "" && CheckSession(session) == nil {
			return session
		}
	}
	return ""
}

// limits returns the limits in the claims. A mistake is an error, because the token may be meant to lower a limit.
func (j *JWT) limits(claims jwt.MapClaims) (limits invitation.Limits, err error) {
	claim := claimAt(claims, j.config.LimitsClaim)
	if j.config.LimitsClaim == "" || claim == nil {
		return limits, nil
	}
	if list, ok := claim.([]any); ok && len(list) == 0 { // PHP and Lua write an empty object in this way
		return limits, nil
	}
	fields, ok := claim.(map[string]any)
	if !ok {
		return limits, errors.New(`want an object like {"send_rate": 100}`)
	}
	for name, value := range fields {
		if value == nil {
			continue
		}
		if err := userlimits.Set(&limits, name, fmt.Sprint(value)); err != nil {
			return limits, err
		}
	}
	return limits.AtMost(j.config.MaxLimits), nil
}

// claimAt returns the claim with a name, or nil. If there is none, a dot in the name leads into an object. The name of
// that object may have dots, too, because some issuers use URLs as names.
func claimAt(claims map[string]any, name string) any {
	if claim, ok := claims[name]; ok {
		return claim
	}
	for dot := strings.LastIndex(name, "."); dot > 0; dot = strings.LastIndex(name[:dot], ".") {
		if object, ok := claims[name[:dot]].(map[string]any); ok {
			return claimAt(object, name[dot+1:])
		}
	}
	return nil
}

// dateOf returns the time in a claim; zero without that claim.
func dateOf(claims jwt.MapClaims, name string) (time.Time, error) {
	value, ok := claims[name]
	if !ok || value == nil {
		return time.Time{}, nil
	}
	number, _ := value.(json.Number)
	seconds, err := number.Float64()
	if err != nil {
		return time.Time{}, refuse(ErrClaims, "the token's "+name+" is not a number of seconds since 1970", "")
	}
	whole, part := math.Modf(min(max(seconds, -maxSeconds), maxSeconds))
	return time.Unix(int64(whole), int64(part*1e9)), nil
}

// maxSeconds is the end of the year 9999, in seconds since 1970.
const maxSeconds = 253_402_300_799

func (j *JWT) checkIssuer(claims jwt.MapClaims) error {
	want := j.config.Issuer
	if want == "" {
		return nil
	}
	switch got, _ := claims.GetIssuer(); got {
	case want:
		return nil
	case "":
		return missing(ErrIssuer, "the token has no iss, and the node takes tokens of one issuer only",
			fmt.Sprintf("want %q", want))
	default:
		return refuse(ErrIssuer, fmt.Sprintf("the token's iss is %s, which is not the node's issuer", quote(got)),
			fmt.Sprintf("want %q", want))
	}
}

func (j *JWT) checkAudience(claims jwt.MapClaims) error {
	want := j.config.Audience
	if want == AnyAudience {
		return nil
	}
	got, _ := claims.GetAudience()
	switch {
	case slices.Contains(got, want):
		return nil
	case len(got) == 0:
		return missing(ErrAudience, "the token has no aud, and the node takes tokens for its own audience only",
			fmt.Sprintf("want %q", want))
	}
	return refuse(ErrAudience, fmt.Sprintf("the token's aud is %s, which is not the node's audience",
		quote(strings.Join(got, " "))), fmt.Sprintf("want %q", want))
}

// missing returns the rejection of a token that lacks a required claim.
func missing(sentinel error, why, detail string) error {
	err := refuse(sentinel, why, detail)
	if r, ok := errors.AsType[*refused](err); ok {
		r.is = append(r.is, ErrClaims)
	}
	return err
}

// user returns the user that the claims name.
func (j *JWT) user(claims jwt.MapClaims) (invitation.User, error) {
	name := j.config.UserClaim
	var user invitation.User
	switch value := claimAt(claims, name).(type) {
	case nil:
		return "", refuse(ErrSubject, fmt.Sprintf("the token has no %s, which names the user", name), "")
	case string:
		user = invitation.User(value)
	case json.Number:
		if _, err := strconv.ParseInt(value.String(), 10, 64); err != nil {
			return "", refuse(ErrSubject,
				fmt.Sprintf("the token's %s is a number that is not whole or too large: want a string", name), "")
		}
		user = invitation.User(value.String())
	default:
		return "", refuse(ErrSubject, fmt.Sprintf("the token's %s is neither a string nor a whole number", name), "")
	}
	if err := user.Check(); err != nil {
		return "", refuse(ErrSubject, fmt.Sprintf("the token's %s is not a user id: %v", name, err), "")
	}
	return user, nil
}

// quote returns the beginning of a claim as printable ASCII.
func quote(claim string) string {
	if len(claim) > maxQuoted {
		return strconv.QuoteToASCII(strings.ToValidUTF8(claim[:maxQuoted], "")) + "…"
	}
	return strconv.QuoteToASCII(claim)
}
