package main

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// walk is the part of the file for one side, the caller or the callee. Its frames are in the JSON subprotocol.
type walk struct {
	Inputs  []json.RawMessage // of type input
	Outputs []json.RawMessage // of type output, each once
	States  []json.RawMessage // of type state; the first is the zero machine
}

// input is what happens to a machine.
type input struct {
	Do    string          `json:"do"`              // a method of the machine
	Error string          `json:"error,omitempty"` // with "rejected"
	View  json.RawMessage `json:"view,omitempty"`  // with "update"
}

// output is what a step requests from the client.
type output struct {
	Event   string          `json:"event,omitempty"`
	Request string          `json:"request,omitempty"`
	Error   string          `json:"error,omitempty"`
	Word    json.RawMessage `json:"word,omitempty"`
}

// state is one machine and all its steps.
type state struct {
	State    string          `json:"state"`
	Code     string          `json:"code,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	Response string          `json:"response,omitempty"`
	Settled  bool            `json:"settled,omitempty"`
	Word     json.RawMessage `json:"word,omitempty"`    // its last report
	Report   json.RawMessage `json:"report,omitempty"`  // the same for a server that may have lost the invitation
	Resumed  json.RawMessage `json:"resumed,omitempty"` // what it adds to a repeated Send
	Steps    [][2]int        `json:"steps"`             // by input: the next state, and the output
}

// step is one input of a machine of type M, in Go.
type step[M any] struct {
	input input
	do    func(*M) (device.Output, invitation.CallError)
}

// explore takes every step from every state that can be reached from the zero value of M. Machines are values, so two
// machines are in the same state if they are equal.
func explore[M comparable](steps []step[M], describe func(*M) (state, error)) (walk, error) {
	var w walk
	var zero M
	machines, numbers := []M{zero}, map[M]int{zero: 0}
	outputs := map[string]int{}
	for _, s := range steps {
		text, err := json.Marshal(s.input)
		if err != nil {
			return walk{}, err
		}
		w.Inputs = append(w.Inputs, text)
	}
	for i := 0; i < len(machines); i++ {
		described, err := describe(&machines[i])
		if err != nil {
			return walk{}, err
		}
		for _, s := range steps {
			next := machines[i]
			out, callError := s.do(&next)
			text, err := encodeOutput(out, callError)
			if err != nil {
				return walk{}, err
			}
			if _, known := numbers[next]; !known {
				numbers[next] = len(machines)
				machines = append(machines, next)
			}
			if _, known := outputs[string(text)]; !known {
				outputs[string(text)] = len(w.Outputs)
				w.Outputs = append(w.Outputs, text)
			}
			described.Steps = append(described.Steps, [2]int{numbers[next], outputs[string(text)]})
		}
		text, err := json.Marshal(described)
		if err != nil {
			return walk{}, err
		}
		w.States = append(w.States, text)
	}
	return w, nil
}

func encodeOutput(out device.Output, callError invitation.CallError) ([]byte, error) {
	var o output
	if out.Event != device.NoEvent {
		o.Event = out.Event.String()
	}
	if out.Request != protocol.NoRequest {
		o.Request = out.Request.String()
	}
	if callError != invitation.OK {
		o.Error = callError.String()
	}
	var err error
	if o.Word, err = encodeWord(out.Word); err != nil {
		return nil, err
	}
	return json.Marshal(o)
}

// encodeWord returns the report in its wire format. It returns nil if there is no report, or if the invitation has no
// id yet, because the client sends no report then.
func encodeWord(w invitation.Word) (json.RawMessage, error) {
	if w.Kind == invitation.NoWord || w.ID.IsZero() {
		return nil, nil
	}
	text, err := wire.EncodeUp(nil, wire.JSON, wire.ClientFrame{Up: protocol.Up{Word: &w}})
	return field(text, err, "word")
}

// encodeView returns the view for n, as a frame has it.
func encodeView(n *protocol.Notice) (json.RawMessage, error) {
	name := "local"
	if n.Side == invitation.Callee {
		name = "remote"
	}
	text, err := wire.EncodeDown(nil, wire.JSON, wire.ServerFrame{Down: protocol.Down{Notice: n}})
	return field(text, err, name)
}

// field returns one field of a JSON object, without the spaces that protobuf's encoder adds at random.
func field(object []byte, err error, name string) (json.RawMessage, error) {
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(object, &fields); err != nil {
		return nil, err
	}
	if fields[name] == nil {
		return nil, fmt.Errorf("no %s in %s", name, object)
	}
	var b bytes.Buffer
	err = json.Compact(&b, fields[name])
	return b.Bytes(), err
}
