package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// BenchmarkRinging measures the memory of ringing invitations. Each invitation has a session and an in-process SDK
// client for its caller, and the same for its callee. Run it with -benchtime 1x; RINGING sets how many ring, by default
// 100,000. B/ringing is the live heap per invitation, node-B/ringing the node's part of it, and rss-B/ringing the
// growth of the process.
func BenchmarkRinging(b *testing.B) {
	count := 100_000
	if n, err := strconv.Atoi(os.Getenv("RINGING")); err == nil {
		count = n
	}
	for range b.N {
		timers := invitation.Timers{Expire: 10 * time.Minute}
		node := &severable{node: unlimited(b, ringfleet.Config{Timers: timers})}
		heap, resident := memory()
		clients := make([]*client.Client, 0, 2*count)
		var ringing atomic.Int64
		for i := range count {
			callee := client.New(node, client.Options{User: invitation.User("callee" + strconv.Itoa(i)), Device: "d"})
			callee.OnRemoteInvitation(func(*client.RemoteInvitation) { ringing.Add(1) })
			caller := client.New(node, client.Options{User: invitation.User("caller" + strconv.Itoa(i)), Device: "d"})
			for _, c := range []*client.Client{callee, caller} {
				if err := c.Login(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
			call := caller.NewLocalInvitation(callee.User())
			_ = call.SetContent(fmt.Sprintf("%064d", i)) // unique content for each call
			if err := call.Send(b.Context()); err != nil {
				b.Fatal(err)
			}
			clients = append(clients, callee, caller)
		}
		for ringing.Load() < int64(count) {
			runtime.Gosched()
		}
		time.Sleep(4 * time.Second) // until the clients have no timers left, as during steady ringing
		heapAfter, residentAfter := memory()
		b.ReportMetric((heapAfter-heap)/float64(count), "B/ringing")
		b.ReportMetric((residentAfter-resident)/float64(count), "rss-B/ringing")
		b.ReportMetric((node.heapWithout(clients)-heap)/float64(count), "node-B/ringing")
	}
}

// BenchmarkTalking is BenchmarkRinging for calls in progress, whose sides have exchanged a message. TALKING sets how
// many there are. It holds them for a minute, in which homes ask each other and renew "busy" twice. cpu-µs/minute is
// the CPU time of that minute for each call.
func BenchmarkTalking(b *testing.B) {
	count := 100_000
	if n, err := strconv.Atoi(os.Getenv("TALKING")); err == nil {
		count = n
	}
	for range b.N {
		node := &severable{node: unlimited(b, ringfleet.Config{})}
		heap, resident := memory()
		clients := make([]*client.Client, 2*count)
		var next atomic.Int64
		var workers sync.WaitGroup
		for range 64 {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < count && !b.Failed(); i = int(next.Add(1)) - 1 {
					if err := startTalking(b.Context(), node, i, clients[2*i:2*i+2]); err != nil {
						b.Error(err)
					}
				}
			})
		}
		if workers.Wait(); b.Failed() {
			return
		}
		before := osproc.CPUTime()
		time.Sleep(time.Minute)
		b.ReportMetric(float64((osproc.CPUTime()-before).Microseconds())/float64(count), "cpu-µs/minute")
		b.ReportMetric(float64(residentMemory(os.Getpid()))/(1<<30), "rss-GiB")
		heapAfter, residentAfter := memory()
		b.ReportMetric((heapAfter-heap)/float64(count), "B/talking")
		b.ReportMetric((residentAfter-resident)/float64(count), "rss-B/talking")
		active := 0
		for _, c := range clients {
			active += len(c.Calls())
		}
		if active != 2*count {
			b.Errorf("%d of %d sides are still in their call", active, 2*count)
		}
		b.ReportMetric((node.heapWithout(clients)-heap)/float64(count), "node-B/talking")
	}
}

// startTalking logs in the caller and the callee of call i, stores their clients in pair, and lets them begin to talk.
func startTalking(ctx context.Context, node client.Carrier, i int, pair []*client.Client) (err error) {
	rings := make(chan *client.Call, 1)
	for side, name := range []string{"caller", "callee"} {
		user := invitation.User(name + strconv.Itoa(i))
		if pair[side], err = client.Dial(ctx, node, client.Options{User: user, Device: "d"}); err != nil {
			return err
		}
	}
	pair[1].OnCall(func(call *client.Call) { rings <- call })
	out, err := pair[0].Call(ctx, pair[1].User(), client.CallOptions{Content: fmt.Sprintf("%064d", i)})
	if err != nil {
		return err
	}
	in := <-rings
	pair[1].OnCall(nil) // so that the channel is not measured
	if err := errors.Join(in.Accept(ctx, "ok"), out.Send("offer"), in.Send("answer")); err != nil {
		return err
	}
	for _, call := range []*client.Call{out, in} {
		if answer, err := call.Answered(ctx); err != nil || !answer.Accepted() {
			return errors.Join(fmt.Errorf("call %d is %v", i, answer.Outcome), err)
		}
		if _, err := call.Receive(ctx); err != nil {
			return err
		}
	}
	return nil
}

// severable is a carrier whose clients can be freed without the node noticing. It adds 48 bytes to each connection.
type severable struct{ node client.Carrier }

type severableLink struct {
	link     wire.Link
	mu       sync.Mutex
	receiver wire.Receiver // nil after Close
}

func (s *severable) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	l := &severableLink{receiver: wire.ReceiverOf(r)}
	link, err := s.node.Dial(ctx, login, l)
	l.link = wire.LinkOf(link)
	return l, err
}

// heapWithout frees the clients, and returns the heap that remains. The node still has their connections and calls.
func (s *severable) heapWithout(clients []*client.Client) float64 {
	for _, c := range clients {
		c.Close()
	}
	clear(clients)
	heap, _ := memory()
	return heap
}

func (l *severableLink) Say(up protocol.Up) error { return l.link.Say(up) }

func (l *severableLink) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	return l.link.Request(ctx, body)
}

func (l *severableLink) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.receiver = nil
	return nil
}

func (l *severableLink) current() wire.Receiver {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.receiver
}

func (l *severableLink) Receive(down protocol.Down) {
	if r := l.current(); r != nil {
		r.Receive(down)
	}
}

func (l *severableLink) Lost(err error) {
	if r := l.current(); r != nil {
		r.Lost(err)
	}
}
