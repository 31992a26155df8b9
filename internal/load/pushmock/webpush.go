package pushmock

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// serveWebPush acts as a push service, and also as the browser, which decrypts the message.
func (m *Mock) serveWebPush(w http.ResponseWriter, r *http.Request, body []byte) {
	origin := "https://" + r.Host
	request := Request{App: Web, Token: origin + r.URL.RequestURI(), Body: body}
	_, err := strconv.ParseUint(r.Header.Get("Ttl"), 10, 31)
	m.require(err == nil, "TTL is %q", r.Header.Get("Ttl"))
	m.require(r.Header.Get("Content-Encoding") == "aes128gcm", "the coding is %q", r.Header.Get("Content-Encoding"))
	m.require(len(body) <= 4096, "the body has %d bytes, and a push service need only accept 4096", len(body))

	rejection := checkVAPID(r.Header.Get("Authorization"), origin)
	if d, known := m.device(request.Token); !known {
		rejection = Response{Status: http.StatusNotFound}
	} else if plaintext, err := d.decrypt(body); err != nil {
		m.require(false, "the browser cannot decrypt the message: %v", err)
	} else {
		request.Payload = m.payload(plaintext)
	}
	response := m.answer(m.web, r, request, rejection)
	response.write(w, []byte(response.Reason))
}

// checkVAPID returns the rejection of an Authorization header, or the zero response.
func checkVAPID(authorization, origin string) Response {
	invalid := Response{Status: http.StatusForbidden, Reason: `{"reason":"BadJwtToken"}`}
	parameters, found := strings.CutPrefix(authorization, "vapid t=")
	text, encodedKey, _ := strings.Cut(parameters, ", k=")
	point, _ := base64.RawURLEncoding.DecodeString(encodedKey)
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if !found || err != nil {
		return invalid
	}
	var claims jwt.RegisteredClaims
	_, err = jwt.ParseWithClaims(text, &claims, func(*jwt.Token) (any, error) { return key, nil },
		jwt.WithValidMethods([]string{"ES256"}), jwt.WithAudience(origin), jwt.WithExpirationRequired())
	switch {
	case err != nil || claims.Subject == "" || time.Until(claims.ExpiresAt.Time) > 24*time.Hour:
		return invalid
	case !key.Equal(vapidKey().Public()):
		return Response{Status: http.StatusBadRequest, Reason: `{"reason":"VapidPkHashMismatch"}`}
	}
	return Response{}
}

// decrypt opens a message of one record, by the steps of RFC 8291, section 3.4.
func (d device) decrypt(body []byte) ([]byte, error) {
	if len(body) < 86 || body[20] != 65 {
		return nil, errors.New("the header has no key of 65 bytes")
	}
	salt, point, record := body[:16], body[21:86], body[86:]
	sender, err := ecdh.P256().NewPublicKey(point)
	if err != nil {
		return nil, err
	}
	mac := func(key, data []byte) []byte {
		h := hmac.New(sha256.New, key)
		h.Write(data)
		return h.Sum(nil)
	}
	info := slices.Concat([]byte("WebPush: info\x00"), d.key.PublicKey().Bytes(), point, []byte{1})
	secret := mac(salt, mac(mac(d.auth, must(d.key.ECDH(sender))), info))
	key := mac(secret, []byte("Content-Encoding: aes128gcm\x00\x01"))[:16]
	nonce := mac(secret, []byte("Content-Encoding: nonce\x00\x01"))[:12]
	padded, err := must(cipher.NewGCM(must(aes.NewCipher(key)))).Open(nil, nonce, record, nil)
	if err != nil {
		return nil, err
	}
	plaintext, last := bytes.CutSuffix(bytes.TrimRight(padded, "\x00"), []byte{2})
	if !last {
		return nil, errors.New("the record does not end with the delimiter 2")
	}
	return plaintext, nil
}
