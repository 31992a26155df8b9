// Command ringctl is a phone for a terminal: it logs in as a user, dials, answers, sends texts and hangs up, by hand or
// by itself. `ringctl demo` rings from one user to another against a running node and prints the handshake of both
// sides. Its other commands call the API for back ends and operators (docs/backends/api.md): they look up, send and
// cancel on behalf of users, end sessions, and drain nodes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/command/version"
	"github.com/ringfleet/ringfleet/invitation"
)

const usage = `ringctl: a phone for a terminal, and the API on the command line.

  ringctl demo               ring from one user to another: an accepted, a refused,
                             a canceled and an expired call, and one to a team, with
                             the handshake of all sides
  ringctl phone --user ID    make calls with texts as a user; type "help" there

Flags of both, before or after the command:
  --target URL    the node, default ws://127.0.0.1:8080; may be given several times
  --json          speak JSON to the node instead of protobuf
Flags of phone:
  --user ID       the user to log in as
  --device ID     the id of this device; default: a new one
  --token FILE    file with the token to log in with; "-" reads it from the
                  variable RINGCTL_TOKEN. demo needs a node in development mode
  --answer        accept each call, until the phone is interrupted
  --call USER     call a user, and exit at the end of that call. The status is 0
                  if the call was accepted and then hung up
  --say TEXT      send this text in each accepted call; may be given several times
  --hang-up-after TIME
                  hang up each call this long after its answer, such as 30s

For a new server:

  ringctl token USER --key FILE      print a token for a test user
  ringctl check SERVER --key FILE    check a server as a phone meets it: address,
                                     certificate, WebSocket, login, a call, the relay

Flags of both:
  --key FILE      the private key that signs tokens; or --secret FILE for HS256
  --audience AUD (default ringfleet), --issuer ISS, --name TEXT, --expire TIME (default 1h)
Flags of check:
  --origin URL    also check that pages of this origin may connect
  --wait TIME     how long to wait for a server that is starting, default 15s
  --token FILE    also check the store, with the operator's token in this file
  --admin URL     the operator address for that, default http://127.0.0.1:9090

Over the API of a node, for the whole cluster:

  ringctl get invitation ID    the state of an invitation
  ringctl get user ID          a user's devices, live invitations and last outcomes
  ringctl send --from USER --to USER --key KEY
                               call on behalf of a user. Repeating a key returns the
                               same invitation. Repeat --to to ring a team, in which
                               the first to accept gets the call
  ringctl get group USER KEY   the state of a user's call to a team, with each callee
  ringctl cancel ID            cancel an invitation that send created; with
                               --any-device, also one that a phone sent
  ringctl cancel group USER KEY
                               cancel a user's call to a team
  ringctl accept ID            answer for the callee, with --response TEXT; also refuse ID.
                               With --missed the accepted call counts as missed
  ringctl why USER             why the latest calls to a user did not ring, or had bad
                               sound; also why ID, why USER 2027-01-31 [14:30]
  ringctl push test USER       send a push to each of a user's devices
  ringctl get calls USER       a user's calls in progress
  ringctl get history PREFIX   the last 100 stored calls of the users whose ids start
                               with PREFIX, such as acme:
  ringctl get tag TAG          the last 100 stored calls with a tag
  ringctl hang-up USER [ID]    end a user's calls, or one, with --response TEXT
  ringctl end-calls USER ID    end a call at any stage, for all its users; with
                               --tag TAG in place of ID, the user's calls with that tag
  ringctl limit USER ID TIME   end a call TIME after its answer, such as 30m; 0: never
  ringctl end USER [DEVICE]    log a user out, on all devices or on one
  ringctl cluster              the nodes; for an operator also lost nodes, a store
                               that fails, and events that wait
  ringctl watch                the nodes, printed again after each change
  ringctl drain NODE           move a node's devices and shards to other nodes
  ringctl accept-members       tell one node, at its --admin URL, that the members it
                               sees are the whole cluster. Use it to resume service
                               after more than half of the nodes are permanently lost

Flags of these:
  --api URL       the API, default http://127.0.0.1:9190
  --admin URL     a node's operator address, default http://127.0.0.1:9090
  --token FILE    file with the API or operator token; "-" reads RINGCTL_TOKEN
  --output FORM   table (default), or json: one line for each answer
More flags of send:
  --content TEXT, --channel ID, --tag TEXT
  --name TEXT, --picture URL, --video    what the callee's screen shows
  --open          all callees of the team may join
  --important     ring even if the callee is busy
  --no-response TIME, --expire TIME, --accept-window TIME

  ringctl version, or --version    the version

Exit status: 0 done, 1 failed, 2 wrong usage, 3 failed but may be tried again.
`

// The exit statuses.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2
	exitRetry = 3
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// options are the flags of all commands.
type options struct {
	targets values
	json    bool
	user    string
	device  string
	token   string
	habits  habits
	signer  signer
	origin  string
	admin   string
	wait    time.Duration
}

// values is the value of a flag that may be given several times.
type values []string

// String implements flag.Value.
func (v *values) String() string { return fmt.Sprint(*v) }

// Set implements flag.Value.
func (v *values) Set(s string) error {
	*v = append(*v, s)
	return nil
}

func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// The output contains text from users and back ends. These writers make it safe for a terminal, but they keep line
	// ends. Format such text with printable.Text or %q, so that it cannot add a line.
	stdout, stderr = printable.Writer(stdout), printable.Writer(stderr)
	if isAPICommand(args) {
		return runAPI(ctx, args, stdout, stderr)
	}
	command, o, err := parse(args)
	if answer := helpOrVersion(err); answer != "" {
		fmt.Fprint(stdout, answer)
		return exitOK
	}
	if err == nil {
		switch command {
		case "demo":
			err = runDemo(ctx, o, stdout)
		case "phone":
			err = runPhone(ctx, o, stdin, stdout)
		case "token":
			err = runToken(o, stdout)
		case "check":
			err = runCheck(ctx, o, stdout)
		}
		if err == nil || errors.Is(err, context.Canceled) {
			return exitOK
		}
		fmt.Fprintf(stderr, "ringctl: %s%s\n", printable.Text(err.Error()), guide.Trust(err))
		return exitError
	}
	fmt.Fprintf(stderr, "ringctl: %v\n\n%s", err, usage)
	return exitUsage
}

// helpOrVersion returns the help or the version, if err says that the arguments ask for it.
func helpOrVersion(err error) string {
	switch {
	case errors.Is(err, flag.ErrHelp):
		return usage
	case errors.Is(err, flagset.ErrVersion):
		return version.Line("ringctl") + "\n"
	}
	return ""
}

// parse reads the command and its flags, which may stand before or after it.
func parse(args []string) (string, *options, error) {
	o := &options{}
	f := flag.NewFlagSet("ringctl", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.Var(&o.targets, "target", "")
	f.BoolVar(&o.json, "json", false, "")
	f.StringVar(&o.user, "user", "", "")
	if name := commandName(args); name == "token" || name == "check" {
		o.signer.register(f)
		f.StringVar(&o.origin, "origin", "", "")
		f.DurationVar(&o.wait, "wait", 15*time.Second, "")
	} else {
		f.StringVar(&o.device, "device", "", "")
		f.StringVar(&o.token, "token", "", "")
	}
	if commandName(args) == "phone" {
		o.habits.register(f)
	}
	if commandName(args) == "check" {
		f.StringVar(&o.token, "token", "", "")
		f.StringVar(&o.admin, "admin", "", "")
	}
	if err := flagset.Arguments(f, args, nil); err != nil {
		return "", nil, err
	}
	command := f.Arg(0)
	if f.NArg() > 0 {
		if err := flagset.Arguments(f, f.Args()[1:], nil); err != nil {
			return "", nil, err
		}
	}
	if operand := map[string]string{"token": "--user=", "check": "--target="}[command]; operand != "" && f.NArg() > 0 {
		if err := flagset.Arguments(f, append([]string{operand + f.Arg(0)}, f.Args()[1:]...), nil); err != nil {
			return "", nil, err
		}
	}
	if len(o.targets) == 0 {
		o.targets = values{"ws://127.0.0.1:8080"}
	}
	switch {
	case f.NArg() > 0:
		return "", nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	case command == "":
		return "", nil, errors.New("no command: want demo or phone, or one for the API")
	case command == "help":
		return "", nil, flag.ErrHelp
	case command == "version":
		return "", nil, flagset.ErrVersion
	case command == "token" && !invitation.User(o.user).Valid():
		return "", nil, errors.New("token needs a user id of printable ASCII: ringctl token alice --key key.pem")
	case command == "token" && !o.signer.hasKey():
		return "", nil, errors.New("token needs --key or --secret")
	case o.admin != "" && !isURL(o.admin):
		return "", nil, errors.New("--admin: want http:// or https://, and a host")
	case o.wait < 0:
		return "", nil, fmt.Errorf("--wait is %v: want 0 or more", o.wait)
	case command == "token" || command == "check":
		return command, o, o.signer.check()
	case command != "demo" && command != "phone":
		return "", nil, fmt.Errorf("unknown command %q", command)
	case command == "phone" && o.user == "":
		return "", nil, errors.New("phone needs --user")
	}
	return command, o, nil
}

// newCarrier returns the connection settings for the node.
func (o *options) newCarrier() (*client.WebSocket, error) {
	c := &client.WebSocket{URLs: o.targets, JSON: o.json}
	if o.token == "" {
		return c, nil
	}
	c.Token = func(context.Context) (string, error) { // called for each connection, and before the token expires
		return readToken(o.token)
	}
	_, err := readToken(o.token)
	return c, err
}
