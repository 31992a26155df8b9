package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// A beacon is the logout of a page that has no connection any more (docs/clients/protocol.md, "Pages"). Firefox closes
// a page's WebSockets before the page knows whether the user is leaving it.
const (
	maxBeacon        = 64 << 10 // bytes; browsers send no more from a page that is left
	maxBeaconReports = 64
	// beaconWait is how long the device stays connected at most, so that the node can take over its calls and end them.
	beaconWait = 2 * time.Second
)

func isBeacon(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("logout")
}

// serveBeacon resumes a session and logs it out. The request passes the same checks and limits as a login.
func (g *Gateway) serveBeacon(w http.ResponseWriter, r *http.Request) {
	opened, from := g.now(), g.config.ClientAddress(r)
	refused := &refusedOrigin
	if g.AllowsOrigin(r) {
		refused = g.admission.enter(from)
	}
	if refused != nil {
		http.Error(w, refused.text, refused.status)
		return
	}
	defer g.checkEmpty()
	defer g.admission.leave(from, true)

	login, reports, err := readBeacon(http.MaxBytesReader(w, r.Body, maxBeacon))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var who auth.Identity
	hello := credentialsOf(r, from)
	rejected := g.countUnqueued(&hello)
	if rejected == nil {
		who, rejected = g.identify(login, &hello, opened)
	}
	if rejected != nil {
		g.stats.countLogin(rejected.ending.End)
		g.logRefusal("logout refused", 0, rejected.ending.End, rejected.ending.Refusal, rejected.detail)
		status := http.StatusForbidden
		if rejected.ending.End == invitation.EndOverloaded {
			status = http.StatusServiceUnavailable
		}
		http.Error(w, rejected.ending.End.String(), status)
		return
	}
	login.User, login.Profile, login.Leaving = who.User, who.Profile, true
	login.Limits, login.Session = g.limitsOf(who.User, who.Limits), who.Session
	if err := g.logOut(login.Login, reports); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// readBeacon reads one JSON frame from each line: a Login that resumes, and then the device's calls.
func readBeacon(body io.Reader) (login *wire.Login, reports []protocol.Up, err error) {
	data, err := io.ReadAll(body)
	if err != nil {
		return nil, nil, err
	}
	for line := range bytes.Lines(data) {
		f, err := wire.DecodeUp(wire.JSON, line)
		switch {
		case err != nil:
			return nil, nil, err
		case login == nil && f.Login != nil && f.Login.Resume:
			login = f.Login
		case login != nil && describesCall(&f.Up) && len(reports) < maxBeaconReports:
			reports = append(reports, f.Up)
		default:
			return nil, nil, fmt.Errorf("the body must have a login with resume, and then at most %d legs or resumed sends",
				maxBeaconReports)
		}
	}
	if login == nil {
		return nil, nil, errors.New("the body is empty, but must have a login with resume")
	}
	return login, reports, nil
}

// describesCall reports whether a frame gives a node what it needs to end a call that began on another node.
func describesCall(up *protocol.Up) bool {
	if c := up.Call; c != nil {
		return c.Request == protocol.Send && c.Resumed != nil
	}
	return up.Talk != nil && up.Talk.Leg != nil
}

// logOut connects a device, reports its calls and sends its Logout.
func (g *Gateway) logOut(login invitation.Login, reports []protocol.Up) error {
	ended := make(endWaiter)
	l, err := g.Open(login, ended)
	if err != nil {
		return err
	}
	defer l.abort()
	for _, up := range append(reports, protocol.Up{Logout: true}) {
		if err := l.Say(up); errors.Is(err, invitation.EndOverloaded) { // after other errors the session is over
			return err
		}
	}
	select {
	case <-ended:
	case <-time.After(beaconWait):
	}
	return nil
}

// endWaiter is a Receiver that is closed when its connection has ended.
type endWaiter chan struct{}

func (endWaiter) Receive(protocol.Down) {}
func (e endWaiter) Lost(error)          { close(e) }
