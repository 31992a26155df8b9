package delivery_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

var secret = events.Secret("0123456789abcdef0123456789abcdef")

// receiver is the endpoint of a webhook, in memory. It implements http.RoundTripper.
type receiver struct {
	t *testing.T
	// answer returns the status of a response, its Retry-After, and its delay. The default is 204 at once.
	answer func(batch []events.Message) (status int, retryAfter string, after time.Duration)

	mu       sync.Mutex
	taken    []events.Message // the events that were answered with 2xx, in order
	requests int
	flying   int
	most     int // flying at once
}

// RoundTrip implements http.RoundTripper.
func (r *receiver) RoundTrip(request *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return nil, err
	}
	if err := events.Verify([]events.Secret{secret}, request.Header, body, time.Now()); err != nil {
		r.t.Error(err)
	}
	batch := decode(r.t, request.Header.Get("Content-Type"), body)
	r.mu.Lock()
	r.requests++
	r.flying++
	r.most = max(r.most, r.flying)
	r.mu.Unlock()
	status, retry, after := http.StatusNoContent, "", time.Duration(0)
	if r.answer != nil {
		status, retry, after = r.answer(batch)
	}
	select {
	case <-request.Context().Done():
	case <-time.After(after):
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.flying--
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	if status < 300 {
		r.taken = append(r.taken, batch...)
	}
	answer := &http.Response{
		StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("")), Request: request,
	}
	if retry != "" {
		answer.Header.Set("Retry-After", retry)
	}
	return answer, nil
}

func decode(t *testing.T, content string, body []byte) []events.Message {
	t.Helper()
	batch := make([]events.Message, 1)
	var err error
	if content == events.ContentBatch {
		err = json.Unmarshal(body, &batch)
	} else {
		err = json.Unmarshal(body, &batch[0])
	}
	if err != nil {
		t.Error(err)
	}
	return batch
}

func (r *receiver) sink(name string) events.SinkConfig {
	hook, err := events.NewWebhook(events.WebhookConfig{
		URL: "https://" + name + ".example/events", Secrets: []events.Secret{secret}, Client: &http.Client{Transport: r},
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return events.SinkConfig{Name: name, Sink: hook}
}

// asked returns the number of requests.
func (r *receiver) asked() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// atOnce returns the greatest number of concurrent requests.
func (r *receiver) atOnce() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.most
}

// got returns the acknowledged events, by invitation.
func (r *receiver) got() (messages []events.Message, kinds map[string][]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kinds = map[string][]string{}
	for _, m := range r.taken {
		kinds[m.Subject] = append(kinds[m.Subject], m.ID[strings.Index(m.ID, ".")+1:])
	}
	return append(messages, r.taken...), kinds
}

func stream(t *testing.T, config events.Config) *delivery.Stream {
	t.Helper()
	return streamWith(t, delivery.Settings{Config: config})
}

func streamWith(t *testing.T, settings delivery.Settings) *delivery.Stream {
	t.Helper()
	s, err := delivery.New(settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func event(call int, kind invitation.EventKind) *protocol.Event {
	caller := invitation.User(fmt.Sprint("user", call))
	return &protocol.Event{
		Kind: kind, ID: invitation.NewID(caller, "phone", "key"), At: time.Now().UnixMicro(), Caller: caller,
		CallerDevice: "phone", Callee: "bob", Remaining: 30 * time.Second,
	}
}

var life = []invitation.EventKind{invitation.EventSent, invitation.EventRinging, invitation.EventEnded}

// calls emits all events of some invitations. It emits each step for all invitations before the next step.
func calls(s *delivery.Stream, from, to int) {
	for _, kind := range life {
		for call := from; call < to; call++ {
			s.Emit(event(call, kind))
		}
	}
}

// inOrder checks that the receiver got each event of the calls once and in order.
func (r *receiver) inOrder(n int) {
	r.t.Helper()
	_, kinds := r.got()
	if len(kinds) != n {
		r.t.Errorf("%d invitations were heard of, want %d", len(kinds), n)
	}
	for id, list := range kinds {
		if got := strings.Join(list, " "); got != "sent ringing ended" {
			r.t.Errorf("the events of %s are: %s", id, got)
		}
	}
}
