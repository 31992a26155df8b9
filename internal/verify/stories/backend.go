package stories

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// This file connects the nodes to the back end, and is its webhook. The back end reads JSON by the names in the manual.

const (
	eventsPath    = "/events"
	mayInvitePath = "/may-invite"
)

func (w *world) connectBackEnd(config *ringfleet.Config, p *process) {
	secrets := []events.Secret{events.Secret(strings.Repeat("s", 32))}
	inMemory := &http.Client{Transport: p}
	webhook, err := events.NewWebhook(events.WebhookConfig{
		URL: "http://localhost" + eventsPath, Secrets: secrets, Client: inMemory,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	mayInvite, err := permission.New(permission.Config{
		URL: "http://localhost" + mayInvitePath, Secrets: secrets, Client: inMemory,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	config.Events.Sinks = []events.SinkConfig{{Name: "back-end", Sink: webhook}}
	config.Decide = mayInvite.Decide
}

// RoundTrip carries a request of the process to the back end, in memory.
func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	w := p.machine.world
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	if !w.await(r.Context().Done(), func() bool { return !p.machine.isPaused() }) || !p.countMessage() {
		return nil, errNoNetwork
	}
	response := httptest.NewRecorder()
	switch {
	case r.URL.Path == mayInvitePath:
		err = w.serveQuestion(r.Context(), body, response)
	case p.machine.slips.gone.Swap(false):
		response.WriteHeader(http.StatusGone)
	case w.webhookDown.Load(), p.machine.slips.blocked.Load():
		response.WriteHeader(http.StatusBadGateway)
	default:
		err = w.receiveEvents(p, body)
	}
	if err != nil {
		w.t.Errorf("the back end cannot read %s: %v", body, err)
	}
	return response.Result(), nil
}

// retryTime covers the longest pause of a node's retries, and a look at the backlog.
const retryTime = 40 * time.Second

func (w *world) restoreWebhook() {
	if w.webhookDown.Swap(false) {
		w.caughtUpAt = w.now() + retryTime
	}
}

func (w *world) receiveEvents(from *process, body []byte) error {
	var batch []struct {
		ID   string      `json:"id"`
		Type string      `json:"type"`
		Time time.Time   `json:"time"`
		Data judge.Event `json:"data"`
	}
	if err := json.Unmarshal(body, &batch); err != nil {
		return err
	}
	w.post(func() {
		for _, message := range batch {
			e := message.Data
			if e.Outcome == "forgotten" && e.State == "IDLE" {
				continue // it only frees a reservation, and the call may still begin; see docs/backends/limits.md
			}
			e.ID, e.At, e.Made = message.ID, w.now(), w.now()-time.Since(message.Time)
			e.Invitation = cmp.Or(e.ChannelID, e.Invitation) // see dialOptions
			e.Type = strings.TrimPrefix(message.Type, "com.ringfleet.invitation.")
			w.chronicle.Events = append(w.chronicle.Events, e)
			if slices.Contains([]string{"call_ended", "member_joined", "member_left"}, e.Type) {
				w.trace("node %s sends %v", from.Name(), e)
			}
		}
	})
	return nil
}
