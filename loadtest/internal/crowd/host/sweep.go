package host

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/judge"
)

const (
	// partialSweep is the number of phones in a partial sweep. It keeps the sweeps out of the CPU time per call.
	partialSweep = 2_000
	// maxFindings bounds the findings that wait for a sweep. Further findings are dropped. Excusable findings may fill
	// only half of the room, so that they cannot hide a broken promise.
	maxFindings = 10_000
)

// Finding is a violation that one phone has seen by itself.
type Finding struct {
	Phone     Number
	At        time.Time
	Violation judge.Violation
	Excusable bool // the contract allows it during a fault
}

// Ended is the end of a held call on one phone.
type Ended struct {
	Phone  Number
	Serial uint32 // see [Terms]
	End    client.CallEnd
}

// Swept has the news since the last sweep.
type Swept struct {
	Ended    []Ended
	Rung     []Rung
	Findings []Finding
	Moves    []Move
	Away     int // phones that have no connection now
}

// report keeps a finding for the next sweep.
func (p *phone) report(v judge.Violation, excusable bool) {
	room := maxFindings
	if excusable {
		room /= 2
	}
	h := p.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.findings) < room {
		h.findings = append(h.findings, Finding{Phone: p.number, At: time.Now(), Violation: v, Excusable: excusable})
	}
}

// Sweep looks for held calls that have ended. Unless full is set, it visits only the next few phones.
func (h *Host) Sweep(full bool, reply *Swept) error {
	h.mu.Lock()
	phones := h.all
	if !full {
		until := min(h.swept+partialSweep, len(h.all))
		phones = h.all[h.swept:until]
		h.swept = until % max(len(h.all), 1)
	}
	reply.Findings, h.findings = h.findings, nil
	reply.Rung, h.rung = h.rung, nil
	reply.Moves, h.moves = h.moves, nil
	reply.Away = h.away
	h.mu.Unlock()

	for _, p := range phones {
		call, held := p.current()
		if !held || call.State() != client.CallEnded {
			continue
		}
		end, err := call.Ended(context.Background())
		if err != nil {
			return err
		}
		if serial, was := p.release(call); was {
			reply.Ended = append(reply.Ended, Ended{Phone: p.number, Serial: serial, End: end})
		}
	}
	return nil
}
