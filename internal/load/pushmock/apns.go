package pushmock

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/push"
)

// serveAPNs acts as one environment of APNs. Both environments accept a token that the mock has not issued.
func (m *Mock) serveAPNs(w http.ResponseWriter, r *http.Request, body []byte, sandbox bool) {
	token, found := strings.CutPrefix(r.URL.Path, "/3/device/")
	m.require(found, "APNs has no path %s", r.URL.Path)
	request := Request{App: Alert, Token: token, Sandbox: sandbox, Body: body, Payload: m.payload(body)}
	topic, limit, pushType := bundleID, 4096, r.Header.Get("Apns-Push-Type")
	if pushType == "voip" {
		request.App, topic, limit = VoIP, bundleID+".voip", 5120
		m.require(request.Payload.Kind != push.Close, "a close was sent as a VoIP push")
	}
	_, err := strconv.ParseUint(r.Header.Get("Apns-Expiration"), 10, 32)
	m.require(err == nil, "apns-expiration is %q", r.Header.Get("Apns-Expiration"))
	m.require(pushType == "voip" || pushType == "alert", "apns-push-type is %q", pushType)
	m.require(len(r.Header.Get("Apns-Collapse-Id")) <= 64, "apns-collapse-id is longer than 64 bytes")
	m.require(len(body) <= limit, "the payload has %d bytes, and APNs allows %d", len(body), limit)

	var rejection Response
	switch d, known := m.device(token); {
	case !validAppleJWT(r.Header.Get("Authorization")):
		rejection = Response{Status: http.StatusForbidden, Reason: "InvalidProviderToken"}
	case known && d.sandbox != sandbox:
		rejection = Response{Status: http.StatusBadRequest, Reason: "BadDeviceToken"}
	case r.Header.Get("Apns-Topic") != topic || known && d.app != request.App:
		rejection = Response{Status: http.StatusBadRequest, Reason: "DeviceTokenNotForTopic"}
	}
	server := m.production
	if sandbox {
		server = m.sandbox
	}
	response := m.answer(server, r, request, rejection)
	if response.Status == http.StatusOK {
		response.write(w, nil)
		return
	}
	answer := map[string]any{"reason": response.Reason}
	if !response.Timestamp.IsZero() {
		answer["timestamp"] = response.Timestamp.UnixMilli()
	}
	response.write(w, must(json.Marshal(answer)))
}

func validAppleJWT(authorization string) bool {
	text, found := strings.CutPrefix(authorization, "bearer ")
	var claims jwt.RegisteredClaims
	token, err := jwt.ParseWithClaims(text, &claims, func(*jwt.Token) (any, error) { return appleKey().Public(), nil },
		jwt.WithValidMethods([]string{"ES256"}), jwt.WithIssuer(teamID), jwt.WithIssuedAt())
	return found && err == nil && token.Header["kid"] == keyID &&
		claims.IssuedAt != nil && time.Since(claims.IssuedAt.Time) < time.Hour
}
