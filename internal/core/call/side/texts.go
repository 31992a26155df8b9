package side

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// A stream has at most `window` unacknowledged texts in flight. Not counting the first of them, they have at most
	// windowBytes bytes.
	window      = 32
	windowBytes = 64 << 10
	// ackDelay is how long an acknowledgement waits for further texts, or for a text that can carry it.
	ackDelay = 200 * time.Millisecond
	// maxStreams bounds the legs of the other side that a leg remembers. Each restart of a ringing app adds one.
	maxStreams = 128
)

// texts are the messages of a leg for one user. All streams carry the same texts with the same numbers, so there is one
// log.
type texts struct {
	peer    invitation.User // set in a group
	log     []string        // the texts that were sent, except for the oldest `dropped` ones
	dropped uint32
	// replayed is how many texts a caller had sent when the call was answered. The caller keeps these texts until a later
	// text is acknowledged. The reason is that the accepting app may have been restarted while the call rang, and then
	// needs all of them again.
	replayed uint32
	acked    uint32 // see Leg.Acknowledged
	// earlier counts the texts for earlier legs of the other side, which a join has replaced. The numbers above and in the
	// streams leave them out. earlierAcked is what Leg.Acknowledged was at that join.
	earlier, earlierAcked uint32
	streams               []stream
}

// stream has the sequence numbers of the texts that are exchanged with one leg of the other side.
type stream struct {
	device    invitation.Device
	legID     uint32
	sent      uint32 // the highest number that was sent to that leg
	acked     uint32 // the highest number that it has acknowledged
	received  uint32 // the highest of its numbers that was handed to the app
	ackAt     Time   // when to acknowledge `received`; 0: no acknowledgement waits
	repeater  repeater
	listed    bool // the last view lists that leg
	connected bool
}

// Sent returns the number of the last text that the app has sent. The first has the number 1.
func (l *Leg) Sent() uint32 { return l.texts.sent() }

func (t *texts) sent() uint32 { return t.earlier + t.dropped + uint32(len(t.log)) }

func (t *texts) acknowledged() uint32 { return t.earlier + t.acked }

// restart gives up the streams and their texts, because the user has a new leg or has left.
func (t *texts) restart() {
	if len(t.streams) > 0 {
		*t = texts{peer: t.peer, earlier: t.sent(), earlierAcked: t.acknowledged()}
	}
}

// Acknowledged returns the number up to which the texts have arrived. While the invitation rings, that is the highest
// number of any device of the other side. Afterwards only the device in the call counts, so the number may fall.
func (l *Leg) Acknowledged() uint32 { return l.texts.acknowledged() }

// Dropped reports whether a text was still unacknowledged at the last event PeerJoined. Acknowledged counts such a text,
// although it may not have arrived.
func (l *Leg) Dropped(number uint32) bool {
	return l.texts.earlierAcked < number && number <= l.texts.earlier
}

// CopyTexts copies the texts and the media reports of a caller's ringing leg to a leg that is not open yet. The app's
// call continues with the new leg when two calls cross.
func (l *Leg) CopyTexts(from *Leg) { l.texts.log, l.media = slices.Clone(from.texts.log), from.media }

// Read notes that the app has consumed the text of a Received event. While too many texts are unread, no further text
// is acknowledged.
func (l *Leg) Read(text string) { l.unread.Remove(text) }

// backlog returns the texts that wait for the other side. While the invitation rings, all texts wait, because another
// device may still appear.
func (l *Leg) backlog(t *texts) (b Backlog) {
	waiting := t.log
	if l.stage == talking {
		waiting = t.log[max(t.acked, t.dropped)-t.dropped:]
	}
	for _, text := range waiting {
		b.Add(text)
	}
	return b
}

func (l *Leg) send(s *Step, t *texts, text string) {
	t.log = append(t.log, text)
	for i := range t.streams {
		to := &t.streams[i]
		l.transmit(s, t, to, to.sent)
	}
}

// transmit sends the texts with numbers above `after` to a leg of the other side, as far as the window allows.
func (l *Leg) transmit(s *Step, t *texts, to *stream, after uint32) {
	if !l.device.online || !to.connected || l.Over() || to.acked < t.dropped {
		return
	}
	if l.confirmed != "" && l.stage == ringing && to.device != l.confirmed {
		return
	}
	bytes := 0
	for i, text := range t.log[to.acked-t.dropped:] {
		if i > 0 {
			bytes += len(text)
		}
		if i == window || bytes > windowBytes {
			break
		}
		if seq := to.acked + uint32(i) + 1; seq > after {
			to.sent, to.ackAt = max(to.sent, seq), 0
			s.send(protocol.Talk{Message: &protocol.CallMessage{
				ID: l.id, PeerLegID: to.legID, Seq: seq, Ack: to.received, Text: text, Peer: t.peer,
				AckMayWait: ackMayWait(i, bytes),
			}})
		}
	}
	if to.repeater.at == 0 && to.sent > to.acked {
		to.repeater.start(s.Now)
	}
}

// ackMayWait reports whether the sender can do without a prompt acknowledgement of a text. The text has `earlier`
// unacknowledged texts before it, and takes the window to `bytes`. An app may wait for each text, so the first text is
// acknowledged at once. So is each text in the second half of the window, because the next one may not fit.
func ackMayWait(earlier, bytes int) bool {
	return earlier > 0 && earlier+1 < window/2 && bytes < windowBytes/2
}

// acknowledge tells a leg of the other side which of its texts have arrived.
func (l *Leg) acknowledge(s *Step, t *texts, from *stream) {
	from.ackAt = 0
	if l.device.online {
		s.send(protocol.Talk{Message: &protocol.CallMessage{
			ID: l.id, PeerLegID: from.legID, Ack: from.received, Peer: t.peer,
		}})
	}
}

// sendAcks sends the acknowledgements that wait until the given time, or less long.
func (l *Leg) sendAcks(s *Step, t *texts, until Time) {
	for i := range t.streams {
		if from := &t.streams[i]; from.ackAt != 0 && from.ackAt <= until {
			l.acknowledge(s, t, from)
		}
	}
}

// flushAcks sends all acknowledgements that wait.
func (l *Leg) flushAcks(s *Step) {
	l.eachTexts(func(t *texts) { l.sendAcks(s, t, s.Now.Add(ackDelay)) })
}

// tickTexts sends the repeats and the acknowledgements that are due.
func (l *Leg) tickTexts(s *Step, t *texts) {
	for i := range t.streams {
		if to := &t.streams[i]; to.repeater.due(s.Now) {
			l.transmit(s, t, to, to.acked)
		}
	}
	l.sendAcks(s, t, s.Now)
}

// followView applies whether a view lists a leg of the other side as connected. It repeats the unacknowledged texts if
// they may have been lost on an earlier path.
func (l *Leg) followView(s *Step, t *texts, to *stream, connected, samePaths bool) {
	unbroken := samePaths && to.connected && connected
	to.listed, to.connected = true, connected
	if !unbroken {
		to.repeater.stop()
		l.transmit(s, t, to, to.acked)
	}
}

// receivePeers applies the legs that a view lists.
func (l *Leg) receivePeers(s *Step, peers []protocol.PeerLeg, samePaths bool) {
	t := &l.texts
	for i := range t.streams {
		t.streams[i].listed = false
	}
	for _, p := range peers {
		l.followPeer(s, p)
		if (l.side == invitation.Callee || l.seat.joined != nil) && l.peerDevice == "" {
			l.peerDevice = p.Device
		}
		if l.peerDevice != "" && p.Device != l.peerDevice {
			continue
		}
		l.peerSeen = l.peerDevice != ""
		if to := t.streamFor(p); to != nil {
			l.followView(s, t, to, p.Connected, samePaths)
		}
	}
	for i := range t.streams {
		if to := &t.streams[i]; !to.listed {
			to.connected = false
			to.repeater.stop()
		}
	}
	l.countAcks(s, t)
}

// streamFor returns the stream for a leg of the other side, which it adds if needed; nil if there is no room.
func (t *texts) streamFor(p protocol.PeerLeg) *stream {
	if known := t.find(p.LegID); known != nil {
		return known
	}
	if len(t.streams) >= maxStreams {
		i := slices.IndexFunc(t.streams, func(o stream) bool { return !o.listed })
		if i < 0 {
			return nil
		}
		t.streams = slices.Delete(t.streams, i, i+1)
	}
	t.streams = append(t.streams, stream{device: p.Device, legID: p.LegID})
	return &t.streams[len(t.streams)-1]
}

func (t *texts) find(legID uint32) *stream {
	if i := slices.IndexFunc(t.streams, func(o stream) bool { return o.legID == legID }); i >= 0 {
		return &t.streams[i]
	}
	return nil
}

// receiveMessage handles a text or an acknowledgement. It drops a message from a leg that no view has listed, because
// that leg's device is not known. The sender repeats the message.
func (l *Leg) receiveMessage(s *Step, m *protocol.CallMessage) {
	t, user := &l.texts, cmp.Or(m.Peer, l.peer)
	if sender := l.member(user); sender != nil {
		t = sender.texts
	}
	from := t.find(m.PeerLegID)
	if from == nil || user != cmp.Or(t.peer, l.peer) || l.stage == ended {
		return
	}
	isNext := false // after the loop it describes the last text
	for single := range m.Singles() {
		isNext = single.Seq == from.received+1 && !l.Over() && l.unread.Fits(single.Text)
		if isNext {
			from.received++
			l.unread.Add(single.Text)
			s.emit(Event{Kind: Received, Leg: l, User: user, Device: from.device, Text: single.Text})
		}
	}
	if isNext && m.AckMayWait {
		from.ackAt = cmp.Or(from.ackAt, s.Now.Add(ackDelay))
	} else if m.Seq != 0 {
		l.acknowledge(s, t, from)
	}
	if ack := min(m.Ack, from.sent); ack > from.acked {
		from.acked = ack
		from.repeater.stop()
		l.transmit(s, t, from, from.sent)
		l.countAcks(s, t)
	}
}

// countAcks updates Acknowledged, and drops the texts that no leg of the other side is going to need.
func (l *Leg) countAcks(s *Step, t *texts) {
	before := t.acked
	if t.recount(); t.acked > before {
		s.emit(Event{Kind: Acknowledged, Leg: l})
	}
	mayBeReplayed := l.side == invitation.Caller && (l.stage == ringing || t.acked <= t.replayed)
	if t.acked > t.dropped && !mayBeReplayed {
		n := t.acked - t.dropped
		clear(t.log[:n])
		if t.log, t.dropped = t.log[n:], t.acked; len(t.log) == 0 {
			t.log = nil
		}
	}
}

// recount sets acked. A leg that is no longer listed was replaced by a restarted app, so it is ignored unless no leg is
// listed at all.
func (t *texts) recount() {
	anyListed := slices.ContainsFunc(t.streams, func(o stream) bool { return o.listed })
	t.acked = 0
	for _, o := range t.streams {
		if o.listed || !anyListed {
			t.acked = max(t.acked, o.acked)
		}
	}
}

// receiveError handles a text that the node has rejected. The text stays in its stream, because a gap would block all
// later texts.
func (l *Leg) receiveError(s *Step, e *protocol.MessageError) {
	first := false
	l.eachTexts(func(t *texts) {
		for i := range t.streams {
			to := &t.streams[i]
			to.repeater.postpone(s.Now.Add(e.RetryAfter))
			first = first || e.Seq == to.acked+1
		}
	})
	if e.Error == invitation.NotFound && first { // the frame of the leg was lost
		l.report(s)
	}
}

// answered restricts a caller's leg to the legs of the device that has answered. It reports whether a view has listed
// such a leg.
func (t *texts) answered(device invitation.Device) bool {
	t.replayed = t.dropped + uint32(len(t.log))
	t.streams = slices.DeleteFunc(t.streams, func(o stream) bool { return o.device != device })
	t.recount()
	return len(t.streams) > 0
}

// pause stops the repeats.
func (t *texts) pause() {
	for i := range t.streams {
		t.streams[i].repeater.stop()
	}
}

// resume starts the repeats on a new connection. Usually a view comes earlier.
func (t *texts) resume(now Time) {
	for i := range t.streams {
		if to := &t.streams[i]; to.connected && len(t.log) > 0 && to.acked < t.dropped+uint32(len(t.log)) {
			to.repeater.start(now)
		}
	}
}

// discard drops the texts of a leg that has ended.
func (t *texts) discard() {
	t.dropped, t.log = t.dropped+uint32(len(t.log)), nil
	t.pause()
}

func (t *texts) connected() bool {
	return slices.ContainsFunc(t.streams, func(o stream) bool { return o.connected })
}

func (t *texts) deadline() (at Time) {
	for i := range t.streams {
		at = mono.Earliest(at, t.streams[i].repeater.at)
		at = mono.Earliest(at, t.streams[i].ackAt)
	}
	return at
}
