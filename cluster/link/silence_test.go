package link

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// pipes is a listener and its dialer in memory, with a cable that can be pulled.
type pipes struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
	pulled   atomic.Bool
}

func newPipes() *pipes {
	return &pipes{accepted: make(chan net.Conn, 16), closed: make(chan struct{})}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7947} }

func (p *pipes) dial(ctx context.Context, _ string) (net.Conn, error) {
	if p.pulled.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	here, there := net.Pipe()
	p.accepted <- cable{there, p}
	return cable{here, p}, nil
}

// cable loses what is written once it was pulled.
type cable struct {
	net.Conn
	p *pipes
}

func (c cable) Write(b []byte) (int, error) {
	if c.p.pulled.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// TestSilence: both sides notice a silently pulled cable within the timeout plus a ping interval. A connection that is
// idle for an hour stays open.
func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		var mu sync.Mutex
		evidence := map[string]time.Duration{}
		start := time.Now()
		listen := func(node string, c StreamConfig) *Stream {
			c.Node, c.Boot = node, 1
			c.Evidence = func(about string, _ uint64, _ error) {
				mu.Lock()
				defer mu.Unlock()
				if what := node + " about " + about; evidence[what] == 0 {
					evidence[what] = time.Since(start)
				}
			}
			s, err := Listen(c)
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		b := listen("b", StreamConfig{listener: p})
		defer b.Close()
		var got atomic.Int64
		if err := b.Start(func(string, []byte, time.Duration) { got.Add(1) }); err != nil {
			t.Fatal(err)
		}
		a := listen("a", StreamConfig{listener: newPipes(), dial: p.dial})
		defer a.Close()
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		time.Sleep(time.Hour)
		if a.Stats().Connected != 1 || len(evidence) != 0 {
			t.Fatalf("after an idle hour: %+v, %v", a.Stats(), evidence)
		}
		if err := a.Send(member, []byte("hello")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got.Load() != 1 {
			t.Error("nothing has arrived")
		}
		mu.Lock()
		start = time.Now()
		mu.Unlock()
		p.pulled.Store(true)
		time.Sleep(7 * time.Second)
		mu.Lock()
		for _, what := range []string{"a about b", "b about a"} {
			if took := evidence[what]; took == 0 || took > 6*time.Second+10*time.Millisecond {
				t.Errorf("%s: evidence after %v", what, took)
			}
		}
		t.Logf("evidence after a cable was pulled: %v", evidence)
		mu.Unlock()
		if err := a.Send(member, nil); !errors.Is(err, cluster.ErrUnreachable) {
			t.Errorf("sent into a pulled cable: %v", err)
		}
		p.pulled.Store(false)
		time.Sleep(6 * time.Second)
		if err := a.Send(member, []byte("again")); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if got.Load() != 2 {
			t.Error("nothing has arrived after it was mended")
		}
	})
}

// TestPingIsNoBacklog: a ping that has just been queued on an idle link does not make the peer count as slow.
func TestPingIsNoBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := Listen(StreamConfig{Node: "a", Boot: 1, listener: newPipes()})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		p := newPeer(s, cluster.Member{Name: "b", Boot: 1})
		p.up = true
		time.Sleep(time.Minute)
		p.queuePing()
		if err := p.send([]byte("hello"), false); err != nil {
			t.Error(err)
		}
	})
}

// TestOverload: a node that needs longer than the timeout to handle its input counts as alive, and receives all
// envelopes.
func TestOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		b, err := Listen(StreamConfig{Node: "b", Boot: 1, listener: p})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if err := b.Start(func(string, []byte, time.Duration) { time.Sleep(300 * time.Millisecond) }); err != nil {
			t.Fatal(err)
		}
		a, err := Listen(StreamConfig{
			Node: "a", Boot: 1, listener: newPipes(), dial: p.dial,
			Evidence: func(_ string, _ uint64, err error) { t.Errorf("taken for dead: %v", err) },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		synctest.Wait()
		for range 100 {
			if err := a.Send(member, []byte("hello")); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if got := b.Stats().Received; got != 100 {
			t.Errorf("%d of 100 messages have arrived", got)
		}
	})
}

// TestSentTooMuch: a node that receives three times as much as it can handle still gets envelopes that were sent
// recently. Soon after the overload ends, no envelope is late.
func TestSentTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		start := time.Now()
		var received int
		var late, last time.Duration
		b, err := Listen(StreamConfig{Node: "b", Boot: 1, listener: p})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if err := b.Start(func(_ string, envelope []byte, _ time.Duration) {
			sent, _ := strconv.Atoi(string(bytes.TrimSpace(envelope)))
			last = time.Since(start) - time.Duration(sent)
			late = max(late, last)
			received++
			time.Sleep(3 * time.Millisecond)
		}); err != nil {
			t.Fatal(err)
		}
		a, err := Listen(StreamConfig{Node: "a", Boot: 1, listener: newPipes(), dial: p.dial})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		synctest.Wait()
		send := func() error { return a.Send(member, fmt.Appendf(nil, "%100d", time.Since(start))) }
		for range 20_000 {
			_ = send() // or it is busy
			time.Sleep(time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		if err := send(); err != nil {
			t.Errorf("after the load: %v", err)
		}
		synctest.Wait()
		if received < 6_000 || late > 6*time.Second || last > 100*time.Millisecond {
			t.Errorf("%d messages have come, up to %v late, the last one %v", received, late, last)
		}
	})
}

// TestStuckWriter: the connection to a peer that stops reading is closed, and no sender waits for it.
func TestStuckWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		evidence := make(chan error, 10)
		a, err := Listen(StreamConfig{
			Node: "a", Boot: 1, listener: newPipes(), dial: p.dial,
			Evidence: func(_ string, _ uint64, err error) { evidence <- err },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		go func() { // completes the handshake, then stays silent
			conn, err := p.Accept()
			if err != nil {
				return
			}
			b := &Stream{clockStart: time.Now(), config: StreamConfig{Node: "b", Boot: 1, MaxEnvelope: 1000}}
			if _, err := readHello(newFrameReader(conn)); err != nil {
				t.Error(err)
			}
			answer, err := b.answer(0)
			if err != nil {
				t.Error(err)
			}
			if _, err := conn.Write(answer); err != nil {
				t.Error(err)
			}
		}()
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		synctest.Wait()
		start := time.Now()
		for range 10 {
			if err := a.Send(member, make([]byte, 900)); err != nil {
				t.Fatal(err)
			}
		}
		if time.Since(start) != 0 {
			t.Error("Send has waited")
		}
		if err := <-evidence; err == nil {
			t.Error("evidence of nothing")
		}
		if took := time.Since(start); took > 6*time.Second {
			t.Errorf("given up after %v", took)
		}
		synctest.Wait()
		if s := a.Stats(); s.Dropped != 10 || s.Connected != 0 {
			t.Errorf("counted %+v", s)
		}
		p.pulled.Store(true)
	})
}

// TestUnknownFrames: frames of a newer version are skipped.
func TestUnknownFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		b, err := Listen(StreamConfig{Cluster: "c", Node: "b", Boot: 2, listener: p})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		var got []string
		if err := b.Start(func(from string, e []byte, _ time.Duration) {
			got = append(got, from+":"+string(e))
		}); err != nil {
			t.Fatal(err)
		}
		conn, err := p.dial(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		a := &Stream{clockStart: time.Now(), config: StreamConfig{Cluster: "c", Node: "a", Boot: 1}}
		hello, err := a.hello(cluster.Member{Name: "b", Boot: 2})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write(hello); err != nil {
			t.Fatal(err)
		}
		if answer, err := readAnswer(newFrameReader(conn)); err != nil ||
			answer.GetMaxEnvelope() != cluster.DefaultMaxEnvelope {
			t.Fatalf("answered %v, %v", answer, err)
		}
		frames := append(appendHeader(nil, 99, 3), "new"...)
		frames = append(appendHeader(frames, frameEnvelope, 5), "hello"...)
		if _, err := conn.Write(frames); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if fmt.Sprint(got) != "[a:hello]" || b.Stats().Skipped != 1 {
			t.Errorf("received %v, counted %+v", got, b.Stats())
		}
	})
}

func FuzzFrames(f *testing.F) {
	f.Add([]byte("ringpeer\x01\x00\x00\x02\xff\xff"))
	hello, err := (&Stream{clockStart: time.Now(), config: StreamConfig{Cluster: "c", Node: "a", Boot: 1}}).hello(
		cluster.Member{Name: "b"},
	)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append(hello, "\x03\x00\x00\x01x\x04\x00\x00\x00\x09\x00\x01\x00"...))
	f.Fuzz(func(t *testing.T, data []byte) {
		const limit = 70_000
		r := newFrameReader(bytes.NewReader(data))
		if _, err := readHello(r); err != nil {
			return
		}
		read := 0
		for {
			_, body, err := r.next(limit)
			if err != nil {
				if !errors.Is(err, errGarbage) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Fatalf("an untyped error: %v", err)
				}
				return
			}
			if read += frameHeader + len(body); len(body) > limit || read > len(data) {
				t.Fatalf("read %d bytes of %d", read, len(data))
			}
		}
	})
}

// TestContact: pongs show that a member is alive, a timeout does not show that it is dead, and a refusal does.
func TestContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		var refusing atomic.Bool
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			if refusing.Load() {
				return nil, errors.New("connection refused")
			}
			return p.dial(ctx, address)
		}
		listen := func(node string, c StreamConfig) *Stream {
			c.Node, c.Boot = node, 1
			c.Patience = func() time.Duration { return 10 * time.Second }
			s, err := Listen(c)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.Close)
			return s
		}
		b := listen("b", StreamConfig{listener: p})
		if err := b.Start(func(string, []byte, time.Duration) {}); err != nil {
			t.Fatal(err)
		}
		a := listen("a", StreamConfig{listener: newPipes(), dial: dial})
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		after := func(wait time.Duration, want string) {
			t.Helper()
			time.Sleep(wait)
			c, ok := a.Contact(member)
			got := "gone"
			if ok {
				got = fmt.Sprintf("connected: %t, silent for %v, inbound: %d", c.Connected, c.Silence, b.Stats().Inbound)
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		after(time.Minute+time.Second/2, "connected: true, silent for 500ms, inbound: 1")
		p.pulled.Store(true)
		after(14*time.Second, "connected: true, silent for 14.5s, inbound: 1")
		after(10*time.Second, "connected: false, silent for 24.5s, inbound: 0")
		refusing.Store(true)
		after(5*time.Second, "gone")

		gone, _ := a.Contact(member)
		after(time.Minute, "gone")
		if later, _ := a.Contact(member); later.Silence != gone.Silence || gone.Silence < 24500*time.Millisecond {
			t.Errorf("the silence of a member that is gone is %v, and a minute later %v", gone.Silence, later.Silence)
		}

		p.pulled.Store(false)
		refusing.Store(false)
		time.Sleep(time.Minute)
		if _, ok := a.Contact(member); !ok {
			t.Error("a member that answers again still counts as gone")
		}

		refusing.Store(true)
		stranger := cluster.Member{Name: "c", Boot: 1, Peer: "10.0.0.2:7947"}
		a.SetPeers([]cluster.Member{stranger})
		time.Sleep(time.Minute)
		if c, ok := a.Contact(stranger); ok || c.Silence != 0 {
			t.Errorf("a member that has never answered has the contact %+v, %t", c, ok)
		}
	})
}

func TestPongsTellHowLateAMemberIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, toA := newPipes(), newPipes()
		var patience atomic.Int64
		b, err := Listen(StreamConfig{
			Node: "b", Boot: 1, listener: p, dial: toA.dial,
			Patience: func() time.Duration { return time.Duration(patience.Load()) },
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Close)
		if err := b.Start(func(string, []byte, time.Duration) {}); err != nil {
			t.Fatal(err)
		}
		a, err := Listen(StreamConfig{Node: "a", Boot: 1, listener: toA, dial: p.dial})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(a.Close)
		if err := a.Start(func(string, []byte, time.Duration) {}); err != nil {
			t.Fatal(err)
		}
		member := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.1:7947"}
		a.SetPeers([]cluster.Member{member})
		b.SetPeers([]cluster.Member{{Name: "a", Boot: 1, Peer: "10.0.0.2:7947"}})
		for _, c := range []struct{ own, told time.Duration }{
			{time.Hour, 20 * time.Second},
			{0, 0},
			{10 * time.Second, 10 * time.Second},
		} {
			patience.Store(int64(c.own))
			time.Sleep(2500 * time.Millisecond)
			if got, _ := a.Contact(member); got.Patience != c.told {
				t.Errorf("a patience of %v arrives as %v, want %v", c.own, got.Patience, c.told)
			}
		}
		p.pulled.Store(true)
		toA.pulled.Store(true)
		time.Sleep(13 * time.Second)
		if !a.Connected("b") {
			t.Error("a connection was closed within the member's patience")
		}
		time.Sleep(3 * time.Second)
		if c, _ := a.Contact(member); c.Connected || a.Stats().Inbound != 0 {
			t.Error("a connection has outlasted the member's patience")
		}
	})
}

func TestTheGreaterPatienceApplies(t *testing.T) {
	s := &Stream{config: StreamConfig{Timeout: 5 * time.Second, Patience: func() time.Duration { return 3 * time.Second }}}
	b := &peer{}
	s.peers.Store(&map[string]*peer{"b": b})
	for patience, want := range map[time.Duration]time.Duration{
		time.Second:      8 * time.Second,
		10 * time.Second: 15 * time.Second,
	} {
		b.patience.Store(int64(patience))
		if got := s.readTimeout("b"); got != want {
			t.Errorf("with a peer's patience of %v the timeout is %v, want %v", patience, got, want)
		}
	}
}

func TestATimeoutGrowsDuringARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, other := net.Pipe()
		defer conn.Close()
		defer other.Close()
		var timeout atomic.Int64
		timeout.Store(int64(5 * time.Second))
		time.AfterFunc(time.Second, func() { timeout.Store(int64(15 * time.Second)) })
		reader := &timeoutReader{conn: conn, timeout: func() time.Duration { return time.Duration(timeout.Load()) }}
		began := time.Now()
		_, err := reader.Read(make([]byte, 1))
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != 15*time.Second {
			t.Errorf("the read has ended after %v with %v, want a timeout after 15 s", took, err)
		}
	})
}

func TestReconnectsOfAPeerAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		toA, toB := newPipes(), newPipes()
		listen := func(node string, own, other *pipes) *Stream {
			s, err := Listen(StreamConfig{Node: node, Boot: 1, listener: own, dial: other.dial})
			if err == nil {
				t.Cleanup(s.Close)
				err = s.Start(func(string, []byte, time.Duration) {})
			}
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		a, b := listen("a", toA, toB), listen("b", toB, toA)
		memberA := cluster.Member{Name: "a", Boot: 1, Peer: "10.0.0.1:7947"}
		memberB := cluster.Member{Name: "b", Boot: 1, Peer: "10.0.0.2:7947"}
		set := func(s *Stream, members ...cluster.Member) {
			s.SetPeers(members)
			time.Sleep(time.Second)
		}
		set(b, memberA)
		set(a, memberB)
		for want := range uint32(3) {
			atA, _ := a.Contact(memberB)
			atB, _ := b.Contact(memberA)
			if atA.Reconnects != want || atB.Reconnects != 0 {
				t.Errorf("a counts %d and b counts %d, want %d and 0", atA.Reconnects, atB.Reconnects, want)
			}
			set(b)
			set(b, memberA)
		}
	})
}
