package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// wholePair makes whole calls with the public client, as the connect of the other SDKs makes them: the handshake, a query
// for ICE servers and the signals of each side, their reports that media has arrived, and the hang-up.
type wholePair struct {
	caller, callee *client.Client
	calleeDone     chan error
}

func connectWhole(ctx context.Context, caller, callee user, json bool) (pair, error) {
	p := &wholePair{calleeDone: make(chan error, 1)}
	var err error
	if p.callee, err = dialRingfleet(ctx, callee, json, nil); err != nil {
		return nil, err
	}
	p.callee.OnCall(func(call *client.Call) { go func() { p.calleeDone <- answer(ctx, call) }() })
	if p.caller, err = dialRingfleet(ctx, caller, json, nil); err != nil {
		return nil, errors.Join(err, p.callee.Close())
	}
	return p, nil
}

func (p *wholePair) call(ctx context.Context) error {
	call, err := p.caller.Call(ctx, p.callee.User(), client.CallOptions{Content: content})
	if err != nil {
		return err
	}
	if err := askForICEServers(ctx, call); err != nil {
		return err
	}
	if a, err := call.Answered(ctx); err != nil || !a.Accepted() {
		return errors.Join(fmt.Errorf("the answer is %v, with the reason %v", a.Outcome, a.Reason), err)
	}
	if err := errors.Join(sendSignals(call), receiveSignals(ctx, call, signals)); err != nil {
		return err
	}
	call.ReportMedia(true)
	call.HangUp("")
	if err := awaitHangUp(ctx, call); err != nil {
		return err
	}
	select {
	case err := <-p.calleeDone:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// answer plays the callee's part. It sends its signals when it has the caller's description.
func answer(ctx context.Context, call *client.Call) error {
	err := errors.Join(askForICEServers(ctx, call), call.Accept(ctx, ""), receiveSignals(ctx, call, signals[:1]))
	if err != nil {
		return err
	}
	call.ReportMedia(true) // before the signals, because the caller hangs up as soon as it has them
	return errors.Join(sendSignals(call), receiveSignals(ctx, call, signals[1:]), awaitHangUp(ctx, call))
}

func askForICEServers(ctx context.Context, call *client.Call) error {
	config, err := call.ICEConfiguration(ctx)
	if err == nil && len(config.Servers) == 0 {
		err = errors.New("the node has named no ICE server")
	}
	return err
}

func sendSignals(call *client.Call) error {
	for _, text := range signals {
		if err := call.Send(text); err != nil {
			return err
		}
	}
	return nil
}

func receiveSignals(ctx context.Context, call *client.Call, want []string) error {
	for _, text := range want {
		m, err := call.Receive(ctx)
		if err != nil {
			return err
		}
		if m.Text != text {
			return fmt.Errorf("out of order: %.40q", m.Text)
		}
	}
	return nil
}

func awaitHangUp(ctx context.Context, call *client.Call) error {
	end, err := call.Ended(ctx)
	if err == nil && end.Reason != invitation.CallHungUp {
		err = fmt.Errorf("the call has ended as %v", end.Reason)
	}
	return err
}

func (p *wholePair) close() {
	_ = p.caller.Close()
	_ = p.callee.Close()
}
