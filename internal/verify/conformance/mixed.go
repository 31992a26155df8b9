package conformance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minPairs is the number of pairs that call at once, unless there are more combinations of SDKs.
	minPairs = 40
	// On average, a connection is cut before one of every cutEvery steps of the calls.
	cutEvery = 25
	// On average, one of every silenceEvery cuts is silent. A silent cut delays its pair by about 5 s, or by up to 40 s
	// if the client is idle.
	silenceEvery = 20
)

// A mix is a run of many calls between SDKs on a cluster, while connections are cut and a node is killed.
type mix struct {
	calls   int
	started atomic.Int64
	third   chan struct{} // closed when a third of the calls have started
	killed  chan struct{} // closed when a node was killed. The last third of the calls waits for that

	began sync.Map // the time.Time at which each call was started, by its content

	mu       sync.Mutex
	outcomes map[string]int
	messages int
	cuts     int
}

// runMixed reports one test for each pair of clients.
func (r *runner) runMixed(ctx context.Context) {
	at, release, err := r.sites.get(ctx, ownThreesome)
	if err != nil {
		r.report.add("mixed/cluster", 0, err)
		return
	}
	defer release()
	m := &mix{calls: r.mixed, third: make(chan struct{}), killed: make(chan struct{}), outcomes: map[string]int{}}
	combinations := r.combinations()
	var pairs, loggedIn, outage sync.WaitGroup
	for i := range max(minPairs, len(combinations)) {
		sdks := combinations[i%len(combinations)]
		loggedIn.Add(1)
		ready := sync.OnceFunc(loggedIn.Done)
		pairs.Go(func() {
			defer ready()
			r.record(ctx, "mixed", fmt.Sprintf("%s-%s/%d", sdks[0].name, sdks[1].name, i), func() error {
				return r.newScene(ctx, at, nil, noRole).run(func(s *scene) {
					a, b := s.login(sdks[0], "alice", calls), s.login(sdks[1], "bob", calls)
					ready()
					loggedIn.Wait()
					m.play(s, a, b)
				})
			})
		})
	}
	over := make(chan struct{})
	outage.Go(func() {
		r.record(ctx, "mixed", "killed-node", func() error { return m.killNode(ctx, at, over) })
	})
	pairs.Wait()
	close(over)
	outage.Wait()
	r.report.printf("calls between %s: %d accepted, %d refused, %d canceled, %d failed; %d messages, %d cuts",
		namesOf(r.tested), m.outcomes["accepted"], m.outcomes["refused"], m.outcomes["canceled"], m.outcomes["failed"],
		m.messages, m.cuts)
}

// combinations returns all pairs of different SDKs. A single SDK is paired with the Go SDK.
func (r *runner) combinations() (all [][2]*sdk) {
	for i, a := range r.tested {
		for _, b := range r.tested[i+1:] {
			all = append(all, [2]*sdk{a, b})
		}
	}
	if all == nil {
		all = append(all, [2]*sdk{r.tested[0], r.reference})
	}
	return all
}

// killNode kills a node after a third of the calls, and starts it again when the others have taken over.
func (m *mix) killNode(ctx context.Context, at *site, over <-chan struct{}) error {
	select {
	case <-m.third:
	case <-over:
		return fmt.Errorf("the pairs have stopped after %d calls", m.started.Load())
	}
	node := at.Nodes()[rand.N(len(at.Nodes()))]
	err := at.kill(node)
	close(m.killed)
	if err != nil {
		return err
	}
	settling, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := at.Settled(settling); err != nil {
		return err
	}
	return at.restart(ctx, node)
}

// play makes calls between two phones until the run has made enough calls.
func (m *mix) play(s *scene, a, b *phone) {
	for {
		n := int(m.started.Add(1))
		if n > m.calls {
			break
		}
		if n == m.calls/3+1 {
			close(m.third)
		}
		if n > m.calls*2/3 {
			<-m.killed
		}
		if rand.N(2) == 0 {
			a, b = b, a
		}
		m.call(s, fmt.Sprint("call-", n), a, b)
	}
	// A callee may still be shown a call that its caller has already ended.
	for _, p := range []*phone{a, b} {
		p.roundTrip()
		for _, in := range p.seen(0, event{Event: "incoming"}) {
			m.ended(p, in.Ref)
		}
	}
	s.complete = true
}

// call makes one call, which ends in one of several ways. The scene's verdict judges it.
func (m *mix) call(s *scene, ref string, caller, callee *phone) {
	callerMark, calleeMark := caller.mark(), callee.mark()
	step := func(p *phone, c command) pending {
		m.maybeCut(s, caller, callee)
		return p.start(c)
	}
	for {
		m.began.Store(ref, time.Now())
		// The other side's last call may still ring here although it was canceled. In that case the SDK returns the incoming
		// call instead of making a new call.
		same := step(caller, command{Do: "call", Ref: ref, Callees: []string{callee.user}, Content: ref}).ok().Same
		if same == "" {
			break
		}
		m.ended(caller, same)
	}
	step(caller, command{Do: "send", Ref: ref, Text: ref + " offer"})
	plan := rand.N(10)
	if plan == 0 { // the caller gives up, perhaps before it rings
		step(caller, command{Do: "hangUp", Ref: ref})
	}
	in := shownUnlessEnded(caller, callerMark, ref, callee, calleeMark)
	switch {
	case in == "", plan == 0:
	case plan == 1:
		step(callee, command{Do: "hangUp", Ref: in, Text: "later"})
	case plan == 2:
		step(callee, command{Do: "accept", Ref: in})
		s.pause(rand.N(20 * time.Millisecond))
		step(caller, command{Do: "hangUp", Ref: ref})
	default:
		step(callee, command{Do: "accept", Ref: in})
	}
	outcome := caller.awaitFrom(callerMark, event{Event: "outcome", Ref: ref})
	s.require(outcome.Outcome != "failed", "%s: the call has failed before any timer: %v", caller.name, outcome)
	ends := []lineEnd{{caller, ref}, {callee, in}}
	if outcome.Outcome == "accepted" && plan > 2 {
		var sent []pending
		for i := range 2 + rand.N(5) {
			from := ends[rand.N(2)]
			sent = append(sent, step(from.phone, command{Do: "send", Ref: from.ref, Text: fmt.Sprint(ref, " message ", i)}))
		}
		if plan > 3 { // otherwise the hang-up races the messages
			for _, c := range sent {
				c.p.same(c.ok(), event{Delivered: true})
			}
		}
		last := ends[rand.N(2)]
		step(last.phone, command{Do: "hangUp", Ref: last.ref, Text: "bye"})
	}
	for _, e := range ends {
		if e.ref != "" {
			end := m.ended(e.phone, e.ref)
			s.require(outcome.Outcome != "accepted" || end.Reason == "HUNG_UP", "%s: the call was lost: %v", e.name, end)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outcomes[outcome.Outcome]++
	m.messages += len(caller.seen(callerMark, event{Event: "message"}))
	m.messages += len(callee.seen(calleeMark, event{Event: "message"}))
}

// ended waits for the end of a phone's call.
func (m *mix) ended(p *phone, ref string) event {
	for _, in := range p.seen(0, event{Event: "incoming", Ref: ref}) {
		if began, ok := m.began.Load(in.Content); ok {
			return p.incomingEnded(ref, began.(time.Time))
		}
	}
	return p.ended(ref, event{})
}

// shownUnlessEnded returns the callee's ref of a call when it rings, or "" if the call ends before that.
func shownUnlessEnded(caller *phone, callerMark int, ref string, callee *phone, calleeMark int) string {
	s := caller.s
	ctx, cancel := s.patience()
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, _, err := caller.log.Wait(ctx, callerMark, ref+" to ring or end", matcher(event{Event: "outcome", Ref: ref}))
		ended <- err
		cancel()
	}()
	in, _, err := callee.log.Wait(ctx, calleeMark, ref, matcher(event{Event: "incoming", Content: ref}))
	if err != nil {
		s.check(callee.process.Err())
		s.check(<-ended)
	}
	return in.Ref
}

func (m *mix) maybeCut(s *scene, phones ...*phone) {
	if rand.N(cutEvery) != 0 {
		return
	}
	p, silent := phones[rand.N(len(phones))], rand.N(silenceEvery) == 0
	s.note("the connection of %s is cut; silently: %t", p.name, silent)
	for _, f := range p.fronts {
		if silent {
			f.Silence()
		} else {
			f.Cut()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cuts++
}
