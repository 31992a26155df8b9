package ice

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
	"github.com/ringfleet/ringfleet/invitation"
)

// The default and the largest value of [HookConfig.Timeout].
const (
	DefaultHookTimeout = time.Second
	MaxHookTimeout     = 5 * time.Second
)

const (
	// requestTimeout is longer than a device waits, so that the answer of a slow back end serves the next query.
	requestTimeout = 10 * time.Second
	maxAnswer      = 16 << 10 // bytes
	maxConnections = 256
)

// HookConfig configures a [Hook].
type HookConfig struct {
	URL     string          // receives the requests; required
	Secrets []events.Secret // sign the requests; required. During a rotation there are two, the newer one first

	Timeout time.Duration // how long a device waits for the back end; 0: DefaultHookTimeout
	Client  *http.Client  // makes the requests; the default keeps connections open and follows no redirects
	Logger  *slog.Logger  // receives the failures; nil discards them
}

// A Hook asks a back end for the servers and credentials of each user, and caches the answers. It posts {"user": ID},
// signed like an event, and reads the answer with [ParseServers]. It needs no closing, because each of its goroutines
// ends with its request.
type Hook struct {
	config HookConfig
	log    *logsample.Logger
	cache  cache

	registry                  *prometheus.Registry
	answered, failed, skipped prometheus.Counter
}

// NewHook returns a hook for [Config.Hook]. The error says which setting is invalid.
func NewHook(config HookConfig) (*Hook, error) {
	config.Timeout = cmp.Or(config.Timeout, DefaultHookTimeout)
	switch err := hook.CheckURL(config.URL); {
	case err != nil:
		return nil, fmt.Errorf("the %w", err)
	case len(config.Secrets) < 1 || len(config.Secrets) > 2:
		return nil, fmt.Errorf("want one secret, or two during a rotation, not %d", len(config.Secrets))
	case config.Timeout < 0 || config.Timeout > MaxHookTimeout:
		return nil, fmt.Errorf("the timeout is %v: want 0 to %v", config.Timeout, MaxHookTimeout)
	}
	if config.Client == nil {
		config.Client = hook.Client(maxConnections, maxConnections, maxAnswer)
	}
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ringfleet_turn_hook_requests_total",
		Help: "Requests to the back end for TURN credentials, by result: ok or error.",
	}, []string{"result"})
	h := &Hook{
		config: config, log: logsample.New(config.Logger), registry: prometheus.NewRegistry(),
		cache:    cache{patience: config.Timeout, requests: map[invitation.User]*request{}},
		answered: requests.WithLabelValues("ok"), failed: requests.WithLabelValues("error"),
		skipped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringfleet_turn_hook_fallbacks_total",
			Help: "Queries of devices that got no TURN credentials from the back end, because it failed or was slow.",
		}),
	}
	h.registry.MustRegister(requests, h.skipped)
	return h, nil
}

// Collector returns the hook's metrics.
func (h *Hook) Collector() prometheus.Collector { return h.registry }

// servers returns the servers of a user, and for how long they stay valid. That time is 0 if there is no valid answer.
// assumed is the lifetime of an answer that names none.
func (h *Hook) servers(
	ctx context.Context, user invitation.User, assumed time.Duration,
) ([]invitation.ICEServer, time.Duration) {
	known := h.cache.get(ctx, user, func() (answer, error) {
		began := time.Now()
		servers, lifetime, err := h.ask(context.WithoutCancel(ctx), user)
		if err != nil {
			h.failed.Inc()
			h.log.Log(slog.LevelWarn, "failed", "TURN hook failed: calls may have no relay", slog.Any("error", err))
			return answer{}, err
		}
		h.answered.Inc()
		return newAnswer(servers, began, cmp.Or(lifetime, assumed)), nil
	})
	if left := time.Until(known.expires); left > 0 {
		return known.servers, left
	}
	h.skipped.Inc()
	return nil, 0
}

func (h *Hook) ask(ctx context.Context, user invitation.User) ([]invitation.ICEServer, time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	question := map[string]invitation.User{"user": user}
	response, err := hook.Ask(ctx, h.config.Client, h.config.URL, question, func(header http.Header, body []byte) {
		events.Sign(header, h.config.Secrets, "turn_"+rand.Text(), time.Now(), body)
	})
	if err != nil {
		return nil, 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	switch {
	case response.StatusCode < 200 || response.StatusCode > 299:
		return nil, 0, fmt.Errorf("the back end answered %d: want 2xx", response.StatusCode)
	case err != nil:
		return nil, 0, hook.Plain(err)
	case len(body) > maxAnswer:
		return nil, 0, fmt.Errorf("the answer has more than %d bytes", maxAnswer)
	}
	servers, lifetime, err := ParseServers(body)
	if err != nil {
		return nil, 0, fmt.Errorf("the answer: %w", err)
	}
	if name := unknownField(body, twilioFields); name != "" {
		// The answer is used, because a hosted service may add a field at any time, and calls would then have no relay.
		h.log.Log(slog.LevelWarn, "unknown field", "TURN hook answers with an unknown field, which is ignored",
			slog.String("field", fmt.Sprintf("%.64s", name)))
	}
	return servers, lifetime, nil
}
