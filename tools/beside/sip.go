package main

// A whole call through Kamailio has these messages: INVITE with the offer, 100, 180, 200 with the answer, ACK, BYE and
// its 200. This is the best case for a SIP proxy, because the candidates are inside the descriptions. A phone that sends
// them as it finds them needs an INFO transaction for each (RFC 8840).

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// sipDescription is a session description with its candidates.
var sipDescription = sdp() + "a=" + strings.Join(candidateLines(), "\r\na=") + "\r\n"

// sipPair makes whole calls with SIP.
type sipPair struct {
	caller, callee *sipAgent
	calls          int
	calleeDone     chan error
}

func connectSIP(ctx context.Context, caller, callee user) (pair, error) {
	p := &sipPair{calleeDone: make(chan error, 1)}
	var err error
	if p.callee, err = dialSIP(ctx, callee); err != nil {
		return nil, err
	}
	if p.caller, err = dialSIP(ctx, caller); err != nil {
		return nil, errors.Join(err, p.callee.conn.Close())
	}
	return p, nil
}

func (p *sipPair) call(ctx context.Context) error {
	defer context.AfterFunc(ctx, p.close)() // interrupts the reads
	go func() { p.calleeDone <- p.answer() }()
	if err := errors.Join(p.invite(), <-p.calleeDone); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}

// invite plays the caller's part.
func (p *sipPair) invite() error {
	p.calls++
	a, id := p.caller, fmt.Sprint(p.caller.name, "-", p.calls)
	d := sipDialog{
		id: id, target: sipAddress(p.callee.name),
		from: "<" + sipAddress(a.name) + ">;tag=" + id, to: "<" + sipAddress(p.callee.name) + ">",
	}
	if err := a.request(d, "INVITE", 1, a.contact(), sipDescription); err != nil {
		return err
	}
	ok, err := a.expect("200", sipDescription)
	if err != nil {
		return err
	}
	// The module dialog adds this parameter. Without it the proxy would have done less than the table claims.
	if !strings.Contains(strings.Join(ok.routes, ""), ";did=") {
		return errors.New("the proxy has made no dialog")
	}
	d.target, d.to = ok.contact, ok.to
	for _, route := range slices.Backward(ok.routes) {
		d.routes += "Route: " + route + "\r\n"
	}
	if err := errors.Join(a.request(d, "ACK", 1, "", ""), a.request(d, "BYE", 2, "", "")); err != nil {
		return err
	}
	_, err = a.expect("200", "")
	return err
}

// answer plays the callee's part.
func (p *sipPair) answer() error {
	b := p.callee
	invite, err := b.expect("INVITE", sipDescription)
	if err != nil {
		return err
	}
	invite.to += ";tag=" + b.name
	headers := b.contact()
	for _, route := range invite.routes {
		headers += "Record-Route: " + route + "\r\n"
	}
	err = errors.Join(b.reply(invite, "180 Ringing", headers, ""), b.reply(invite, "200 OK", headers, sipDescription))
	if err != nil {
		return err
	}
	if _, err := b.expect("ACK", ""); err != nil {
		return err
	}
	bye, err := b.expect("BYE", "")
	if err != nil {
		return err
	}
	return b.reply(bye, "200 OK", "", "")
}

func (p *sipPair) close() {
	_ = p.caller.conn.Close()
	_ = p.callee.conn.Close()
}
