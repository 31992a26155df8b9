package host

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// Text is a text that a phone sends in its call, or with its hang-up.
type Text struct {
	From Number
	Text string
}

// Event is something that a phone has done or seen in its call.
type Event struct {
	At   time.Time
	Err  string // why it has not happened; "": it has
	Text string // the text that has arrived; at the end of a call, a text that nobody has asked for
	End  client.CallEnd
}

func (e *Event) setError(err error) {
	if err != nil {
		e.Err = err.Error()
	}
}

// Send sends a text. Like the other methods that return an Event, it needs a phone whose call was accepted.
func (h *Host) Send(args Text, e *Event) error {
	call, _ := h.phone(args.From).current()
	e.At = time.Now()
	e.setError(call.Send(args.Text))
	return nil
}

// Receive waits for the next text.
func (h *Host) Receive(n Number, e *Event) error {
	ctx, cancel := patiently()
	defer cancel()
	call, _ := h.phone(n).current()
	m, err := call.Receive(ctx)
	e.At, e.Text = time.Now(), m.Text
	e.setError(err)
	return nil
}

// Exchange is the argument of [Host.Exchange].
type Exchange struct {
	From Number
	Text string
	Wait time.Duration // for the other phone's text
}

// Exchange sends a text, and waits for the next text of the other phone.
func (h *Host) Exchange(args Exchange, e *Event) error {
	ctx, cancel := context.WithTimeout(context.Background(), args.Wait)
	defer cancel()
	call, _ := h.phone(args.From).current()
	if err := call.Send(args.Text); err != nil {
		e.setError(err)
		return nil
	}
	m, err := call.Receive(ctx)
	e.At, e.Text = time.Now(), m.Text
	e.setError(err)
	return nil
}

// HangUp hangs up, and waits for the end. The event has the time of the hang-up.
func (h *Host) HangUp(args Text, e *Event) error {
	p := h.phone(args.From)
	call, _ := p.current()
	p.release(call)
	at := time.Now()
	call.HangUp(args.Text)
	err := h.AwaitEnd(args.From, e)
	e.At = at
	return err
}

// AwaitEnd waits for the end of the call, which the sweeps then do not report.
func (h *Host) AwaitEnd(n Number, e *Event) error {
	ctx, cancel := patiently()
	defer cancel()
	p := h.phone(n)
	call, _ := p.current()
	p.release(call)
	end, err := call.Ended(ctx)
	e.At, e.End = time.Now(), end
	e.setError(err)
	for m := range call.Messages(ctx) {
		e.Text = m.Text
	}
	return nil
}

// Reset hangs up all calls of a phone, and does not wait.
func (h *Host) Reset(n Number, _ *child.None) error {
	p := h.phone(n)
	current, _ := p.current()
	p.release(current)
	for _, call := range p.client.Calls() {
		call.HangUp("")
	}
	return nil
}

// StopMedia reports that the media of the phones' calls has stopped.
func (h *Host) StopMedia(numbers []Number, _ *child.None) error {
	for _, n := range numbers {
		call, _ := h.phone(n).current()
		call.ReportMedia(false)
	}
	return nil
}
