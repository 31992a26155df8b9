package conversation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// maxReplies limits the automatic replies to one input, because a client may reconnect without any delay for ever.
const maxReplies = 1000

// A player is the state of one conversation. This file has the inputs that it gives to the client.
type player struct {
	process    *adapter.Process
	transcript transcript
	vars       variables
	rules      rules

	now     moment
	mark    moment    // the times of expectations are measured from this moment
	outputs []*output // since the last input, without those that were expected
	allowed []pattern
	frames  int // that the client has sent since the last line "frames", without pings

	commands map[int]appCommand // by their numbers
	sockets  map[int]socketState
	socket   int // the socket that the node's frames go to
	request  int // the HTTP request that "respond" answers

	noPongs     bool
	networkDown bool
	token       string // "none" makes the token function fail
}

type appCommand struct {
	name   string
	fields map[string]any
}

type socketState int

const (
	socketOpening socketState = iota + 1
	socketOpen
	socketEnding // the node has sent an Ending
	socketClosed
)

func newPlayer(process *adapter.Process) *player {
	return &player{
		process:  process,
		vars:     variables{},
		rules:    newRules(),
		commands: map[int]appCommand{},
		sockets:  map[int]socketState{},
		token:    "t1",
	}
}

// beginInput closes the period of the previous input.
func (p *player) beginInput(text string) error {
	if err := p.checkUnexpected(); err != nil {
		return err
	}
	p.outputs = nil
	p.pass(0)
	p.mark = p.now
	p.transcript.add(p.now, text)
	return nil
}

// pass begins a new moment that lasts for d.
func (p *player) pass(d time.Duration) {
	p.now = moment{p.now.number + 1, p.now.to, p.now.to + d}
}

// give sends a command to the adapter, and then the automatic replies to what the client does.
func (p *player) give(ctx context.Context, c adapter.Command, from *appCommand) error {
	queue := []adapter.Command{c}
	for i := 0; i < len(queue); i++ {
		if i > maxReplies {
			return errors.New("the client connects, pings or asks for tokens without any pause")
		}
		c := queue[i]
		if i > 0 && c.Socket != 0 && p.sockets[c.Socket] == socketClosed {
			continue
		}
		if c.Do == "closed" {
			p.sockets[c.Socket] = socketClosed
		}
		if c.Do != "advance" && c.Do != "sleep" {
			c.Client = "client"
		}
		n, events, err := p.process.Step(ctx, c)
		if i == 0 && from != nil {
			p.commands[n] = *from
		}
		for _, e := range events {
			if err := p.observe(e, &queue); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// newCommand returns a command with the fields of a line.
func newCommand(do string, fields map[string]any) (adapter.Command, error) {
	c := adapter.Command{Do: do, Scripted: do == "create"}
	text, err := json.Marshal(fields)
	if err != nil {
		return c, err
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.DisallowUnknownFields()
	err = d.Decode(&c)
	return c, err
}

func (p *player) app(ctx context.Context, do string, fields map[string]any) error {
	c, err := newCommand(do, fields)
	if err != nil {
		return err
	}
	return p.give(ctx, c, &appCommand{do, fields})
}

func (p *player) sleep(ctx context.Context, d time.Duration) error {
	return p.give(ctx, adapter.Command{Do: "sleep", Ms: d.Milliseconds()}, nil)
}

// changeSocket opens or drops the current socket, or the one that fields name.
func (p *player) changeSocket(ctx context.Context, do string, fields map[string]any) error {
	c, err := newCommand(do, fields)
	if err != nil {
		return err
	}
	if c.Socket == 0 {
		c.Socket = p.socket
	}
	switch state := p.sockets[c.Socket]; {
	case state == 0 || state == socketClosed:
		return errors.New("the client has no such socket, or has closed it")
	case do == "opened":
		p.socket, p.sockets[c.Socket] = c.Socket, socketOpen
	}
	return p.give(ctx, c, nil)
}

func (p *player) receiveFrame(ctx context.Context, kind string, body map[string]any) error {
	var ending int64
	if code, ok := body["code"].(json.Number); ok && kind == "ending" {
		ending, _ = code.Int64() // encodeFrame checks it
	}
	text, err := encodeFrame(kind, body)
	if err != nil {
		return err
	}
	return p.receive(ctx, text, int(ending))
}

// receive gives a frame to the client. If ending is not 0, the node then closes the socket with that code.
func (p *player) receive(ctx context.Context, text string, ending int) error {
	socket := p.socket
	if p.sockets[socket] != socketOpen {
		return errors.New("the client has no open connection")
	}
	if ending != 0 {
		p.sockets[socket] = socketEnding
	}
	err := p.give(ctx, adapter.Command{Do: "received", Socket: socket, Text: text}, nil)
	if err != nil || p.sockets[socket] != socketEnding {
		return err
	}
	return p.give(ctx, adapter.Command{Do: "closed", Socket: socket, Code: ending}, nil)
}

var variableSyntax = regexp.MustCompile(`\$\w+`)

// interpolate replaces the variables in a text.
func (p *player) interpolate(text string) string {
	return variableSyntax.ReplaceAllStringFunc(text, func(name string) string { return fmt.Sprint(p.vars[name[1:]]) })
}

func (p *player) respond(ctx context.Context, fields map[string]any) error {
	if body, ok := fields["body"].(map[string]any); ok {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		fields["body"] = string(text)
	}
	c, err := newCommand("responded", fields)
	if err != nil {
		return err
	}
	c.Request = p.request
	return p.give(ctx, c, nil)
}
