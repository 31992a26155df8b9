package conversation

import (
	"errors"
	"fmt"
)

// rules checks the frames of a client against the rules that hold in every conversation.
type rules struct {
	loggedIn map[int]bool // by socket
	// said has what the client has sent so far, by topics such as "request 7". The client must never send anything
	// different about a topic.
	said map[string]string
}

func newRules() rules { return rules{map[int]bool{}, map[string]string{}} }

// check returns an error if a frame breaks a rule. It also reports whether the frame is significant, which means that
// it changes an invitation or the session and is not a repetition.
func (r rules) check(socket int, kind string, body map[string]any) (significant bool, err error) {
	if r.loggedIn[socket] == (kind == "login") {
		return false, errors.New("the first frame of a connection must be a Login, and no other frame may be one")
	}
	r.loggedIn[socket] = true
	switch kind {
	case "login":
		words, _ := body["words"].([]any)
		for _, w := range words {
			first, err := r.checkReport(w.(map[string]any))
			if significant = significant || first; err != nil {
				return false, err
			}
		}
		return significant, nil
	case "word":
		return r.checkReport(body)
	case "send", "cancel", "accept", "refuse", "query":
		return r.checkRequest(kind, body)
	case "logout", "renew":
		return r.say(kind+" "+formatFields(body), "")
	}
	return false, nil
}

func (r rules) checkRequest(kind string, body map[string]any) (significant bool, err error) {
	if body["requestId"] == nil {
		return false, errors.New("a request must have a request id")
	}
	content := map[string]any{}
	for _, name := range []string{"invitationId", "key", "callee", "content", "channelId", "response", "group"} {
		if body[name] != nil {
			content[name] = body[name]
		}
	}
	first, err := r.say(fmt.Sprint("the request ", body["requestId"]), kind+" "+formatFields(content))
	if err == nil && kind != "send" && kind != "query" {
		_, err = r.say(fmt.Sprint("the decision about ", body["invitationId"]), kind)
	}
	return first && kind != "query", err
}

func (r rules) checkReport(word map[string]any) (significant bool, err error) {
	id := word["invitationId"]
	if id == nil || len(word) != 2 {
		return false, errors.New("a report must have an invitation id and one other field")
	}
	if confirmed := word["confirmed"]; confirmed != nil {
		return r.say(fmt.Sprint("the decision about ", id), "confirmed "+format(confirmed))
	}
	if word["localDone"] != nil || word["remoteDone"] != nil {
		_, err = r.say(fmt.Sprint("the final report about ", id), formatFields(word))
	}
	return false, err
}

// say reports whether the topic is new. It returns an error if the client has said something else about it.
func (r rules) say(topic, text string) (first bool, err error) {
	earlier, known := r.said[topic]
	if known && earlier != text {
		return false, errors.New(shorten(fmt.Sprintf("%s has changed from (%s) to (%s)", topic, earlier, text)))
	}
	r.said[topic] = text
	return !known, nil
}
