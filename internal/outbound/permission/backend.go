package permission

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/cache"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
	"github.com/ringfleet/ringfleet/invitation"
)

// Config configures a [Backend].
type Config struct {
	URL     string          // receives the requests; required
	Secrets []events.Secret // sign the requests; required. During a rotation there are two, the newer one first

	Remember int          // cached answers; default 100,000
	Client   *http.Client // makes the requests; the default keeps connections open and follows no redirects
	Logger   *slog.Logger // gets the unknown fields of answers; the default is [slog.Default]
}

const (
	defaultRemember = 100_000
	maxAnswer       = 16 << 10 // bytes of an answer
	// maxParallel bounds the connections to the back end. The gateway uses at most half of them for presence queries.
	maxParallel = 256
)

// Backend sends the requests, and caches the answers. Its methods are safe for concurrent use.
type Backend struct {
	config  Config
	answers cache.Cache[question, answer]
	// slots has a slot for each connection, so that slow questions about one caller or one callee cannot occupy them all.
	slots   *fair.Pool
	silence silence
	log     *logsample.Logger
}

// New returns a Backend. The error says which settings are invalid.
func New(config Config) (*Backend, error) {
	if err := hook.CheckURL(config.URL); err != nil {
		return nil, fmt.Errorf("permission: the %w", err)
	}
	switch {
	case len(config.Secrets) < 1 || len(config.Secrets) > 2:
		return nil, fmt.Errorf("permission: want one secret, or two during a rotation, not %d",
			len(config.Secrets))
	case config.Remember < 0:
		return nil, errors.New("permission: Remember: want 0 or more")
	}
	if config.Remember == 0 {
		config.Remember = defaultRemember
	}
	if config.Client == nil {
		config.Client = hook.Client(maxParallel, maxParallel, maxAnswer)
	}
	b := &Backend{config: config, slots: fair.New(maxParallel), log: logsample.New(cmp.Or(config.Logger, slog.Default()))}
	b.answers.Limit = config.Remember
	return b, nil
}

// question is the body of a request.
type question struct {
	Caller     invitation.User `json:"caller"`
	Callee     invitation.User `json:"callee"`
	InProgress bool            `json:"in_progress,omitempty"`
	Entering   bool            `json:"entering,omitempty"`
	Call       *group          `json:"call,omitempty"`
	// Pairs is a pointer, so that a question can be the key of a map.
	Pairs *[][2]invitation.User `json:"pairs,omitempty"`

	Purpose    invitation.Purpose `json:"purpose,omitempty"`
	Invitation string             `json:"invitation,omitempty"`
	Device     invitation.Device  `json:"caller_device,omitempty"`
	Session    string             `json:"caller_session,omitempty"`
	ChannelID  string             `json:"channel_id,omitempty"`
	Video      bool               `json:"video,omitempty"`
	Group      string             `json:"group,omitempty"`
	Returned   bool               `json:"returned,omitempty"`
	ByAPI      bool               `json:"by_api,omitempty"`
	Tag        string             `json:"tag,omitempty"`
}

// group is the call to which the caller wants to add the callee.
type group struct {
	ID      string            `json:"id"`
	Open    bool              `json:"open,omitempty"`
	Members []invitation.User `json:"members"` // who is in the call or rings, including the caller
}

func questionOf(about invitation.Question) question {
	q := question{
		Caller: about.Caller, Callee: about.Callee, InProgress: about.InProgress, Entering: about.Entering,
		Purpose: about.Purpose, Device: about.Device, ChannelID: about.ChannelID, Video: about.Video, ByAPI: about.ByAPI,
		Returned: about.Returned, Group: about.Group, Session: about.Session, Tag: about.Tag,
	}
	if about.Purpose != "" { // the questions of MayInvite have only the two users
		q.Pairs = new([][2]invitation.User{})
		for user, other := range about.Pairs() {
			*q.Pairs = append(*q.Pairs, [2]invitation.User{user, other})
		}
	}
	if !about.ID.IsZero() {
		q.Invitation = about.ID.String()
	}
	if r := about.Call; r != nil {
		q.Call = &group{ID: r.ID.String(), Open: r.Open}
		for _, m := range r.Members {
			q.Call.Members = append(q.Call.Members, m.User)
		}
	}
	return q
}

// MayInvite is [Backend.Decide] for gateway.Config.MayInvite. It can pass on only yes or no, so it refuses a call
// whose answer says more. Its questions have only the two users.
func (b *Backend) MayInvite(ctx context.Context, caller, callee invitation.User) (bool, error) {
	d, err := b.Decide(ctx, invitation.Question{Caller: caller, Callee: callee})
	if d.MaxTalk != 0 {
		return false, &invitation.Refusal{Message: "max_talk_ms needs a node with Config.Decide instead of MayInvite"}
	}
	if d.Tag != "" {
		return false, &invitation.Refusal{Message: "tag needs a node with Config.Decide instead of MayInvite"}
	}
	if d.Places != (invitation.Places{}) {
		return false, &invitation.Refusal{Message: "call_places needs a node with Config.Decide instead of MayInvite"}
	}
	if d.Address != nil || protocol.DirectionOf(&d) != nil {
		return false, &invitation.Refusal{
			Message: "ring, names and relay_only need a node with Config.Decide instead of MayInvite",
		}
	}
	return d.Allow, err
}

// Decide implements gateway.Config.Decide. If the back end refuses with a cause or a message, the error is an
// [*invitation.Refusal], which the caller receives. Any other error means that the back end has not answered before ctx
// was done, or that the answer is malformed. A malformed time limit is returned as a negative one. An answer
// with an unknown field is a refusal, because that field may be a misspelled limit.
func (b *Backend) Decide(ctx context.Context, about invitation.Question) (invitation.Decision, error) {
	q := questionOf(about)
	key := q
	key.Invitation, key.Group = "", "" // otherwise no answer could serve a second call
	key.Pairs = nil
	a, age := b.answers.Get(key)
	if age == 0 {
		var err error
		if a, age, err = b.askInTurn(ctx, q); err != nil {
			return invitation.Decision{}, fmt.Errorf("permission: %w", err)
		}
		if q.Call == nil { // the members change
			b.answers.Put(key, a, age)
		}
	}
	d, refusal := a.verdict()
	if q.Purpose == invitation.PurposePresence {
		d.MaxAge = age
	}
	return d, refusal
}

// ask sends a request, and returns the answer and how long it is valid.
func (b *Backend) ask(ctx context.Context, q question) (answer, time.Duration, error) {
	response, err := b.post(ctx, q)
	if err != nil {
		return answer{}, 0, err
	}
	defer response.Body.Close()
	a, err := read(response)
	if a.unknown != "" {
		b.log.Log(slog.LevelWarn, "unknown_field", "unknown field in an answer of may-invite: it allows no call",
			slog.String("field", a.unknown), slog.String("want", knownFields))
	}
	return a, maxAge(response.Header), err
}

// post sends a signed question.
func (b *Backend) post(ctx context.Context, q any) (*http.Response, error) {
	return hook.Ask(ctx, b.config.Client, b.config.URL, q, func(header http.Header, body []byte) {
		events.Sign(header, b.config.Secrets, "ask_"+rand.Text(), time.Now(), body)
	})
}
