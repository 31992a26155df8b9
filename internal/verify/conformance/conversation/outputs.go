package conversation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// An output is something that the client has done: a frame, an event, a result, or a use of the network.
type output struct {
	kind   string // as in a [pattern]
	fields map[string]any
	at     moment
	event  adapter.Event
	// significant says that the conversation fails unless it expects or allows this output.
	significant bool
}

func (o *output) String() string { return strings.TrimSpace(o.kind + " " + formatFields(o.fields)) }

var (
	significantEvents = []string{"incoming", "outcome", "ended", "message", "turnedAway", "joined", "peerJoined"}
	// These commands complete when the node has answered.
	significantResults = []string{
		"login", "logout", "send", "sendMessage", "online", "presence", "setDoNotDisturb", "doNotDisturb", "missedCalls",
		"recentCalls", "registerPush", "unregisterPush", "ongoingCalls", "join", "add", "transfer",
		"takeBack", "deleteCalls", "iceConfiguration",
	}
)

// observe records an event of the adapter, and appends the automatic reply to it, if any, to replies.
func (p *player) observe(e adapter.Event, replies *[]adapter.Command) error {
	fields, err := decode(e.String())
	if err != nil {
		return err
	}
	for _, name := range []string{"event", "client", "n", "at"} {
		delete(fields, name)
	}
	o := &output{kind: "event " + e.Event, fields: fields, at: p.now, event: e}
	switch e.Event {
	case "token":
		reply := adapter.Command{Do: "token", Ask: e.Ask, Token: p.token}
		if p.token == "none" {
			reply.Token, reply.Error = "", "there is no token"
		}
		*replies = append(*replies, reply)
	case "result":
		command, ok := p.commands[e.N]
		if !ok && e.Error != nil {
			return fmt.Errorf("the adapter has failed a command of the clock or the network: %w", e.Error)
		} else if !ok {
			return nil
		}
		o.kind, o.significant = "result "+command.name, e.Error != nil || slices.Contains(significantResults, command.name)
		for _, name := range []string{"ref", "user", "text"} {
			if fields[name] == nil && command.fields[name] != nil {
				fields[name] = command.fields[name]
			}
		}
	case "connect":
		o.kind, o.significant = "connects", !p.networkDown
		p.sockets[e.Socket] = socketOpening
		if p.networkDown {
			*replies = append(*replies, adapter.Command{Do: "closed", Socket: e.Socket})
		}
	case "close":
		o.kind, o.significant = "closes", p.sockets[e.Socket] == socketOpen
		p.sockets[e.Socket] = socketClosed
	case "request":
		o.kind = "requests"
	case "sent":
		return p.observeFrame(o, replies)
	default:
		o.significant = slices.Contains(significantEvents, e.Event)
	}
	p.record(o)
	return nil
}

func (p *player) observeFrame(o *output, replies *[]adapter.Command) error {
	socket := o.event.Socket
	kind, body, err := decodeFrame(o.event.Text)
	if err != nil {
		return fmt.Errorf("the client sent a malformed frame (%w): %s", err, shorten(o.event.Text))
	}
	o.kind, o.fields = "> "+kind, body
	switch p.sockets[socket] {
	case socketOpen, socketEnding:
	case socketClosed:
		return nil // it is lost
	default:
		return fmt.Errorf("the client sent a frame before its socket was open: %s", o)
	}
	o.significant, err = p.rules.check(socket, kind, body)
	p.record(o)
	if kind != "ping" {
		p.frames++
	}
	if err != nil || kind != "ping" || p.noPongs {
		return err
	}
	pong, err := encodeFrame("pong", body)
	*replies = append(*replies, adapter.Command{Do: "received", Socket: socket, Text: pong})
	return err
}

func (p *player) record(o *output) {
	p.outputs = append(p.outputs, o)
	if o.kind != "> ping" || p.noPongs { // pings would push the rest out of the transcript
		p.transcript.add(o.at, "    "+o.String())
	}
}

// A transcript has the last inputs and outputs.
type transcript struct{ lines []string }

func (t *transcript) add(at moment, text string) {
	const limit = 40
	t.lines = append(t.lines[max(0, len(t.lines)+1-limit):], fmt.Sprintf("%9.2fs  %s", at.to.Seconds(), shorten(text)))
}

func (t *transcript) String() string {
	return "the last inputs and, indented, the client's outputs:\n" + strings.Join(t.lines, "\n")
}
