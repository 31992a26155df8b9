package gateway

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// holdLog is a BatchScheduler that records holds and releases.
type holdLog struct {
	Scheduler
	peers bool
	calls []string
}

func (h *holdLog) HasPeers() bool { return h.peers }
func (h *holdLog) Hold()          { h.calls = append(h.calls, "hold") }
func (h *holdLog) Release()       { h.calls = append(h.calls, "release") }

// A poller releases each hold at its next wake-up, even without input, and when it stops.
func TestPollerReleasesItsHolds(t *testing.T) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	log := &holdLog{}
	p := &poller{g: &Gateway{started: time.Now()}, fd: fd, batcher: log}
	if err := p.openProbes(); err != nil {
		t.Fatal(err)
	}
	if p.waker, err = newWaker(fd); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		peers bool
		want  string
	}{{true, "hold"}, {true, "hold release"}, {false, "release"}, {false, ""}, {true, "hold"}} {
		// the window does not end
		p.pace = pace{longest: batchInterval, since: invitation.Time(time.Hour), paced: true, batches: true}
		log.peers, log.calls = step.peers, nil
		wait := p.poll()
		if got := strings.Join(log.calls, " "); got != step.want || (wait == batchInterval) != step.peers {
			t.Errorf("peers %t: %q and a wait of %v, want %q", step.peers, got, wait, step.want)
		}
	}
	log.calls = nil
	p.stop()
	p.run()
	if got := strings.Join(log.calls, " "); got != "release" {
		t.Errorf("at the stop: %q, want a release", got)
	}
}
