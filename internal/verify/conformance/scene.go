package conformance

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// A role is the part that the tested SDK plays. The Go SDK plays the others.
type role string

const (
	noRole   role = ""
	asCaller role = "caller"
	asCallee role = "callee"
)

// A scenario is a test against real nodes.
type scenario struct {
	name  string
	play  func(*scene)
	both  bool // it runs once for each role
	site  siteKind
	needs []string // it is skipped if the SDK lacks one of these
}

func (sc scenario) roles() []role {
	if sc.both {
		return []role{asCaller, asCallee}
	}
	return []role{noRole}
}

func (sc scenario) nameIn(part role) string {
	return strings.TrimSuffix(sc.name+"/"+string(part), "/")
}

// A scene is one run of a scenario. Its methods, and the methods of its phones, end the scenario if something fails.
// Only the goroutine that plays the scenario may call them.
type scene struct {
	*runner
	ctx    context.Context
	site   *site
	tested *sdk
	role   role
	number int64
	phones []*phone
	script transcript
	// complete means that every call must have ended on both sides when the scenario returns.
	complete bool
}

// A failure is the value of the panic that ends a scenario.
type failure struct {
	err      error
	reported bool // err has a transcript
}

func (r *runner) newScene(ctx context.Context, at *site, tested *sdk, part role) *scene {
	return &scene{
		runner: r, ctx: ctx, site: at, tested: tested, role: part, number: r.scenes.Add(1),
		script: transcript{began: time.Now()},
	}
}

// run plays a scenario and judges what its phones have seen. The error has the transcript.
func (s *scene) run(play func(*scene)) (err error) {
	defer s.dismiss()
	defer func() {
		switch f := recover().(type) {
		case nil:
		case failure:
			if err = f.err; !f.reported {
				err = fmt.Errorf("%w\n%s%s", f.err, s.script.String(), s.adapterLogs())
			}
		default:
			panic(f)
		}
	}()
	play(s)
	var histories []history
	for _, p := range s.phones {
		histories = append(histories, p.history())
	}
	s.check(verdict(histories, s.complete, s.hadOutage))
	return nil
}

func (s *scene) adapterLogs() string {
	logs, seen := "", map[string]bool{"": true}
	for _, p := range s.phones {
		if text := p.process.Stderr(); !seen[text] && p.process.Err() == nil { // otherwise the error has it
			seen[text] = true
			logs += fmt.Sprintf("\nstderr of the adapter %s:\n%s", p.sdk.name, text)
		}
	}
	return logs
}

// dismiss logs the phones out, so that they cost nothing while other scenes run.
func (s *scene) dismiss() {
	var phones sync.WaitGroup
	for _, p := range s.phones {
		phones.Go(p.dismiss)
	}
	phones.Wait()
}

// each plays n scenes at once, each with its own users and transcript, and fails with the error of the first scene that
// has failed.
func (s *scene) each(n int, play func(s *scene, i int)) {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { errs[i] = s.newScene(s.ctx, s.site, s.tested, s.role).run(func(s *scene) { play(s, i) }) })
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			panic(failure{err: err, reported: true})
		}
	}
}

func (s *scene) check(err error) {
	if err != nil {
		panic(failure{err: err})
	}
}

func (s *scene) require(ok bool, format string, args ...any) {
	if !ok {
		s.check(fmt.Errorf(format, args...))
	}
}

// note writes a line of the runner into the transcript.
func (s *scene) note(format string, args ...any) {
	s.script.add("", "--", fmt.Sprintf(format, args...))
}

// patience returns the context for one wait.
func (s *scene) patience() (context.Context, context.CancelFunc) {
	return s.within(s.wait)
}

func (s *scene) within(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(s.ctx, limit, fmt.Errorf("it did not come within %v", limit))
}

// until repeats an attempt until it succeeds. Use it to wait for a change in the node that causes no event in the
// client.
func (s *scene) until(what string, attempt func() bool) {
	ctx, cancel := s.patience()
	defer cancel()
	for !attempt() {
		s.require(ctx.Err() == nil, "waiting for %s: %v", what, context.Cause(ctx))
		s.pause(50 * time.Millisecond)
	}
}

// pause lets time pass. Use it only to show that something does not happen, never to wait for something.
func (s *scene) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
		s.check(context.Cause(s.ctx))
	}
}

func (s *scene) kill(n *fleet.Node) {
	s.note("%s is killed", n.Name())
	s.check(s.site.kill(n))
}

// user returns the scene's own id for a name. The ids sort as the names do.
func (s *scene) user(name string) string { return fmt.Sprintf("%s-%d", name, s.number) }

// sdkOf returns the SDK that plays a role.
func (s *scene) sdkOf(part role) *sdk {
	if part == s.role {
		return s.tested
	}
	return s.reference
}

// pair logs in alice, who calls, and bob, who is called.
func (s *scene) pair(o setup) (alice, bob *phone) {
	return s.login(s.sdkOf(asCaller), "alice", o.in(s, asCaller)), s.login(s.sdkOf(asCallee), "bob", o.in(s, asCallee))
}

// sides returns the phone of the tested SDK, and the other phone.
func (s *scene) sides(caller, callee *phone) (tested, other *phone) {
	if s.role == asCaller {
		return caller, callee
	}
	return callee, caller
}
