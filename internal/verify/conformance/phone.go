package conformance

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

type (
	command = adapter.Command
	event   = adapter.Event
)

// A setup has the options of a phone.
type setup struct {
	listen       string
	user         string // the default is the scene's user with the phone's name
	device       string // the default is "phone"
	claimedName  string // the option name, which only nodes in development mode believe
	messages     bool
	callWaiting  bool
	joinCrossing bool
	joinable     bool
	groups       bool
	ownProcess   bool          // the adapter may be killed or stopped. In a pair it holds only for the tested SDK
	nodes        []*fleet.Node // the default is all nodes of the site
}

// The usual setups.
var (
	calls       = setup{listen: "call"}
	invitations = setup{listen: "invitation"}
)

// in returns the setup for the phone of a pair that plays the given role.
func (o setup) in(s *scene, part role) setup {
	o.ownProcess = o.ownProcess && part == s.role
	return o
}

// A phone is a client of an SDK, with a proxy in front of each of its nodes.
type phone struct {
	setup
	s       *scene
	sdk     *sdk
	name    string // in the transcript
	client  string // in the adapter
	process *adapter.Process
	fronts  []*front.Front // in the order of nodes
	// log has the adapter's events. It also has an event for each frame. The patterns [sends] and [gets] match these
	// events.
	log        adapter.Log
	welcomedAt atomic.Pointer[time.Time] // when a node last sent a Welcome

	mu      sync.Mutex
	tokens  func() command // returns a command with the field Token or Error
	records []record       // for the judge
	killed  bool
}

// create creates a client that is not logged in.
func (s *scene) create(k *sdk, name string, o setup) *phone {
	p := &phone{setup: o, s: s, sdk: k, name: name, client: fmt.Sprintf("%s.%d", s.user(name), len(s.phones))}
	p.user, p.device = cmp.Or(o.user, s.user(name)), cmp.Or(o.device, "phone")
	p.tokens = func() command { return command{Token: s.site.token(p.user, time.Hour)} }
	var err error
	if o.ownProcess {
		p.process, err = k.start(s.ctx)
	} else {
		p.process, err = k.shared(s.ctx)
	}
	s.check(err)
	s.phones = append(s.phones, p)
	s.note("%s uses the SDK %s", name, k.name)
	if p.nodes == nil {
		p.nodes = s.site.Nodes()
	}
	var urls []string
	for _, n := range p.nodes {
		f, err := front.Listen(strings.TrimPrefix(n.ClientURL(), "ws://"), p.addFrame)
		s.check(err)
		s.runner.mu.Lock()
		s.runner.fronts = append(s.runner.fronts, f)
		s.runner.mu.Unlock()
		p.fronts, urls = append(p.fronts, f), append(urls, "ws://"+f.Address()+"/v1/connect")
	}
	p.process.Route(p.client, p)
	p.do(command{
		Do: "create", URLs: urls, User: p.user, Device: p.device, Tokens: s.site.secret != nil, Listen: o.listen,
		Messages: o.messages, CallWaiting: o.callWaiting, JoinCrossing: o.joinCrossing, Name: o.claimedName,
		Joinable: o.joinable, Groups: o.groups, Tunnel: s.tunnel,
	})
	return p
}

// login creates a client and logs it in.
func (s *scene) login(k *sdk, name string, o setup) *phone {
	p := s.create(k, name, o)
	p.login()
	return p
}

// login logs in. An SDK gives up its first attempt after 10 s, so a timeout is a reason to try again.
func (p *phone) login() {
	p.s.until("the login of "+p.name, func() bool {
		result := p.try(command{Do: "login"})
		if result.Error != nil && result.Error.Code == "TIMEOUT" {
			return false
		}
		p.same(result, event{User: p.user})
		return true
	})
}

// net returns the proxy of a phone that has one node.
func (p *phone) net() *front.Front { return p.fronts[0] }

// setTokens sets the function that answers the SDK's token function.
func (p *phone) setTokens(answer func() command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tokens = answer
}

// Add implements [adapter.Sink].
func (p *phone) Add(e event) {
	p.s.script.add(p.name, "event", e.String())
	p.mu.Lock()
	p.records = append(p.records, record{at: time.Now(), event: &e})
	var answer command
	if e.Event == "token" {
		answer = p.tokens()
	}
	p.mu.Unlock()
	p.log.Add(e)
	if e.Event == "token" {
		answer.Do, answer.Ask = "token", e.Ask
		_, _ = p.post(answer) // if the adapter has ended, the scenario learns that from its next wait
	}
}

// Fail implements [adapter.Sink].
func (p *phone) Fail(err error) { p.log.Fail(err) }

func (p *phone) addFrame(f front.Frame) {
	e, arrow := gets(f.Kind), "gets"
	if f.Up {
		e, arrow = sends(f.Kind), "sends"
	}
	if f.Kind == "welcome" {
		p.welcomedAt.Store(new(time.Now()))
	}
	e.Socket, e.Text = f.Conn, f.Text
	text := f.Text
	if strings.HasPrefix(f.Kind, "(") {
		text = f.Kind + " " + text
	}
	if f.Lost {
		text = "(lost) " + text
	}
	p.s.script.add(p.name, arrow, fmt.Sprintf("#%d %s", f.Conn, text))
	if !f.Lost || f.Up {
		p.log.Add(e)
	}
}

// post sends a command, and returns its number.
func (p *phone) post(c command) (n int, err error) {
	c.Client = p.client
	p.mu.Lock()
	defer p.mu.Unlock() // the command is recorded before its result
	c.N, err = p.process.Send(c)
	p.s.script.add(p.name, "do", c.String())
	p.records = append(p.records, record{at: time.Now(), command: &c})
	return c.N, err
}

// A pending is a command whose result has not been read.
type pending struct {
	p    *phone
	do   string
	n    int
	from int
}

// start sends a command, and does not wait for its result.
func (p *phone) start(c command) pending {
	from := p.mark()
	n, err := p.post(c)
	p.s.check(err)
	return pending{p, c.Do, n, from}
}

// result waits for the result, which may have an error.
func (c pending) result() event {
	return c.p.awaitFunc(c.from, fmt.Sprintf("the result of command %d (%s)", c.n, c.do), func(e event) bool {
		return e.Event == "result" && e.N == c.n
	})
}

// ok waits for a result without an error.
func (c pending) ok() event {
	result := c.result()
	c.p.s.require(result.Error == nil, "%s: %s has failed: %v", c.p.name, c.do, result.Error)
	return result
}

// try runs a command that may fail.
func (p *phone) try(c command) event { return p.start(c).result() }

// do runs a command that must succeed.
func (p *phone) do(c command) event { return p.start(c).ok() }

// fails runs a command that must fail with a code, and returns the error's cause.
func (p *phone) fails(code string, c command) (cause string) {
	result := p.try(c)
	p.s.require(result.Error != nil && result.Error.Code == code,
		"%s: the result of %s is %v, want the error %s", p.name, c.Do, result, code)
	return result.Error.Cause
}

// kill kills the phone's adapter, which must be a process of its own.
func (p *phone) kill() {
	p.s.note("the app of %s is killed", p.name)
	p.s.check(p.process.Kill())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killed = true
}

func (p *phone) history() history {
	p.mu.Lock()
	defer p.mu.Unlock()
	return history{name: fmt.Sprintf("%s (%s)", p.name, p.sdk.name), records: p.records, killed: p.killed}
}

// dismiss ends the phone after its scene. A failure here does not fail the test.
func (p *phone) dismiss() {
	for _, f := range p.fronts {
		f.SetRule(nil)
		f.Release()
		defer f.Shut()
	}
	if p.ownProcess {
		_ = p.process.Kill() // it is a process of its own
		return
	}
	from := p.mark()
	if n, err := p.post(command{Do: "logout"}); err == nil {
		ctx, cancel := context.WithTimeout(p.s.ctx, 2*time.Second)
		defer cancel()
		_, _, _ = p.log.Wait(ctx, from, "the logout", func(e event) bool { return e.Event == "result" && e.N == n })
	}
}
