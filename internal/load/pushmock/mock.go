package pushmock

import (
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/push"
)

// A Request is a push that a server has received.
type Request struct {
	Time time.Time
	// App is [VoIP], [Alert], [FCM] or [Web].
	App   string
	Token string
	// Sandbox means that the sandbox of APNs received the request.
	Sandbox bool
	// Payload is what the device would receive.
	Payload push.Payload
	Header  http.Header
	// Body is the request's body as it was sent. For Web Push it is encrypted.
	Body []byte
	// Connection is the client's address, which tells connections apart.
	Connection string
	// Status is the status of the response, or 0 if the script sends none.
	Status int
}

// A Response is a scripted answer to a push. The zero value accepts the push.
type Response struct {
	Status int
	// Reason is the reason of APNs, the error code or status of FCM, or the body of Web Push.
	Reason string
	// Timestamp is the time since which APNs reports the token as dead.
	Timestamp time.Time
	Header    http.Header
	// Hang delays the response until the client gives up, the test ends, or Release is closed.
	Hang    bool
	Release <-chan struct{}
	// Disconnect closes the server's connections instead of answering.
	Disconnect bool
}

// T is the part of testing.TB that a mock uses, so that a program can start one, too.
type T interface {
	Helper()
	Cleanup(func())
	TempDir() string
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// A Mock is one server for each provider. It is safe for concurrent use.
type Mock struct {
	t                                T
	ctx                              context.Context // canceled before the servers close
	production, sandbox, google, web *httptest.Server

	mu       sync.Mutex
	devices  map[string]device // by token
	scripts  map[string][]Response
	always   map[string]Response // by app
	requests []Request
	observer func(Request)
	// changed is closed and replaced after each request.
	changed      chan struct{}
	accessTokens []string
	oauthFailure Response
}

// A device has what only the provider and the device know about a token.
type device struct {
	app     string
	sandbox bool
	key     *ecdh.PrivateKey
	auth    []byte
}

// Start starts the servers, and stops them when the test ends.
func Start(t T) *Mock {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	m := &Mock{
		t: t, ctx: ctx, devices: map[string]device{}, scripts: map[string][]Response{}, always: map[string]Response{},
		changed: make(chan struct{}),
	}
	m.production = m.serve(func(w http.ResponseWriter, r *http.Request, body []byte) { m.serveAPNs(w, r, body, false) })
	m.sandbox = m.serve(func(w http.ResponseWriter, r *http.Request, body []byte) { m.serveAPNs(w, r, body, true) })
	m.google, m.web = m.serve(m.serveGoogle), m.serve(m.serveWebPush)
	t.Cleanup(cancel)
	return m
}

func (m *Mock) serve(handle func(http.ResponseWriter, *http.Request, []byte)) *httptest.Server {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has gone
		}
		m.require(r.Method == http.MethodPost && r.ProtoMajor == 2, "the request is %s over %s", r.Method, r.Proto)
		handle(w, r, body)
	}))
	server.EnableHTTP2 = true
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	m.t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server
}

// require fails the test if a request breaks a rule of the provider.
func (m *Mock) require(ok bool, format string, args ...any) {
	if !ok {
		m.t.Errorf("pushmock: "+format, args...)
	}
}

// NewRegistration returns the registration of a new device for one of the mock's apps, without user, device and time.
func (m *Mock) NewRegistration(app string) push.Registration { return m.newRegistration(app, false) }

// NewSandboxRegistration returns the registration of a debug build, whose token only the sandbox of APNs knows.
func (m *Mock) NewSandboxRegistration(app string) push.Registration {
	return m.newRegistration(app, true)
}

func (m *Mock) newRegistration(app string, sandbox bool) push.Registration {
	r := push.Registration{App: app, Token: hex.EncodeToString(random(32)), Sandbox: sandbox}
	d := device{app: app, sandbox: sandbox}
	if app == Web {
		d.key, d.auth = must(ecdh.P256().GenerateKey(rand.Reader)), random(16)
		r.Token, r.P256DH, r.Auth = m.web.URL+"/push/"+r.Token, d.key.PublicKey().Bytes(), d.auth
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.devices[r.Token] = d
	return r
}

func (m *Mock) device(token string) (device, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, known := m.devices[token]
	return d, known
}

// Script sets the responses to the next pushes for a token.
func (m *Mock) Script(token string, responses ...Response) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.scripts[token] = responses
}

// Always sets the response to all pushes of an app that have no script. The zero response restores the default.
func (m *Mock) Always(app string, response Response) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.always[app] = response
}

// Observe makes the mock pass all later requests to f instead of storing them. It is meant for benchmarks. Several
// goroutines call f at once.
func (m *Mock) Observe(f func(Request)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.observer = f
}

// Requests returns the requests for a token so far, including the rejected ones. The token "" selects all requests.
func (m *Mock) Requests(token string) []Request {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.requests), func(r Request) bool { return token != "" && r.Token != token })
}

// Wait returns [Mock.Requests] as soon as there are at least n. It fails the test after a minute.
func (m *Mock) Wait(token string, n int) []Request {
	m.t.Helper()
	deadline := time.After(time.Minute)
	for {
		m.mu.Lock()
		changed := m.changed
		m.mu.Unlock()
		requests := m.Requests(token)
		if len(requests) >= n {
			return requests
		}
		select {
		case <-changed:
		case <-deadline:
			m.t.Fatalf("pushmock: %d requests have arrived, want %d", len(requests), n)
		}
	}
}

// answer records a request and returns its response. If the server's own checks have rejected the request (the
// rejection has a status), that rejection takes precedence over the script.
func (m *Mock) answer(server *httptest.Server, r *http.Request, request Request, rejection Response) Response {
	m.mu.Lock()
	response := rejection
	if script := m.scripts[request.Token]; rejection.Status == 0 && len(script) > 0 {
		response, m.scripts[request.Token] = script[0], script[1:]
	} else if rejection.Status == 0 {
		response = m.always[request.App]
	}
	accepted := http.StatusOK
	if request.App == Web {
		accepted = http.StatusCreated
	}
	response.Status = cmp.Or(response.Status, accepted)
	request.Time, request.Header, request.Connection = time.Now(), r.Header, r.RemoteAddr
	if !response.Hang && !response.Disconnect {
		request.Status = response.Status
	}
	observer := m.observer
	if observer == nil {
		m.requests = append(m.requests, request)
		close(m.changed)
		m.changed = make(chan struct{})
	}
	m.mu.Unlock()

	if observer != nil {
		observer(request)
	}
	if response.Hang {
		select {
		case <-response.Release:
		case <-r.Context().Done():
		case <-m.ctx.Done():
		}
	}
	if response.Disconnect {
		server.CloseClientConnections()
		panic(http.ErrAbortHandler)
	}
	return response
}

func (r Response) write(w http.ResponseWriter, body []byte) {
	for name, values := range r.Header {
		w.Header()[name] = values
	}
	w.WriteHeader(r.Status)
	_, _ = w.Write(body)
}

// payload decodes what a device receives. All values in it must be strings, except for Apple's dictionary.
func (m *Mock) payload(data []byte) push.Payload {
	var reactNative struct {
		IncomingCall struct{ Metadata json.RawMessage }
	}
	if json.Unmarshal(data, &reactNative) == nil && reactNative.IncomingCall.Metadata != nil {
		data = reactNative.IncomingCall.Metadata
	}
	var fields map[string]any
	var p push.Payload
	m.require(json.Unmarshal(data, &fields) == nil && json.Unmarshal(data, &p) == nil, "the payload is %q", data)
	for name, value := range fields {
		_, isString := value.(string)
		m.require(isString || name == "aps", "the payload's field %s is not a string", name)
	}
	return p
}

func random(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.Read(data) // it never fails
	return data
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
