package permission

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
	"github.com/ringfleet/ringfleet/invitation"
)

// answer is the decision of the back end.
type answer struct {
	allow     bool
	cause     invitation.Cause
	message   string
	maxTalk   time.Duration
	maxStay   time.Duration
	places    invitation.Places
	tag       string
	direction direction
	unknown   string // the quoted name of a field that no answer has, or ""
}

// verdict converts an answer to the results of Decide.
func (a answer) verdict() (invitation.Decision, error) {
	if !a.allow && (a.cause != "" || a.message != "") {
		return invitation.Decision{}, &invitation.Refusal{Cause: a.cause, Message: a.message}
	}
	d := invitation.Decision{Allow: a.allow, MaxTalk: a.maxTalk, MaxStay: a.maxStay, Places: a.places, Tag: a.tag}
	a.direction.addTo(&d)
	return d, nil
}

// read reads and parses a response. A response that allows the call must be well-formed and have a 2xx status. A
// response that denies it is honored with any status and even with a damaged body, because an error would let the call
// ring under gateway.Config.AllowUndecided.
func read(response *http.Response) (answer, error) {
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	tooLong := len(text) > maxAnswer
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	b := scan(text)
	refusal := answer{cause: invitation.Cause(b.cause), message: b.message, unknown: b.unknown}
	switch status := response.StatusCode; {
	case b.no:
		return refusal, nil
	case status == http.StatusForbidden:
		// The status may come from a firewall, and the node does not log rejections. So the message tells the caller where
		// this rejection came from. The body's message is not passed on, because it was not written for callers.
		return answer{message: "the back end that decides who may call whom answered 403"}, nil
	case err != nil:
		return answer{}, hook.Plain(err)
	case status < 200 || status > 299:
		return answer{}, fmt.Errorf(`the back end answered %d: want 2xx, or {"allow": false}`, status)
	case tooLong:
		return answer{}, fmt.Errorf("the answer has more than %d bytes", maxAnswer)
	case !b.yes || !json.Valid(text):
		return answer{unknown: b.unknown}, errors.New(`the answer: want {"allow": true} or {"allow": false}`)
	case b.unknown != "":
		message := "the answer of may-invite has the unknown field " + b.unknown + ": want only " + knownFields
		return answer{message: message, unknown: b.unknown}, nil
	case b.direction.mistake != "":
		return answer{message: "the answer of may-invite is invalid: " + b.direction.mistake}, nil
	}
	return answer{
		allow: true, maxTalk: b.maxTalk, maxStay: b.maxStay, places: b.places, tag: b.tag, direction: b.direction,
	}, nil
}

// body has what [scan] has found in a response.
type body struct {
	yes, no        bool
	unknown        string // as in answer
	cause, message string
	maxTalk        time.Duration
	maxStay        time.Duration
	places         invitation.Places
	tag            string
	direction      direction
}

const knownFields = "allow, cause, message, max_talk_ms, max_stay_ms, tag, ring, caller_name, caller_picture, " +
	"callee_name, callee_picture, relay_only and call_places"

// scan reads the fields of a JSON object up to the first error. It skips a cause or a message that is not a string.
func scan(text []byte) (b body) {
	d := json.NewDecoder(bytes.NewReader(text))
	if first, err := d.Token(); err != nil || first != json.Delim('{') {
		return body{no: first == false}
	}
	for d.More() {
		key, err := d.Token()
		var value any
		if err != nil || d.Decode(&value) != nil {
			break
		}
		switch name, _ := key.(string); strings.ToLower(name) {
		case "allow":
			b.yes = value == true
			b.no = b.no || isNo(value)
		case "final": // every refusal is final, so this field says nothing
		case "cause":
			b.cause, _ = value.(string)
		case "message":
			b.message, _ = value.(string)
		case "max_talk_ms":
			b.maxTalk = limitOf(value)
		case "max_stay_ms":
			b.maxStay = limitOf(value)
		case "tag":
			b.tag = tagOf(value)
		case "call_places":
			b.places = placesOf(value)
		case "ring", "caller_name", "caller_picture", "callee_name", "callee_picture", "relay_only":
			b.direction.set(strings.ToLower(name), value)
		default:
			_, isList := value.([]any)
			isList = isList || value == nil   // Go writes null for an empty list
			if !isList || name != "allowed" { // that list answers a question with "callees"
				b.unknown = fmt.Sprintf("%.64q", name)
			}
		}
	}
	return b
}

const invalidLimit time.Duration = -1

// limitOf converts the value of a limit. 0 is invalid, because it could mean either no limit or no credit.
func limitOf(value any) time.Duration {
	ms, _ := value.(float64)
	switch {
	case value == nil:
		return 0
	case ms <= 0:
		return invalidLimit
	}
	return time.Duration(min(math.Ceil(ms), float64(invitation.MaxTimeLimit.Milliseconds()))) * time.Millisecond
}

// invalidTag is not UTF-8, so it refuses the call.
const invalidTag = "\xff"

// tagOf converts the value of a tag. A number is invalid, because JSON does not keep the digits of a large one.
func tagOf(value any) string {
	tag, isText := value.(string)
	if !isText && value != nil {
		return invalidTag
	}
	return tag
}

// placesOf converts the value of call_places. A malformed value has a negative Max, which refuses the call.
func placesOf(value any) invitation.Places {
	if value == nil {
		return invitation.Places{}
	}
	fields, _ := value.(map[string]any)
	key, _ := fields["key"].(string)
	limit, isNumber := fields["max"].(float64)
	if len(fields) != 2 || key == "" || !isNumber || limit != math.Floor(limit) {
		return invitation.Places{Max: -1}
	}
	return invitation.Places{Key: key, Max: int(min(max(limit, -1), math.MaxInt32))}
}

// isNo reports whether a JSON value is false, or a value that databases and scripting languages write for false.
func isNo(value any) bool {
	switch v := value.(type) {
	case bool:
		return !v
	case float64:
		return v == 0
	case string:
		return strings.EqualFold(v, "false") || v == "0"
	}
	return value == nil
}
