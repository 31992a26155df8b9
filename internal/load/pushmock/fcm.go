package pushmock

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// fcmCodes are the error codes that FCM puts into an error's details, each with the status of the error itself.
var fcmCodes = map[string]string{
	"UNREGISTERED": "NOT_FOUND", "SENDER_ID_MISMATCH": "PERMISSION_DENIED", "INVALID_ARGUMENT": "INVALID_ARGUMENT",
	"QUOTA_EXCEEDED": "RESOURCE_EXHAUSTED", "UNAVAILABLE": "UNAVAILABLE", "INTERNAL": "INTERNAL",
	"THIRD_PARTY_AUTH_ERROR": "UNAUTHENTICATED",
}

// AccessTokens returns how many access tokens Google's server has issued.
func (m *Mock) AccessTokens() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.accessTokens)
}

// FailOAuth sets the status and reason with which requests for access tokens fail. The zero response ends the failures.
func (m *Mock) FailOAuth(response Response) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.oauthFailure = response
}

// serveGoogle acts as FCM and as Google's OAuth server.
func (m *Mock) serveGoogle(w http.ResponseWriter, r *http.Request, body []byte) {
	if r.URL.Path == "/token" {
		m.serveOAuth(w, r, body)
		return
	}
	var sent struct {
		Message struct {
			Token, FID string
			Data       map[string]string
			Android    struct{ Priority, TTL string }
		}
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&sent)
	message, size := sent.Message, 0
	m.require(err == nil, "FCM cannot read the message: %v", err)
	m.require((message.Token == "") != (message.FID == ""), "the message needs either token or fid")
	for name, value := range message.Data {
		size += len(name) + len(value)
		reserved := name == "from" || name == "message_type" ||
			strings.HasPrefix(name, "google.") || strings.HasPrefix(name, "gcm.")
		m.require(!reserved, "FCM reserves the name %s", name)
	}
	m.require(size <= 4096, "the data has %d bytes, and FCM allows 4096", size)

	m.mu.Lock()
	authorized := slices.Contains(m.accessTokens, r.Header.Get("Authorization"))
	m.mu.Unlock()
	var rejection Response
	switch {
	case !authorized:
		rejection = Response{Status: http.StatusUnauthorized, Reason: "UNAUTHENTICATED"}
	case r.URL.Path != "/v1/projects/"+project+"/messages:send":
		rejection = Response{Status: http.StatusForbidden, Reason: "PERMISSION_DENIED"}
	}
	request := Request{
		App: FCM, Token: message.Token + message.FID, Body: body, Payload: m.payload(must(json.Marshal(message.Data))),
	}
	response := m.answer(m.google, r, request, rejection)
	if response.Status == http.StatusOK {
		response.write(w, []byte(`{"name":"projects/`+project+`/messages/1"}`))
		return
	}
	failure := map[string]any{
		"code": response.Status, "status": cmp.Or(fcmCodes[response.Reason], response.Reason),
		"message": "The request for " + request.Token + " failed.", // a client must not pass the token on
	}
	if fcmCodes[response.Reason] != "" {
		failure["details"] = []map[string]string{
			{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": response.Reason},
		}
	}
	response.write(w, must(json.Marshal(map[string]any{"error": failure})))
}

func (m *Mock) serveOAuth(w http.ResponseWriter, r *http.Request, body []byte) {
	form, _ := url.ParseQuery(string(body))
	m.require(r.Header.Get("Content-Type") == "application/x-www-form-urlencoded" &&
		form.Get("grant_type") == "urn:ietf:params:oauth:grant-type:jwt-bearer", "the OAuth request is not a JWT grant")
	claims := jwt.MapClaims{}
	_, err := jwt.ParseWithClaims(form.Get("assertion"), claims,
		func(*jwt.Token) (any, error) { return googleKey().Public(), nil },
		jwt.WithValidMethods([]string{"RS256"}), jwt.WithIssuer(account), jwt.WithAudience("https://"+r.Host+"/token"),
		jwt.WithExpirationRequired(), jwt.WithIssuedAt())

	m.mu.Lock()
	failure := m.oauthFailure
	m.mu.Unlock()
	valid := err == nil && claims["scope"] == "https://www.googleapis.com/auth/firebase.messaging"
	if failure.Status == 0 && !valid {
		failure = Response{Status: http.StatusBadRequest, Reason: "invalid_grant"}
	}
	if failure.Status != 0 {
		failure.write(w, must(json.Marshal(map[string]string{"error": failure.Reason})))
		return
	}
	m.IssueAccessToken(w)
}

// IssueAccessToken responds with a token that FCM accepts, in the format of Google's OAuth and metadata servers.
func (m *Mock) IssueAccessToken(w http.ResponseWriter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	token := rand.Text()
	m.accessTokens = append(m.accessTokens, "Bearer "+token)
	_ = json.NewEncoder(w).Encode(map[string]any{"access_token": token, "expires_in": 3599, "token_type": "Bearer"})
}
