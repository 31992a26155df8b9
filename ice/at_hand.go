package ice

import (
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Config.Secret and Config.Fixed may read a file, or block in another way. An actor must not wait for that. So the servers
// that come with a ring use their recent results, which another goroutine fetches.

const (
	// sourcesLast is for how long the results are used.
	sourcesLast = time.Second
	// maxSourcesWait is how long one ring waits for new results. No other ring waits meanwhile.
	maxSourcesWait = 2 * time.Millisecond
)

// sources are the results of Config.Secret and Config.Fixed.
type sources struct {
	signer signer
	fixed  []invitation.ICEServer
	at     time.Time
}

func (s *Servers) readSources() *sources {
	read := &sources{at: time.Now()}
	if s.config.Secret != nil {
		read.signer.secret = s.config.Secret()
	}
	if s.config.Fixed != nil {
		read.fixed = s.config.Fixed()
	}
	return read
}

// recentSources keeps the last results.
type recentSources struct {
	last    atomic.Pointer[sources]
	reading atomic.Bool
}

// fresh returns nil if the last results are too old.
func (r *recentSources) fresh() *sources {
	if last := r.last.Load(); last != nil && time.Since(last.at) < sourcesLast {
		return last
	}
	return nil
}

// renew calls read on another goroutine, unless an earlier call has not returned, and waits for it briefly.
func (r *recentSources) renew(read func() *sources) {
	if !r.reading.CompareAndSwap(false, true) {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer r.reading.Store(false)
		defer func() { _ = recover() }() // the device then asks for its servers, and that query logs the panic
		r.last.Store(read())
	}()
	select {
	case <-done:
	case <-time.After(maxSourcesWait):
	}
}

// AtHand implements gateway.Config.ICEAtHand. It is like Configuration, but returns false instead of waiting for
// [Config.Secret] or [Config.Fixed].
func (s *Servers) AtHand(user invitation.User) (invitation.ICEConfiguration, bool) {
	if s.recent.fresh() == nil {
		s.recent.renew(s.readSources)
	}
	from := s.recent.fresh()
	if from == nil {
		return invitation.ICEConfiguration{}, false
	}
	return s.configuration(user, from), true
}
