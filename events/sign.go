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

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// The headers of Standard Webhooks.
const (
	HeaderID        = "webhook-id"
	HeaderTimestamp = "webhook-timestamp"
	HeaderSignature = "webhook-signature"
)

// The minimum and maximum length of a secret in bytes, according to Standard Webhooks.
const (
	minSecret = 24
	maxSecret = 64
)

// Tolerance is the greatest difference between a message's time and the receiver's clock.
const Tolerance = 5 * time.Minute

// Secret signs messages, and is shared with their receiver.
type Secret []byte

// ErrSecret is returned for a malformed secret.
var ErrSecret = errors.New(`events: not a secret: want "whsec_" and 24 to 64 bytes in base64, such as the output of: ` +
	`echo "whsec_$(openssl rand -base64 32)"`)

const secretPrefix = "whsec_"

// ParseSecret parses a secret: "whsec_" and 24 to 64 bytes in base64. The error is [ErrSecret], which does not contain
// the text.
func ParseSecret(text string) (Secret, error) {
	encoded, ok := strings.CutPrefix(text, secretPrefix)
	key, err := base64.StdEncoding.DecodeString(encoded)
	if !ok || err != nil || len(key) < minSecret || len(key) > maxSecret {
		return nil, ErrSecret
	}
	return key, nil
}

// ReadSecrets reads the secrets in a file, one on each line, the newest first. Comments begin with #. The file may have
// a byte-order mark, UTF-8 or UTF-16, any line ends, and quotes around a secret. Errors name the file and the line, but
// not its content.
func ReadSecrets(file string) ([]Secret, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	var secrets []Secret
	for number, line := range textfile.Lines(text) {
		for field := range strings.FieldsSeq(textfile.CutComment(line)) {
			secret, err := ParseSecret(textfile.Unquote(field))
			if err != nil {
				return nil, fmt.Errorf("%s, line %d: %w", file, number, err)
			}
			secrets = append(secrets, secret)
		}
	}
	if len(secrets) == 0 {
		return nil, fmt.Errorf("%s is empty: %w", file, ErrSecret)
	}
	return secrets, nil
}

// String hides the secret.
func (s Secret) String() string { return secretPrefix + "…" }

// GoString hides the secret.
func (s Secret) GoString() string { return s.String() }

func (s Secret) signature(id string, at int64, body []byte) []byte {
	mac := hmac.New(sha256.New, s)
	mac.Write(fmt.Appendf(nil, "%s.%d.", id, at))
	mac.Write(body)
	return mac.Sum(nil)
}

// Sign sets the headers of Standard Webhooks for a message, so that its receiver can check it with [Verify]. While a
// secret is being replaced, pass both.
func Sign(header http.Header, secrets []Secret, id string, at time.Time, body []byte) {
	header.Set(HeaderID, id)
	header.Set(HeaderTimestamp, strconv.FormatInt(at.Unix(), 10))
	header.Set(HeaderSignature, sign(secrets, id, at, body))
}

// sign returns the value of [HeaderSignature]: a signature with each secret.
func sign(secrets []Secret, id string, at time.Time, body []byte) string {
	var all []byte
	for i, s := range secrets {
		if i > 0 {
			all = append(all, ' ')
		}
		all = append(all, "v1,"...)
		all = base64.StdEncoding.AppendEncode(all, s.signature(id, at.Unix(), body))
	}
	return string(all)
}

// ErrSignature is returned by [Verify] for a message that is forged or too old. Answer it with 401 and ignore it.
var ErrSignature = errors.New("events: invalid signature or timestamp")

// Verify checks a message that a webhook has received: it must have a signature with one of the secrets, and its time
// must be within [Tolerance] of now. While a secret is being replaced, pass both.
func Verify(secrets []Secret, header http.Header, body []byte, now time.Time) error {
	seconds, err := strconv.ParseInt(header.Get(HeaderTimestamp), 10, 64)
	if err != nil {
		return ErrSignature
	}
	if late := now.Sub(time.Unix(seconds, 0)); late > Tolerance || late < -Tolerance {
		return ErrSignature
	}
	for given := range strings.FieldsSeq(header.Get(HeaderSignature)) {
		encoded, ok := strings.CutPrefix(given, "v1,")
		if !ok {
			continue // a signature of another version of the scheme
		}
		signature, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			continue
		}
		for _, s := range secrets {
			if hmac.Equal(signature, s.signature(header.Get(HeaderID), seconds, body)) {
				return nil
			}
		}
	}
	return ErrSignature
}
