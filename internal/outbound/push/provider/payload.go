package provider

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/push"
)

// Marshal returns v as JSON. It does not escape HTML, which would cost five more bytes for each & in a link.
func Marshal(v any) []byte {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err) // the providers pass only strings, numbers and times near the present
	}
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
}

// A Message is a payload that is ready to send.
type Message struct {
	Payload push.Payload
	// Body is the encoded payload.
	Body []byte
	// Expires is when the provider must discard the push.
	Expires time.Time
}

// TTL returns the whole seconds until the message expires. It is at least 1, because 0 has another meaning.
func (m Message) TTL() int { return max(1, int(time.Until(m.Expires)/time.Second)) }

// A Format is a provider's encoding of payloads.
type Format struct {
	// Limit is the size of the largest result of Encode, in bytes.
	Limit  int
	Encode func(push.Payload) []byte
}

// Send encodes p and calls send with a context that ends after [SendTimeout]. It omits optional fields if the message
// exceeds the limit, or if the provider answers with status 413. It drops a ring that has expired.
func (f Format) Send(ctx context.Context, p push.Payload, send func(context.Context, Message) Verdict) Verdict {
	ctx, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	expires := expiry(p)
	if !expires.After(time.Now()) {
		return Verdict{Action: Dropped, Reason: "Expired"}
	}
	p.ExpiresAt = p.ExpiresAt.UTC().Truncate(time.Millisecond) // some parsers of dates reject more digits
	v := Verdict{Action: Dropped, Reason: "PayloadTooLarge"}
	for _, p := range variants(p) {
		if body := f.Encode(p); len(body) <= f.Limit {
			if v = send(ctx, Message{p, body, expires}); v.Status != http.StatusRequestEntityTooLarge {
				return v
			}
		}
	}
	return v
}

// variants returns p and its shorter forms, the preferred form first. The content is worth more than the picture, and
// the name is worth more than the content.
func variants(p push.Payload) []push.Payload {
	var all []push.Payload
	add := func(form push.Payload) {
		if !slices.Contains(all, form) {
			all = append(all, form)
		}
	}
	short := p
	short.Content, short.ContentOmitted = "", p.ContentOmitted || p.Content != ""
	for _, form := range []push.Payload{p, short} {
		add(form)
		form.CallerPicture = ""
		add(form)
	}
	short.CallerPicture, short.CallerName = "", ""
	short.Transferred, short.TransferredName = "", ""
	add(short)
	return all
}

// expiry returns the time after which a push is of no use to the device.
func expiry(p push.Payload) time.Time {
	switch {
	case p.Kind == push.Ring:
		return p.ExpiresAt
	case p.Kind == push.Close && p.Missed:
		return time.Now().Add(24 * time.Hour)
	case p.Kind == push.Close:
		return time.Now().Add(time.Hour)
	}
	return time.Now().Add(time.Minute)
}
