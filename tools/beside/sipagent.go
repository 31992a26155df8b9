package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// A sipAgent is a registered user that speaks SIP over a WebSocket (RFC 7118). It knows only as much of SIP as a
// successful call through the proxy of kamailio.cfg needs.
type sipAgent struct {
	name string
	conn net.Conn
	in   *bufio.Reader
}

// A sipDialog has the values that each request of a call repeats.
type sipDialog struct {
	id, target, from, to string
	routes               string // whole header lines
}

// A sipMessage is a request or a response that an agent has received.
type sipMessage struct {
	kind                   string // the method or the status code
	vias                   string // whole header lines
	from, to, callID, cseq string
	contact                string // the URI
	routes                 []string
	body                   string
}

// sipDomain is the alias in kamailio.cfg.
const sipDomain = "beside.invalid"

func sipAddress(name string) string { return "sip:" + name + "@" + sipDomain }

func dialSIP(ctx context.Context, u user) (*sipAgent, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, _, _, err := ws.Dialer{Protocols: []string{"sip"}}.Dial(ctx, u.url(u.at.client))
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	a := &sipAgent{name: u.name, conn: conn, in: bufio.NewReaderSize(conn, 16<<10)}
	self := "<" + sipAddress(u.name) + ">"
	d := sipDialog{id: u.name, target: "sip:" + sipDomain, from: self + ";tag=" + u.name, to: self}
	if err = a.request(d, "REGISTER", 1, a.contact()+"Expires: 3600\r\n", ""); err == nil {
		_, err = a.expect("200", "")
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("register: %w", err), conn.Close())
	}
	return a, nil
}

func (a *sipAgent) contact() string {
	return fmt.Sprintf("Contact: <sip:%[1]s@%[1]s.invalid;transport=ws>\r\n", a.name)
}

func (a *sipAgent) request(d sipDialog, method string, number int, headers, body string) error {
	return a.write(fmt.Sprintf("%[1]s %[2]s SIP/2.0\r\nVia: SIP/2.0/WS %[3]s.invalid;branch=z9hG4bK%[4]s%[1]s\r\n%[5]s"+
		"From: %[6]s\r\nTo: %[7]s\r\nCall-ID: %[4]s\r\nCSeq: %[8]d %[1]s\r\nMax-Forwards: 70\r\n%[9]s",
		method, d.target, a.name, d.id, d.routes, d.from, d.to, number, headers), body)
}

func (a *sipAgent) reply(to *sipMessage, status, headers, body string) error {
	return a.write(fmt.Sprintf("SIP/2.0 %s\r\n%sFrom: %s\r\nTo: %s\r\nCall-ID: %s\r\nCSeq: %s\r\n%s",
		status, to.vias, to.from, to.to, to.callID, to.cseq, headers), body)
}

// write sends a message in one system call.
func (a *sipAgent) write(head, body string) error {
	if body != "" {
		head += "Content-Type: application/sdp\r\n"
	}
	message := fmt.Appendf(nil, "%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
	frame, err := ws.CompileFrame(ws.MaskFrameInPlace(ws.NewTextFrame(message)))
	if err == nil {
		_, err = a.conn.Write(frame)
	}
	return err
}

// expect returns the next message that is not a provisional response. It fails if that message has another method,
// status code or body.
func (a *sipAgent) expect(kind, body string) (*sipMessage, error) {
	for {
		text, _, err := wsutil.ReadServerData(struct {
			io.Reader
			io.Writer
		}{a.in, a.conn})
		if err != nil {
			return nil, fmt.Errorf("%s waits for %s: %w", a.name, kind, err)
		}
		m := parseSIP(string(text))
		if strings.HasPrefix(m.kind, "1") {
			continue
		}
		if m.kind != kind || m.body != body {
			return nil, fmt.Errorf("%s waits for %s, and gets %.80q", a.name, kind, text)
		}
		return m, nil
	}
}

func parseSIP(text string) *sipMessage {
	m := new(sipMessage)
	var head string
	head, m.body, _ = strings.Cut(text, "\r\n\r\n")
	m.kind, _, _ = strings.Cut(strings.TrimPrefix(head, "SIP/2.0 "), " ")
	for line := range strings.SplitSeq(head, "\r\n") {
		switch name, value, _ := strings.Cut(line, ": "); name {
		case "Via":
			m.vias += line + "\r\n"
		case "Record-Route":
			m.routes = append(m.routes, value)
		case "From":
			m.from = value
		case "To":
			m.to = value
		case "Call-ID":
			m.callID = value
		case "CSeq":
			m.cseq = value
		case "Contact":
			m.contact, _, _ = strings.Cut(strings.TrimPrefix(value, "<"), ">")
		}
	}
	return m
}
