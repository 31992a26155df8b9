package livekit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// tokenTime is how long a token is valid. A device gets a new one about once a minute.
	tokenTime = 5 * time.Minute
	// emptyTime is how long LiveKit keeps a room without participants. Its default of 20 s after the last participant is
	// shorter than a call waits for a device.
	emptyTime = 5 * time.Minute
	maxBody   = 4 << 20 // bytes of a response or of a webhook
	maxHeader = 16 << 10
)

// The methods of LiveKit's RoomService.
const (
	createRoom        = "CreateRoom"
	deleteRoom        = "DeleteRoom"
	listParticipants  = "ListParticipants"
	removeParticipant = "RemoveParticipant"
)

// claims are the content of a LiveKit token.
type claims struct {
	jwt.RegisteredClaims

	Name   string `json:"name,omitempty"`
	Video  grant  `json:"video"`
	SHA256 string `json:"sha256,omitempty"` // of the body of a webhook
}

type grant struct {
	Room   string `json:"room,omitempty"`
	Join   bool   `json:"roomJoin,omitempty"`
	Create bool   `json:"roomCreate,omitempty"`
	Admin  bool   `json:"roomAdmin,omitempty"`
}

type participant struct {
	Identity   invitation.User
	Kind       string
	Permission struct{ Hidden, Recorder, Agent bool }
}

// isUser reports whether a participant may have joined with a token of a node. Only the holder of a key can sign the
// tokens of the others, such as recorders, agents and telephone bridges.
func (p *participant) isUser() bool {
	special := p.Permission.Hidden || p.Permission.Recorder || p.Permission.Agent
	return (p.Kind == "" || p.Kind == "STANDARD") && !special && p.Identity.Valid()
}

// server is the client of a LiveKit server.
type server struct {
	Settings

	service  *url.URL
	now      func() time.Time
	requests *prometheus.CounterVec
}

func newServer(settings Settings, now func() time.Time) *server {
	base, _ := url.Parse(cmp.Or(settings.APIURL, settings.URL)) // Check has parsed it
	base.Scheme = strings.Replace(base.Scheme, "ws", "http", 1)
	s := &server{Settings: settings, service: base.JoinPath("twirp", "livekit.RoomService"), now: now}
	s.Client = cmp.Or(s.Client, hook.Client(2*workers, 0, maxHeader))
	s.requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ringfleet_livekit_requests_total",
		Help: "Requests to LiveKit, by method and result: ok or failed. Failed requests are retried.",
	}, []string{"method", "result"})
	for _, method := range []string{createRoom, deleteRoom, listParticipants, removeParticipant} {
		s.requests.WithLabelValues(method, "failed") // so that the first failure shows as an increase
	}
	return s
}

func (s *server) sign(identity, name string, g grant) string {
	c, now := &claims{Name: name, Video: g}, s.now()
	c.Issuer, c.Subject = s.Key, identity
	c.NotBefore, c.ExpiresAt = jwt.NewNumericDate(now), jwt.NewNumericDate(now.Add(tokenTime))
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString([]byte(s.Secret)) // cannot fail with a secret
	return token
}

func (s *server) create(ctx context.Context, room string) error {
	request := map[string]any{"name": room, "empty_timeout": emptyTime.Seconds(), "departure_timeout": emptyTime.Seconds()}
	return s.do(ctx, createRoom, grant{Create: true}, request, &struct{}{})
}

func (s *server) destroy(ctx context.Context, room string) error {
	return s.do(ctx, deleteRoom, grant{Create: true}, map[string]any{"room": room}, &struct{}{})
}

// remove disconnects a user. A server that revokes tokens would by default include the tokens of the next minute, with
// which the user may return to the call.
func (s *server) remove(ctx context.Context, room string, user invitation.User) error {
	request := map[string]any{"room": room, "identity": user, "revoke_token_ts": s.now().Unix()}
	return s.do(ctx, removeParticipant, grant{Room: room, Admin: true}, request, &struct{}{})
}

// users returns the users who are connected to a room.
func (s *server) users(ctx context.Context, room string) (users []invitation.User, err error) {
	var response struct{ Participants []participant }
	err = s.do(ctx, listParticipants, grant{Room: room, Admin: true}, map[string]any{"room": room}, &response)
	for _, p := range response.Participants {
		if p.isUser() {
			users = append(users, p.Identity)
		}
	}
	return users, err
}

// do calls a method. A room or participant that does not exist is no error.
func (s *server) do(ctx context.Context, method string, g grant, request, response any) error {
	if err := s.post(ctx, method, g, request, response); err != nil {
		s.requests.WithLabelValues(method, "failed").Inc()
		return fmt.Errorf("%s: %w", method, err)
	}
	s.requests.WithLabelValues(method, "ok").Inc()
	return nil
}

func (s *server) post(ctx context.Context, method string, g grant, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.service.JoinPath(method).String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+s.sign("", "", g))
	answer, err := s.Client.Do(r)
	if err != nil {
		return hook.WithoutURL(err)
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(answer.Body, maxBody)); err != nil {
		return err
	}
	var failure struct{ Code string } // the rest is not logged, because it can contain the token
	switch {
	case answer.StatusCode == http.StatusOK:
		return json.Unmarshal(body, response)
	case answer.StatusCode == http.StatusUnauthorized:
		return errors.New(setting.Text("status %d: check {LiveKit.Key}, {LiveKit.Secret} and the clocks", answer.StatusCode))
	case json.Unmarshal(body, &failure) == nil && failure.Code == "not_found" && method != createRoom:
		return nil
	}
	return fmt.Errorf("status %d, code %.40q", answer.StatusCode, failure.Code)
}
