package host

import (
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
)

// Move is the return of a phone that has lost its connection.
type Move struct {
	Phone  Number
	InCall bool   // the phone had a held call, accepted or ringing, when it lost its connection
	Serial uint32 // see [Terms]
	Away   time.Duration
}

// absence is the last time in which a phone had no connection.
type absence struct {
	from, until time.Time // until is zero while the phone is away
	inCall      bool
	serial      uint32
}

// observeConnection records the loss and the return of the connection. The phone's mutex is held.
func (p *phone) observeConnection(o inspect.Observation) {
	h := p.host
	h.mu.Lock()
	defer h.mu.Unlock()
	a := p.absence
	away := a != nil && a.until.IsZero()
	switch {
	case o.Event == client.SessionReconnecting && !away:
		rings := p.ringing != nil && !p.ringing.rang.IsZero()
		p.absence = &absence{from: time.Now(), inCall: p.held || rings, serial: p.serial}
		h.away++
	case o.Event == client.SessionConnected && away:
		a.until = time.Now()
		h.away--
		h.moves = append(h.moves, Move{Phone: p.number, InCall: a.inCall, Serial: a.serial, Away: a.until.Sub(a.from)})
	}
}

// lastAway returns the last time at which the phone had no connection, or zero. The phone's mutex is held.
func (p *phone) lastAway() time.Time {
	switch a := p.absence; {
	case a == nil:
		return time.Time{}
	case a.until.IsZero():
		return time.Now()
	default:
		return a.until
	}
}
