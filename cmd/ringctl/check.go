package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
	"github.com/ringfleet/ringfleet/invitation"
)

// stepTimeout is the time for one step of a check, in addition to the time of --wait.
const stepTimeout = 10 * time.Second

// A checker takes the steps of a phone with one server, and prints a line for each.
type checker struct {
	*options
	out    io.Writer
	server *url.URL
	failed int

	phones []*client.Client // the caller and the callee
	ice    invitation.ICEConfiguration
}

// A warning is a finding that does not fail the check, because calls work today.
type warning string

func (w warning) Error() string { return string(w) }

func runCheck(ctx context.Context, o *options, out io.Writer) error {
	if o.signer.hasKey() {
		if _, _, err := o.signer.readKey(); err != nil {
			return err
		}
	}
	failed := 0
	for _, target := range o.targets {
		server, err := parseServer(target)
		if err != nil {
			return err
		}
		c := &checker{options: o, out: out, server: server}
		c.run(ctx)
		if ctx.Err() != nil {
			return errors.New("the check was interrupted")
		}
		failed += c.failed
	}
	if failed > 0 {
		return errors.New("the server has failed the check")
	}
	return nil
}

// run stops at a failure on which the later steps depend.
func (c *checker) run(ctx context.Context) {
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		for _, phone := range c.phones {
			_ = errors.Join(phone.Logout(ctx), phone.Close()) // otherwise the sessions end after the grace
		}
	}()
	if !c.step(ctx, "address", c.checkAddresses) || !c.step(ctx, "certificate", c.checkCertificate) ||
		!c.step(ctx, "WebSocket", c.checkWebSocket) || !c.step(ctx, "login", c.checkLogin) {
		return
	}
	checkStore := c.prepareStoreCheck(ctx)
	if !c.step(ctx, "call", c.checkCall) {
		return
	}
	c.checkRelays(ctx)
	checkStore()
}

// turnOnHTTPSPort matches the URL of a TURN server on TCP port 443.
var turnOnHTTPSPort = regexp.MustCompile(`^turns:.*:443$|:443\?transport=tcp$`)

// checkRelays probes all URLs at once, because their credential may expire while a probe waits for an answer.
func (c *checker) checkRelays(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout+c.wait)
	defer cancel()
	var reports []func()
	relays, onHTTPSPort := false, false
	for _, server := range c.ice.Servers {
		for _, address := range server.URLs {
			relays = relays || strings.HasPrefix(address, "turn")
			onHTTPSPort = onHTTPSPort || turnOnHTTPSPort.MatchString(address)
			result := make(chan error, 1)
			go func() { result <- relayprobe.Probe(ctx, address, server.Username, server.Credential, nil) }()
			reports = append(reports, func() { c.report("relay", address, flagset.Named(address, <-result)) })
		}
	}
	for _, report := range reports {
		report()
	}
	if c.ice.TTL > 0 && c.ice.TTL <= time.Second { // see ice.Servers.Fetch
		c.print("warn", "relay", "the list of servers lasts only a second. That happens if turn-hook-url fails or is "+
			"slow: see "+guide.Page("operators/hosted-turn.md"))
	}
	if !relays {
		c.print("warn", "relay", "the node names no TURN server, so WebRTC fails between some networks: see "+
			guide.Page("operators/relay.md"))
	} else if !onHTTPSPort && c.port() == "443" {
		c.print("warn", "relay", "no TURN server is on TCP port 443, so calls have no media in networks that allow only "+
			"HTTPS: set relay-tls-address to :443; if a proxy has that port, add a relay on another machine, or hosted TURN")
	}
}

// step runs one step, and reports whether it has passed.
func (c *checker) step(ctx context.Context, name string, run func(context.Context) (string, error)) bool {
	limited, cancel := context.WithTimeout(ctx, stepTimeout+c.wait)
	defer cancel()
	text, err := run(limited)
	return ctx.Err() == nil && c.report(name, text, err)
}

// report prints the result of a step, and reports whether it has passed.
func (c *checker) report(name, text string, err error) bool {
	if _, mild := errors.AsType[warning](err); mild || errors.Is(err, relayprobe.ErrUntested) {
		c.print("warn", name, err.Error())
		return true
	}
	if err != nil {
		c.failed++
		c.print("FAIL", name, err.Error())
		return false
	}
	c.print("ok", name, text)
	return true
}

func (c *checker) print(result, step, text string) {
	fmt.Fprintf(c.out, "%-5s %-12s %s\n", result, step, printable.Text(text))
}

// checkLogin logs in two users with new ids, so that no real phone rings or is logged out.
func (c *checker) checkLogin(ctx context.Context) (string, error) {
	carrier := &client.WebSocket{URLs: []string{c.server.String()}, JSON: c.json}
	advice := "name the private key that signs your tokens with --key"
	if c.signer.hasKey() {
		carrier.TokenFor = func(_ context.Context, user invitation.User) (string, error) { return c.signer.sign(user) }
		advice = "compare the key, --audience and --issuer with the node's token settings, and the clocks of both machines"
	}
	for range 2 {
		user := invitation.User("ringctl-check-" + strings.ToLower(rand.Text()[:8]))
		phone, err := client.Dial(ctx, carrier, client.Options{User: user})
		if errors.Is(err, invitation.EndUnauthorized) {
			return "", fmt.Errorf("%w: %s", err, advice)
		} else if err != nil {
			return "", err
		}
		c.phones = append(c.phones, phone)
	}
	return fmt.Sprintf("%s and %s", c.phones[0].User(), c.phones[1].User()), nil
}

// checkCall makes a call, sends a message in it, and gets the ICE servers.
func (c *checker) checkCall(ctx context.Context) (string, error) {
	caller, callee, start := c.phones[0], c.phones[1], time.Now()
	callee.OnCall(func(call *client.Call) {
		go func() {
			if call.Accept(ctx, "") == nil { // the caller reports any failure
				_, _ = call.Answered(ctx)
				_ = call.Send(strings.Repeat("x", 6000)) // as large as an offer of WebRTC
			}
		}()
	})
	call, err := caller.Call(ctx, callee.User(), client.CallOptions{})
	if err != nil {
		return "", fmt.Errorf("%w: if the node has a may-invite-url, let it allow the users ringctl-check-*", err)
	}
	answer, err := call.Answered(ctx)
	if err != nil {
		return "", fmt.Errorf("no answer: %w", err)
	} else if !answer.Accepted() {
		return "", fmt.Errorf("the outcome is %v: check that all nodes behind this address form one cluster, and run "+
			"ringctl why %s", answer.Outcome, callee.User())
	}
	took := time.Since(start).Round(time.Millisecond)
	if _, err := call.Receive(ctx); err != nil {
		return "", fmt.Errorf("a message of 6 KB did not arrive: %w: check the limits of proxies, and the MTU", err)
	}
	if c.ice, err = call.ICEConfiguration(ctx); err != nil {
		return "", fmt.Errorf("ask for the ICE servers: %w", err)
	}
	call.HangUp("")
	_, err = call.Ended(ctx)
	return fmt.Sprintf("accepted after %v, carried a message, and ended", took), err
}
