package invitation_test

import (
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// do carries out one line of a script and delivers everything that follows from it. The commands:
//
//	config policy=multi outgoing=2 incoming=2 percaller=1 rate=1 burst=3 remember=1 devices=2   before all else
//	login P…            log in anew; a phone that was logged in has lost its memory
//	drop P… | back P…   lose the connection; connect again and resume
//	crash P             the process dies: connection and memory lost
//	logout P
//	send P to U as c1 [text="…"] [channel=…] [bytes=n] [key=k] [expire=5s] [noresponse=…] [window=…] [grace=…] [linger=…]
//	cancel P c1 | accept P c1 [response…] | refuse P c1 [response…]
//	query P c1          and `raw P cancel c1`: a request that the device's own machine would not make
//	again P             the last call once more, with the same request id
//	hold|lose|double WHO WHAT [once]    a filter on messages, by the name that the transcript gives them
//	release             deliver what was held and remove the filters
//	wait                do nothing: deliver
//	now                 as a prefix: carry the command out without delivering anything yet
//	abort c1            the actor of the invitation panicked: its caller's device connects anew
//	lost U              the node is gone that U's devices were connected to, and they do not come back by themselves
//	die U               the same, and they connect to another one
//	advance 30s
func (w *world) do(line string) {
	args := fields(line)
	later := args[0] == "now"
	if later {
		args = args[1:]
	}
	command, args := args[0], args[1:]
	switch command {
	case "config":
		w.configure(args)
	case "login", "drop", "back", "logout", "crash":
		for _, name := range args {
			w.connection(command, w.phone(name))
			if !later {
				w.run()
			}
		}
	case "send":
		w.send(args)
	case "cancel":
		w.phone(args[0]).cancel(args[1])
	case "accept", "refuse", "query", "raw":
		w.request(command, args)
	case "again":
		w.phone(args[0]).repeatLast()
	case "hold", "lose", "double":
		once := args[len(args)-1] == "once"
		if once {
			args = args[:len(args)-1]
		}
		w.filters = append(w.filters, filter{action: command, who: args[0], what: strings.Join(args[1:], " "), once: once})
	case "release":
		w.release()
	case "wait":
	case "abort":
		w.abort(w.id(args[0]))
	case "lost":
		w.Kill(invitation.User(args[0]))
		for _, p := range w.phones {
			if p.User == invitation.User(args[0]) {
				p.Lose()
			}
		}
	case "die":
		w.die(invitation.User(args[0]))
	case "advance":
		w.advance(duration(w, args[0]))
	default:
		w.t.Fatalf("no such command: %s", line)
	}
	if !later {
		w.run()
	}
}

func (w *world) connection(command string, p *app) {
	switch command {
	case "login":
		p.restart()
		p.login()
	case "back":
		p.login()
	case "drop":
		p.drop()
	case "crash":
		p.drop()
		p.restart()
	case "logout":
		p.handle(p.Logout(), nil)
	}
}

func (w *world) request(command string, args []string) {
	p, rest := w.phone(args[0]), args[1:]
	requests := map[string]protocol.Request{
		"accept": protocol.Accept, "refuse": protocol.Refuse, "cancel": protocol.Cancel, "query": protocol.Query,
		"send": protocol.Send,
	}
	switch command {
	case "raw":
		p.request(protocol.Call{Request: requests[rest[0]], ID: w.id(rest[1]), Response: text(rest[2:])})
	case "query":
		p.request(protocol.Call{Request: protocol.Query, ID: w.id(rest[0])})
	default:
		p.answer(requests[command], w.id(rest[0]), text(rest[1:]))
	}
}

// die simulates the loss of a user's node. The user's devices reconnect.
func (w *world) die(user invitation.User) {
	w.Kill(user)
	for _, p := range w.phones {
		if p.User == user && p.Conn != 0 {
			p.login()
		}
	}
}

// abort makes an invitation panic. Its caller's connection is closed, and the device reconnects.
func (w *world) abort(id invitation.ID) {
	w.Drop(id)
	if p := w.callers[id]; p.Conn != 0 {
		p.drop()
		p.login()
	}
}

// send carries out `send P to U as c1 option…`.
func (w *world) send(args []string) {
	c := protocol.Call{Request: protocol.Send, Callee: invitation.User(args[2])}
	for _, option := range args[5:] {
		key, value, _ := strings.Cut(option, "=")
		switch key {
		case "text":
			c.Content = value
		case "bytes":
			c.Content = strings.Repeat("x", number(w, value))
		case "channel":
			c.ChannelID = value
		case "key":
			c.Key = value
		case "expire":
			c.Timers.Expire = duration(w, value)
		case "noresponse":
			c.Timers.NoResponse = duration(w, value)
		case "window":
			c.Timers.AcceptWindow = duration(w, value)
		case "grace":
			c.Timers.Grace = duration(w, value)
		case "linger":
			c.Timers.Linger = duration(w, value)
		default:
			w.t.Fatalf("no such option of send: %s", option)
		}
	}
	w.phone(args[0]).send(c, args[4])
}

func (w *world) configure(args []string) {
	for _, option := range args {
		key, value, _ := strings.Cut(option, "=")
		switch key {
		case "policy":
			w.config.Policy = map[string]session.Policy{"single": session.Single, "multi": session.Multi}[value]
		case "outgoing":
			w.config.MaxOutgoing = number(w, value)
		case "incoming":
			w.config.MaxIncoming = number(w, value)
		case "percaller":
			w.config.MaxPerCaller = number(w, value)
		case "devices":
			w.config.MaxDevices = number(w, value)
		case "rate":
			w.config.SendRate = float64(number(w, value))
		case "burst":
			w.config.SendBurst = number(w, value)
		case "remember":
			w.config.Remember = number(w, value)
		default:
			w.t.Fatalf("no such option of config: %s", option)
		}
	}
	w.start()
}

func number(w *world, s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		w.t.Fatal(err)
	}
	return n
}

func duration(w *world, s string) time.Duration {
	d, err := time.ParseDuration(s)
	if err != nil {
		w.t.Fatal(err)
	}
	return d
}

// text builds a callee's response from words, or from `bytes=n`.
func text(words []string) string {
	if len(words) == 1 {
		if n, err := strconv.Atoi(strings.TrimPrefix(words[0], "bytes=")); err == nil {
			return strings.Repeat("y", n)
		}
	}
	return strings.Join(words, " ")
}

// fields splits at spaces, except between double quotes, and removes the quotes.
func fields(line string) []string {
	quoted := false
	list := strings.FieldsFunc(line, func(r rune) bool {
		if r == '"' {
			quoted = !quoted
		}
		return r == ' ' && !quoted
	})
	for i := range list {
		list[i] = strings.ReplaceAll(list[i], `"`, "")
	}
	return list
}

// A step is one part of a script: commands, and what they bring about.
type step struct {
	comments, commands, want []string
}

// parse reads a scenario: steps of comments and commands, a line "----", the transcript, an empty line.
func parse(text string) []step {
	var steps []step
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		var s step
		lines, transcript := &s.commands, false
		for line := range strings.Lines(block + "\n") {
			switch line = strings.TrimRight(line, "\n"); {
			case line == "":
			case line == "----":
				lines, transcript = &s.want, true
			case !transcript && strings.HasPrefix(line, "#"):
				s.comments = append(s.comments, line)
			default:
				*lines = append(*lines, line)
			}
		}
		steps = append(steps, s)
	}
	return steps
}

func format(steps []step) string {
	var b strings.Builder
	for i, s := range steps {
		if i > 0 {
			b.WriteString("\n")
		}
		for _, line := range append(append([]string{}, s.comments...), s.commands...) {
			b.WriteString(line + "\n")
		}
		if len(s.commands) > 0 {
			b.WriteString("----\n")
			for _, line := range s.want {
				b.WriteString(line + "\n")
			}
		}
	}
	return b.String()
}

// play carries out a script and returns the lines it brought about.
func (w *world) play(commands []string) []string {
	from := len(w.lines)
	for _, c := range commands {
		if c = strings.TrimSpace(c); c != "" && !strings.HasPrefix(c, "#") {
			w.do(c)
		}
	}
	return w.lines[from:]
}

// checkAgreement makes the judge compare the two sides of an invitation. Nothing in a script excuses a disagreement.
func (w *world) checkAgreement(id invitation.ID) {
	for _, caller := range w.sent[id] {
		if v := judge.CheckAgreement(caller, w.shown[id], judge.Excuse{}); v != nil {
			w.t.Errorf("%s: %s: %v", w.clock(), w.names[id], v)
		}
	}
}
