package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// peer is the node's end of a WebSocket, controlled by a test.
type peer struct {
	t     *testing.T
	conn  net.Conn
	codec wire.Codec
}

// upgrade accepts a connection and its login.
func upgrade(t *testing.T, conn net.Conn) (*peer, *wire.Login) {
	p := &peer{t: t, conn: conn}
	u := ws.Upgrader{Protocol: func(name []byte) bool {
		codec, ok := wire.CodecOf(string(name))
		p.codec = codec
		return ok
	}}
	if _, err := u.Upgrade(conn); err != nil {
		t.Error("upgrade:", err)
		return p, nil
	}
	return p, p.receive().Login
}

// frame reads one WebSocket frame.
func (p *peer) frame() (ws.OpCode, []byte) {
	h, err := ws.ReadHeader(p.conn)
	if err != nil {
		return 0xff, nil
	}
	if !h.Masked {
		p.t.Error("the client does not mask its frames")
	}
	payload := make([]byte, h.Length)
	if _, err := io.ReadFull(p.conn, payload); err != nil {
		return 0xff, nil
	}
	ws.Cipher(payload, h.Mask, 0)
	return h.OpCode, payload
}

func discard(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }

func (p *peer) receive() wire.ClientFrame {
	op, payload := p.frame()
	if want := map[bool]ws.OpCode{true: ws.OpText, false: ws.OpBinary}[p.codec.Text()]; op != want {
		p.t.Errorf("frame of opcode %v, want %v", op, want)
	}
	frame, err := wire.DecodeUp(p.codec, payload)
	if err != nil {
		p.t.Error("receive:", err)
	}
	return frame
}

func (p *peer) payload(down protocol.Down) []byte {
	f := wire.ServerFrame{Down: down}
	if down.Welcome != nil {
		f.Info = &wire.Info{Version: wire.ProtocolVersion}
	}
	payload, err := wire.EncodeDown(nil, p.codec, f)
	if err != nil {
		p.t.Error("say:", err)
	}
	return payload
}

func (p *peer) op() ws.OpCode {
	if p.codec.Text() {
		return ws.OpText
	}
	return ws.OpBinary
}

func (p *peer) send(down protocol.Down) { p.raw(ws.NewFrame(p.op(), true, p.payload(down))) }

func (p *peer) raw(frames ...ws.Frame) {
	for _, f := range frames {
		_ = ws.WriteFrame(p.conn, f) // the client may have closed the connection
	}
}

func (p *peer) welcome() { p.send(protocol.Down{Welcome: &protocol.Welcome{Stamp: 7}}) }

// pipeCarrier returns a carrier whose connections are pipes to the function `serve`.
func pipeCarrier(carrier *WebSocket, serve func(conn net.Conn)) *WebSocket {
	carrier.URLs = []string{"ws://node"}
	carrier.NetDial = func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go serve(theirs)
		return ours, nil
	}
	return carrier
}

func TestWebSocketWholeCall(t *testing.T) {
	for _, codec := range []wire.Codec{wire.Binary, wire.JSON} {
		t.Run(codec.String(), func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			served := make(chan struct{})
			go func() {
				defer close(served)
				conn, err := listener.Accept()
				if err != nil {
					t.Error(err)
					return
				}
				playCallee(t, conn)
			}()
			e := new(events)
			c, err := Dial(ctx, &WebSocket{
				URLs: []string{"http://" + listener.Addr().String()}, Token: StaticToken("secret"), JSON: codec == wire.JSON,
			}, Options{User: "alice", Device: "phone", OnEvent: e.add})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			l := c.NewLocalInvitation("bob")
			if err := errors.Join(l.SetContent("lunch? 🍜"), l.SetChannelID("room 1"),
				l.SetTimers(invitation.Timers{Expire: time.Minute})); err != nil {
				t.Fatal(err)
			}
			if err := l.Send(ctx); err != nil {
				t.Fatal(err)
			}
			if err := l.Wait(ctx); err != nil {
				t.Fatal(err)
			}
			if l.State() != invitation.LocalAcceptedByRemote || l.Response() != "yes" {
				t.Fatal(l.State(), l.Response())
			}
			if err := c.Logout(ctx); err != nil {
				t.Fatal(err)
			}
			<-served
		})
	}
}

// playCallee is a node whose callee accepts.
func playCallee(t *testing.T, conn net.Conn) {
	p, login := upgrade(t, conn)
	if login == nil || login.User != "alice" || login.Device != "phone" || login.Token != "secret" ||
		login.MinVersion != 1 || login.MaxVersion != 1 || login.Resume {
		t.Errorf("login %+v", login)
	}
	p.welcome()
	send := p.receive().Up.Call
	if send == nil || send.Content != "lunch? 🍜" || send.ChannelID != "room 1" || send.Timers.Expire != time.Minute ||
		!invitation.ValidKey(send.Key) {
		t.Errorf("send %+v", send)
		return
	}
	id := invitation.NewID("alice", "phone", send.Key)
	n := protocol.Notice{ID: id, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote}
	p.send(protocol.Down{Answer: &protocol.Answer{RequestID: send.RequestID, ID: id, Notice: &n}})
	n.Local, n.Confirm = invitation.LocalReceivedByRemote, "desk"
	p.send(protocol.Down{Notice: &n})
	if w := p.receive().Up.Word; w == nil || w.Kind != invitation.WordConfirmed || w.Named != "desk" {
		t.Errorf("report %+v", w)
	}
	n.Local, n.Confirm, n.Response, n.Verdict = invitation.LocalAcceptedByRemote, "", "yes", true
	p.send(protocol.Down{Notice: &n})
	if w := p.receive().Up.Word; w == nil || w.Kind != invitation.WordDone || w.Local != invitation.LocalAcceptedByRemote {
		t.Errorf("report %+v", w)
	}
	if !p.receive().Up.Logout {
		t.Error("no logout")
	}
	p.send(protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
	if op, _ := p.frame(); op != ws.OpClose {
		t.Errorf("opcode %v, want a close frame", op)
	}
	conn.Close()
}

// TestWebSocketSlowDial: the remaining times in a login count from the moment at which it is sent.
func TestWebSocketSlowDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logins := make(chan *wire.Login, 1)
		slowToken := func(context.Context) (string, error) {
			time.Sleep(time.Second)
			return "token", nil
		}
		carrier := pipeCarrier(&WebSocket{Token: slowToken}, func(conn net.Conn) {
			time.Sleep(3 * time.Second) // as in a node's queue of logins
			_, login := upgrade(t, conn)
			logins <- login
			discard(conn)
		})
		login := invitation.Login{User: "bob", Resume: true, Stamp: 7, Busy: invitation.Busy{For: time.Minute}}
		for i, remaining := range []time.Duration{30 * time.Second, 2 * time.Second, 0} {
			login.Words = append(login.Words, invitation.Word{
				ID: invitation.NewID("alice", "phone", fmt.Sprint(i)), Side: invitation.Callee, Kind: invitation.WordSeen,
				Remaining: remaining,
			})
		}
		link, err := carrier.Dial(t.Context(), login, deafReceiver{})
		if err != nil {
			t.Fatal(err)
		}
		sent := <-logins
		for i, want := range []time.Duration{26 * time.Second, time.Millisecond, 0} {
			if got := sent.Words[i].Remaining; got != want {
				t.Errorf("report %d has %v left, want %v", i, got, want)
			}
		}
		if sent.Busy.For != 56*time.Second {
			t.Errorf("busy for %v, want 56s", sent.Busy.For)
		}
		if login.Words[0].Remaining != 30*time.Second {
			t.Error("Dial has changed its argument")
		}
		_ = link.Close()
		time.Sleep(writeTimeout) // for what was under way
	})
}

func TestWebSocketBehindASlowCarrier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers, logins := make(chan *peer, 2), make(chan *wire.Login, 2)
		carrier := pipeCarrier(&WebSocket{}, func(conn net.Conn) {
			p, login := upgrade(t, conn)
			p.welcome()
			peers <- p
			logins <- login
			discard(conn)
		})
		slow := dialFunc(func(ctx context.Context, login invitation.Login, r Receiver) (Link, error) {
			time.Sleep(3 * time.Second)
			return carrier.Dial(ctx, login, r)
		})
		c, err := Dial(t.Context(), slow, Options{User: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		<-logins
		if err := c.SetBusy(time.Minute, ""); err != nil {
			t.Fatal(err)
		}
		freeAt := time.Now().Add(time.Minute)
		(<-peers).conn.Close()
		got := (<-logins).Busy.For
		if want := time.Until(freeAt); (got - want).Abs() > time.Millisecond {
			t.Errorf("busy for %v, want %v", got, want)
		}
		_ = c.Close()
		time.Sleep(writeTimeout) // for what was under way
	})
}

type deafReceiver struct{}

func (deafReceiver) Receive(protocol.Down) {}
func (deafReceiver) Lost(error)            {}

func TestWebSocketPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := make(chan *peer, 2)
		carrier := pipeCarrier(&WebSocket{PingAfter: 20 * time.Second, PongTimeout: 5 * time.Second}, func(conn net.Conn) {
			p, _ := upgrade(t, conn)
			p.welcome()
			peers <- p
		})
		e := new(events)
		c, err := Dial(t.Context(), carrier, Options{User: "alice", OnEvent: e.add})
		if err != nil {
			t.Fatal(err)
		}
		p := <-peers
		p.raw(ws.NewPingFrame([]byte("you?")))
		if op, payload := p.frame(); op != ws.OpPong || string(payload) != "you?" {
			t.Fatalf("%v %q", op, payload)
		}
		start := time.Now()
		if op, _ := p.frame(); op != ws.OpPing {
			t.Fatal(op)
		}
		if silence := time.Since(start); silence < 18*time.Second || silence > 20*time.Second {
			t.Fatalf("pinged after %v", silence)
		}
		p.raw(ws.NewPongFrame(nil))
		if op, _ := p.frame(); op != ws.OpPing {
			t.Fatal(op)
		}
		asked := time.Now()
		e.session()
		<-peers // it connects again
		if lost := e.session(); len(lost) == 0 || lost[0].Kind != SessionReconnecting ||
			lost[0].At.Sub(asked) != 5*time.Second {
			t.Fatalf("%+v", lost)
		}
		_ = c.Close()
		time.Sleep(writeTimeout) // for what was under way
	})
}

func TestWebSocketEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(p *peer)
		want string
	}{
		"ending": {func(p *peer) {
			p.send(protocol.Down{Ending: &protocol.Ending{End: invitation.EndShutdown, RetryAfter: time.Second}})
		}, "SHUTDOWN"},
		"close code": {func(p *peer) {
			p.raw(ws.NewCloseFrame(ws.NewCloseFrameBody(4001, "slow")))
		}, "SLOW_READER"},
		"new close code": {func(p *peer) {
			p.raw(ws.NewCloseFrame(ws.NewCloseFrameBody(4444, "")))
		}, "UNKNOWN"},
		"other close code": {func(p *peer) { p.raw(ws.NewCloseFrame(ws.NewCloseFrameBody(1001, "going"))) }, "1001 going"},
		"closed":           {func(p *peer) { p.conn.Close() }, "EOF"},
		"bad frame":        {func(p *peer) { p.raw(ws.NewBinaryFrame([]byte{0xff})) }, "cannot parse"},
		"masked":           {func(p *peer) { p.raw(ws.MaskFrame(ws.NewBinaryFrame([]byte{1}))) }, "must be not masked"},
		"reserved opcode":  {func(p *peer) { p.raw(ws.NewFrame(5, true, nil)) }, "reserved op code"},
		"over the limit": {func(p *peer) {
			_ = ws.WriteHeader(p.conn, ws.Header{Fin: true, OpCode: ws.OpBinary, Length: 1 << 40})
		}, "over the limit"},
		"truncated":  {func(p *peer) { _, _ = p.conn.Write([]byte{0x82, 5, 1, 2}); p.conn.Close() }, "EOF"},
		"stray part": {func(p *peer) { p.raw(ws.NewFrame(ws.OpContinuation, true, nil)) }, "continuation"},
		"parts too long": {func(p *peer) {
			p.raw(ws.NewFrame(ws.OpBinary, false, make([]byte, 4<<10)))
			_ = ws.WriteHeader(p.conn, ws.Header{Fin: true, OpCode: ws.OpContinuation, Length: 1 << 20})
		}, "over the limit"},
		"unknown version": {func(p *peer) {
			payload, _ := wire.EncodeDown(nil, p.codec, wire.ServerFrame{
				Down: protocol.Down{Welcome: &protocol.Welcome{}}, Info: &wire.Info{Version: 9},
			})
			p.raw(ws.NewBinaryFrame(payload))
		}, "BAD_VERSION"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lost := make(chan error, 1)
				var once bool
				carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) {
					if once {
						conn.Close()
						return
					}
					once = true
					p, _ := upgrade(t, conn)
					p.welcome()
					synctest.Wait()
					go discard(conn)
					tt.end(p)
				})
				c := New(carrier, Options{User: "alice"})
				c.OnEvent(func(ev Event) {
					if ev.Err != nil && len(lost) == 0 {
						lost <- ev.Err
					}
				})
				if err := c.Login(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := <-lost; !strings.Contains(err.Error(), tt.want) {
					t.Errorf("lost for %q, want %q", err, tt.want)
				}
				_ = c.Close()
				time.Sleep(writeTimeout) // for what was under way
			})
		})
	}
}

// TestWebSocketMessageInParts: a message may come in fragments, with control frames between them; a frame of a newer
// node is ignored.
func TestWebSocketMessageInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		offered := make(chan *RemoteInvitation, 1)
		seen := make(chan invitation.Word, 1)
		carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) {
			p, _ := upgrade(t, conn)
			p.welcome()
			p.raw(ws.NewBinaryFrame([]byte{0xfa, 0x06, 0x00})) // field 111
			offer := p.payload(protocol.Down{Notice: &protocol.Notice{
				ID: invitation.ID{1}, Side: invitation.Callee, Peer: "bob", Content: strings.Repeat("x", invitation.MaxContent),
				Remote: invitation.RemoteInvitationReceived,
			}})
			p.raw(ws.NewFrame(ws.OpBinary, false, offer[:1000]), ws.NewPingFrame(nil))
			if op, _ := p.frame(); op != ws.OpPong {
				t.Errorf("opcode %v, want a pong", op)
			}
			p.raw(ws.NewFrame(ws.OpContinuation, false, offer[1000:1001]), ws.NewFrame(ws.OpContinuation, true, offer[1001:]))
			seen <- *p.receive().Up.Word
			p.frame()
		})
		c, err := Dial(t.Context(), carrier, Options{User: "alice", OnRemoteInvitation: func(r *RemoteInvitation) {
			offered <- r
		}})
		if err != nil {
			t.Fatal(err)
		}
		if r := <-offered; len(r.Content()) != invitation.MaxContent || r.Caller() != "bob" {
			t.Fatal(len(r.Content()), r.Caller())
		}
		if w := <-seen; w.Kind != invitation.WordSeen {
			t.Fatalf("%+v", w)
		}
		_ = c.Close()
		time.Sleep(writeTimeout) // for what was under way
	})
}

// TestWebSocketNodeThatDoesNotRead: a connection to a node that does not read is closed when the write queue is full.
func TestWebSocketNodeThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connections := make(chan *peer, 2)
		carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) {
			p, _ := upgrade(t, conn)
			p.welcome()
			connections <- p
		})
		lost := make(chan error, 1)
		c, err := Dial(t.Context(), carrier, Options{User: "alice", OnEvent: func(ev Event) {
			if ev.Kind == SessionReconnecting {
				lost <- ev.Err
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		<-connections
		ended := make(chan error)
		for range maxUnwritten / invitation.MaxContent {
			l := c.NewLocalInvitation("bob")
			if err := l.SetContent(strings.Repeat("x", invitation.MaxContent)); err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			go func() { ended <- l.Send(ctx) }()
			synctest.Wait()
			stop()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
		}
		if err := <-lost; !errors.Is(err, errWriteQueueFull) {
			t.Fatal(err)
		}
		p := <-connections
		go discard(p.conn)
		_ = c.Close()
		time.Sleep(writeTimeout)
	})
}

func TestWebSocketWriteThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connections := make(chan *peer, 2)
		carrier := pipeCarrier(&WebSocket{PongTimeout: time.Minute}, func(conn net.Conn) {
			p, _ := upgrade(t, conn)
			p.welcome()
			connections <- p
		})
		c, err := Dial(t.Context(), carrier, Options{User: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		<-connections
		l, start := c.NewLocalInvitation("bob"), time.Now()
		sent := make(chan error, 1)
		go func() { sent <- l.Send(t.Context()) }()
		p := <-connections // the first connection is closed
		if took := time.Since(start); took < writeTimeout || took > writeTimeout+firstBackoff {
			t.Fatalf("given up after %v", took)
		}
		send := p.receive().Up.Call
		p.send(protocol.Down{Answer: &protocol.Answer{RequestID: send.RequestID, ID: invitation.ID{1}}})
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		p.frame()
		time.Sleep(writeTimeout)
	})
}

// TestWebSocketRefusedByHTTP answers the upgrade like nodes and proxies that keep the connection open.
func TestWebSocketRefusedByHTTP(t *testing.T) {
	const text = "Content-Type: text/plain; charset=utf-8\r\nContent-Length: 21\r\n\r\nthis node\tgoes down\r\n"
	overloaded := func(after time.Duration) EndError { return EndError{End: invitation.EndOverloaded, RetryAfter: after} }
	for name, tt := range map[string]struct {
		answer string
		want   EndError
		says   string
	}{
		"unauthorized": {
			"401 Unauthorized\r\nContent-Length: 0\r\n\r\n", EndError{End: invitation.EndUnauthorized}, "401",
		},
		"forbidden": {"403 Forbidden\r\n" + text, EndError{End: invitation.EndUnauthorized}, "this node"},
		"busy": {
			"503 Service Unavailable\r\nRetry-After: 7\r\n" + text, overloaded(7 * time.Second), `"this node\tgoes down"`,
		},
		"busy, no end": {"503 Service Unavailable\r\nRetry-After: 7\r\n\r\n", overloaded(7 * time.Second), "503"},
		"busy, in chunks": {
			"503 Service Unavailable\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nlater\r\n", overloaded(0), "503",
		},
		"too many": {"429 Too Many Requests\r\nretry-after: 99999\r\n\r\n", overloaded(time.Hour), "429"},
		"until a time": {
			"503 Busy\r\nDate: Sat, 01 Jan 2000 10:00:00 GMT\r\nRetry-After: Sat, 01 Jan 2000 10:00:30 GMT\r\n\r\n",
			overloaded(30 * time.Second), "503",
		},
		"until it was":     {"503 Busy\r\nRetry-After: Fri, 31 Dec 1999 23:59:59 GMT\r\n\r\n", overloaded(0), "503"},
		"later, somewhere": {"503 Busy\r\nRetry-After: soon\r\n\r\n", overloaded(0), "503"},
		"no node":          {"502 Bad Gateway\r\n\r\n", overloaded(0), "502"},
		"no answer":        {"504 Gateway Timeout\r\n\r\n", overloaded(0), "504"},
		"elsewhere": {
			"301 Moved Permanently\r\nLocation: https://node/v1/connect\r\n\r\n",
			EndError{},
			"redirects to https://node/v1/connect",
		},
		"not found": {"404 Not Found\r\n\r\n", EndError{}, "404"},
		"no header": {"404 Not Found\r\nnothing\r\n\r\n", EndError{}, "404"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) { refuse(conn, tt.answer) })
				start := time.Now()
				_, err := carrier.Dial(t.Context(), invitation.Login{User: "alice"}, nil)
				if err == nil || !strings.Contains(err.Error(), tt.says) {
					t.Fatalf("got %v, want %s", err, tt.says)
				}
				if end, _ := endOf(err); end != tt.want {
					t.Fatalf("%v has the end %+v, want %+v", err, end, tt.want)
				}
				if took := time.Since(start); took != 0 {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// refuse answers an upgrade with HTTP, and keeps the connection open.
func refuse(conn net.Conn, answer string) {
	reader := bufio.NewReader(conn)
	for {
		if line, err := reader.ReadString('\n'); err != nil || line == "\r\n" {
			break
		}
	}
	_, _ = fmt.Fprint(conn, "HTTP/1.1 "+answer)
	discard(conn)
}

// TestWebSocketNextNode logs in while some nodes reject the connection or are down. The client tries the next node at
// once, or waits for the earliest Retry-After.
func TestWebSocketNextNode(t *testing.T) {
	const busy = "503 Service Unavailable\r\nRetry-After: %d\r\nConnection: keep-alive\r\n\r\n"
	for name, tt := range map[string]struct {
		nodes    []string // each node's first answer; "": it is down
		min, max time.Duration
	}{
		"another takes it": {[]string{fmt.Sprintf(busy, 60), "", "502 Bad Gateway\r\n\r\n", "welcome"}, 0, 0},
		"the only one":     {[]string{fmt.Sprintf(busy, 1)}, time.Second, time.Second + firstBackoff},
		"all of them": {
			[]string{fmt.Sprintf(busy, 9), fmt.Sprintf(busy, 2), "", "404 Not Found\r\n\r\n"},
			2 * time.Second,
			2*time.Second + firstBackoff,
		},
		"one that refuses":   {[]string{"426 Upgrade Required\r\n\r\n", "welcome"}, 0, 0},
		"no more connection": {[]string{"429 Too Many Requests\r\n\r\n", "welcome"}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				carrier := new(WebSocket)
				for i := range tt.nodes {
					carrier.URLs = append(carrier.URLs, fmt.Sprintf("ws://%d:80", i))
				}
				carrier.NetDial = func(_ context.Context, _, address string) (net.Conn, error) {
					answer := tt.nodes[address[0]-'0']
					if time.Since(start) > 0 {
						answer = "welcome"
					}
					if answer == "" {
						return nil, syscall.ECONNREFUSED
					}
					ours, theirs := net.Pipe()
					go func() {
						if answer != "welcome" {
							refuse(theirs, answer)
							return
						}
						p, _ := upgrade(t, theirs)
						p.welcome()
						discard(theirs)
					}()
					return ours, nil
				}
				c := New(carrier, Options{User: "alice"})
				if err := c.Login(t.Context()); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(start); took < tt.min || took > tt.max {
					t.Errorf("logged in after %v, want %v to %v", took, tt.min, tt.max)
				}
				_ = c.Close()
				time.Sleep(writeTimeout)
			})
		})
	}
}

func TestFrameHeader(t *testing.T) {
	for _, n := range []int{0, 125, 126, 65_535, 65_536} {
		mask := [4]byte{1, 2, 3, 4}
		h, err := ws.ReadHeader(bytes.NewReader(appendHeader(nil, ws.OpText, mask, n)))
		if want := (ws.Header{Fin: true, OpCode: ws.OpText, Masked: true, Mask: mask, Length: int64(n)}); err != nil ||
			h != want {
			t.Errorf("%d bytes: %+v, %v", n, h, err)
		}
	}
}

func TestWebSocketURLs(t *testing.T) {
	for _, url := range []string{"", "ftp://x", "localhost:8080", "ws://x\x00"} {
		s := &WebSocket{URLs: []string{url}}
		if _, err := s.Dial(t.Context(), invitation.Login{}, nil); err == nil {
			t.Fatalf("%q is accepted", url)
		}
	}
	if _, err := new(WebSocket).Dial(t.Context(), invitation.Login{}, nil); err == nil {
		t.Fatal("no URL is accepted")
	}
	s := &WebSocket{URLs: []string{"ws://a", "https://b/", "wss://c/elsewhere"}}
	turns := map[string]int{}
	s.prepare()
	for range 6 {
		turns[s.urls[s.nextIndex()]]++
	}
	if turns["ws://a/v1/connect"] != 2 || turns["wss://b/v1/connect"] != 2 || turns["wss://c/elsewhere"] != 2 {
		t.Fatal(turns)
	}
	noToken := errors.New("no token")
	s = &WebSocket{URLs: []string{"ws://a"}, Token: func(context.Context) (string, error) { return "", noToken }}
	if _, err := s.Dial(t.Context(), invitation.Login{}, nil); !errors.Is(err, noToken) {
		t.Fatal(err)
	}
}

func TestWebSocketOtherSubprotocol(t *testing.T) {
	carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) {
		_, _ = ws.Upgrader{}.Upgrade(conn)
		discard(conn)
	})
	if _, err := carrier.Dial(t.Context(), invitation.Login{User: "alice"}, nil); err == nil ||
		!strings.Contains(err.Error(), "does not speak") {
		t.Fatal(err)
	}
}
