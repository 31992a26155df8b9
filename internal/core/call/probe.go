package call

import "time"

// An open connection does not show that its device is still here after a pause, because the close of a phone that has
// changed networks never arrives. Nor does a frame, because it may have waited in the socket. So the home pings.

const (
	// probeInterval is the time between two pings, and so the time that the device has for an answer.
	probeInterval = 2 * time.Second
	// probeAnswers is how many pings need an answer. One is not enough, because a slow node may read old frames late.
	probeAnswers = 2
)

// probe is the state of these pings. The zero value is none.
type probe struct {
	nextAt  Time
	heardAt Time // the result of the last ping; see [Step.Ping]
	sent    bool
	answers int8
	silent  bool // the last ping has no answer
}

// running reports whether the device must still show that it is here.
func (p *probe) running() bool { return p.nextAt != 0 }

// followProbe sends the ping that is due, and judges the ping before it. It reports whether the legs need an update.
func (h *Home) followProbe(s *Step) bool {
	p := &h.probe
	if !p.running() {
		return false
	}
	conn := s.Home.Session().Conn
	if conn == 0 || conn != h.session.Conn {
		*p = probe{}
		return true
	}
	if s.Now < p.nextAt {
		return false
	}
	heardAt, wasSilent := s.Now, p.silent
	if s.Ping != nil {
		heardAt = s.Ping(conn)
	}
	if p.sent {
		p.silent = heardAt <= p.heardAt
		if !p.silent {
			p.answers++
		}
	}
	p.sent, p.heardAt = true, heardAt
	p.nextAt = s.Now.Add(probeInterval)
	if p.answers == probeAnswers {
		*p = probe{}
	}
	if p.silent != wasSilent {
		for _, l := range h.legs {
			l.forgetConfirmations()
			l.changed() // the other homes learn that the device is absent, or back
		}
	}
	return true
}
