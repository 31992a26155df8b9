package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// centrifugeRoute speaks Centrifuge's JSON protocol over a WebSocket. Each user subscribes to the channel of its name.
type centrifugeRoute struct{ net.Conn }

func dialCentrifuge(u user, received func(message string)) (route, error) {
	conn, _, _, err := ws.Dial(context.Background(), u.url(u.at.client))
	if err != nil {
		return nil, err
	}
	r := centrifugeRoute{conn}
	for _, command := range []string{`{"id":1,"connect":{}}`, `{"id":2,"subscribe":{"channel":"` + u.name + `"}}`} {
		if err := r.write(command); err != nil {
			return nil, err
		}
		reply, err := wsutil.ReadServerText(conn)
		if err != nil {
			return nil, err
		}
		if strings.Contains(string(reply), `"error"`) {
			return nil, fmt.Errorf("%s: %s", command, reply)
		}
	}
	go r.read(received)
	return r, nil
}

func (r centrifugeRoute) write(command string) error {
	return wsutil.WriteClientText(r, []byte(command))
}

// publish sends messages that need no escapes in JSON.
func (r centrifugeRoute) publish(to string, messages ...string) error {
	commands := make([]string, len(messages))
	for i, message := range messages {
		commands[i] = `{"id":3,"publish":{"channel":"` + to + `","data":"` + message + `"}}`
	}
	return r.write(strings.Join(commands, "\n"))
}

// read returns when the connection ends.
func (r centrifugeRoute) read(received func(message string)) {
	var reply struct {
		Push struct {
			Pub struct{ Data string }
		}
	}
	for {
		frame, err := wsutil.ReadServerText(r)
		if err != nil {
			return
		}
		for line := range strings.Lines(string(frame)) { // replies that share a frame
			if strings.TrimSpace(line) == "{}" {
				_ = r.write("{}") // a ping and its answer
				continue
			}
			reply.Push.Pub.Data = ""
			if err := json.Unmarshal([]byte(line), &reply); err == nil && reply.Push.Pub.Data != "" {
				received(reply.Push.Pub.Data)
			}
		}
	}
}

func (r centrifugeRoute) close() { r.Close() }
