package livekit

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// WebhookPath is the path for LiveKit's webhooks, at the address for devices.
const WebhookPath = "/v1/livekit"

// ownRoom matches the results of ticket.Charter.Room. The server may have other rooms, too.
var ownRoom = regexp.MustCompile(`^[0-9a-v]{26}_[0-9a-f]{24}$`)

type webhook struct {
	Event       string
	Room        struct{ Name string }
	Participant participant
}

// ServeWebhook reviews each user who joins a room, because the token of a user who has left stays valid.
func (r *Rooms) ServeWebhook(w http.ResponseWriter, request *http.Request) {
	e, err := r.server.readWebhook(request)
	if err != nil {
		r.webhooks.WithLabelValues("rejected").Inc()
		r.config.Logger.Warn("LiveKit webhook rejected", "error", err,
			"hint", setting.Text("its api_key must be {LiveKit.Key}"))
		http.Error(w, "want a webhook that LiveKit has signed with this node's key", http.StatusUnauthorized)
		return
	}
	r.webhooks.WithLabelValues("ok").Inc()
	relevant := e.Event == "participant_joined" && ownRoom.MatchString(e.Room.Name) && e.Participant.isUser()
	if relevant && !r.reviews.add(task{e.Room.Name, e.Participant.Identity, joined}) {
		http.Error(w, "the queue is full: retry", http.StatusServiceUnavailable)
	}
}

func (s *server) readWebhook(r *http.Request) (e webhook, err error) {
	var c claims
	_, err = jwt.ParseWithClaims(r.Header.Get("Authorization"), &c,
		func(*jwt.Token) (any, error) { return []byte(s.Secret), nil }, jwt.WithValidMethods([]string{"HS256"}),
		jwt.WithIssuer(s.Key), jwt.WithExpirationRequired(), jwt.WithLeeway(time.Minute), jwt.WithTimeFunc(s.now))
	if err != nil {
		return e, err
	}
	if c.SHA256 == "" { // a user's token must not make the node read a large body
		return e, errors.New("the token is not for a webhook")
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		return e, err
	}
	if sum := sha256.Sum256(body); c.SHA256 != base64.StdEncoding.EncodeToString(sum[:]) {
		return e, errors.New("the token is for another body")
	}
	err = json.Unmarshal(body, &e)
	return e, err
}
