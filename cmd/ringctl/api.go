package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// apiCommands are the commands that use the API, with the number of arguments of each.
var apiCommands = map[string]struct{ least, most int }{
	"get": {2, 3}, "send": {0, 0}, "cancel": {1, 3}, "accept": {1, 1}, "refuse": {1, 1}, "end": {1, 2}, "cluster": {0, 0},
	"watch": {0, 0}, "drain": {1, 1}, "accept-members": {0, 0}, "hang-up": {1, 2}, "why": {1, 3},
	"push": {2, 2}, "limit": {3, 3}, "end-calls": {1, 2},
}

// The defaults of the API's commands.
const (
	defaultAPI     = "http://127.0.0.1:9190"
	requestTimeout = 15 * time.Second
	pageSize       = 100
	maxPages       = 20 // the most pages that are read of one list
)

// apiOptions are the flags of the API's commands.
type apiOptions struct {
	url       string
	admin     string
	output    string
	token     string
	from      string
	to        values // several callees make a team
	open      bool
	key       string
	content   string
	channel   string
	tag       string
	important bool
	name      string
	picture   string
	video     bool
	missed    bool
	response  string
	anyDevice bool
	timers    [3]time.Duration // no-response, expire, accept-window
}

// isAPICommand reports whether the first argument that is neither a flag nor a flag's value is a command of the API.
func isAPICommand(args []string) bool {
	_, ok := apiCommands[commandName(args)]
	return ok
}

// commandName returns the first argument that is neither a flag nor the value of a flag.
func commandName(args []string) string {
	for i := 0; i < len(args); i++ {
		name, isFlag := strings.CutPrefix(args[i], "-")
		if !isFlag {
			return args[i]
		}
		if name = strings.TrimPrefix(name, "-"); !strings.Contains(name, "=") && !slices.Contains(booleanFlags, name) {
			i++ // its value
		}
	}
	return ""
}

// booleanFlags are the flags without a value, of all commands.
var booleanFlags = []string{
	"json", "help", "h", "version", "open", "important", "video", "missed", "any-device", "answer",
}

// parseAPI reads flags and arguments, which may stand in any order.
func parseAPI(args []string) (*apiOptions, []string, error) {
	o := &apiOptions{}
	f := flag.NewFlagSet("ringctl", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&o.url, "api", defaultAPI, "")
	f.StringVar(&o.admin, "admin", defaultAdmin, "")
	f.StringVar(&o.output, "output", "table", "")
	f.StringVar(&o.token, "token", "", "")
	f.StringVar(&o.from, "from", "", "")
	f.Var(&o.to, "to", "")
	f.BoolVar(&o.open, "open", false, "")
	f.StringVar(&o.key, "key", "", "")
	f.StringVar(&o.content, "content", "", "")
	f.StringVar(&o.channel, "channel", "", "")
	f.StringVar(&o.tag, "tag", "", "")
	f.BoolVar(&o.important, "important", false, "")
	f.StringVar(&o.name, "name", "", "")
	f.StringVar(&o.picture, "picture", "", "")
	f.BoolVar(&o.video, "video", false, "")
	f.BoolVar(&o.missed, "missed", false, "")
	f.StringVar(&o.response, "response", "", "")
	f.BoolVar(&o.anyDevice, "any-device", false, "")
	f.DurationVar(&o.timers[0], "no-response", 0, "")
	f.DurationVar(&o.timers[1], "expire", 0, "")
	f.DurationVar(&o.timers[2], "accept-window", 0, "")
	var words []string
	for {
		if err := flagset.Arguments(f, args, func(text string) bool { return isDashedID(words, text) }); err != nil {
			return nil, words, err
		}
		if f.NArg() == 0 {
			return o, words, nil
		}
		words, args = append(words, f.Arg(0)), f.Args()[1:]
	}
}

// isDashedID reports whether an argument that begins with - is an id, such as -100123. It is an id if the command in
// words expects one at this position.
func isDashedID(words []string, text string) bool {
	if len(words) == 0 || strings.HasPrefix(text, "--") {
		return false
	}
	before := len(words) - 1
	if words[0] == "why" { // its further words are a time
		return before == 0
	}
	return before < apiCommands[words[0]].most && (words[0] != "get" || before == 1 || before == 2 && words[1] == "group")
}

// runAPI runs a command of the API.
func runAPI(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, words, err := parseAPI(args)
	if answer := helpOrVersion(err); answer != "" {
		fmt.Fprint(stdout, answer)
		return exitOK
	}
	if err == nil {
		err = o.validate(words)
	}
	if err != nil {
		fmt.Fprintf(stderr, "ringctl: %v\n\n%s", err, usage)
		return exitUsage
	}
	token, err := readToken(o.token)
	if err == nil {
		err = checkBearer(token)
	}
	switch {
	case err != nil:
	case words[0] == "accept-members":
		err = acceptMembers(ctx, o, token, stdout)
	default:
		err = newAPIClient(o, token, stdout, stderr).runCommand(ctx, words)
	}
	if err == nil || errors.Is(err, context.Canceled) || ctx.Err() != nil && connect.CodeOf(err) == connect.CodeCanceled {
		return exitOK
	}
	text, retryable := describeError(err)
	fmt.Fprintf(stderr, "ringctl: %s\n", printable.Text(text))
	if retryable {
		return exitRetry
	}
	return exitError
}

func isURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

func (o *apiOptions) validate(words []string) error {
	const anID = "an invitation's id"
	const things = `"invitation ID", "user ID", "calls USER", "history PREFIX", "tag TAG" or "group USER KEY"`
	command, rest := words[0], words[1:]
	n := apiCommands[command]
	if command == "get" || command == "cancel" {
		if len(rest) > 0 && rest[0] == "group" {
			n.least = n.most
		} else {
			n.most = n.least
		}
	}
	switch {
	case len(rest) < n.least || len(rest) > n.most:
		return fmt.Errorf("%s: want %s", command, map[string]string{
			"get": things, "cancel": anID + ", or \"group USER KEY\"", "hang-up": "a user, and maybe " + anID,
			"accept": anID, "refuse": anID, "end": "a user, and maybe a device", "drain": "a node",
			"why": "a user, or " + anID, "push": `"test USER"`, "limit": "a user, " + anID + ", and a time",
			"end-calls": "a user, and either " + anID + " or --tag",
		}[command])
	case command == "get" && !slices.Contains([]string{"invitation", "user", "calls", "history", "tag", "group"}, rest[0]):
		return fmt.Errorf("get %s: want %s", rest[0], things)
	case command == "get" && rest[0] == "history" && rest[1] == "":
		return errors.New(`get history: want the start of a user id, such as "acme:"`)
	case command == "end-calls" && (len(rest) == 2) == (o.tag != ""):
		return errors.New("end-calls: want either " + anID + " or --tag")
	case command == "get" && rest[0] == "tag" && rest[1] == "":
		return errors.New("get tag: want a tag")
	case command == "push" && rest[0] != "test":
		return fmt.Errorf(`push %s: want "push test USER"`, rest[0])
	case command == "send" && (o.from == "" || len(o.to) == 0 || o.key == ""):
		return errors.New("send needs --from, --to and --key")
	case len(o.to) > 1 && o.important:
		return errors.New("--important calls one user: give --to once")
	case o.missed && command != "accept":
		return errors.New("--missed is only for accept")
	case (invitation.Profile{Picture: o.picture}).Clean().Picture != o.picture:
		return fmt.Errorf("--picture: want an http or https URL of at most %d bytes", invitation.MaxPicture)
	case !isURL(o.url):
		return fmt.Errorf("api %q: want http:// or https://, and a host", o.url)
	case !isURL(o.admin):
		return fmt.Errorf("admin %q: want http:// or https://, and a host", o.admin)
	case o.output != "table" && o.output != "json":
		return fmt.Errorf("output %q: want table or json", o.output)
	}
	return nil
}

// tokenVariable is the variable with the token for "--token -".
const tokenVariable = "RINGCTL_TOKEN"

// readToken returns the token in a file, or in tokenVariable for "-".
func readToken(file string) (token string, err error) {
	switch file {
	case "":
		return "", nil
	case "-":
		if token, err = textfile.Token(os.Getenv(tokenVariable)); err != nil {
			err = fmt.Errorf("%s: %w", tokenVariable, err)
		}
		return token, err
	}
	if token, err = textfile.ReadToken(file); err != nil {
		err = fmt.Errorf("--token: %w", err)
	}
	return token, err
}

// checkBearer returns an error if the token cannot be sent as a bearer token.
func checkBearer(token string) error {
	if err := textfile.CheckBearer(token); err != nil {
		return fmt.Errorf("--token: %w", err)
	}
	return nil
}

// describeError returns the text of an API error, and whether the command may be retried.
func describeError(err error) (string, bool) {
	failed, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return err.Error(), false
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return failed.Message() + guide.Trust(err), false // its code is UNAVAILABLE, but a retry would fail, too
	}
	text := strings.ToUpper(failed.Code().String())
	if failed.Code() == connect.CodeUnimplemented {
		return text + ": " + failed.Message() +
			" (a node is older than this ringctl, or --api is not the address of the API)", false
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return text + ": " + failed.Message() +
			" (does the node run? With --auth jwt, it serves the API only if it has --api-tokens-file)", true
	}
	for _, d := range failed.Details() {
		value, err := d.Value()
		if err != nil {
			continue
		}
		if detail, ok := value.(*apipb.ErrorDetail); ok {
			name := strings.TrimPrefix(detail.GetCode().String(), "INVITATION_API_CALL_ERROR_")
			finer := []string{name, detail.GetCause()}
			if finer = slices.DeleteFunc(finer, func(s string) bool {
				return s == "" || s == "OK_UNSPECIFIED" || s == text
			}); len(finer) > 0 {
				text += " (" + strings.Join(finer, ", ") + ")"
			}
			return text + ": " + failed.Message(), detail.GetRetryable()
		}
	}
	return text + ": " + failed.Message(), failed.Code() == connect.CodeUnavailable
}

// apiClient calls the API of a node.
type apiClient struct {
	options     *apiOptions
	out         io.Writer
	stderr      io.Writer
	invitations apipbconnect.InvitationServiceClient
	answers     apipbconnect.AnswerServiceClient
	groups      apipbconnect.GroupServiceClient
	calls       apipbconnect.CallServiceClient
	limits      apipbconnect.CallLimitServiceClient
	pushes      apipbconnect.PushServiceClient
	diagnosis   apipbconnect.DiagnosisServiceClient
	users       apipbconnect.UserServiceClient
	history     apipbconnect.HistoryServiceClient
	nodes       apipbconnect.ClusterServiceClient
}

func newAPIClient(o *apiOptions, token string, out, stderr io.Writer) *apiClient {
	transport := http.DefaultTransport
	if token != "" {
		transport = tokenTransport{"Bearer " + token, transport}
	}
	h := &http.Client{Transport: transport}
	url := strings.TrimRight(o.url, "/")
	return &apiClient{
		options: o, out: out, stderr: stderr, invitations: apipbconnect.NewInvitationServiceClient(h, url),
		answers: apipbconnect.NewAnswerServiceClient(h, url), groups: apipbconnect.NewGroupServiceClient(h, url),
		users: apipbconnect.NewUserServiceClient(h, url), nodes: apipbconnect.NewClusterServiceClient(h, url),
		calls: apipbconnect.NewCallServiceClient(h, url), pushes: apipbconnect.NewPushServiceClient(h, url),
		limits:    apipbconnect.NewCallLimitServiceClient(h, url),
		diagnosis: apipbconnect.NewDiagnosisServiceClient(h, url), history: apipbconnect.NewHistoryServiceClient(h, url),
	}
}

// tokenTransport adds a token to each request.
type tokenTransport struct {
	authorization string
	next          http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (w tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", w.authorization)
	return w.next.RoundTrip(r)
}

func (c *apiClient) runCommand(ctx context.Context, words []string) error {
	if words[0] == "watch" {
		return c.watch(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	switch words[0] {
	case "get":
		switch words[1] {
		case "user":
			return c.getUser(ctx, words[2])
		case "history":
			return c.getHistory(ctx, words[2], "")
		case "tag":
			return c.getHistory(ctx, "", words[2])
		case "calls":
			return c.getCalls(ctx, words[2])
		case "group":
			r, err := c.groups.GetGroup(ctx, connect.NewRequest(&apipb.GetGroupRequest{Caller: words[2], Key: words[3]}))
			return show(c, r, err, func(m *apipb.GetGroupResponse) { c.group(m.GetGroup(), nil) })
		}
		r, err := c.invitations.GetInvitation(ctx, connect.NewRequest(&apipb.GetInvitationRequest{InvitationId: words[2]}))
		return show(c, r, err, func(m *apipb.GetInvitationResponse) { c.invitation(m.GetInvitation()) })
	case "send":
		if len(c.options.to) > 1 {
			r, err := c.groups.SendGroup(ctx, connect.NewRequest(c.options.sendGroup()))
			return show(c, r, err, func(m *apipb.SendGroupResponse) { c.group(m.GetGroup(), m.GetNotCalled()) })
		}
		r, err := c.invitations.SendInvitation(ctx, connect.NewRequest(c.options.send()))
		return show(c, r, err, func(m *apipb.SendInvitationResponse) {
			if m.GetGroup() != nil { // the callee is an address
				c.group(m.GetGroup(), nil)
				return
			}
			c.invitation(m.GetInvitation())
		})
	case "cancel":
		if words[1] == "group" {
			r, err := c.groups.CancelGroup(ctx, connect.NewRequest(&apipb.CancelGroupRequest{Caller: words[2], Key: words[3]}))
			return show(c, r, err, func(m *apipb.CancelGroupResponse) { c.group(m.GetGroup(), nil) })
		}
		r, err := c.invitations.CancelInvitation(ctx, connect.NewRequest(&apipb.CancelInvitationRequest{
			InvitationId: words[1], AnyDevice: c.options.anyDevice,
		}))
		return show(c, r, err, func(m *apipb.CancelInvitationResponse) { c.invitation(m.GetInvitation()) })
	case "accept":
		r, err := c.answers.AcceptInvitation(ctx, connect.NewRequest(&apipb.AcceptInvitationRequest{
			InvitationId: words[1], Response: c.options.response, Missed: c.options.missed,
		}))
		return show(c, r, err, func(m *apipb.AcceptInvitationResponse) { c.invitation(m.GetInvitation()) })
	case "refuse":
		r, err := c.answers.RefuseInvitation(ctx, connect.NewRequest(&apipb.RefuseInvitationRequest{
			InvitationId: words[1], Response: c.options.response,
		}))
		return show(c, r, err, func(m *apipb.RefuseInvitationResponse) { c.invitation(m.GetInvitation()) })
	case "why":
		return c.why(ctx, words[1], strings.Join(words[2:], " "))
	case "push":
		return c.testPush(ctx, words[2])
	case "limit":
		return c.limit(ctx, words[1], words[2], words[3])
	case "hang-up":
		return c.hangUp(ctx, words[1:])
	case "end-calls":
		return c.endCalls(ctx, words[1:])
	case "end":
		return c.end(ctx, words[1:])
	case "cluster":
		return c.getCluster(ctx)
	default:
		r, err := c.nodes.DrainNode(ctx, connect.NewRequest(&apipb.DrainNodeRequest{Node: words[1]}))
		return show(c, r, err, func(*apipb.DrainNodeResponse) {
			fmt.Fprintf(c.out, "%s takes no new devices; stop it when \"ringctl cluster\" shows it as drained\n", words[1])
		})
	}
}

func (o *apiOptions) send() *apipb.SendInvitationRequest {
	return &apipb.SendInvitationRequest{
		Caller: o.from, Key: o.key, Callee: o.to[0], Content: o.content, ChannelId: o.channel, Timers: o.timersMessage(),
		Important: o.important, CallerName: o.name, CallerPicture: o.picture, Video: o.video, Tag: o.tag,
	}
}

func (o *apiOptions) sendGroup() *apipb.SendGroupRequest {
	return &apipb.SendGroupRequest{
		Caller: o.from, Key: o.key, Callees: o.to, Content: o.content, ChannelId: o.channel, Timers: o.timersMessage(),
		Open: o.open, CallerName: o.name, CallerPicture: o.picture, Video: o.video, Tag: o.tag,
	}
}

// timersMessage returns the timers that the flags set. It returns nil if no timer flag is set, so that the deployment's
// defaults apply.
func (o *apiOptions) timersMessage() *clientpb.Timers {
	if o.timers == [3]time.Duration{} {
		return nil
	}
	return &clientpb.Timers{
		NoResponseMs: uint32(o.timers[0].Milliseconds()), ExpireMs: uint32(o.timers[1].Milliseconds()),
		AcceptWindowMs: uint32(o.timers[2].Milliseconds()),
	}
}

// show prints a response as JSON, or by calling table.
func show[T any, M interface {
	*T
	proto.Message
}](c *apiClient, r *connect.Response[T], err error, table func(*T)) error {
	switch {
	case err != nil:
		return err
	case c.options.output == "json":
		return c.json(M(r.Msg))
	}
	table(r.Msg)
	return nil
}

// json prints a message with all its fields as one line of JSON.
func (c *apiClient) json(m proto.Message) error {
	text, err := asJSON(m)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.out, "%s\n", text)
	return nil
}

// asJSON returns the JSON of a message. It compacts the JSON because protojson adds spaces at random.
func asJSON(m proto.Message) (json.RawMessage, error) {
	text, err := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	return json.Marshal(json.RawMessage(text))
}

// getUser shows a user, its live invitations, its last outcomes and its stored history.
func (c *apiClient) getUser(ctx context.Context, name string) error {
	user, err := c.users.GetUser(ctx, connect.NewRequest(&apipb.GetUserRequest{User: name}))
	if err != nil {
		return err
	}
	live, err := allPages(func(token string) ([]*apipb.UserInvitation, string, error) {
		r, err := c.users.ListUserInvitations(ctx, connect.NewRequest(&apipb.ListUserInvitationsRequest{
			User: name, PageSize: pageSize, PageToken: token,
		}))
		if err != nil {
			return nil, "", err
		}
		return r.Msg.GetInvitations(), r.Msg.GetNextPageToken(), nil
	})
	if err != nil {
		return err
	}
	outcomes, err := allPages(func(token string) ([]*apipb.UserInvitation, string, error) {
		r, err := c.users.ListUserOutcomes(ctx, connect.NewRequest(&apipb.ListUserOutcomesRequest{
			User: name, PageSize: pageSize, PageToken: token,
		}))
		if err != nil {
			return nil, "", err
		}
		return r.Msg.GetOutcomes(), r.Msg.GetNextPageToken(), nil
	})
	if err != nil {
		return err
	}
	history := c.storedHistory(ctx, name)
	if c.options.output != "json" {
		c.user(user.Msg.GetUser(), live, outcomes)
		c.printHistory(history)
		return nil
	}
	return c.userJSON(user.Msg.GetUser(), live, outcomes, history)
}

func (c *apiClient) userJSON(user *apipb.User, live, outcomes []*apipb.UserInvitation, history storedHistory) error {
	all := struct {
		User         json.RawMessage   `json:"user"`
		Invitations  []json.RawMessage `json:"invitations"`
		Outcomes     []json.RawMessage `json:"outcomes"`
		History      []json.RawMessage `json:"history,omitempty"`
		HistoryError string            `json:"historyError,omitempty"`
	}{Invitations: []json.RawMessage{}, Outcomes: []json.RawMessage{}}
	var err error
	if all.User, err = asJSON(user); err != nil {
		return err
	}
	for list, of := range map[*[]json.RawMessage][]*apipb.UserInvitation{&all.Invitations: live, &all.Outcomes: outcomes} {
		for _, i := range of {
			text, err := asJSON(i)
			if err != nil {
				return err
			}
			*list = append(*list, text)
		}
	}
	for _, r := range history.records {
		text, err := asJSON(r)
		if err != nil {
			return err
		}
		all.History = append(all.History, text)
	}
	if history.err != nil {
		all.HistoryError = history.err.Error()
	}
	return json.NewEncoder(c.out).Encode(all)
}

// allPages returns a list from up to maxPages pages.
func allPages(next func(token string) ([]*apipb.UserInvitation, string, error)) ([]*apipb.UserInvitation, error) {
	var all []*apipb.UserInvitation
	token := ""
	for range maxPages {
		page, following, err := next(token)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if token = following; token == "" {
			break
		}
	}
	return all, nil
}

// end logs out all devices of a user, or one device.
func (c *apiClient) end(ctx context.Context, words []string) error {
	if len(words) == 2 {
		r, err := c.users.EndDevice(ctx, connect.NewRequest(&apipb.EndDeviceRequest{User: words[0], Device: words[1]}))
		return show(c, r, err, func(*apipb.EndDeviceResponse) {
			fmt.Fprintf(c.out, "%s is logged out on %s\n", words[0], words[1])
		})
	}
	r, err := c.users.EndSession(ctx, connect.NewRequest(&apipb.EndSessionRequest{User: words[0]}))
	return show(c, r, err, func(m *apipb.EndSessionResponse) {
		if len(m.GetDevices()) == 0 {
			fmt.Fprintf(c.out, "%s was not logged in\n", words[0])
			return
		}
		fmt.Fprintf(c.out, "%s is logged out on %s\n", words[0], strings.Join(m.GetDevices(), ", "))
	})
}

// watch prints the cluster after each change until ctx is done.
func (c *apiClient) watch(ctx context.Context) error {
	stream, err := c.nodes.WatchCluster(ctx, connect.NewRequest(&apipb.WatchClusterRequest{}))
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		if c.options.output == "json" {
			if err := c.json(stream.Msg()); err != nil {
				return err
			}
			continue
		}
		c.cluster(stream.Msg().GetCluster(), nil)
		fmt.Fprintln(c.out)
	}
	return stream.Err()
}
