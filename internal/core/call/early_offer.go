package call

import (
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/invitation"
)

// A caller may send its SDP offer while the invitation rings, so that the callee's device can gather its candidates and
// answer together with its accept. That device hands the offer to WebRTC before its user has agreed to anything. So the
// homes drop an offer that could make it contact the caller, or allocate much on a relay. The call then negotiates
// after the answer.

// maxEarlySections bounds the media sections of an early offer, because each may need its own ports on a relay.
const maxEarlySections = 3

// maySendEarlyOffer reports whether the leg's device may send this early offer.
func (l *leg) maySendEarlyOffer(sdp string) bool {
	return l.side == invitation.Caller && l.stage == ringing && l.group == nil && harmlessOffer(sdp)
}

// admitEarlyOffer reports whether the leg's device gets an early offer, and notes that it does. A device gets one for
// one ringing call at a time.
func (l *leg) admitEarlyOffer() bool {
	rings := l.side == invitation.Callee && l.stage == ringing && l.group == nil
	if !rings || !l.link.takesEarlyOffer {
		return false
	}
	prepares := func(other *leg) bool { return other.stage == ringing && other.link.hasEarlyOffer }
	if slices.ContainsFunc(l.home.legs, prepares) {
		return false
	}
	l.link.hasEarlyOffer = true
	return true
}

// harmlessOffer reports whether an SDP offer names nothing that its receiver would contact: no candidate, no connection
// address and no identity provider. It ignores case and white space, because the parsers of browsers are lenient.
func harmlessOffer(sdp string) bool {
	sdp = strings.ToLower(sdp)
	if strings.Contains(sdp, "candidate") || strings.Contains(sdp, "identity") {
		return false
	}
	sections := 0
	for line := range strings.FieldsFuncSeq(sdp, func(r rune) bool { return r == '\r' || r == '\n' }) {
		line = strings.TrimSpace(line)
		hasAddress := strings.HasPrefix(line, "c") || strings.HasPrefix(line, "a=rtcp:")
		switch {
		case strings.HasPrefix(line, "m"):
			sections++
		case hasAddress && !slices.Contains(placeholders, line):
			return false
		}
	}
	return sections <= maxEarlySections
}

// placeholders are the lines with an address that an offer has before its sender has gathered (RFC 8829, section 5.2.1).
var placeholders = []string{"c=in ip4 0.0.0.0", "c=in ip6 ::", "a=rtcp:9 in ip4 0.0.0.0", "a=rtcp:9 in ip6 ::"}
