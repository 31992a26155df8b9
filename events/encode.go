package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// encode encodes an event as encoding/json would encode its [Message], in a third of the time.
func (c *Config) encode(e *invitation.Event) Encoded {
	subject := e.ID.String()
	out := Encoded{ID: subject + "." + e.Kind.String(), Type: Type(e.Kind), Subject: subject}
	at := time.UnixMicro(e.At).UTC()
	b := make([]byte, 0, eventBytes+len(e.Content)+len(e.Response))
	b = appendText(b, `{"specversion":"1.0","id":`, out.ID)
	b = appendText(b, `,"source":`, c.Source)
	b = appendText(b, `,"type":`, out.Type)
	b = appendText(b, `,"subject":`, subject)
	b = appendTime(b, `,"time":`, at)
	b = appendText(b, `,"datacontenttype":"application/json","data":{"invitation":`, subject)
	b = appendText(b, `,"uuid":`, e.ID.UUID())
	b = appendText(b, `,"call_uuid":`, e.ID.CallUUID())
	b = appendText(b, `,"caller":`, string(e.Caller))
	b = appendText(b, `,"caller_device":`, string(e.CallerDevice))
	b = appendText(b, `,"callee":`, string(e.Callee))
	b = appendSome(b, `,"callee_device":`, string(e.CalleeDevice))
	b = appendSome(b, `,"group":`, e.Group)
	b = appendSome(b, `,"channel_id":`, e.ChannelID)
	b = appendSome(b, `,"content":`, e.Content)
	b = appendSome(b, `,"response":`, e.Response)
	switch e.Kind {
	case invitation.EventClose:
		b = appendSome(b, `,"state":`, e.Remote.String())
		b = appendSome(b, `,"reason":`, e.Reason.String())
	case invitation.EventEnded:
		out.Revision = revisionOf(e)
		b = appendEnd(b, e)
	case invitation.EventGroupEnded:
		from := len(b)
		b = appendCallees(appendOutcome(b, e.Outcome, e.Local, e.Code, e.Reason), e.GroupResult)
		h := fnv.New32a()
		_, _ = h.Write(b[from:]) // never fails
		out.Revision = strconv.FormatUint(uint64(h.Sum32()), 16)
	default:
		ends := at.Add(e.Remaining)
		if ms := e.Remaining.Milliseconds(); ms != 0 {
			b = appendNumber(b, `,"remaining_ms":`, ms)
		}
		b = appendTime(b, `,"expires_at":`, ends)
		// A call that has ended at once, for example because the callee is busy, must wake no phone.
		wakes := e.Kind == invitation.EventCalleeOffline || e.Kind == invitation.EventSent && c.LinkSent && e.Remaining > 0
		if c.Links != nil && wakes {
			b = appendText(b, `,"valid_url":`, c.Links.URL(e.ID, ends))
			b = appendText(b, `,"decline_url":`, c.Links.DeclineURL(e.ID, ends))
		}
		b = appendSome(b, `,"reason":`, e.Reason.String())
	}
	out.Body = append(b, "}}"...)
	return out
}

// revisionOf returns a hash of the outcome, which differs if the last event of an invitation is corrected.
func revisionOf(e *invitation.Event) string {
	h := fnv.New32a()
	for _, text := range []string{
		e.Outcome.String(), e.Local.String(), e.Code.String(), e.Reason.String(), string(e.CalleeDevice),
	} {
		_, _ = h.Write(append([]byte(text), 0)) // never fails
	}
	return strconv.FormatUint(uint64(h.Sum32()), 16)
}

func appendOutcome(
	b []byte, o invitation.Outcome, state invitation.LocalState, code invitation.LocalError, reason invitation.Reason,
) []byte {
	b = appendSome(b, `,"outcome":`, o.String())
	b = appendSome(b, `,"state":`, state.String())
	b = appendSome(b, `,"code":`, code.String())
	return appendSome(b, `,"reason":`, reason.String())
}

// appendCallees appends how a call to several users ended for each of them.
func appendCallees(b []byte, result *invitation.GroupResult) []byte {
	if result == nil || len(result.Callees) == 0 {
		return b
	}
	b = append(b, `,"callees":[`...)
	for i, c := range result.Callees {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendText(b, `{"invitation":`, c.ID.String())
		b = appendText(b, `,"callee":`, string(c.Callee))
		b = appendSome(b, `,"callee_device":`, string(c.CalleeDevice))
		b = append(appendOutcome(b, c.Outcome, c.Local, c.Code, c.Reason), '}')
	}
	return append(b, ']')
}

// appendEnd appends the outcome of an invitation. A duration of 0 stands for a step that did not happen.
func appendEnd(b []byte, e *invitation.Event) []byte {
	b = appendOutcome(b, e.Outcome, e.Local, e.Code, e.Reason)
	if e.Recovered {
		return b
	}
	if e.SetUp != 0 {
		b = appendNumber(b, `,"setup_ms":`, e.SetUp.Milliseconds())
	}
	if e.Ring != 0 {
		b = appendNumber(b, `,"ring_ms":`, e.Ring.Milliseconds())
	}
	return appendNumber(b, `,"duration_ms":`, e.Total.Milliseconds())
}

func appendNumber(b []byte, name string, n int64) []byte {
	return strconv.AppendInt(append(b, name...), n, 10)
}

func appendTime(b []byte, name string, at time.Time) []byte {
	b = append(append(b, name...), '"')
	return append(at.AppendFormat(b, time.RFC3339Nano), '"')
}

// appendSome is appendText for a field that is left out when it is empty.
func appendSome(b []byte, name, text string) []byte {
	if text == "" {
		return b
	}
	return appendText(b, name, text)
}

func appendText(b []byte, name, text string) []byte {
	b = append(b, name...)
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return appendEscaped(b, text)
		}
	}
	b = append(append(b, '"'), text...)
	return append(b, '"')
}

// appendEscaped appends a text by encoding/json.
func appendEscaped(b []byte, text string) []byte {
	var buf bytes.Buffer
	encoder := json.NewEncoder(&buf)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(text); err != nil {
		panic(fmt.Errorf("events: encode a text: %w", err)) // cannot happen for a string
	}
	return append(b, bytes.TrimSuffix(buf.Bytes(), []byte("\n"))...)
}
