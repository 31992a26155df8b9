//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestMain(m *testing.M) {
	if os.Getenv("TEST_PLATFORM") != "" {
		main()
		return
	}
	if os.Getenv("TEST_LOAD") != "" {
		loadtest(context.Background())
	}
	m.Run()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type process struct {
	*exec.Cmd

	address, gossip string
}

// deployment is three processes behind a load balancer.
type deployment struct {
	processes [3]atomic.Pointer[process]
	turn      atomic.Uint32
	data      string
}

func (d *deployment) start(ctx context.Context, t *testing.T, i int) {
	t.Helper()
	p := &process{Cmd: exec.CommandContext(ctx, os.Args[0], "--name", fmt.Sprint("chat-", i), "--address", "127.0.0.1:0")}
	if d.data == "" {
		d.data = t.TempDir()
	}
	p.Args = append(p.Args, "--data", d.data)
	if other := d.processes[(i+2)%3].Load(); other != nil {
		p.Args = append(p.Args, "--join", other.gossip)
	}
	p.Env, p.Stderr = append(os.Environ(), "TEST_PLATFORM=1"), t.Output()
	out, err := p.StdoutPipe()
	check(t, errors.Join(err, p.Start()))
	t.Cleanup(func() { _, _ = p.Process.Kill(), p.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	check(t, err)
	p.address, p.gossip, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "serving ws://"), "/chat, gossip at ")
	for p.request(ctx, t, http.MethodGet, "/readyz", "").status != http.StatusOK {
		<-time.After(20 * time.Millisecond)
	}
	d.processes[i].Store(p)
}

// answer is a response's status, and the value of the cookie that it sets.
type answer struct {
	status int
	cookie string
}

func (p *process) request(ctx context.Context, t *testing.T, method, path, cookie string) answer {
	t.Helper()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+p.address+path, http.NoBody)
	check(t, err)
	r.Header.Set("Cookie", "session="+cookie)
	response, err := http.DefaultClient.Do(r)
	check(t, err)
	defer response.Body.Close()
	a := answer{status: response.StatusCode}
	for _, set := range response.Cookies() {
		a.cookie = set.Value
	}
	return a
}

// signIn returns the cookie of a new session.
func (d *deployment) signIn(ctx context.Context, t *testing.T, user string) string {
	t.Helper()
	return d.processes[0].Load().request(ctx, t, http.MethodPost, "/login?user="+user, "").cookie
}

// app is a tunnel with a chat socket of its own.
type app struct {
	client.Tunnel

	socket net.Conn
}

func (a app) Close() error { return errors.Join(a.Tunnel.Close(), a.socket.Close()) }

// openTunnel connects to the chat with a cookie, and opens a tunnel in that socket.
func openTunnel(ctx context.Context, url, session string) (client.Tunnel, error) {
	dialer := ws.Dialer{Header: ws.HandshakeHeaderHTTP{"Cookie": {"session=" + session}}}
	socket, _, _, err := dialer.Dial(ctx, url)
	if err != nil {
		return nil, err
	}
	tunnels := client.NewTunnelClient(func(_ context.Context, m string) error {
		data, err := json.Marshal(message{Calls: m})
		return errors.Join(err, wsutil.WriteClientText(socket, data))
	})
	go func() {
		defer tunnels.Disconnected()
		for {
			var m message
			if data, err := wsutil.ReadServerText(socket); err != nil || json.Unmarshal(data, &m) != nil {
				return
			}
			tunnels.Receive(m.Calls)
		}
	}()
	tunnel, err := tunnels.Open(ctx)
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return app{tunnel, socket}, nil
}

type phone struct {
	*client.Client

	cookie  string
	rings   chan *client.Call
	process atomic.Pointer[process]
}

func (d *deployment) login(ctx context.Context, t *testing.T, user invitation.User) *phone {
	t.Helper()
	p := &phone{cookie: d.signIn(ctx, t, string(user)), rings: make(chan *client.Call, 1)}
	carrier := &client.Tunneled{Open: func(ctx context.Context) (client.Tunnel, error) {
		p.process.Store(d.processes[d.turn.Add(1)%3].Load())
		return openTunnel(ctx, "ws://"+p.process.Load().address+"/chat", p.cookie)
	}}
	var err error
	p.Client, err = client.Dial(ctx, carrier, client.Options{User: user, OnCall: func(c *client.Call) { p.rings <- c }})
	check(t, err)
	t.Cleanup(func() { _ = p.Close() })
	return p
}

func TestACallOutlivesItsProcesses(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	d := new(deployment)
	for i := range d.processes {
		d.start(ctx, t, i)
	}
	alice, bob, mallory := d.login(ctx, t, "alice"), d.login(ctx, t, "bob"), d.login(ctx, t, "mallory")
	if _, err := mallory.Call(ctx, "bob", client.CallOptions{}); !errors.Is(err, invitation.Forbidden) {
		t.Errorf("the call of a blocked user: %v", err)
	}
	out, err := alice.Call(ctx, "bob", client.CallOptions{})
	check(t, err)
	in := <-bob.rings
	check(t, in.Accept(ctx, ""))
	talk := func(text string) {
		check(t, errors.Join(out.Send(text), in.Send(text)))
		for _, side := range []*client.Call{in, out} {
			if m, err := side.Receive(ctx); err != nil || m.Text != text {
				t.Fatalf("%s: received %q, %v", text, m.Text, err)
			}
		}
	}
	talk("at first")

	for i := range d.processes {
		p := d.processes[i].Load()
		check(t, errors.Join(p.Process.Signal(syscall.SIGTERM), p.Wait()))
		d.start(ctx, t, i)
		talk(fmt.Sprint("after the restart of ", i))
	}
	killed := alice.process.Load()
	check(t, killed.Process.Kill())
	_ = killed.Wait()
	talk("after a kill")

	if got := alice.process.Load().request(ctx, t, http.MethodPost, "/logout", bob.cookie); got.status != http.StatusOK {
		t.Fatalf("the logout has got %d", got.status)
	}
	if end, err := out.Ended(ctx); err != nil || end.Reason != invitation.CallLoggedOut {
		t.Errorf("after bob's logout the call has ended with %+v, %v", end, err)
	}
}
