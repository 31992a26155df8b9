package node_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/invitation"
)

const liveKitKey, liveKitSecret = "ringfleet", "0123456789abcdef0123456789abcdef"

// fakeLiveKit has the permissions and errors of pkg/service in livekit-server 1.13.5, without auto_create.
type fakeLiveKit struct {
	hangs atomic.Bool

	mu    sync.Mutex
	rooms map[string][]string // the identities
}

type liveKitClaims struct {
	jwt.RegisteredClaims
	Video struct {
		Room                            string
		RoomJoin, RoomCreate, RoomAdmin bool
	}
}

// liveKitGrants returns no grants for an invalid token.
func liveKitGrants(token string) (c liveKitClaims) {
	key := func(*jwt.Token) (any, error) { return []byte(liveKitSecret), nil }
	if _, err := jwt.ParseWithClaims(token, &c, key, jwt.WithIssuer(liveKitKey)); err != nil {
		return liveKitClaims{}
	}
	return c
}

func (f *fakeLiveKit) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.hangs.Load() {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	status, body := f.serve(r)
	w.WriteHeader(status)
	_, err := w.WriteString(body)
	return w.Result(), err
}

func (f *fakeLiveKit) serve(r *http.Request) (status int, body string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var in struct{ Name, Room, Identity string }
	_ = json.NewDecoder(r.Body).Decode(&in)
	method := strings.TrimPrefix(r.URL.String(), "https://livekit.invalid/twirp/livekit.RoomService/")
	grant := liveKitGrants(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")).Video
	allowed := grant.RoomAdmin && grant.Room == in.Room
	if strings.HasSuffix(method, "Room") {
		allowed = grant.RoomCreate
	}
	switch users, exists := f.rooms[in.Room]; {
	case !allowed:
		return http.StatusUnauthorized, `{"code":"unauthenticated"}`
	case method == "CreateRoom":
		f.rooms[in.Name] = slices.Clone(f.rooms[in.Name])
	case method == "DeleteRoom" && exists:
		delete(f.rooms, in.Room)
	case method == "RemoveParticipant" && slices.Contains(users, in.Identity):
		f.rooms[in.Room] = slices.DeleteFunc(users, func(user string) bool { return user == in.Identity })
	case method == "ListParticipants":
		var list []string
		for _, user := range users {
			list = append(list, fmt.Sprintf(`{"identity":%q,"kind":"STANDARD"}`, user))
		}
		return http.StatusOK, `{"participants":[` + strings.Join(list, ",") + `]}`
	default:
		return http.StatusNotFound, `{"code":"not_found"}`
	}
	return http.StatusOK, "{}"
}

// inRoom returns the sorted identities, or "no room".
func (m *meeting) inRoom(room string) string {
	m.liveKit.mu.Lock()
	defer m.liveKit.mu.Unlock()
	if users, ok := m.liveKit.rooms[room]; ok {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(users))), " ")
	}
	return "no room"
}

// enter joins the room with the latest tokens of some users, and returns its name.
func (m *meeting) enter(users ...invitation.User) (room string) {
	m.t.Helper()
	for _, user := range users {
		c := liveKitGrants(m.legs[user].Room().Token)
		if room = c.Video.Room; !c.Video.RoomJoin || c.Video.RoomCreate || c.Video.RoomAdmin || m.inRoom(room) == "no room" {
			m.t.Fatalf("%s has the grants %+v for %s", user, c, m.inRoom(room))
		}
		m.joined(room, c.Subject, "")
	}
	return room
}

// joined adds a participant, sends the webhook, and waits a second. more has further fields of the participant.
func (m *meeting) joined(room, identity, more string) {
	m.t.Helper()
	m.liveKit.mu.Lock()
	m.liveKit.rooms[room] = append(m.liveKit.rooms[room], identity)
	m.liveKit.mu.Unlock()
	body := fmt.Sprintf(`{"event":"participant_joined","room":{"name":%q},"participant":{"identity":%q%s}}`,
		room, identity, more)
	m.postWebhook(signLiveKitWebhook(body, liveKitSecret, time.Minute), body, http.StatusOK)
	m.wait(time.Second)
}

func signLiveKitWebhook(body, secret string, valid time.Duration) string {
	sum := sha256.Sum256([]byte(body))
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": liveKitKey, "exp": time.Now().Add(valid).Unix(), "sha256": base64.StdEncoding.EncodeToString(sum[:]),
	}).SignedString([]byte(secret))
	return token
}

func (m *meeting) postWebhook(token, body string, want int) {
	m.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/v1/livekit", strings.NewReader(body))
	r.Header.Set("Authorization", token)
	if m.Nodes()[0].Handler().ServeHTTP(w, r); w.Code != want {
		m.t.Errorf("the webhook has the status %d, want %d", w.Code, want)
	}
}

func TestLiveKitRoom(t *testing.T) {
	runMeeting(t, "follows the members", func(m *meeting) {
		room := m.enter("ann", "ben")
		m.same("the name", m.expectMembers("ann", "ann ben"), room)
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		m.same("after an add", m.inRoom(m.enter("cat")), "ann ben cat")
		m.remove("ben", "ann", "")
		m.same("the text", m.expectEnd(m.legs["ann"], time.Second, invitation.CallHungUp).Text, "out")
		m.wait(time.Second)
		m.same("after a removal", m.inRoom(room), "ben cat")
		m.joined(room, "ann", "")
		m.joined(room, "egress", `,"kind":"EGRESS"`)
		m.joined(room, "hidden", `,"permission":{"hidden":true}`)
		m.joined("lobby", "ann", "")
		m.same("after more have joined", m.inRoom(room), "ben cat egress hidden")
		for _, token := range []string{
			"", m.legs["ben"].Room().Token, signLiveKitWebhook("{}", "another secret", time.Minute),
			signLiveKitWebhook("{ }", liveKitSecret, time.Minute), signLiveKitWebhook("{}", liveKitSecret, -time.Hour),
		} {
			m.postWebhook(token, "{}", http.StatusUnauthorized)
		}
		m.hangUp("ben")
		m.same("at the end", m.inRoom(room), "no room")
		m.wait(2 * time.Minute)
		m.same("another room", m.inRoom("lobby"), "ann")
	})
	runMeeting(t, "catches up after an outage", func(m *meeting) {
		room := m.enter("ann", "ben")
		m.liveKit.hangs.Store(true)
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		m.hangUp("ann")
		m.add("ben", "ann", "1", "")
		m.accept("ann")
		m.hangUp("ben")
		m.begin("ben", "dan")
		m.liveKit.hangs.Store(false)
		m.wait(20 * time.Second)
		m.same("a member has returned, and another has not", m.inRoom(room), "ann")
		room = m.enter("ben", "dan")
		m.hangUp("dan")
		m.same("after a call of two", m.inRoom(room), "no room")
	})
	runMeeting(t, "keeps a member whose node is lost", func(m *meeting) {
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		room := m.enter("ann", "ben")
		m.legs["cat"].ReportMedia(true)
		m.legs["ann"].ReportMemberMedia("cat", true)
		m.wait(time.Second)
		m.Kill("c")
		m.enter("cat")
		m.wait(3 * time.Minute)
		m.same("while the seat is kept", m.inRoom(room), "ann ben cat")
		m.legs["ann"].ReportMemberMedia("cat", false)
		m.wait(2 * time.Minute)
		m.same("after the seat is lost", m.inRoom(room), "ann ben")
	})
}
