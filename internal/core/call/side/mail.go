package side

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// giveUpAfter is how long a text without a call is repeated.
	giveUpAfter = 10 * time.Second
	// maxSenders is the minimum number of senders for which a device remembers the last sequence number, so that it can
	// drop repeated texts.
	maxSenders = 4096
)

// Result is how the sending of a text without a call has ended.
type Result uint8

// The results. After TimedOut and LoggedOut the text may have arrived.
const (
	Delivered Result = iota + 1 // a device of the user has it
	Offline                     // the user has no connected device
	Rejected                    // by the node
	TimedOut
	LoggedOut
)

// mail has the texts of a device without a call. The methods that only react to texts accept a nil receiver.
type mail struct {
	device  *Device
	seq     uint32
	letters []letter // by seq
	backlog Backlog
	// The last sequence number of each sender. When the map recent is full, it replaces the map older.
	recent, older map[sender]uint32
}

// letter is a text that waits for its receipt, or for an earlier text to the same user.
type letter struct {
	to       invitation.User
	text     string
	seq      uint32
	giveUpAt Time // 0: it waits for an earlier text
	repeater repeater
}

type sender struct {
	user   invitation.User
	stream uint32
}

func (d *Device) useMail() *mail {
	if d.mail == nil {
		d.mail = &mail{device: d}
	}
	return d.mail
}

// SendToUser sends a text to the connected devices of a user, without a call. Unless it rejects the text, one event
// PeerTextDone follows with the number that it returns.
func (d *Device) SendToUser(s *Step, to invitation.User, text string) (uint32, Rejection) {
	m := d.useMail()
	switch {
	case !to.Valid():
		return 0, Rejection{Cause: invitation.MessagePeer}
	case !protocol.ValidMessage(text, d.maxMessage):
		return 0, Rejection{Cause: invitation.MessageText}
	case !m.backlog.Fits(text):
		return 0, Rejection{Cause: invitation.MessageBacklog}
	}
	if wait := d.pace(s.Now, protocol.MessageFrames(text)); wait > 0 {
		return 0, Rejection{invitation.MessageRate, wait}
	}
	m.seq++
	m.letters = append(m.letters, letter{to: to, text: text, seq: m.seq})
	m.backlog.Add(text)
	m.startNext(s, to)
	return m.seq, Rejection{}
}

// startNext sends the first text to a user, unless that text is already in flight.
func (m *mail) startNext(s *Step, to invitation.User) {
	i := slices.IndexFunc(m.letters, func(l letter) bool { return l.to == to })
	if i >= 0 && m.letters[i].giveUpAt == 0 {
		l := &m.letters[i]
		l.giveUpAt = s.Now.Add(giveUpAfter)
		l.repeater.start(s.Now)
		m.transmit(s, l)
	}
}

func (m *mail) transmit(s *Step, l *letter) {
	if m.device.online {
		s.send(protocol.Talk{Peer: &protocol.PeerMessage{
			Peer: l.to, Stream: m.device.stream, Seq: l.seq, Text: l.text,
		}})
	}
}

// underWay returns the index of the text that a frame answers, or -1.
func (m *mail) underWay(stream, seq uint32) int {
	if m == nil || stream != m.device.stream {
		return -1
	}
	return slices.IndexFunc(m.letters, func(l letter) bool { return l.seq == seq && l.giveUpAt != 0 })
}

// done gives the text at an index its result, and starts the next one to the same user.
func (m *mail) done(s *Step, i int, result Result, why *protocol.MessageError) {
	l := m.letters[i]
	m.letters = slices.Delete(m.letters, i, i+1)
	m.backlog.Remove(l.text)
	s.emit(Event{Kind: PeerTextDone, User: l.to, Seq: l.seq, Result: result, Error: why})
	m.startNext(s, l.to)
}

func (m *mail) receiveReceipt(s *Step, r *protocol.PeerReceipt) {
	switch i := m.underWay(r.Stream, r.Seq); {
	case i < 0 || m.letters[i].to != r.Peer:
	case r.Offline:
		m.done(s, i, Offline, nil)
	default:
		m.done(s, i, Delivered, nil)
	}
}

func (m *mail) receiveError(s *Step, e *protocol.MessageError) {
	switch i := m.underWay(e.Stream, e.Seq); {
	case i < 0:
	case e.Error == invitation.LimitExceeded || e.Error == invitation.Unavailable:
		m.letters[i].repeater.postpone(s.Now.Add(e.RetryAfter))
	default:
		m.done(s, i, Rejected, e)
	}
}

func (m *mail) receive(s *Step, p *protocol.PeerMessage) {
	s.send(protocol.Talk{Receipt: &protocol.PeerReceipt{Peer: p.Peer, Stream: p.Stream, Seq: p.Seq}})
	from := sender{p.Peer, p.Stream}
	if p.Seq <= max(m.recent[from], m.older[from]) {
		return
	}
	if m.recent == nil || len(m.recent) >= maxSenders {
		m.older, m.recent = m.recent, map[sender]uint32{}
	}
	m.recent[from] = p.Seq
	s.emit(Event{Kind: PeerTextReceived, User: p.Peer, Text: p.Text})
}

func (m *mail) welcome(s *Step) {
	for i := 0; m != nil && i < len(m.letters); i++ {
		if l := &m.letters[i]; l.giveUpAt > s.Now {
			m.transmit(s, l)
		}
	}
}

func (m *mail) sessionEnded(s *Step) {
	for m != nil && len(m.letters) > 0 {
		m.done(s, 0, LoggedOut, nil)
	}
}

func (m *mail) tick(s *Step) {
	for i := 0; m != nil && i < len(m.letters); {
		l := &m.letters[i]
		if l.giveUpAt != 0 && l.giveUpAt <= s.Now {
			m.done(s, i, TimedOut, nil)
			continue
		}
		if l.repeater.due(s.Now) {
			m.transmit(s, l)
		}
		i++
	}
}

func (m *mail) deadline() (at Time) {
	for i := 0; m != nil && i < len(m.letters); i++ {
		at = mono.Earliest(at, mono.Earliest(m.letters[i].giveUpAt, m.letters[i].repeater.at))
	}
	return at
}
