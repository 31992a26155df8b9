package stories

import (
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ringfleet/ringfleet/push"
)

// This file is a locked phone, whose app a push starts.

// wake starts the app with the push of a ring, unless the app runs or no such push has arrived.
func (p *person) wake() {
	pushed := p.pushed
	if p.app != nil || pushed == nil || time.Now().After(pushed.ExpiresAt) {
		return
	}
	p.pushed = nil
	p.app = p.newApp(p.device, pushed)
}

// receivePush keeps the latest ring until its close arrives.
func (p *person) receivePush(payload push.Payload) {
	switch {
	case payload.Kind == push.Ring:
		p.pushed = &payload
	case p.pushed != nil && p.pushed.Invitation == payload.Invitation:
		p.pushed = nil
	}
}

// logInFor shows the call of a push, and tries to log in as the manual says. It runs in the background.
func (a *app) logInFor(pushed *push.Payload) (loggedIn bool) {
	sdk, err := a.client.Expect(*pushed)
	return err == nil && a.client.LoginFor(a.world.ctx, sdk) == nil
}

// RoundTrip carries the request for a link of a push to a node, in memory.
func (a *app) RoundTrip(r *http.Request) (*http.Response, error) {
	p := a.findNode(r.Context())
	if p == nil {
		return nil, errNoNetwork
	}
	response := httptest.NewRecorder()
	p.Handler().ServeHTTP(response, r)
	if p.Killed() {
		return nil, errNoNetwork
	}
	return response.Result(), nil
}
