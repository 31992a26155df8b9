package generator

import (
	"context"
	"errors"
	"net/url"
	"os"
	"strings"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// Connection describes a connection that the generator is about to open. Package loadtest/generator explains its
// fields.
type Connection struct {
	Target     string
	User       invitation.User
	Token      string
	FreshToken func(context.Context) (string, error)
}

// CarrierFunc returns the carrier for one connection, such as a [client.Tunneled]. Many goroutines call it at once, for
// each login and each reconnect. It must not block: connect in the carrier's Dial.
type CarrierFunc func(Connection) client.Carrier

// checkPlatform returns an error if the flags or the leader's job do not fit the carrier.
func (o *Options) checkPlatform() error {
	startedAsWorker := len(os.Args) > 1 && os.Args[1] == "worker"
	switch {
	case o.job != nil && o.job.Platform != (o.platform != nil):
		return errors.New("the leader and this worker have different carriers: run the same program for both")
	case o.platform == nil:
	case o.selfHost || o.json || len(o.sources) > 0:
		return errors.New("--self-host, --json-protocol and --source do not apply, because this program has its own carrier")
	case startedAsWorker && o.workers.local > 0: // each worker would start further workers
		return errors.New("--workers: this program must pass its command line to the generator")
	}
	return nil
}

// platformCarrier connects all users to one target, with the carriers of a [CarrierFunc].
type platformCarrier struct {
	options *Options
	target  string
}

// Dial implements client.Carrier.
func (p platformCarrier) Dial(
	ctx context.Context, login invitation.Login, receiver client.Receiver,
) (link client.Link, err error) {
	c := Connection{Target: p.target, User: login.User}
	if source := p.options.tokens.source(); source != nil {
		c.FreshToken = func(ctx context.Context) (string, error) { return source(ctx, login.User) }
		if c.Token, err = c.FreshToken(ctx); err != nil {
			return nil, err
		}
	}
	link, err = p.options.platform(c).Dial(ctx, login, receiver)
	if err != nil && c.Token != "" {
		err = redactedError{err, c.Token}
	}
	return link, err
}

// redactedError hides a token in the error of a platform's carrier, which may quote its URL.
type redactedError struct {
	cause error
	token string
}

// Error implements error.
func (e redactedError) Error() string {
	return strings.NewReplacer(e.token, "…", url.QueryEscape(e.token), "…").Replace(e.cause.Error())
}

// Unwrap returns the carrier's error.
func (e redactedError) Unwrap() error { return e.cause }
